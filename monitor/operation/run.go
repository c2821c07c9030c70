package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// Answer is what came of statements on one server.
type Answer struct {
	// Known is false where the answer was lost: the statements may have had their
	// effect.
	Known  bool
	Tables []sqlrows.Table
	Err    error
	// Code is the error code of the server, zero for errors that are not its own.
	Code uint16
	// Connection is the id of the one on which the statements were sent, zero where not known.
	Connection uint64
	// Shut is true where a server that runs gave no connection for a call that is Aside.
	Shut bool
}

// Call is one round trip to one server.
type Call struct {
	Server string
	SQL    string
	Limit  time.Duration
	// Reads is true for statements that change nothing but connections of the monitor's own.
	Reads bool
	// Aside is set for statements that may take longer than a lease lasts: they get a
	// connection of their own.
	Aside bool
	// Wait is how long the server itself may wait before it carries out the
	// statement: the answer may take that much longer.
	Wait time.Duration
	// Patience is how long to wait for the answer where that is less than Limit; the
	// statement goes on.
	Patience time.Duration
}

// Servers is how a Run reaches the servers.
type Servers interface {
	// Now is the clock of the observations.
	Now() time.Duration
	// Wall is the time of day, for records.
	Wall() time.Time
	// Verify asks a majority of the servers, in one parallel round trip, whether
	// the locks are still this monitor's.
	Verify(ctx context.Context) error
	// Execute makes calls in parallel, each on the connection that was verified
	// last. It returns when all have been answered or soon after they should have.
	Execute(ctx context.Context, calls []Call) []Answer
}

// ErrNotSent is in the chain of errors of statements that were not sent, since the
// server lock was not known to be held, or the lease had ended: they can be tried
// again.
var ErrNotSent = errors.New("not sent")

// Outcomes of records and steps.
const (
	Running   = "running"
	Done      = "done"
	Failed    = "failed"
	Undone    = "undone"
	Cancelled = "cancelled"
	Abandoned = "abandoned"
	Warned    = "warned"
)

// Record is the history of one operation.
type Record struct {
	ID        string `json:"id"`
	Kind      Kind   `json:"kind"`
	From      string `json:"from,omitempty"`
	To        string `json:"to"`
	Automatic bool   `json:"automatic"`
	// Reason says why it was started, and why To was chosen.
	Reason    string     `json:"reason,omitempty"`
	Overrides []string   `json:"overrides,omitempty"`
	StartedAt time.Time  `json:"started_at"`
	TurnedAt  *time.Time `json:"turned_at,omitempty"`
	EndedAt   *time.Time `json:"ended_at,omitempty"`
	Outcome   string     `json:"outcome"`
	// Detail says what went wrong and what state each server was left in.
	Detail   string       `json:"detail,omitempty"`
	Warnings []string     `json:"warnings,omitempty"`
	Steps    []StepRecord `json:"steps"`
	// CommitsHang is set if To was promoted and too few replicas acknowledged its commits at the end.
	CommitsHang bool `json:"commits_hang,omitempty"`
	// Progress is how far the copy of a rebuild is, nil for none.
	Progress *Progress `json:"progress,omitempty"`
}

// StepRecord is one step as it was run.
type StepRecord struct {
	Name      string    `json:"name"`
	Server    string    `json:"server"`
	Statement string    `json:"statement"`
	StartedAt time.Time `json:"started_at"`
	TookMS    float64   `json:"took_ms"`
	Outcome   string    `json:"outcome"`
	Detail    string    `json:"detail,omitempty"`
}

