package processlist

import (
	"cmp"
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
)

// Columns selects from information_schema.PROCESSLIST what Threads reads, under the names that Show uses.
const Columns = "SELECT ID AS Id, USER AS User, HOST AS Host, COMMAND AS Command, TIME AS Time, STATE AS State," +
	" LEFT(INFO,100) AS Info FROM information_schema.PROCESSLIST"

// Thread is a row of the process list.
type Thread struct {
	ID                         uint64
	User, Host, Command, State string
	// Statement is the beginning of the current statement. It can hold secrets.
	Statement string
	// Time is how long the thread has been in its command, in whole seconds.
	Time time.Duration
}

// Threads reads the answer to Show or to Columns.
func Threads(t sqlrows.Table) (out []Thread) {
	for i := range t.Rows {
		row := t.Row(i)
		id, ok, err := row.Uint("Id")
		if err != nil || !ok {
			continue
		}
		seconds, _, _ := row.Uint("Time") // it is negative after the clock was set back
		out = append(out, Thread{ID: id, User: row.String("User"), Command: row.String("Command"), State: row.String("State"),
			Host: row.String("Host"), Statement: row.String("Info"), Time: time.Duration(min(seconds, 1<<31)) * time.Second})
	}
	return out
}

// Replicates reports whether the thread is a replication thread of a server of that flavour.
func (t Thread) Replicates(f topology.Flavor) bool {
	return t.User == "system user" || f == topology.MySQL && mysql.AppliesUnderAccount(t.User, t.Host, t.Command, t.State, t.Statement)
}

// Executing reports whether the thread is in a statement. A killed one can stay there.
func (t Thread) Executing() bool { return t.Command == "Query" || t.Killed() }

// Killed reports whether the thread will end after its current statement.
func (t Thread) Killed() bool { return t.Command == "Killed" }

// Doing is the thread's state, or its command if it has none.
func (t Thread) Doing() string { return cmp.Or(t.State, t.Command) }
