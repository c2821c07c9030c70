package backend

import (
	"errors"
	"slices"

	"github.com/lockstep-ha/lockstep/topology"
)

// unparsedError is the result of a probe whose locks are known, and whose status has a value that cannot be parsed.
type unparsedError struct{ error }

func isUnparsed(err error) bool {
	_, ok := errors.AsType[unparsedError](err)
	return ok
}

// errLocksUnparsed ends the session, because nothing shows which locks it holds.
var errLocksUnparsed = errors.New("the locks are unknown")

const unparsedRemedy = "check that this release supports the server's version; see docs/runbooks/unreadable-status.md"

// afterUnparsed is what is known of a server after such a probe. It takes no value from the partial answer, in which an
// unknown value looks like zero.
func afterUnparsed(before, partial topology.Server, sameSession bool, err error) topology.Server {
	s := before
	if before.Evidence != topology.Unparsed { // a value that keeps changing would fill the log
		s.Evidence, s.Detail = topology.Unparsed, err.Error()
	}
	s.PeerClosed, s.AccountUnknown = false, false
	s.StillWritable = sameSession && writesAsBefore(&before, &partial)
	return s
}

// writesAsBefore reports whether a partial answer shows a writable server whose role has not changed. It requires lossless
// semi-sync, because otherwise only the server's position could tell what a failover would lose.
func writesAsBefore(before, partial *topology.Server) bool {
	sameSource := func(a, b topology.Replication) bool { return a.Address() == b.Address() }
	switch {
	case !before.Writable() && !before.StillWritable, partial.StartedAt != before.StartedAt:
		return false
	case partial.ReadOnly != topology.No, partial.Offline != before.Offline:
		return false
	case partial.SemiSync != before.SemiSync, partial.SemiSync.Weakness() != "":
		return false
	}
	return partial.ReplicationKnown && slices.EqualFunc(before.Replication, partial.Replication, sameSource)
}
