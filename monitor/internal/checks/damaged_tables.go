package checks

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/background"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	codeDamagedTable = "damaged_table"
	// damagedInterval is how often a damaged or locked table is opened again.
	damagedInterval = 10 * time.Second
)

// damagedTables finds the tables that are marked as crashed, as a killed OPTIMIZE TABLE leaves a MyISAM or Aria table. Their
// server is not promoted, and a former primary stays out. A shutdown or a switchover kills such statements, so the primary
// monitor searches a server after each start and each demotion. A search that has not ended holds up no failover.
type damagedTables struct {
	queries *queries[tableConditions]
	servers map[string]tableDamage
	// primary is the primary of the last tick.
	primary string
	// inherited are the servers for which another primary monitor has reported the fault. A failover can follow a takeover
	// at once, so they are not promoted before this monitor has searched them.
	inherited map[string]bool
	faults    map[string]topology.Fault
}

// tableDamage is what is known about one server.
type tableDamage struct {
	stage searchStage
	// searched is true once any search has succeeded.
	searched bool
	tables   tableConditions
	// deposed is true if the reason for the last search was its return after a failover.
	deposed bool
}

// searchStage is how far the search of all tables of a server has got.
type searchStage uint8

const (
	searchNeeded searchStage = iota
	searchBegun
	searchEnded
)

func newDamagedTables() *damagedTables {
	return &damagedTables{queries: newQueries[tableConditions](), servers: map[string]tableDamage{}, inherited: map[string]bool{},
		faults: map[string]topology.Fault{}}
}

func (c *damagedTables) poll(ctx context.Context, e *env.Env, in Input) {
	for _, a := range c.queries.Answers() {
		if d, wanted := c.servers[a.Server]; a.Err != nil {
			c.queries.Next[a.Server] = in.Now + c.queries.Health[a.Server].Retry(background.LongestRest)
		} else if wanted {
			d.stage, d.searched, d.tables = searchEnded, true, a.Value
			c.servers[a.Server], c.inherited[a.Server] = d, c.inherited[a.Server] && len(d.tables) > 0
		}
	}
	if !in.Leads && in.Reported != nil {
		c.follow(in.Reported)
	}
	primary := cmp.Or(in.Primary, in.Recorded)
	for i := range in.Servers {
		s := &in.Servers[i]
		if in.Leads {
			c.search(ctx, e, in, s)
		}
		c.faults[s.Name] = damageFault(s, c.ownDamage(in.Servers, s.Name, primary))
	}
	c.primary = primary
}

// follow replaces the findings of this monitor, which it no longer updates, with those of the primary monitor.
func (c *damagedTables) follow(r *report.Report) {
	clear(c.servers)
	clear(c.inherited)
	for _, f := range r.Faults {
		if f.Code == codeDamagedTable {
			c.inherited[f.Server] = true
		}
	}
}

func (c *damagedTables) search(ctx context.Context, e *env.Env, in Input, s *topology.Server) {
	d := c.servers[s.Name]
	if d.stage == searchNeeded && s.Up() {
		d.stage = searchBegun
		if in.Crashed != nil {
			_, d.deposed = in.Crashed(s)
		}
		c.servers[s.Name] = d
		c.queries.Outdate(s.Name)
	}
	all := d.stage == searchBegun
	if !all && len(d.tables) == 0 || in.Moving || s.Rebuilding != "" || !c.queries.IsDue(s, in.Now) {
		return
	}
	side, server, before := in.Fleet.Scans(), *s, d.tables
	awaited := c.holdsUpRejoin(s)
	c.queries.Start(ctx, s.Name, in.Now+damagedInterval, func() (tableConditions, error) {
		if awaited {
			defer e.Clock.Wake()
		}
		return examineTables(ctx, side, &server, before, all)
	})
}

func (c *damagedTables) searchAgain(server string) {
	c.queries.Outdate(server)
	if d, known := c.servers[server]; known {
		d.stage = searchNeeded
		c.servers[server] = d
	}
}

// owes includes a search that an operation puts off.
func (c *damagedTables) owes(s *topology.Server) bool { return c.servers[s.Name].stage == searchBegun }

// holdsUpRejoin reports whether a deposed server waits for its search. A search that fails keeps no server out.
func (c *damagedTables) holdsUpRejoin(s *topology.Server) bool {
	d := c.servers[s.Name]
	return d.deposed && d.stage == searchBegun && s.Rebuilding == "" && c.queries.Health[s.Name].Failures == 0
}

// ownDamage names the damaged tables of a server, except those that its promotion would not make worse: the primary has the
// same damage. Without an answer of the primary, and for the primary itself, the other servers stand in.
func (c *damagedTables) ownDamage(servers []topology.Server, server, primary string) (names []string) {
	for table, condition := range c.servers[server].tables {
		intactOn := func(name string) bool {
			return c.servers[name].searched && c.servers[name].tables[table] != tableDamaged
		}
		own := intactOn(primary)
		if server == primary || !c.servers[primary].searched {
			own = c.inherited[server] ||
				slices.ContainsFunc(servers, func(s topology.Server) bool { return !s.Witness && intactOn(s.Name) })
		}
		if condition == tableDamaged && own {
			names = append(names, table.String())
		}
	}
	slices.Sort(names)
	return names
}

func damageFault(s *topology.Server, tables []string) topology.Fault {
	if len(tables) == 0 {
		return topology.Fault{}
	}
	list := strings.Join(tables[:min(len(tables), namedTables)], ", ")
	repair := "REPAIR LOCAL TABLE " + list
	if s.Flavor == topology.MySQL && s.ReadOnly == topology.Yes {
		repair = "SET GLOBAL super_read_only=OFF; " + repair + "; SET GLOBAL super_read_only=ON"
	}
	if len(tables) > namedTables {
		list += " and others"
	}
	return topology.Fault{Code: codeDamagedTable, Text: s.Name + " cannot read tables that are marked as crashed: " + list,
		Remedy: "a repair can lose rows, so compare CHECKSUM TABLE with another server afterwards. " +
			"To repair the tables, run: " + repair + " on " + s.Name}
}

// objection is why a server must not be promoted; otherwise the zero Fault.
func (c *damagedTables) objection(server string) topology.Fault {
	switch {
	case server == c.primary:
		return topology.Fault{}
	case c.inherited[server] && !c.servers[server].searched:
		return topology.Fault{Code: codeDamagedTable, Text: "the primary monitor has found a table on it that is marked as crashed",
			Remedy: "see docs/special/myisam.md#damaged-tables"}
	}
	return c.faults[server]
}

func (c *damagedTables) report(_ *env.Env, s *snapshot.Snapshot, r *Report) {
	for i := range s.Servers {
		name := s.Servers[i].Name
		if f := c.faults[name]; f.Code != "" {
			r.fault(f.Code, name, f.Text, f.Remedy)
		}
		if h := c.queries.Health[name]; h.Failures > background.ToleratedFailures && c.servers[name].stage != searchNeeded {
			r.Notes = append(r.Notes, name+" could not be searched for damaged tables: "+h.Err.Error())
		}
	}
}
