package planning

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// poolPasses is how often a connection is looked at, because that of a busy pool is idle only between two requests.
	poolPasses = 3
	poolsLimit = 30 * time.Second
	// poolsStall is how long the former primary may miss probes, as MySQL can while it starts its first channel.
	poolsStall = 10 * time.Second
)

// endPools is the kind of step that kills the idle connections of applications on a former primary. A pool that has found
// the primary by a name looks that name up again only when it loses a connection; error 1290 does not make it do so.
//
// The step is no duty, and is not stored: only the run that has listed the connections at its start knows which ones are old.
type endPools struct {
	dialect dialect.Dialect
	// dumps are the connections that the plan has identified as dumps, which look idle while their output is blocked.
	dumps []uint64
}

// endPoolsOn returns Plan.last for a former primary, given the work that is known to run there. It is empty if the listing at the
// start would prolong an outage.
func (c Cluster) endPoolsOn(s topology.Server, running []workload.Client) []Step {
	if !c.takesWrites() {
		return nil
	}
	end := endPools{dialect: dialect.Of(s)}
	for _, client := range running {
		if client.Kind == workload.Dump {
			end.dumps = append(end.dumps, client.ID)
		}
	}
	after := "pools that have found " + s.Name + " by a name connect again"
	return []Step{newStep("kill idle connections", s.Name, poolsLimit, after, end).asOptional()}
}

func (c Cluster) takesWrites() bool {
	return c.hasWritablePrimary() && c.commitsHang(c.Servers[c.Primary].Name) == ""
}

// endPoolsAtRejoin returns Plan.last for a rejoin. Only a failed primary that has not restarted still has its clients.
func (c Cluster) endPoolsAtRejoin(s topology.Server) []Step {
	if s.Name != c.Survivor || !slices.Contains(c.Deposed, s.Name) {
		return nil
	}
	return c.endPoolsOn(s, nil)
}

func (e endPools) describe() (text, undo string) {
	return e.dialect.Wording().Kill + " for each idle connection of an application that predates the operation, after all other steps", ""
}

// pools is the state of that step.
type pools struct {
	// listed is set once the run has asked for the old connections, and begun once it has added the step.
	listed, begun bool
	// old are the connections at the start of the run, by ID, and boot is the run of the server in which those IDs are valid.
	old  map[uint64]workload.Client
	boot evidence.Boot
	err  error

	purposes map[string]accounts.Purpose
	shown    workload.Shown
	// queue has the connections that the current pass has yet to look at, and busy those that it has left.
	queue, busy []uint64
	passes      int
	killed      map[uint64]bool
	// unchecked is set if error 3854 has prevented a look in the last pass.
	unchecked bool
}

// listOldConnections precedes the first step of a plan, while clients still write.
func (r *Run) listOldConnections(ctx context.Context, c Cluster, s Servers) {
	p := &r.pools
	if p.listed || len(r.Plan.last) == 0 {
		return
	}
	server, _ := c.server(r.Plan.last[0].Server)
	p.listed, p.boot, p.old, p.killed = true, evidence.BootOf(&server), map[uint64]workload.Client{}, map[uint64]bool{}
	var clients []workload.Client
	clients, p.err = pooledClients(ctx, c, s, server.Name)
	for _, client := range clients {
		p.old[client.ID] = client
	}
}

// beginLast adds the lane of Plan.last, unless there were no clients, and reports whether it has done so.
func (r *Run) beginLast() bool {
	p := &r.pools
	if p.begun || len(p.old) == 0 && p.err == nil {
		return false
	}
	p.begun, r.followUps = true, append(r.followUps, followUpLanes([][]Step{r.Plan.last})...)
	return true
}

func pooledClients(ctx context.Context, c Cluster, s Servers, server string) ([]workload.Client, error) {
	a := s.Execute(ctx, []Call{{Server: server, SQL: workload.PooledQuery(c.TrustedUsers), Limit: statementLimit, Reads: true}})[0]
	if a.Err != nil {
		return nil, fmt.Errorf("the connections could not be listed: %w", a.Err)
	}
	return workload.Clients(a.Tables), nil
}

// poll sends at most one batch, so that the monitor goes on watching the servers.
func (e endPools) poll(x *execution) result {
	p := &x.run.pools
	s := x.server()
	stalls := s.Evidence == topology.TimedOut && x.s.Now()-x.lane.attempt.began < poolsStall
	if stalls && x.c.takesWrites() { // the repairs of hanging commits wait for the end of the operation
		return waitFor(s.Name + " does not answer")
	}
	err := p.obstacle(x)
	switch {
	case err != nil:
	case p.purposes == nil:
		err = p.choose(x, e)
	default:
		err = p.killBatch(x)
	}
	if err == nil && len(p.queue) > 0 {
		x.lane.attempt.resting, x.lane.attempt.retryAt = true, x.s.Now()+workload.CacheRest
		return result{status: busy}
	}
	return p.report(x, e, err)
}

// obstacle says why no more connections may be killed. On a read-only server, the accounts of applications have nothing to commit.
func (p *pools) obstacle(x *execution) error {
	s := x.server()
	switch {
	case p.err != nil:
		return p.err
	case x.late:
		return fmt.Errorf("the step has taken longer than %v", poolsLimit)
	case !s.Up():
		return errors.New("the server does not answer")
	case !evidence.BootOf(&s).Same(p.boot):
		return errors.New("the server has restarted")
	case !x.c.hasWritablePrimary():
		return errors.New("there is no writable primary")
	case s.ReadOnly != topology.Yes || x.c.linkFrom(x.c.Index(s.Name), x.c.Primary) == nil:
		return errors.New("the server is not a read-only replica of the primary")
	}
	return nil
}