// Run is an operation under way. Its methods are called by one goroutine.
type Run struct {
	Plan   Plan
	Record Record
	p      Policy

	startedAt  time.Duration
	next       int
	sent       time.Duration // instant after the last statement
	began      time.Duration // of the step under way; zero before it begins
	unsure     bool          // whether the step had its effect has to be seen
	problem    string        // why that is not known
	connection uint64        // on which it may go on, zero for none
	cut        bool          // whether that was ended
	turned     bool
	lanes      []*lane
	cancelled  string // by whom, "" for not
	done       []int  // indexes of steps with an undo that were carried out
	meanwhile  []Step // what waiting steps have sent that has an undo
	kills      int
	purges     int
	endedAt    time.Duration            // when a connection was to be ended last
	again      map[string]time.Duration // by step, when a waiting one may send it again
	lingers    time.Duration            // since when a connection that was ended has not gone
	left       bool                     // something could not be undone
	lost       error                    // the verification that failed between the statements of one step
	powerless  string                   // the server that has refused a step for a missing privilege
	boot       *time.Duration           // when the server was started that the operation is for, as seen first
	enabled    []dialect.Event          // events that were enabled on the former primary; nil where not known
	altering   *altering                // nil where no events are being altered
	steps      map[string]int           // index in Record.Steps of a step under way
	copying    copying
	applier    applier
	blocked    *Step // what blocks commits, and has not been taken back
	newest     Cluster
	unanswered []unanswered
	halted     []string // servers that may have been stopped, and not started again, by a step that failed
}

// lane is the steps that follow on one server.
type lane struct {
	steps    []Step
	next     int
	sent     time.Duration
	began    time.Duration
	unsure   bool
	known    bool // the server has refused it, and does not go on with it
	attempts int
	retryAt  time.Duration
	problem  string
}

// Start begins an operation.
func Start(id string, plan Plan, p Policy, r Request, s Servers) *Run {
	run := &Run{Plan: plan, p: p, startedAt: s.Now(), steps: map[string]int{}, again: map[string]time.Duration{}, Record: Record{ID: id, Kind: plan.Kind, From: plan.From, To: plan.To, Automatic: r.Automatic,
		Reason: plan.Reason, Overrides: plan.Overrides, StartedAt: s.Wall(), Outcome: Running, Steps: []StepRecord{}}}
	run.lanes = newLanes(plan.Then)
	return run
}

func newLanes(lists [][]Step) (lanes []*lane) {
	for _, steps := range lists {
		lanes = append(lanes, &lane{steps: steps})
	}
	return lanes
}

// Left reports whether something that was done could not be taken back, so that
// From may be read-only still.
func (r *Run) Left() bool { return r.left || (r.Record.Outcome == Abandoned && !r.turned) }

// Turned reports whether To is the primary now.
func (r *Run) Turned() bool { return r.turned }

// Promoting reports whether To may be the primary by now, though that has not been seen.
func (r *Run) Promoting() bool {
	return !r.turned && !r.Ended() && r.unsure && r.next < len(r.Plan.Steps) && r.Plan.Steps[r.next].turn
}

// Ended reports whether nothing is left to do.
func (r *Run) Ended() bool { return r.Record.EndedAt != nil }

// poll is how soon a condition is looked at again.
const poll = 5 * time.Millisecond

// Advance goes as far as possible without waiting: it is called once a tick with
// the newest observation, while the majority is held. It returns after what time
// to call again.
func (r *Run) Advance(ctx context.Context, c Cluster, s Servers) time.Duration {
	turned := r.turned
	r.newest = c
	if to, ok := c.server(r.Plan.To); ok && r.boot == nil && to.Up() {
		r.boot = &to.StartedAt
	}
	for !r.Ended() && r.next < len(r.Plan.Steps) {
		// A promotion that may have had its effect is not stopped.
		promoting := r.unsure && r.Plan.Steps[r.next].turn
		if from, ok := c.server(r.Plan.From); ok && !promoting && r.Plan.Kind == Failover && r.Record.Automatic && from.Up() {
			r.fail(ctx, s, Cancelled, from.Name+" answers again")
			return poll
		}
		if r.cancelled != "" && !promoting {
			r.fail(ctx, s, Cancelled, "cancelled "+r.cancelled+" before the step "+r.Plan.Steps[r.next].Name)
			return poll
		}
		if !r.foreground(ctx, c, s) {
			return r.pace(s)
		}
	}
	if r.Ended() || r.turned != turned {
		return poll // the new primary is published before anything else is done
	}
	again := r.background(ctx, c, s)
	if again == 0 && !r.Ended() {
		detail := ""
		if r.turned {
			detail = c.commitsHang(r.Plan.To)
		}
		r.Record.CommitsHang = detail != ""
		r.end(s, Done, detail)
	}
	return again
}

