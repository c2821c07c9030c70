package planning

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// pooled is a fake whose s1 has clients.
type pooled struct {
	*fake
	users map[uint64]string
	// busy is for how many more looks a connection is in use.
	busy map[uint64]int
	// closes is a connection that closes between the look and its KILL.
	closes       uint64
	unreadable   bool
	killRequests int
	// emoji is for how many more requests the process list fails.
	emoji int
	// running is the work that the plan knows of.
	running []workload.Client
	// answersAt ends a stall of s1.
	answersAt time.Duration
}

func newPooled(t testing.TB, users map[uint64]string) *pooled {
	return &pooled{fake: newFake(t, server(1), replica(2, 1), replica(3, 1)), users: users, busy: map[uint64]int{}}
}

var conditionalKill = regexp.MustCompile(`'KILL SOFT CONNECTION (\d+)'`)

func (p *pooled) Execute(ctx context.Context, calls []Call) []Answer {
	switch sql := calls[0].SQL; {
	case sql == workload.PooledQuery(nil):
		rows := [][]string{{"ID", "USER", "HOST"}}
		for _, id := range slices.Sorted(maps.Keys(p.users)) {
			rows = append(rows, []string{fmt.Sprint(id), p.users[id], "web:5000"})
		}
		return []Answer{{Known: true, Tables: text(rows...)}}
	case sql == accounts.PurposesQuery(topology.MariaDB) && p.unreadable:
		return []Answer{{Known: true, Err: errTest, Code: sqlcode.TableAccessDenied}}
	case sql == accounts.PurposesQuery(topology.MariaDB):
		rights := text([]string{"user", "host", "logs_in", "writes", "administers"}, []string{"app", "%", "1", "1", "0"},
			[]string{"kept", "%", "1", "1", "0"}, []string{"root", "%", "1", "1", "1"}, []string{"reader", "%", "1", "0", "0"})
		return []Answer{{Known: true, Tables: slices.Concat(rights, text([]string{"role"}), text([]string{"roles"}))}}
	case strings.HasPrefix(sql, "SELECT COUNT(*) FROM information_schema.METADATA_LOCK_INFO"):
		return []Answer{{Known: true, Err: errTest, Code: sqlcode.UnknownTable}}
	case p.emoji > 0 && strings.HasPrefix(sql, "SET @lockstep_idle="):
		require.False(p.t, calls[0].Reads, "it would be repeated with a substitute that omits transactions")
		p.emoji--
		return []Answer{{Known: true, Err: errTest, Code: sqlcode.CannotConvertString}}
	case conditionalKill.MatchString(sql):
		return []Answer{p.kill(sql)}
	}
	return p.fake.Execute(ctx, calls)
}

func (p *pooled) kill(sql string) Answer {
	require.True(p.t, p.verified)
	p.verified, p.killRequests = false, p.killRequests+1
	a := Answer{Known: true}
	var idle []string
	for i, m := range conditionalKill.FindAllStringSubmatch(sql, -1) {
		id, err := strconv.ParseUint(m[1], 10, 64)
		require.NoError(p.t, err)
		if p.busy[id]--; p.busy[id] >= 0 || p.users[id] == "" {
			continue
		}
		if idle = append(idle, strconv.Itoa(i+1)); a.Err == nil {
			delete(p.users, id)
		}
		if id == p.closes {
			a.Err, a.Code = errTest, sqlcode.NoSuchThread
		}
	}
	a.Tables = text([]string{"idle"}, []string{strings.Join(idle, ",")})
	return a
}

// switchover runs one to its end, calls meanwhile once after the promotion, and returns the record of its last step.
func (p *pooled) switchover(meanwhile func()) (*Run, operation.StepRecord) {
	keep := policy(func(p *operation.Policy) { p.KeepConnections = []string{"kept"} })
	request := Request{Kind: operation.Switchover, To: "s2"}
	run := p.start(keep, request)
	if p.running != nil {
		c := p.look()
		c.Workload.Running, request.Force = p.running, true
		forced, err := planned(c, keep, request)
		require.NoError(p.t, err)
		run.Plan.last = forced.last
	}
	for !run.Ended() {
		if p.answersAt != 0 && p.at >= p.answersAt {
			p.server("s1").Evidence = topology.Answered
		}
		c := p.look()
		if run.Turned() {
			c = c.withPrimary("s2")
		}
		p.at += run.Advance(p.t.Context(), c, p)
		if meanwhile != nil && run.pools.begun {
			meanwhile()
			meanwhile = nil
		}
	}
	require.Equal(p.t, operation.Done, run.Record.Outcome)
	return run, run.Record.Steps[len(run.Record.Steps)-1]
}

func TestWhomTheLastStepKills(t *testing.T) {
	t.Parallel()
	p := newPooled(t, map[uint64]string{11: "app", 12: "app", 13: "kept", 14: "root", 15: "reader"})
	p.busy[12] = poolPasses - 1
	run, last := p.switchover(func() { p.users[10] = "app" })
	require.Equal(t, map[uint64]string{10: "app", 13: "kept", 14: "root", 15: "reader"}, p.users)
	require.Equal(t, "2 killed: app@web; still connected (administrative privileges): root@web; "+
		"still connected (keep_connections): kept@web; still connected (newer than the operation): app@web", last.Detail)
	require.Empty(t, run.Record.Warnings)
}

