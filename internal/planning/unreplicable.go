package planning

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/base/binlog"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// This file has the checks for data that replication cannot bring to a replica: transactions that the primary has purged,
// and rows that a server committed while its binary log was closed.

// neverGets names transactions of the primary that server i has not received and that are in none of the primary's
// binary logs, "" for none. Loading a dump adds such transactions on MySQL, and a connected replica does not notice.
func (c Cluster) neverGets(i int) string {
	s, primary := &c.Servers[i], c.Servers[c.Primary]
	if s.Flavor == topology.MySQL {
		return primary.Purged.Subtract(c.Facts().GTIDSet(i)).String()
	}
	link := c.linkFrom(i, c.Primary)
	if link == nil || link.IO == "Yes" { // MariaDB does not purge a file that it is sending
		return ""
	}
	for _, p := range canServe(primary, c.Histories[primary.Name], gtid.Progress{Received: link.Received, Applied: s.CurrentPos}.Have()).Problems {
		if p.Kind == gtid.Purged && hasReached(primary, p.GTID) { // otherwise the history was read before a reset
			return p.GTID.String()
		}
	}
	return ""
}

// hasReached reports whether a MariaDB server has logged or applied a sequence number of a domain, or a later one.
func hasReached(s topology.Server, id gtid.GTID) bool {
	logged, _ := s.BinlogState.Last(id.Domain)
	applied, _ := s.SlavePos.Get(id.Domain)
	return max(logged.Seq, applied.Seq) >= id.Seq
}

// purgedFault is the fault of a replica that can never get all that the primary has; otherwise the zero Fault.
func (c Cluster) purgedFault(i int) topology.Fault {
	name, primary, missing := c.Servers[i].Name, c.Servers[c.Primary].Name, c.neverGets(i)
	if missing == "" {
		return topology.Fault{}
	}
	return topology.Fault{Code: "purged", Remedy: "rebuild " + name,
		Text: fmt.Sprintf("%s lacks %s, which %s has and cannot send: it was loaded from a dump, or its binary log was purged", name, missing, primary)}
}

// addPurged adds the replicas that can never get all that the primary has.
func (f *Forecast) addPurged(c Cluster) {
	for _, i := range c.Graph.Replicas(c.Primary, false) {
		if s := &c.Servers[i]; s.Up() && s.Rebuilding == "" {
			f.add(s.Name, c.purgedFault(i))
		}
	}
}

// checkPurged refuses a failover whose donor lacks transactions that the primary had purged. A forecast names each such replica instead.
func (f *failoverPlanner) checkPurged(donor int) {
	if fault := f.c.purgedFault(donor); fault.Code != "" && f.pl.crash == nil {
		f.k.doubt("purged", "bring "+f.from.Name+" back and rebuild the replicas", "%s", fault.Text)
	}
}

// uncopyable says why a copy of server j would not be a complete replica of the primary, "" if it would.
func (c Cluster) uncopyable(j int) string {
	s := &c.Servers[j]
	return cmp.Or(s.ClosedBinlog(), c.purgedFault(j)).Text
}

// examined refuses a server that may yet be found to have unlogged rows.
func (k *checks) examined(s *topology.Server) {
	if s.Unexamined && s.Up() {
		k.doubt("not_checked", "wait, and repeat the command", "%s is being searched for rows that its crash left unlogged", s.Name)
	}
}

// keepUnlogged refuses to overwrite or delete unlogged rows that server s has and the primary lacks.
func (k *checks) keepUnlogged(s, primary *topology.Server) {
	k.examined(s)
	if s.UnloggedBeyond(primary) != "" {
		f := s.UnloggedDifference(primary)
		k.doubt("unlogged_rows", f.Remedy, "%s", f.Text)
	}
}

// sameUnlogged refuses a server that differs from the primary by unlogged rows.
func (k *checks) sameUnlogged(s, primary *topology.Server) {
	if f := s.UnloggedDifference(primary); f.Code != "" {
		k.doubt("unlogged_rows", f.Remedy, "%s", f.Text)
	}
}

// checkUnlogged lets a server that merely lacks rows rejoin, because the primary may need its acknowledgements.
// By force an operator vouches for its tables, which the overrides then say.
func (j *rejoinPlanner) checkUnlogged() {
	if j.k.force {
		j.k.examined(&j.s)
		j.k.sameUnlogged(&j.s, &j.primary)
	} else {
		j.k.keepUnlogged(&j.s, &j.primary)
	}
}

// binlogClosedOn asks a read-only primary whether its binary log is closed. The periodic check may not have seen that yet.
func binlogClosedOn(x *execution, s *topology.Server) error {
	a := x.s.Execute(x.ctx, []Call{{Server: s.Name, SQL: binlog.Statement(*s), Limit: statementLimit, Reads: true}})[0]
	if binlog.Closed(a.Tables, a.Code) {
		return errors.New(s.Name + " has turned its binary log off after an error, and may have rows that no replica has")
	}
	return nil
}