// restarted reports whether the server that the operation is for was started again since it began.
func (r *Run) restarted(c Cluster) bool {
	to, ok := c.server(r.Plan.To)
	return ok && r.boot != nil && to.StartedAt > *r.boot+2*time.Second // it is known to a second
}

// pace looks often at first, then less: a relay log can take minutes.
func (r *Run) pace(s Servers) time.Duration {
	if r.copying.under != nil {
		return copyPace
	}
	if r.altering != nil {
		return poll
	}
	return min(max((s.Now()-r.began)/20, poll), 250*time.Millisecond)
}

// Stopped names the server whose replication a promotion that had no effect may have stopped, ""
// for none.
func (r *Run) Stopped() string {
	if !r.turned && r.next < len(r.Plan.Steps) && r.Plan.Steps[r.next].turn {
		return r.Plan.To
	}
	return ""
}

// Halted names the servers that were to replicate from another one and may have been left with their
// replication stopped, as where a backup had locked them.
func (r *Run) Halted() []string { return r.halted }

// Powerless names the server that has refused a step, since the account lacks a privilege there; ""
// for none.
func (r *Run) Powerless() string { return r.powerless }

// Abandon ends a run whose monitor has lost the majority: nothing may be undone.
func (r *Run) Abandon(s Servers, why string) {
	at := "after its last step"
	if r.next < len(r.Plan.Steps) {
		at = "at the step " + r.Plan.Steps[r.next].Name + " on " + r.Plan.Steps[r.next].Server
	}
	r.end(s, Abandoned, fmt.Sprintf("given up %s: %s; what was done stays done: %s", at, why, r.state()))
}

// StopTakes is for how long a server may go on with a STOP SLAVE: for a minute where it has a part of a
// transaction that cannot be rolled back, and for as long as the rest of it takes.
const StopTakes = 90 * time.Second

// unanswered is a step that makes a server replicate from another one, sent on a connection on which
// that has not been answered.
type unanswered struct {
	step       Step
	connection uint64
	sent       time.Duration
}

// noteUnanswered remembers what the server may go on with.
func (r *Run) noteUnanswered(st Step, a Answer, now time.Duration) {
	if st.leads && a.Err != nil && !errors.Is(a.Err, ErrNotSent) {
		r.halted = append(r.halted, st.Server)
	}
	if st.leads && a.Err != nil && !a.Known && a.Connection != 0 {
		r.unanswered = append(r.unanswered, unanswered{st, a.Connection, now})
	}
}

// Lingers reports whether Lingering may have something to end.
func (r *Run) Lingers(now time.Duration) bool {
	return slices.ContainsFunc(r.unanswered, func(u unanswered) bool { return now-u.sent < StopTakes })
}

// Lingering are the calls that end what the run has sent to make servers replicate from
// another one, and that has not been answered. A server goes on with that though the run has ended, or
// has sent it again, after a STOP SLAVE that takes long, and would acknowledge commits of a primary that was
// replaced meanwhile. What was sent on a connection that has answered after that, as own says by server,
// has been carried out.
func (r *Run) Lingering(c Cluster, own func(server string) uint64) []Call {
	var out []Call
	for _, u := range r.unanswered {
		s, _ := c.server(u.step.Server)
		restarted := s.StartedAt+time.Second >= u.sent // then the connection is somebody else's
		if c.Now-u.sent >= StopTakes || restarted || (s.SentAt >= u.sent && own(u.step.Server) == u.connection) {
			continue
		}
		d := dialect.Of(s)
		statements := append([]string{d.Kill(u.connection)}, d.Hurried()...) // which sets back what that would have
		if len(s.Replication) == 1 {
			// It waits for the STOP SLAVE. What then only applies whoever is the primary monitor joins again.
			statements = append(statements, d.StartApplying(s.Replication[0].Name))
		}
		out = append(out, Call{Server: u.step.Server, SQL: strings.Join(statements, ";"), Limit: StopTakes, Aside: true, Patience: backgroundPatience})
	}
	return out
}