// choose queues the old connections of applications.
func (p *pools) choose(x *execution, e endPools) error {
	s, ask := x.server(), x.asker(x.step.Server)
	clients, err := pooledClients(x.ctx, x.c, x.s, s.Name) // the ports and routers have closed theirs
	if err != nil || len(clients) == 0 {
		return err
	}
	a := ask(accounts.PurposesQuery(s.Flavor))
	switch p.purposes = accounts.ParsePurposes(a.Tables); {
	case a.Code == sqlcode.TableAccessDenied && s.Flavor == topology.MySQL:
		return errors.New("the monitor's account needs SELECT on " + accounts.PurposeTables + " to see which accounts can write")
	case a.Err != nil:
		return fmt.Errorf("the privileges of the accounts could not be read: %w", a.Err)
	case p.purposes == nil:
		return errors.New("the server has not listed the privileges of the accounts")
	}
	for _, c := range clients {
		if _, old := p.old[c.ID]; old && p.purposes[c.User] == accounts.Application && p.whySpared(c, x, e) == "" {
			p.queue = append(p.queue, c.ID)
		}
	}
	if len(p.queue) > 0 {
		p.shown, err = workload.FindShown(&s, ask)
	}
	return err
}

func (p *pools) killBatch(x *execution) error {
	if err := x.s.Verify(x.ctx); err != nil {
		return err
	}
	s, ids := x.server(), p.queue[:min(len(p.queue), workload.IdleBatch)]
	call := Call{Server: s.Name, SQL: workload.EndIdle(&s, ids, p.shown), Limit: statementLimit + killWait, Wait: killWait}
	a := x.s.Execute(x.ctx, []Call{call})[0]
	for _, id := range workload.FoundIdle(ids, a.Tables) {
		p.killed[id] = true
	}
	switch {
	case mariadb.NoSuchConnection(a.Code): // the batch is repeated, and then skips the connections that have gone
		return nil
	case a.Code == sqlcode.CannotConvertString: // the batch counts as busy
		p.unchecked = p.passes+1 == poolPasses
	case a.Err != nil:
		return a.Err
	}
	p.busy = append(p.busy, slices.DeleteFunc(slices.Clone(ids), func(id uint64) bool { return p.killed[id] })...)
	if p.queue = p.queue[len(ids):]; len(p.queue) == 0 && p.passes+1 < poolPasses {
		p.queue, p.busy, p.passes = p.busy, nil, p.passes+1
	}
	return nil
}

// report ends the step, and names the accounts that can write and are still connected. What was spared on purpose is no warning.
func (p *pools) report(x *execution, e endPools, problem error) result {
	clients, err := pooledClients(x.ctx, x.c, x.s, x.step.Server)
	remaining := map[string][]workload.Client{}
	for _, c := range clients {
		delete(p.killed, c.ID)
		if p.purposes == nil || p.purposes[c.User] != accounts.Reader {
			why := cmp.Or(p.whySpared(c, x, e), p.whyLeft(c, problem))
			remaining[why] = append(remaining[why], c)
		}
	}
	detail := p.describeKilled()
	for _, why := range slices.Sorted(maps.Keys(remaining)) {
		detail += fmt.Sprintf("; still connected%s: %s", why, some(workload.AccountsOf(remaining[why]), ", "))
	}
	switch {
	case problem != nil && (err != nil || len(remaining) > 0):
		return skip(fmt.Errorf("%w; %s", problem, detail))
	case err != nil:
		return skip(fmt.Errorf("%s; %w", detail, err))
	case len(remaining[inUse])+len(remaining[inUseOrUnchecked]) > 0:
		return skip(fmt.Errorf("%s; writes on these connections get error 1290 until they reconnect", detail))
	}
	x.run.journal.detail(x.step, detail)
	return done("")
}

// describeKilled names the accounts, because a lock or a temporary table that the server does not show may have been lost.
func (p *pools) describeKilled() string {
	var killed []workload.Client
	for id := range p.killed {
		killed = append(killed, p.old[id])
	}
	if len(killed) == 0 {
		return "0 killed"
	}
	return fmt.Sprintf("%d killed: %s", len(killed), some(workload.AccountsOf(killed), ", "))
}

const (
	inUse            = " (busy, in a transaction, or holding a lock or a temporary table)"
	inUseOrUnchecked = " (in use, or not checked because a running statement has caused error 3854)"
)

// whySpared is "" unless a connection stays on purpose, whatever it is doing.
func (p *pools) whySpared(c workload.Client, x *execution, e endPools) string {
	switch {
	case slices.Contains(x.run.p.KeepConnections, c.User):
		return " (keep_connections)"
	case p.purposes[c.User] == accounts.Administrator:
		return " (administrative privileges)"
	case p.purposes[c.User] == accounts.Mixed:
		return " (an account of that name cannot write)"
	case slices.Contains(e.dumps, c.ID):
		return " (a dump)"
	}
	return ""
}

func (p *pools) whyLeft(c workload.Client, problem error) string {
	switch _, old := p.old[c.ID]; {
	case problem != nil:
		return ""
	case !old:
		return " (newer than the operation)"
	case p.unchecked:
		return inUseOrUnchecked
	}
	return inUse
}
