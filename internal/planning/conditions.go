package planning

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// condition is what a step waits for; if it does not hold, why says what is missing. Probes that were sent before
// since may not show the last statement's effect.
type condition func(c Cluster, since time.Duration) (ok bool, why string)

// all holds if every condition does.
func all(conditions ...condition) condition {
	return func(c Cluster, since time.Duration) (bool, string) {
		for _, holds := range conditions {
			if ok, why := holds(c, since); !ok {
				return false, why
			}
		}
		return true, ""
	}
}

// relayLogApplied holds when a replica has applied all that it has received from a source. Unless lossy is set, that
// includes what it was seen to have received earlier.
func relayLogApplied(server, source string, lossy bool) condition {
	return func(c Cluster, since time.Duration) (bool, string) {
		i := c.Index(server)
		s := c.Servers[i]
		if !s.Up() || s.SentAt < since {
			return false, fmt.Sprintf("%s has not answered since (%s)", server, s.Why())
		}
		link := c.linkFrom(i, c.Index(source))
		if link == nil {
			return false, fmt.Sprintf("%s does not replicate from %s any more", server, source)
		}
		if id := c.withPrimary(source).Facts().Lacking(i, c.Had[server]); id != "" && !lossy {
			return false, fmt.Sprintf("%s had received %s and has discarded it: its replication was stopped", server, id)
		}
		if n := s.Unapplied(link); n > 0 {
			return false, fmt.Sprintf("%s has yet to apply %d transactions (received %s, applied %s); SQL thread: %s %s",
				server, n, link.Received, s.SlavePos, link.SQL, link.SQLError)
		}
		return true, ""
	}
}

// noPartialTransaction holds when a stopped replica has no half-received transaction.
func noPartialTransaction(server, source string) condition {
	return func(c Cluster, _ time.Duration) (bool, string) {
		s, _ := c.server(server)
		return !s.HasPart(), fmt.Sprintf("%s rolls back a partial transaction received from %s", server, source)
	}
}

// ioStaysStopped holds unless the IO thread of a channel was started again.
func ioStaysStopped(server, connection string) condition {
	return func(c Cluster, _ time.Duration) (bool, string) {
		s, _ := c.server(server)
		return ioStopped(connection)(s), server + " is receiving again: its replication was restarted externally"
	}
}

// mostAdvanced holds if no replica that answers has received more than a server, apart from the exceptions.
func mostAdvanced(server, source string, except ...string) condition {
	return func(c Cluster, since time.Duration) (bool, string) {
		i, p := c.Index(server), c.Index(source)
		c = c.withPrimary(source)
		for _, j := range c.Graph.Below(p, false) {
			s := c.Servers[j]
			switch {
			case j == i || s.SameAs != "" || !s.Up() || slices.Contains(except, s.Name):
			case s.SentAt < since:
				return false, s.Name + " has not answered since"
			case c.Facts().Behind(i, j):
				return false, fmt.Sprintf("%s has received more than %s now", s.Name, server)
			}
		}
		return true, ""
	}
}

// caughtUp holds when a replica has applied all that a read-only primary has logged, and two probes of the primary
// show the same position.
func caughtUp(target, primary string) condition {
	var last gtid.Position
	var looked time.Duration
	return func(c Cluster, since time.Duration) (bool, string) {
		t, p := c.Servers[c.Index(target)], c.Servers[c.Index(primary)]
		switch {
		case !p.Up():
			return false, fmt.Sprintf("%s has stopped answering: %s", primary, p.Why())
		case !t.Up():
			return false, fmt.Sprintf("%s has stopped answering: %s", target, t.Why())
		case p.SentAt < since || t.SentAt < since:
			return false, "no new answer yet"
		case p.ReadOnly != topology.Yes:
			return false, primary + " is writable again"
		}
		stable := looked != 0 && p.SentAt > looked && last.Equal(p.BinlogPos)
		last, looked = p.BinlogPos, p.SentAt
		if !hasApplied(t, p.BinlogPos) {
			return false, fmt.Sprintf("%s has applied %s of %s", target, t.CurrentPos, p.BinlogPos)
		}
		if !stable {
			return false, fmt.Sprintf("%s has to be seen twice with the same position (%s); a privileged account may be writing to it",
				primary, p.BinlogPos)
		}
		return true, ""
	}
}

// stillCaughtUp compares the two servers again after another wait, because commits are not always blocked.
func stillCaughtUp(to, from string) condition {
	return func(c Cluster, since time.Duration) (bool, string) {
		primary, _ := c.server(from)
		target, _ := c.server(to)
		switch {
		case !primary.Up() || !target.Up() || min(primary.SentAt, target.SentAt) < since:
			return false, from + " or " + to + " has not answered since"
		case primary.ReadOnly != topology.Yes:
			return false, from + " is writable again"
		}
		return hasApplied(target, primary.BinlogPos), from + " has logged more since " + to + " caught up"
	}
}

// caughtUpWithDonor holds when a server replicates from a donor and has applied all that the donor has.
func caughtUpWithDonor(server, donor string) condition {
	return func(c Cluster, since time.Duration) (bool, string) {
		i, j := c.Index(server), c.Index(donor)
		s, d := &c.Servers[i], &c.Servers[j]
		for _, sv := range []*topology.Server{s, d} {
			if !sv.Up() || sv.SentAt < since {
				return false, fmt.Sprintf("%s has not answered since (%s)", sv.Name, sv.Why())
			}
		}
		link := c.linkFrom(i, j)
		switch {
		case link == nil:
			return false, fmt.Sprintf("%s does not replicate from %s", server, donor)
		case !link.Running():
			return false, fmt.Sprintf("%s: IO %s, SQL %s %s",
				server, link.IO, link.SQL, cmp.Or(link.SQLError, link.IOError))
		case !hasApplied(*s, d.BinlogPos) || !hasApplied(*s, d.CurrentPos):
			return false, fmt.Sprintf("%s has applied %s of %s", server, s.CurrentPos, d.CurrentPos)
		}
		return true, ""
	}
}

