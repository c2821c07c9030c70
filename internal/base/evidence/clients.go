package evidence

import (
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// countLife is how long a primary may answer probes without a new report before its count of clients expires.
const countLife = 15 * time.Second

// ToAsk names the servers whose semi-sync status is read. It leaves out a semi-sync replica that is not connected:
// its answer would be about no connection, and wrong as soon as it has one.
func ToAsk(servers []topology.Server, primary int) (names []string) {
	for i := range servers {
		s := &servers[i]
		if i != primary && (IsReceiving(s) || (s.Up() && len(s.Replication) > 0 && !s.SemiSync.ReplicaOn)) {
			names = append(names, s.Name)
		}
	}
	return names
}

// MayLinger reports whether a semi-sync replica is not seen to be connected. Only the primary knows whether it still counts it.
func MayLinger(servers []topology.Server, primary int) bool {
	g := topology.NewGraph(servers)
	return slices.ContainsFunc(g.Replicas(primary, false), func(i int) bool {
		s := &servers[i]
		return s.SemiSync.ReplicaOn && (!s.Up() || topology.LinkTo(servers, g, primary, i).IO != "Yes")
	})
}

// IsReceiving reports whether a server is connected to a source.
func IsReceiving(s *topology.Server) bool {
	return s.Up() && s.SameAs == "" && slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.IO == "Yes" })
}

// ClientReport is what the servers' status variables said.
type ClientReport struct {
	// Clients is the number of semi-sync replicas that the primary counts.
	Clients int
	// Acknowledges has the semi-sync status of the replicas from just before that count. A replica that gave none is missing.
	Acknowledges map[string]bool
	// Registered are the server IDs of the replicas that the primary listed just before that count. They are
	// needed only if MayLinger, or if a replica gave no answer.
	Registered []uint64
	// FellBack is set if the primary's semi-sync status is OFF.
	FellBack bool
}

// Clients tracks who acknowledges the commits of a primary, as last known while the primary answered. A replica's
// variable does not settle that: a change takes effect only when its IO thread restarts, and clients outside the
// configuration can acknowledge too. The zero value is ready.
type Clients struct {
	primary string
	since   map[string]gtid.Position
	// status is the last semi-sync status of each replica that has been connected ever since.
	status   map[string]bool
	unknown  int
	counted  bool
	fellBack bool
	// countedAt is the time of the probe with which the last conclusive count arrived.
	countedAt time.Duration
}

// AsynchronousSince is the value for operation.Cluster.AsynchronousSince. The next Observe changes it.
func (c *Clients) AsynchronousSince() map[string]gtid.Position { return c.since }

// UnknownClients counts the primary's semi-sync clients beyond the configured semi-sync replicas.
func (c *Clients) UnknownClients() int { return c.unknown }

// AllKnown reports whether, at the last count, every semi-sync client was a replica seen to be connected.
// It is false once that count has expired.
func (c *Clients) AllKnown() bool { return c.counted }

// CountedAt is the time of the primary's probe with which that count arrived; zero unless AllKnown.
func (c *Clients) CountedAt() time.Duration {
	if !c.counted {
		return 0
	}
	return c.countedAt
}

// FellBack reports whether a server is the primary and, at the last report, waited for no acknowledgement.
func (c *Clients) FellBack(server string) bool { return c.fellBack && c.primary == server }

// Status is the value for topology.SemiSync.ReplicaStatus.
func (c *Clients) Status(server string) topology.Tri {
	if on, known := c.status[server]; known {
		return topology.TriOf(on)
	}
	return topology.Unknown
}

// Observe takes in one tick, and the report that has arrived since the last one, if any.
func (c *Clients) Observe(servers []topology.Server, primary int, report *ClientReport) {
	if primary < 0 || !servers[primary].SemiSync.Waits() {
		*c = Clients{}
		return
	}
	p := &servers[primary]
	if c.primary != p.Name {
		*c = Clients{primary: p.Name, since: map[string]gtid.Position{}, status: map[string]bool{}}
	}
	if report != nil {
		c.status = map[string]bool{}
		maps.Copy(c.status, report.Acknowledges)
	}
	for i := range servers {
		s := &servers[i]
		if !s.Up() || s.SemiSync.ReplicaOn {
			delete(c.since, s.Name)
		}
		if !IsReceiving(s) {
			delete(c.status, s.Name)
		}
	}
	if !p.Up() {
		return
	}
	c.counted = c.counted && p.SentAt-c.countedAt <= countLife
	if report != nil {
		c.count(servers, primary, report)
	}
}

// count compares the primary's clients with the replicas that acknowledge and are still connected. A surplus that
// replicas which have just disconnected would explain proves nothing either way: they notice a crash before the monitor does.
func (c *Clients) count(servers []topology.Server, primary int, report *ClientReport) {
	g, p := topology.NewGraph(servers), &servers[primary]
	maps.DeleteFunc(c.since, func(name string, _ gtid.Position) bool {
		on, answered := report.Acknowledges[name]
		return on || !answered
	})
	var connected, answeredOn, possible int
	for _, i := range g.Replicas(primary, false) {
		s := &servers[i]
		on, answered := report.Acknowledges[s.Name]
		linked := s.Up() && topology.LinkTo(servers, g, primary, i).IO == "Yes"
		_, known := c.since[s.Name]
		switch {
		case on:
			answeredOn++
			if linked {
				connected++
			}
		case !answered && s.SemiSync.ReplicaOn && (linked || slices.Contains(report.Registered, s.ServerID)):
			possible++
		case answered && linked && !known && !s.SemiSync.ReplicaOn:
			c.since[s.Name] = p.BinlogPos
		}
	}
	switch {
	case report.Clients <= connected:
		c.counted, c.countedAt = true, p.SentAt
	case report.Clients > answeredOn:
		c.counted = false
	}
	// A replica that disconnects must not hide an unknown client that was there before.
	surplus := report.Clients - answeredOn
	c.unknown, c.fellBack = max(surplus-possible, min(c.unknown, surplus), 0), report.FellBack
	if c.unknown > 0 || c.fellBack || p.SemiSync.Weakness() != "" {
		clear(c.since)
	}
}