// foreground runs the current step and reports whether it is done.
func (r *Run) foreground(ctx context.Context, c Cluster, s Servers) bool {
	st := r.Plan.Steps[r.next]
	if r.began == 0 {
		r.began = s.Now()
		r.note(s, st)
	}
	late := s.Now()-r.began > st.limit()
	var why string
	switch {
	case st.copy != nil:
		return r.copyStep(ctx, c, s, st)
	case st.more != nil:
		steps, wait, err := st.more(c, r.sent, r.copying.position)
		if err != nil {
			r.noteEnd(s, st, Failed, err.Error())
			r.fail(ctx, s, Failed, err.Error())
			return false
		}
		if wait == "" {
			r.Plan.Steps = append(slices.Clone(r.Plan.Steps[:r.next+1]), steps...)
			r.passed(s, st, "")
			return true
		}
		why = wait
	case st.wait != nil:
		ok, reason := st.wait(c, r.sent)
		if ok && st.purge != "" && r.purged(ctx, s, st) {
			ok, reason = false, "connections that may write to "+st.purge+" had to be ended again"
		}
		if !ok {
			reason = also(reason, r.freeApplier(ctx, c, s, st))
		}
		if r.Ended() {
			return false
		}
		if ok {
			r.passed(s, st, "")
			return true
		}
		why = reason
		r.resend(ctx, c, s, st)
	case r.unsure:
		if decided, done := r.decide(ctx, c, s, st, late); decided {
			return done
		}
		why = "its answer was lost and the server has not answered since"
	case st.special == killSessions, st.special == killClients, st.special == killOpen:
		if r.killPrivileged(ctx, s, st) {
			return true
		}
		return false
	case late && r.problem != "":
		why = r.problem
	case st.turn && r.restarted(c):
		why = st.Server + " was started again since it was compared with the others: it may have lost what they have"
		r.noteEnd(s, st, Failed, why)
		r.fail(ctx, s, Failed, why)
		return false
	default:
		return r.send(ctx, c, s, st)
	}
	if late && st.otherwise != nil {
		r.fallBack(s, st, why)
		return false
	}
	if late && st.soft {
		r.warn(fmt.Sprintf("%s on %s: %s", st.Name, st.Server, why))
		r.passed(s, st, why)
		return true
	}
	if late {
		r.noteEnd(s, st, Failed, why)
		r.fail(ctx, s, Failed, fmt.Sprintf("step %s on %s took longer than %v: %s", st.Name, st.Server, st.limit(), why))
	}
	return false
}

// fallBack replaces the steps after one that has timed out by its alternative plan.
func (r *Run) fallBack(s Servers, st Step, why string) {
	plan := *st.otherwise
	r.warn(fmt.Sprintf("%s (%s): %s is promoted instead", plan.Reason, why, plan.To))
	plan.Steps = slices.Concat(r.Plan.Steps[:r.next+1], plan.Steps)
	r.Plan, r.Record.To, r.lanes, r.boot = plan, plan.To, newLanes(plan.Then), nil
	st.soft = true
	r.passed(s, st, why)
}

