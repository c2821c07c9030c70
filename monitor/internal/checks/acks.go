package checks

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/ability"
	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

const acksInterval = 5 * time.Second

// maxUnexplained is how often in a row the process list is read in vain. That query can hang, and delays the next status.
const maxUnexplained = 3

// acksStatement counts the commits that wait for an acknowledgement, those that got one, and the semi-sync replicas.
// It also shows whether the primary has fallen back.
const acksStatement = "SHOW GLOBAL STATUS WHERE Variable_name REGEXP '^Rpl_semi_sync_(master|source)_(wait_sessions|yes_tx|clients|status)$'"

// Acks checks that commits make progress on a primary whose semi-sync never falls back.
type Acks struct {
	queries  *queries[ackStatus]
	server   string
	answered bool
	health   health
	// count is the number of acknowledged commits if the last answer showed waiting ones, else "".
	// stuck is true if it was the same in two answers.
	count string
	stuck bool
	// searching is true while a search of the binary log explains that.
	searching bool
	search    searchGrace
	// transferring is true while the progress of a large commit does.
	transferring bool
	// clients is the number of connected semi-sync replicas; "" if unknown.
	clients  string
	recount  recount
	fellBack bool
	// tracker outlives the primary: a failover needs it.
	tracker evidence.Clients
	// unexplained counts the answers in a row in which the process list did not show why commits are stuck.
	unexplained int
	// newestDump is the last dump thread that was seen beside stuck commits, and reconnectedAt when it was first seen.
	newestDump    uint64
	reconnectedAt time.Duration
	// asked are the replicas of the last query, which began at askedAt. readAt is when the last successful query began.
	asked           []string
	askedAt, readAt time.Duration
}

func (a *Acks) poll(ctx context.Context, e *env.Env, in Input) {
	i := snapshot.LikelyPrimary(in.Servers, in.Primary)
	if in.Fleet.Lacks(ability.Side) || i < 0 || !in.Servers[i].Writable() || !in.Servers[i].SemiSync.Waits() {
		*a = Acks{tracker: a.tracker}
		a.tracker.Observe(in.Servers, i, nil)
		return
	}
	name := in.Servers[i].Name
	if a.server != name {
		*a = Acks{queries: newQueries[ackStatus](), server: name, tracker: a.tracker}
	}
	now := e.Clock.Now()
	var report *evidence.ClientReport
	for _, got := range a.queries.Answers() {
		a.health = a.health.After(got.Err)
		if a.answered = true; got.Err != nil || len(got.Value.primary) == 0 {
			continue
		}
		a.record(&got.Value.primary[0])
		if a.unexplained++; !a.stuck || got.Value.wait != waitUnknown {
			a.unexplained = 0
		}
		if id := got.Value.newestDump; id != 0 && id != a.newestDump {
			a.newestDump, a.reconnectedAt = id, now
		}
		a.searching = got.Value.wait == waitsForSearch && a.search.excuses(now, now)
		if clients, err := strconv.Atoi(a.clients); err == nil {
			report = &evidence.ClientReport{Clients: clients, Acknowledges: got.Value.acknowledges, Registered: got.Value.registered,
				FellBack: a.fellBack}
			a.readAt = a.askedAt
		}
	}
	a.tracker.Observe(in.Servers, i, report)
	a.recount.poll(ctx, in, i, a.hasClients(), now)
	a.hurry(e, in, i, now)
	if a.queries.IsDue(&in.Servers[i], now) {
		primary, replicas, list := in.Servers[i], evidence.ToAsk(in.Servers, i), evidence.MayLinger(in.Servers, i)
		ahead, waits := Acks{count: a.count}, commitWaitStatement(e.Policy.ReplicationUser, in.Servers)
		a.asked, a.askedAt = replicas, now
		explain := a.unexplained < maxUnexplained
		a.queries.Start(ctx, name, now+acksInterval, func() (ackStatus, error) {
			status, err := readAckStatus(ctx, in.Fleet, primary, replicas, list)
			if err != nil || len(status.primary) == 0 {
				return status, err
			}
			if ahead.record(&status.primary[0]); ahead.stuck && explain { // the process list is too costly for every time
				status.wait, status.newestDump = readDumpThreads(ctx, in.Fleet, name, waits)
			}
			return status, nil
		})
	}
}

// hurry brings the next query forward if the replicas have changed.
func (a *Acks) hurry(e *env.Env, in Input, primary int, now time.Duration) {
	if e.Policy.CrossSiteSemiSync && slices.ContainsFunc(in.Servers, a.outdated) {
		a.queries.Next[a.server] = 0
	}
	if partner := acks.Partner(in.Servers, primary); partner >= 0 && !in.Servers[partner].Up() { // no other replica can acknowledge
		a.queries.Next[a.server] = min(a.queries.Next[a.server], now+e.Timing.Interval)
	}
	// Two answers in quick succession would make a waiting commit look stuck.
	if mayShowWaits := a.count != "" || a.queries.Pending[a.server]; mayShowWaits || !in.Leads {
		return
	}
	for i := range in.Servers {
		s := &in.Servers[i]
		if a.lacksStatus(s) && (!slices.Contains(a.asked, s.Name) || a.askedAt < evidence.BootOf(s).StartedBy()) {
			a.queries.Renew(a.server)
		}
	}
}

// lacksStatus reports whether a connected replica has not said since its start whether it acknowledges.
func (a *Acks) lacksStatus(s *topology.Server) bool {
	if a.server == "" || a.server == s.Name || !evidence.IsReceiving(s) {
		return false
	}
	return a.tracker.Status(s.Name) == topology.Unknown || a.readAt < evidence.BootOf(s).StartedBy()
}

func (a *Acks) owes(s *topology.Server) bool { return a.queries.Owes(s.Name) || a.lacksStatus(s) }

