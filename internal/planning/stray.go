package planning

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/topology"
)

// Stray says why a server should be joined to the primary, or repointed; "" for a
// server that is where it belongs, or that a person has to look at first. It is
// lasting where that is so only if it goes on: a source that does not answer at
// the moment is no reason yet.
func Stray(c Cluster, i int) (reason string, lasting bool) {
	s := &c.Servers[i]
	if i == c.Primary || c.Primary < 0 || !c.Servers[c.Primary].Up() || !joinable(s) {
		return "", false
	}
	if len(s.Replication) == 0 {
		return s.Name + " has no replication source", false
	}
	if len(s.Replication) > 1 {
		return "", false // on purpose, as far as can be known
	}
	switch l, sources := &s.Replication[0], c.Graph.Sources(i); {
	case slices.Contains(c.Stopped, s.Name) && l.SQL == "No" && l.SQLErrno == 0:
		reason = s.Name + " does not replicate: a failed operation stopped its replication"
	case c.ownStop(s.Name) == statetable.OwnIOStop && c.receiveOnly(i, l) && l.IO == "No" && !mariadb.StoppedReplication(l.IOErrno):
		reason = s.Name + " receives nothing: a failed operation stopped its IO thread"
	case NeverStarted(c, i):
		return s.Name + " has not replicated since it was started, as with skip-slave-start", false
	case len(sources) == 0:
		reason = c.unknownSource(s)
	case sources[0] == c.Primary:
		reason = c.disconnected(i)
	default:
		return c.misdirected(s, sources[0])
	}
	return reason, reason != ""
}

// dependents lists the replicas that keep the data of server i from being undone or replaced. It leaves out a stopped
// replica with transactions that a failover has given up, because that replica needs a rebuild itself.
func (c Cluster) dependents(i int) []int {
	return slices.DeleteFunc(c.Graph.Replicas(i, false), func(j int) bool {
		s := &c.Servers[j]
		return s.Overruled && s.Up() && c.linkFrom(j, i).IO == "No" && c.Primary >= 0 && !topology.HasAll(c.Servers, c.Primary, j)
	})
}

func joinable(s *topology.Server) bool {
	inService := s.SameAs == "" && !s.Maintenance && s.Rebuilding == "" && !s.Rescue.On()
	return s.Up() && s.ReplicationKnown && inService
}

// unknownSource is Stray for a server whose source is outside the cluster.
func (c Cluster) unknownSource(s *topology.Server) string {
	l := &s.Replication[0]
	neverConnected := l.IO != "Yes" && l.SourceServerID == 0
	wasPrimary := slices.Contains(c.Former, s.Name) || slices.Contains(c.Replaced, s.Name)
	if l.Name == "" && neverConnected && wasPrimary {
		return fmt.Sprintf("%s is a former primary, and is set to replicate from %s, which has never answered it and is not in "+
			"the cluster", s.Name, l.Address())
	}
	return ""
}

// disconnected is Stray for a replica of the primary.
func (c Cluster) disconnected(i int) string {
	s, primary := &c.Servers[i], c.Servers[c.Primary].Name
	switch l := &s.Replication[0]; {
	case l.IO == "No" && l.SQL == "Yes" && !mariadb.StoppedReplication(l.IOErrno):
		return s.Name + " receives nothing: its IO thread has given up, or was stopped, possibly by an interrupted failover"
	case l.RelayLogDamaged():
		return fmt.Sprintf("%s cannot read its relay log (error %d), and fetches it again from %s", s.Name, l.SQLErrno, primary)
	case Halted(c, i):
		return fmt.Sprintf("%s receives nothing: %s did not have what it needs (error %d)", s.Name, primary, l.IOErrno)
	case c.TLS && l.IO != "No" && attach.RefusedWithoutTLS(*l):
		return fmt.Sprintf("%s logs in to %s without TLS, which is refused (error %d)", s.Name, primary, l.IOErrno)
	case LoginOutdated(c, i) && (!c.LoginWorks || !l.LoginRefused()):
		return fmt.Sprintf("%s cannot log in to %s (error %d), and gets the configured login", s.Name, primary, l.IOErrno)
	case LoginOutdated(c, i):
		return fmt.Sprintf("%s logs in to %s with credentials that are refused (error %d), while replication_user is accepted", s.Name, primary, l.IOErrno)
	}
	return ""
}