// send carries out a step that is a statement.
func (r *Run) send(ctx context.Context, c Cluster, s Servers, st Step) bool {
	if err := s.Verify(ctx); err != nil {
		r.noteEnd(s, st, Failed, err.Error())
		r.end(s, Abandoned, fmt.Sprintf("given up before the step %s on %s: %v; what was done stays done: %s", st.Name, st.Server, err, r.state()))
		return false
	}
	if st.undo != "" && st.undo == mariadb.UnblockCommits {
		r.blocked = &st
	}
	var a Answer
	if st.special == plain {
		a = execute(ctx, s, []Call{r.call(c, st)})[0]
	} else {
		again := false
		if a, again = r.events(ctx, s, st); again {
			if st.Undo != "" && !slices.Contains(r.done, r.next) {
				r.done = append(r.done, r.next) // some of them are altered
			}
			return false
		}
	}
	r.sent = s.Now()
	if mariadb.MissingPrivilege(a.Code) {
		r.powerless = st.Server
	}
	switch {
	case r.lost != nil:
		r.noteEnd(s, st, Failed, r.lost.Error())
		r.end(s, Abandoned, fmt.Sprintf("given up at the step %s on %s: %v; what was done stays done: %s", st.Name, st.Server, r.lost, r.state()))
		return false
	case a.Err == nil:
		r.passed(s, st, "")
		return true
	case st.aside && st.seen == nil && !a.Known:
		r.again[key(st)] = s.Now() + lostPause
		r.passed(s, st, "") // a step that follows waits for its effect
		return true
	case st.soft || (st.blocks && mariadb.MissingPrivilege(a.Code)):
		r.warn(fmt.Sprintf("%s on %s: %v", st.Name, st.Server, a.Err))
		r.passed(s, st, a.Err.Error())
		return true
	case errors.Is(a.Err, ErrNotSent) && !st.aside:
		r.problem = a.Err.Error()
		return false
	case !a.Known || st.seen != nil:
		// The next observation decides.
		if st.turn && a.Code == mariadb.ErrSeveralRows {
			a.Err = fmt.Errorf("to stop replication took so long that the locks may have been lost: %w", a.Err)
		}
		if mariadb.GaveUpWaiting(a.Code) && st.speaks != nil {
			a.Err = fmt.Errorf("%s (%s): %w", inVain, r.waitingCommits(ctx, s, st), a.Err)
		}
		r.noteUnanswered(st, a, s.Now())
		if r.unsure, r.problem, r.connection = true, a.Err.Error(), 0; !a.Known {
			r.connection = a.Connection
		}
		if i, ok := r.steps[key(st)]; ok {
			r.Record.Steps[i].Detail = a.Err.Error()
		}
		if st.Undo != "" && !slices.Contains(r.done, r.next) {
			r.done = append(r.done, r.next)
		}
		return false
	}
	if st.undo != "" && !slices.Contains(r.done, r.next) {
		r.done = append(r.done, r.next) // the first of its statements may have had their effect
	}
	r.refused(ctx, s, st, a.Err)
	return false
}

// refused ends a run because of the error of a step.
func (r *Run) refused(ctx context.Context, s Servers, st Step, err error) {
	if st.blocks {
		err = fmt.Errorf("%w (%s%s)", err, notBlocked, r.longest(ctx, s, st))
	}
	r.noteEnd(s, st, Failed, err.Error())
	r.fail(ctx, s, Failed, fmt.Sprintf("step %s on %s: %v", st.Name, st.Server, err))
}

// execute makes calls. Where a server gives no new connection, since all are in use or the
// monitor's password was changed, what would have got one goes over that which holds the lock, though that may take longer than a lease lasts.
func execute(ctx context.Context, s Servers, calls []Call) []Answer {
	out := s.Execute(ctx, calls)
	var again []Call
	var at []int
	for i, a := range out {
		if calls[i].Aside && (a.Shut || mariadb.Classify(a.Code) == topology.TooManyConnections) {
			call := calls[i]
			call.Aside = false
			again, at = append(again, call), append(at, i)
		}
	}
	if len(again) > 0 {
		for k, a := range s.Execute(ctx, again) {
			out[at[k]] = a
		}
	}
	return out
}

