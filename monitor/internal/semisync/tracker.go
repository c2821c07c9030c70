// Package semisync tracks who acknowledges the commits of a primary. A replica's variable does not
// settle that: a change takes effect only when its IO thread restarts, and clients outside the
// configuration can acknowledge too. The package does no I/O.
package semisync

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// ReplicaStatus returns a row if the server's IO thread acknowledges what it receives.
const ReplicaStatus = "SHOW GLOBAL STATUS WHERE Variable_name REGEXP '^Rpl_semi_sync_(slave|replica)_status$' AND Value='ON'"

// countLife is how long a primary may answer probes without a new report before its count of clients expires.
const countLife = 15 * time.Second

// ToAsk names the replicas for which ReplicaStatus matters: those that seem asynchronous, and could not
// pass on a transaction that only they have.
func ToAsk(servers []topology.Server, primary int) (names []string) {
	g := topology.NewGraph(servers)
	for _, i := range g.Replicas(primary, false) {
		if s := &servers[i]; s.Up() && !s.SemiSync.ReplicaOn && topology.CannotRelay(servers, g, primary, i).Code != "" {
			names = append(names, s.Name)
		}
	}
	return names
}

// Report is what the servers' status variables said.
type Report struct {
	// Clients is the number of semi-sync replicas that the primary counts.
	Clients int
	// Connected is how many configured semi-sync replicas were connected just before that count.
	Connected int
	// Asynchronous are the replicas that answered ReplicaStatus with no row.
	Asynchronous []string
	// FellBack is set if the primary's semi-sync status is OFF.
	FellBack bool
}

// Tracker keeps what was last known while the primary answered. The zero value is ready.
type Tracker struct {
	primary  string
	since    map[string]gtid.Position
	unknown  int
	counted  bool
	fellBack bool
	// countedAt is the time of the probe with which the last conclusive count arrived.
	countedAt time.Duration
}

// AsynchronousSince is the value for operation.Cluster.AsynchronousSince. The next Observe changes it.
func (t *Tracker) AsynchronousSince() map[string]gtid.Position { return t.since }

// UnknownClients counts the primary's semi-sync clients beyond the configured semi-sync replicas.
func (t *Tracker) UnknownClients() int { return t.unknown }

// AllKnown reports whether, at the last count, every semi-sync client was a replica seen to be connected.
// It is false once that count has expired.
func (t *Tracker) AllKnown() bool { return t.counted }

// FellBack reports whether a server is the primary and, at the last report, waited for no acknowledgement.
func (t *Tracker) FellBack(server string) bool { return t.fellBack && t.primary == server }

// Observe takes in one tick, and the report that has arrived since the last one, if any.
func (t *Tracker) Observe(servers []topology.Server, primary int, report *Report) {
	if primary < 0 || servers[primary].SemiSync.Weakness() != "" {
		*t = Tracker{}
		return
	}
	p := &servers[primary]
	if t.primary != p.Name {
		*t = Tracker{primary: p.Name, since: map[string]gtid.Position{}}
	}
	for i := range servers {
		if s := &servers[i]; !s.Up() || s.SemiSync.ReplicaOn {
			delete(t.since, s.Name)
		}
	}
	if !p.Up() {
		return
	}
	t.counted = t.counted && p.SentAt-t.countedAt <= countLife
	if report == nil {
		return
	}
	maps.DeleteFunc(t.since, func(name string, _ gtid.Position) bool { return !slices.Contains(report.Asynchronous, name) })
	g, unknown := topology.NewGraph(servers), report.Clients
	t.count(report, len(topology.Acknowledgers(servers, g, primary)), p.SentAt)
	for _, i := range g.Replicas(primary, false) {
		s := &servers[i]
		_, known := t.since[s.Name]
		connected := s.Up() && topology.LinkTo(servers, g, primary, i).IO == "Yes"
		switch {
		case s.SemiSync.ReplicaOn:
			unknown--
		case !known && connected && slices.Contains(report.Asynchronous, s.Name):
			t.since[s.Name] = p.BinlogPos
		}
	}
	t.unknown, t.fellBack = max(unknown, 0), report.FellBack
	if t.unknown > 0 || t.fellBack {
		clear(t.since)
	}
}

// count compares the primary's clients with the replicas that are connected now. A surplus that replicas which
// have just disconnected would explain proves nothing either way: they notice a crash before the monitor does.
func (t *Tracker) count(report *Report, connected int, at time.Duration) {
	switch {
	case report.Clients <= connected:
		t.counted, t.countedAt = true, at
	case report.Clients > report.Connected:
		t.counted = false
	}
}