// forgetWaits keeps the answer in flight, which may show a fallback. One answer alone does not make commits count as stuck.
func (a *Acks) forgetWaits(server string) {
	if a.server == server {
		a.count, a.stuck = "", false
		a.queries.Renew(server)
	}
}

// outdated reports whether a replica's variable contradicts its last status, as after a monitor has changed the replica.
func (a *Acks) outdated(s topology.Server) bool {
	return a.tracker.Status(s.Name) == topology.TriOf(!s.SemiSync.ReplicaOn)
}

// CountedAt is when all semi-sync clients of the primary were last found among the replicas that answer; zero if not.
func (a *Acks) CountedAt() time.Duration { return a.tracker.CountedAt() }

// ReconnectedAt is when stuck commits were last found beside a new connection of a replica. The probes miss a quick reconnection.
func (a *Acks) ReconnectedAt() time.Duration { return a.reconnectedAt }

// UnknownClients counts the primary's semi-sync clients that are not configured servers.
func (a *Acks) UnknownClients() int { return a.tracker.UnknownClients() }

// blocked reports whether a server waits for a replica and has none. A write or a query of the binary log
// would hang there and use up a connection.
func (a *Acks) blocked(server string) bool { return a.server == server && a.clients == "0" }

// Deserted names the primary if it has reported that no semi-sync replica is connected; otherwise it is "".
func (a *Acks) Deserted() string {
	if a.clients == "0" || a.recount.none {
		return a.server
	}
	return ""
}

func (a *Acks) hasClients() bool { return a.clients != "" && a.clients != "0" }

// Stuck reports whether no waiting commit of a server was acknowledged between its last two answers.
func (a *Acks) Stuck(server string) bool { return a.server == server && a.stuck }

// report adds a fault if commits hang although replicas are connected, as after RESET MASTER or on a path that
// drops large packets. It removes the fault that no replica is connected if the primary counts some: this
// monitor may merely be cut off from them.
func (a *Acks) report(e *env.Env, s *snapshot.Snapshot, r *Report) {
	r.Pending = r.Pending || (a.queries.Waiting() && !a.answered)
	noReplica := func(f snapshot.Fault) bool { return f.Code == topology.CodeCommitsWait }
	// Commits that wait for the partner soon use up the connections, so that the count cannot be read again.
	outdated := whyNotAlone(r) != "" && a.health.Failures > 0
	if a.hasClients() && !a.recount.none && !outdated {
		r.Faults = slices.DeleteFunc(r.Faults, noReplica)
	}
	if !a.stuck || a.transferring || r.Transient || slices.ContainsFunc(r.Faults, noReplica) {
		return
	}
	if r.Supply.Unheard != "" { // the primary still counts its connection
		r.fault(topology.CodeCommitsWait, a.server, "commits on "+a.server+" wait for an acknowledgement"+whyNotAlone(r),
			r.Supply.Remedy(s.Servers, s.Index(a.server)))
		return
	}
	text := "receive none, although semi-sync replicas are connected to it"
	remedy := "check the network from the replicas to " + a.server + "; the monitor releases the commits that a replica has received. " +
		"If they still wait after two minutes, the last resort is kill -9 (docs/runbooks/no-failover.md#all-commits-hang)"
	switch {
	case a.searching:
		text = "it is searching its binary log for the position of a replica"
		remedy = "wait for the search to end; lockstepctl prepare limits max_binlog_size, which shortens it"
	case a.clients == "0":
		text, remedy = "no semi-sync replica is connected to it", "start or repair a replica"
	case e.Policy.WriteProbe == "":
		remedy += "; with write_probe the monitor replaces such a primary automatically"
	}
	r.Supply = acks.Supply{}
	r.fault(topology.CodeCommitsWait, a.server, "commits on "+a.server+" wait for an acknowledgement and "+text+whyNotAlone(r), remedy)
}

// ackStatus is the primary's answer to acksStatement, and whether each replica acknowledges.
type ackStatus struct {
	primary      []sqlrows.Table
	acknowledges map[string]bool
	registered   []uint64
	// wait and newestDump are read only if the commits are stuck.
	wait       commitWait
	newestDump uint64
}

func readAckStatus(ctx context.Context, f executor.SideReader, primary topology.Server, replicas []string, list bool) (status ackStatus, err error) {
	status.acknowledges = map[string]bool{}
	for _, name := range replicas {
		if t, err := f.Look(ctx, name, acks.ReplicaStatusStatement); err == nil && len(t) == 1 {
			status.acknowledges[name] = len(t[0].Rows) > 0
		}
	}
	if list || len(status.acknowledges) < len(replicas) {
		if t, err := f.Look(ctx, primary.Name, serversql.ShowReplicaHosts(primary)); err == nil && len(t) == 1 {
			for _, replica := range serversql.ParseReplicaHosts(&t[0]) {
				status.registered = append(status.registered, replica.ServerID)
			}
		}
	}
	status.primary, err = f.Look(ctx, primary.Name, acksStatement)
	return status, err
}

func (a *Acks) record(status *sqlrows.Table) {
	waiting, count := "", ""
	for i := range status.Rows {
		switch name, value := status.Row(i).String("Variable_name"), status.Row(i).String("Value"); {
		case strings.HasSuffix(name, "_wait_sessions"):
			waiting = value
		case strings.HasSuffix(name, "_clients"):
			a.clients = value
		case strings.HasSuffix(name, "_status"):
			a.fellBack = value == "OFF"
		default:
			count = value
		}
	}
	if waiting == "" || waiting == "0" {
		count = ""
	}
	a.stuck = count != "" && count == a.count
	a.count = count
	if !a.stuck {
		a.search = searchGrace{}
	}
}
