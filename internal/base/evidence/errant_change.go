package evidence

import (
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// ErrantChange says that errant transactions of a replica are known to have changed rows. It is stored as JSON.
type ErrantChange struct {
	// GTID is the first transaction that has changed rows.
	GTID string `json:"gtid"`
	// Text names the tables and the time of the errant transactions that had been read. It has no row values.
	Text string `json:"text"`
	// File and Offset are where the errant transactions begin in the replica's binary log.
	File   string `json:"file"`
	Offset uint64 `json:"offset"`
}

// Lasts reports whether a server still has the transaction, and the primary still lacks it. The primary is nil if it is not known.
// Every monitor asks this itself, so that a stored change ends with its cause even if no monitor updates the record.
func (c ErrantChange) Lasts(s, primary *topology.Server) bool {
	return c.GTID != "" && hasLogged(s, c.GTID) && (primary == nil || !hasLogged(primary, c.GTID))
}

func hasLogged(s *topology.Server, text string) bool {
	if s.Flavor == topology.MySQL {
		id, err := gtid.ParseSet(text)
		return err == nil && s.BinlogState.Set().Contains(id)
	}
	id, err := gtid.ParseGTID(text)
	return err == nil && (s.BinlogState.Contains(id) || s.Inherited.Contains(id))
}
