package checks

import (
	"context"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// errantContents surveys the errant transactions of each replica. Only the primary monitor reads them. It stores the changes of
// rows that it finds, so that the other monitors know those too.
type errantContents struct {
	errant *Errant
	// bookmark returns a recent position in a server's binary log, which another check has read; zero for none.
	bookmark func(server string) topology.LogPosition
	queries  *queries[surveyRound]
	runs     map[string]*surveyRun
	stored   map[string]evidence.ErrantChange
}

type surveyRun struct {
	survey *survey
	// bookmark is from before this tick's probe.
	bookmark topology.LogPosition
	// complete is true if the survey has every errant transaction of the last probe.
	complete bool
}

type surveyRound struct {
	run    *surveyRun
	survey *survey
	more   bool
}

func newErrantContents(errant *Errant, bookmark func(string) topology.LogPosition) *errantContents {
	return &errantContents{errant: errant, bookmark: bookmark, queries: newQueries[surveyRound](), runs: map[string]*surveyRun{}}
}

func (c *errantContents) poll(ctx context.Context, e *env.Env, in Input) {
	c.stored = in.ErrantChanges
	for _, a := range c.queries.Answers() {
		if a.Value.run.survey = a.Value.survey; a.Value.more {
			delete(c.queries.Next, a.Server)
		}
	}
	primary := snapshot.Index(in.Servers, in.Primary)
	for i := range in.Servers {
		switch s := &in.Servers[i]; {
		case !in.Leads || i == primary || s.Rebuilding != "":
			delete(c.runs, s.Name)
		case primary >= 0 && in.Servers[primary].EverSeen && s.Up() && len(s.Replication) > 0 && !in.Moving:
			server := *s
			c.errant.annotate(&server, in.Primary)
			c.pollReplica(ctx, e, in, errantScope{&server, &in.Servers[primary]})
		}
	}
}

func (c *errantContents) pollReplica(ctx context.Context, e *env.Env, in Input, scope errantScope) {
	s, errant := scope.server, scope.within(scope.server.BinlogState)
	run := c.runs[s.Name]
	if run == nil || run.survey.outdated(errant, scope) {
		run = &surveyRun{survey: &survey{}}
		c.runs[s.Name] = run
		delete(c.queries.Next, s.Name)
	}
	x, finished := run.survey, run.survey.finished(errant)
	if finished {
		x.skipTo(run.bookmark)
	}
	run.bookmark, run.complete = c.bookmark(s.Name), finished && !x.gap
	if finished || c.errant.gtids[s.Name] == "" || s.NoSpace || !c.queries.IsDue(s, in.Now) {
		return
	}
	// The query outlives the tick, so it gets copies of the servers.
	next, log, own := x.clone(), &binlogPages{in.Fleet.Scans(), *s}, errantScope{new(*s), new(*scope.primary)}
	c.queries.Start(ctx, own.server.Name, in.Now+surveyPause, func() (surveyRound, error) {
		more, err := next.advance(ctx, log, own)
		next.date(ctx, in.Dater, own.server)
		if next.changedBy != x.changedBy {
			e.Clock.Wake()
		}
		return surveyRound{run, next, more}, err
	})
}

// outdated reports whether a survey has read transactions that are no longer errant.
func (x *survey) outdated(errant gtid.State, scope errantScope) bool {
	if x.changedBy != "" {
		return !evidence.ErrantChange{GTID: x.changedBy}.Lasts(scope.server, scope.primary)
	}
	return errant.IsEmpty() && x.budgetFor != ""
}

// errantFinding is what is known about the errant transactions of a replica. Its GTID is "" unless they have changed rows.
type errantFinding struct {
	evidence.ErrantChange
	// harmless is true if all were read, and none can have changed data.
	harmless bool
}

func (r *surveyRun) finding() errantFinding {
	x := r.survey
	change := evidence.ErrantChange{GTID: x.changedBy, Text: x.describe(r.complete), File: x.first.File, Offset: x.first.Offset}
	return errantFinding{change, r.complete && change.Text != "" && !x.other}
}

// findingOf prefers a stored change to a survey that has not found that change, as after a purge.
func (c *errantContents) findingOf(s, primary *topology.Server) (own errantFinding) {
	if run := c.runs[s.Name]; run != nil {
		own = run.finding()
	}
	if stored := c.stored[s.Name]; own.GTID == "" && stored.Lasts(s, primary) {
		return errantFinding{ErrantChange: stored}
	}
	return own
}

func (*errantContents) report(*env.Env, *snapshot.Snapshot, *Report) {}

func (c *errantContents) forget(server string) {
	c.queries.Outdate(server)
	delete(c.runs, server)
}

// ErrantChanges returns what this monitor has read of the replicas whose errant transactions have changed rows.
func (c *Checks) ErrantChanges() map[string]evidence.ErrantChange {
	found := map[string]evidence.ErrantChange{}
	for server, run := range c.errantContents.runs {
		if change := run.finding().ErrantChange; change.GTID != "" {
			change.Text = "They include transactions that " + run.survey.summary() // it stays true if more follow
			found[server] = change
		}
	}
	return found
}

// bookmarkOf returns the latest position that the searches for harmless transactions keep of a server.
func (c *Checks) bookmarkOf(server string) topology.LogPosition {
	if run := c.harmlessLogs.runs[server]; run != nil {
		return run.cursor.LogPosition
	}
	if run := c.closedBinlogs.runs[server]; run != nil && len(run.bookmarks) > 0 {
		return run.bookmarks[len(run.bookmarks)-1].LogPosition
	}
	return topology.LogPosition{}
}
