package statetable

import "time"

// RestoreGrace is how long a monitor leaves one of its tables alone that has just lost all rows on a running server. A dump that is
// being loaded drops, creates and fills the table. A write in between would stop the load, or a replica that applies it.
const RestoreGrace = 5 * time.Second