// settlesIn is how long both threads must run if nothing shows progress. A thread that had stopped with an error
// stops again within that time.
const settlesIn = 2 * time.Second

// replicatesFrom holds when a server replicates from a source: it has caught up, made progress, or run for settlesIn.
func replicatesFrom(server, source string) condition {
	var began time.Duration
	var first gtid.Position
	return func(c Cluster, since time.Duration) (bool, string) {
		i, p := c.Index(server), c.Index(source)
		s := c.Servers[i]
		if !s.Up() || s.SentAt < since {
			return false, fmt.Sprintf("%s has not answered since (%s)", server, s.Why())
		}
		link := c.linkFrom(i, p)
		switch {
		case link == nil:
			return false, fmt.Sprintf("%s does not replicate from %s", server, source)
		case link.IO == "Yes" && link.SQL == "Yes" && link.SourceServerID == c.Servers[p].ServerID:
			if began == 0 {
				began, first = s.SentAt, s.SlavePos
			}
			if hasApplied(s, c.Servers[p].BinlogPos) || !s.SlavePos.Equal(first) || s.SentAt-began >= settlesIn {
				return true, ""
			}
			return false, fmt.Sprintf("%s runs, and has yet to apply something", server)
		case link.IOErrno != 0:
			return false, notConnected(server, source, link)
		case link.SQLErrno != 0:
			return false, fmt.Sprintf("%s cannot apply what %s sends: error %d: %s",
				server, source, link.SQLErrno, link.SQLError)
		}
		return false, fmt.Sprintf("%s: IO %s, SQL %s", server, link.IO, link.SQL)
	}
}

// staysBroken reports whether an error has kept a thread of a server's channel to a source stopped for settlesIn.
// An IO thread that is still connecting is waited for, because the source may need its acknowledgements.
func staysBroken(server, source string) func(Cluster, time.Duration) bool {
	var began time.Duration
	return func(c Cluster, since time.Duration) bool {
		i := c.Index(server)
		s, link := &c.Servers[i], c.linkFrom(i, c.Index(source))
		if !s.Up() || s.SentAt < since || link == nil || !stoppedByError(link) {
			began = 0
			return false
		}
		began = cmp.Or(began, s.SentAt)
		return s.SentAt-began >= settlesIn
	}
}

func stoppedByError(link *topology.Replication) bool {
	if link.IO == "Yes" {
		return link.SQL == "No" && link.SQLErrno != 0
	}
	return link.IO == "No" && link.IOErrno != 0
}

// hasReplica holds when a replica is connected to a server.
func hasReplica(server string) condition {
	return func(c Cluster, _ time.Duration) (bool, string) {
		return len(c.Graph.Replicas(c.Index(server), true)) > 0, "no replica is connected to " + server
	}
}

// noErrant holds if a MySQL server has no transaction that the primary lacks; otherwise consequence ends the reason.
// The order of the two probes does not matter, since the primary's own transactions are left out.
func noErrant(server, primary, consequence string) condition {
	return func(c Cluster, _ time.Duration) (bool, string) {
		s, _ := c.server(server)
		p, _ := c.server(primary)
		if !s.Up() || !p.Up() {
			return false, fmt.Sprintf("%s and %s do not both answer", server, primary)
		}
		if errant := c.errantSet(s, p); !errant.IsEmpty() {
			return false, fmt.Sprintf("%s has transactions that %s never had, %s: %s", server, primary, errant, consequence)
		}
		return true, ""
	}
}

// noErrantSince is noErrant on a new probe.
func noErrantSince(server, primary string) condition {
	compare := noErrant(server, primary, "they were written after it was checked")
	return func(c Cluster, since time.Duration) (bool, string) {
		if s, _ := c.server(server); s.SentAt < since {
			return false, server + " has not answered since"
		}
		return compare(c, since)
	}
}

// answersAgain holds when a server answers after its data was replaced.
func answersAgain(server string) condition {
	return func(c Cluster, since time.Duration) (bool, string) {
		s, _ := c.server(server)
		switch {
		case !s.Up():
			return false, fmt.Sprintf("%s does not answer (%s): start it unless a supervisor does", server, s.Why())
		case s.SentAt < since:
			return false, server + " has not answered since"
		case !s.ReplicationKnown:
			return false, "the replication state of " + server + " cannot be read"
		}
		return true, ""
	}
}

// isReadOnly holds when a new probe shows read_only.
func isReadOnly(server string) condition {
	return func(c Cluster, since time.Duration) (bool, string) {
		s, _ := c.server(server)
		return s.Up() && s.SentAt >= since && s.ReadOnly == topology.Yes, server + " is not read-only"
	}
}

// ioStopped tests whether the IO thread of a channel has stopped.
func ioStopped(connection string) func(topology.Server) bool {
	return func(s topology.Server) bool {
		return slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.Name == connection && r.IO == "No" })
	}
}

// pausedByOperator reports whether the SQL thread was stopped without an error, so that its relay log can still be applied.
func pausedByOperator(l *topology.Replication) bool { return l.SQL != "Yes" && l.SQLErrno == 0 }

// never is the tookEffect of a statement that is harmless to repeat, and whose effect no probe shows.
func never(topology.Server) bool { return false }
