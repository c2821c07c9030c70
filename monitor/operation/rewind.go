package operation

import (
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// MariaDB does not log a transaction that it filters out, and refuses a replica that stands at one
// (error 1236). Such a replica starts from the last transaction that it has logged instead.
const rewindStatement = "SET GLOBAL gtid_slave_pos=@@global.gtid_binlog_pos"

// rewinding is the statement that lets replica i follow a new primary with filters, if one is needed
// and cannot make the replica apply anything twice.
func (pl planner) rewinding(i int, to topology.Server) []string {
	c, s := pl.c, &pl.c.Servers[i]
	link, theirs := c.linkFrom(i, c.Primary), c.linkFrom(c.Index(to.Name), c.Primary)
	if link == nil || theirs == nil || !to.Omits(theirs) || !s.Omits(link) {
		return nil
	}
	logsAll := s.LogReplicaWrites == topology.Yes && s.Apply.Known && !s.Apply.BinlogFiltered
	if s.Flavor != topology.MariaDB || len(s.Replication) > 1 || !logsAll || topology.OwnErrant(*s, c.Servers[c.Primary]) != "" {
		return nil
	}
	for applied := range s.SlavePos.All() {
		logged, ok := s.BinlogPos.Get(applied.Domain)
		last, _ := to.BinlogPos.Get(applied.Domain)
		current := logged == applied || logged == last || c.Logging.current[domainOf{s.Name, applied.Domain}]
		if !ok || !current {
			return nil // its data may be newer than its binary log, as after a restore
		}
	}
	return []string{rewindStatement}
}

type domainOf struct {
	server string
	domain uint32
}

// Logging knows which filtering replicas have logged all that they applied: their binary log was seen to
// keep up, and their SQL thread has run ever since.
type Logging struct {
	last    map[string]gtid.Position
	current map[domainOf]bool
}

// Logging is the value for Cluster.Logging.
func (d *Detector) Logging() Logging { return d.logging }

// after returns what is known after one more observation.
func (l Logging) after(servers []topology.Server) (next Logging) {
	for i := range servers {
		s := &servers[i]
		if !s.Up() || len(s.Replication) != 1 || s.Replication[0].SQL != "Yes" || !s.Omits(&s.Replication[0]) {
			continue
		}
		if next.last == nil {
			next = Logging{map[string]gtid.Position{}, map[domainOf]bool{}}
		}
		last, seen := l.last[s.Name]
		next.last[s.Name] = s.BinlogPos
		for logged := range s.BinlogPos.All() {
			key := domainOf{s.Name, logged.Domain}
			applied, _ := s.SlavePos.Get(logged.Domain)
			before, _ := last.Get(logged.Domain)
			keptUp := seen && (logged.Seq > before.Seq || (logged == before && l.current[key]))
			next.current[key] = keptUp || logged == applied
		}
	}
	return next
}