func TestABusyPoolIsAWarning(t *testing.T) {
	t.Parallel()
	p := newPooled(t, map[uint64]string{11: "app", 12: "app"})
	p.busy[12] = poolPasses
	run, _ := p.switchover(nil)
	require.Equal(t, []string{"kill idle connections on s1: 1 killed: app@web; " +
		"still connected (busy, in a transaction, or holding a lock or a temporary table): app@web; " +
		"writes on these connections get error 1290 until they reconnect"}, run.Record.Warnings)
}

func TestALargePoolIsKilledInBatches(t *testing.T) {
	t.Parallel()
	p := newPooled(t, map[uint64]string{})
	for id := range uint64(3000) {
		p.users[100+id] = "app"
	}
	began := p.at
	p.closes = 150
	_, last := p.switchover(nil)
	require.Empty(t, p.users)
	require.Equal(t, "3000 killed: app@web", last.Detail)
	require.Equal(t, 3000/workload.IdleBatch+1, p.killRequests)
	require.Less(t, p.at-began, 30*workload.CacheRest+time.Second, "in virtual time, only the rests lie between the batches")
}

func TestNoPoolIsKilledBesideAnEmoji(t *testing.T) {
	t.Parallel()
	p := newPooled(t, map[uint64]string{11: "app"})
	p.emoji = poolPasses - 1
	run, last := p.switchover(nil)
	require.Equal(t, "1 killed: app@web", last.Detail)
	require.Empty(t, run.Record.Warnings)

	p = newPooled(t, map[uint64]string{11: "app"})
	p.emoji = poolPasses
	run, _ = p.switchover(nil)
	require.Zero(t, p.killRequests)
	require.Regexp(t, `0 killed; still connected \(.*error 3854\): app@web; writes`, strings.Join(run.Record.Warnings, "\n"))
}

func TestAPausedDumpIsNoPool(t *testing.T) {
	t.Parallel()
	p := newPooled(t, map[uint64]string{11: "app", 12: "app"})
	p.running = []workload.Client{{ID: 11, User: "app"}, {ID: 12, User: "app", Kind: workload.Dump}}
	run, last := p.switchover(nil)
	require.Equal(t, map[uint64]string{12: "app"}, p.users)
	require.Equal(t, "1 killed: app@web; still connected (a dump): app@web", last.Detail)
	require.Empty(t, run.Record.Warnings)
}

func TestPoolsAreKilledAfterAStall(t *testing.T) {
	t.Parallel()
	for stall, survivors := range map[time.Duration]int{poolsStall / 2: 0, 2 * poolsStall: 1} {
		p := newPooled(t, map[uint64]string{11: "app"})
		p.switchover(func() { p.server("s1").Evidence, p.answersAt = topology.TimedOut, p.at+stall })
		require.Len(t, p.users, survivors, stall)
	}
}

func TestWhenNoPoolIsKilled(t *testing.T) {
	t.Parallel()
	for why, change := range map[string]func(*pooled){
		"could not be read":       func(p *pooled) { p.unreadable = true },
		"has restarted":           func(p *pooled) { p.server("s1").StartedAt += time.Minute },
		"not a read-only replica": func(p *pooled) { p.server("s1").ReadOnly = topology.No },
		"no writable primary":     func(p *pooled) { p.server("s2").ReadOnly = topology.Yes },
		"the majority is gone":    func(p *pooled) { p.refuse = p.verifies + 1 },
	} {
		p := newPooled(t, map[uint64]string{11: "app"})
		run, _ := p.switchover(func() { change(p) })
		require.Zero(t, p.killRequests, why)
		require.Regexp(t, why+".*; 0 killed; still connected: app@web", strings.Join(run.Record.Warnings, "\n"))
	}
}

func TestWhichPlansKillPools(t *testing.T) {
	t.Parallel()
	kills := func(c Cluster, r Request) bool {
		plan, err := planned(c, policy(), r)
		require.NoError(t, err)
		return len(plan.last) > 0
	}
	switchover := Request{Kind: operation.Switchover, To: "s2"}
	require.True(t, kills(cluster(server(1), replica(2, 1)), switchover))
	require.False(t, kills(cluster(server(1, readOnly), replica(2, 1)), switchover), "the listing would prolong the outage")
	switchover.From = "s1"
	require.False(t, kills(cluster(server(1), replica(2, 1)), switchover), "the server is about to stop")

	early := func(s *topology.Server) { s.SentAt, s.DoneAt = start-time.Second, start-time.Second }
	c, rejoin := cluster(server(1), replica(2, 1, alone, early)), Request{Kind: operation.Rejoin, To: "s2"}
	c.Deposed = []string{"s2"}
	require.False(t, kills(c, rejoin), "it has restarted")
	c.Survivor = "s2"
	require.True(t, kills(c, rejoin))
	c.Deposed = nil
	require.False(t, kills(c, rejoin), "it has been a replica since")
}