// notBlocked is why commits could not be blocked, and what to do.
const notBlocked = "a backup or a statement keeps commits from being blocked: wait until it has ended, or override and lose what an account commits meanwhile that may write to a read-only server"

// inVain is what a server has waited for that was to be set read-only.
const inVain = "commits did not end in time"

// call is what a step that is a plain statement sends.
func (s Step) call() Call {
	c := Call{Server: s.Server, SQL: s.sql, Limit: s.limit(), Aside: s.aside, Wait: s.waits}
	if s.aside {
		c.Patience = backgroundPatience
	}
	return c
}

// call is what a step sends by what is known of its server now: one that was started
// again since the plan was made may have the primary side of semi-sync on.
func (r *Run) call(c Cluster, st Step) Call {
	call := st.call()
	i := c.Index(st.Server)
	if !st.stops || i < 0 {
		return call
	}
	if !strings.Contains(call.SQL, mariadb.SemiSyncPrimaryOff) {
		call.SQL = strings.Join(append(newPlanner(c, r.p).unblocked(i), call.SQL), ";")
	}
	if s := c.Servers[i]; s.HasPart() && s.Replication[0].SQL == "Yes" {
		call.SQL = strings.Join(append(dialect.Of(s).EndApplying(), call.SQL), ";")
	}
	return call
}

func (r *Run) passed(s Servers, st Step, detail string) {
	outcome := Done
	if detail != "" && st.soft {
		outcome = Warned
	}
	r.noteEnd(s, st, outcome, detail)
	if st.Undo != "" && !slices.Contains(r.done, r.next) {
		r.done = append(r.done, r.next)
	}
	if cp, able := s.(Copier); able && st.over {
		r.copying.over = true
		cp.NoteOver(r.Plan.To)
	}
	if st.turn {
		r.turned = true
		at := r.date(s)
		r.Record.TurnedAt = &at
		if r.Plan.warning != "" {
			r.warn(r.Plan.warning)
		}
	}
	r.next++
	r.began, r.unsure, r.endedAt, r.cut, r.problem = 0, false, 0, false, ""
}

// state says what has been done so far.
func (r *Run) state() string {
	if r.Plan.Kind == Rebuild {
		return r.whole()
	}
	var parts []string
	for _, st := range r.Plan.Steps[:r.next] {
		if st.wait == nil {
			parts = append(parts, st.Name+" on "+st.Server)
		}
	}
	if len(parts) == 0 {
		return "no server was changed"
	}
	return "done were " + strings.Join(parts, ", ")
}

func (r *Run) end(s Servers, outcome, detail string) {
	r.stopCopy(s, outcome)
	at := r.date(s)
	r.Record.EndedAt, r.Record.Outcome, r.Record.Detail = &at, outcome, detail
}

func (r *Run) warn(text string) { r.Record.Warnings = append(r.Record.Warnings, text) }

func key(st Step) string { return st.Server + "\x00" + st.Name }

// date is the time of day for records, as if nobody had set the clock since the run began: so
// their differences are how long something took.
func (r *Run) date(s Servers) time.Time { return r.Record.StartedAt.Add(s.Now() - r.startedAt) }

// note begins the record of a step.
func (r *Run) note(s Servers, st Step) {
	r.steps[key(st)] = len(r.Record.Steps)
	r.Record.Steps = append(r.Record.Steps, StepRecord{Name: st.Name, Server: st.Server, Statement: st.Statement, StartedAt: r.date(s), Outcome: Running})
}

func (r *Run) noteEnd(s Servers, st Step, outcome, detail string) {
	i, ok := r.steps[key(st)]
	if !ok {
		return
	}
	rec := &r.Record.Steps[i]
	rec.TookMS = float64(r.date(s).Sub(rec.StartedAt).Microseconds()) / 1000
	rec.Outcome = outcome
	if detail != "" {
		rec.Detail = detail
	}
}