// misdirected is Stray for a replica of another server of the cluster.
func (c Cluster) misdirected(s *topology.Server, source int) (reason string, lasting bool) {
	src, link := &c.Servers[source], &s.Replication[0]
	former := slices.Contains(c.Former, src.Name) || (slices.Contains(c.Replaced, src.Name) && (!src.Up() || len(c.Graph.Sources(source)) == 0))
	intended := slices.Contains(c.Relocated, Placement{s.Name, src.Name}) && slices.Contains(c.Graph.Below(c.Primary, false), source)
	switch {
	case former && !intended:
		return fmt.Sprintf("%s is set to replicate from %s, which is a former primary", s.Name, src.Name), false
	case slices.Contains(c.Former, s.Name) && !intended:
		return fmt.Sprintf("%s is a former primary, and is still set to replicate from %s", s.Name, src.Name), false
	case link.IO == "No" && !mariadb.StoppedReplication(link.IOErrno) && link.SQL != "Yes":
		return "", false // stopped by a person
	case link.IO == "No" && !mariadb.StoppedReplication(link.IOErrno):
		return fmt.Sprintf("%s receives nothing from %s, which is not the primary: its IO thread was stopped, possibly by an "+
			"interrupted failover", s.Name, src.Name), true
	case link.IO == "No":
		return fmt.Sprintf("%s cannot replicate from %s, which is not the primary: error %d", s.Name, src.Name, link.IOErrno), true
	case link.IO != "Yes":
		return fmt.Sprintf("%s is set to replicate from %s (%s) and cannot", s.Name, src.Name, src.Evidence), true
	case len(c.Graph.Sources(source)) > 0:
		return "", false // a relay that works
	}
	return fmt.Sprintf("%s replicates from %s, which is not the primary", s.Name, src.Name), true
}

// commonRestart is how close together two starts are that count as one restart of the cluster.
const commonRestart = 10 * time.Minute

// NeverStarted reports whether a replica of the primary has not connected since it was started, and should. An operator
// may have started it that way on purpose, so this holds only if the primary needs it or has just restarted too.
func NeverStarted(c Cluster, i int) bool {
	s, primary, l := &c.Servers[i], &c.Servers[c.Primary], c.linkFrom(i, c.Primary)
	if l == nil || len(s.Replication) != 1 || l.Delay > 0 || l.Until {
		return false
	}
	if l.IO != "No" || l.SQL != "No" || l.SourceServerID != 0 || l.IOErrno != 0 || l.SQLErrno != 0 {
		return false
	}
	together := c.Now-min(s.StartedAt, primary.StartedAt) < commonRestart
	return together || c.commitsHang(primary.Name) != "" || !slices.ContainsFunc(c.Graph.Replicas(c.Primary, false), c.Facts().Connected)
}

// Halted reports whether the primary has refused to send its binary log to the
// server, which does not ask again by itself: it lacked a transaction that the server
// has, or had purged one that it needs. It may have got the former since.
func Halted(c Cluster, i int) bool {
	s, sources := c.Servers[i], c.Graph.Sources(i)
	if len(s.Replication) != 1 || len(sources) != 1 || sources[0] != c.Primary {
		return false
	}
	l := s.Replication[0]
	return l.IO == "No" && l.SQL == "Yes" && mariadb.SourceRefused(l.IOErrno)
}

// LoginOutdated reports whether a replica cannot log in to the primary, and is to get the configured login, as after a change
// of the password or the CA. On MariaDB that costs it its relay log, which it has to apply first.
func LoginOutdated(c Cluster, i int) bool {
	s, sources := c.Servers[i], c.Graph.Sources(i)
	if len(s.Replication) != 1 || len(sources) != 1 || sources[0] != c.Primary {
		return false
	}
	l := &s.Replication[0]
	refused := s.NeedsLogin || c.LoginWorks && l.LoginRefused()
	losesNothing := keepsRelayLog(s, l) || s.Unapplied(l) == 0
	return refused && l.SQL == "Yes" && losesNothing && (!c.TLS || !attach.RefusedWithoutTLS(*l))
}
