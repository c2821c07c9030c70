package evidence

import "github.com/lockstep-ha/lockstep/topology"

// Use is a purpose for which the data of a server is read.
type Use uint8

// The uses.
const (
	// Reads are the queries of clients.
	Reads Use = iota
	// Copy is the copy that a rebuild makes.
	Copy
)

// MayServe says whether the data of a server is fit for a use. The primary is nil if it is not known.
// Whether the server answers, replicates and keeps up is a question of health, which the caller asks as well.
//
// An errant replica may serve reads, because it has all of the primary's transactions, although package replica prefers others to
// one with an ErrantChange. A copy would spread the errant transactions.
// A replica that has skipped transactions loses its readers.
func MayServe(s, primary *topology.Server, use Use) Verdict {
	switch {
	case use == Copy:
		return Tainted(s, primary, Unusable|Errant)
	case primary == nil, s.Witness: // a witness lacks all rows, and has no readers to lose
		return Tainted(s, nil, Unusable)
	case lacksOwn(s, primary):
		return Tainted(s, primary, Unusable|Errant)
	case len(s.Unlogged)+len(primary.Unlogged) == 0:
		return Tainted(s, nil, Unusable) // every tick asks, and only unlogged rows need the comparison
	}
	return Tainted(s, primary, Unusable)
}

// lacksOwn reports whether a replica lacks transactions that replication will not bring, because they bear its server_id.
func lacksOwn(s, primary *topology.Server) bool {
	if s.Flavor == topology.MySQL {
		return !s.OwnSet(primary.BinlogState.Set()).Subtract(s.BinlogState.Set()).IsEmpty()
	}
	return SkippedOwn(s, primary)
}
