package operation

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/redact"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// Limits of single steps.
const (
	statementLimit = 3 * time.Second
	asideLimit     = 8 * time.Second
	resetLimit     = 60 * time.Second
	sqlFileLimit   = 3 * time.Second
	eventsLimit    = 5 * time.Minute
	confirmLimit   = 30 * time.Second
)

// planner is what all plans are made with.
type planner struct {
	c Cluster
	p Policy
	// delay is that of new connections.
	delay uint64
	// enlist are the servers on which acknowledgement is turned on when they are repointed.
	enlist []int
	// abandoned are the replicas whose unacknowledged transactions a failover gives up.
	abandoned []string
	// revoking is set if the replicas are moved before the promotion.
	revoking bool
	// forced is set if an operator accepts the loss of commits that cannot be accounted for.
	forced bool
	// crash is nil unless this is a forecast.
	crash *crash
}

// Planner makes plans for a cluster under a policy.
func newPlanner(c Cluster, p Policy) planner { return planner{c: c, p: p} }

func step(name, server string, limit time.Duration, after string, statements ...string) Step {
	return Step{Name: name, Server: server, LimitMS: limit.Milliseconds(), After: after,
		Statement: redact.SQL(strings.Join(statements, ";\n")), sql: strings.Join(statements, ";")}
}

// waitStep only looks.
func waitStep(name, server, what string, limit time.Duration, after string, ok func(c Cluster, since time.Duration) (bool, string)) Step {
	return Step{Name: name, Server: server, LimitMS: limit.Milliseconds(), Statement: "wait: " + what, After: after, wait: ok}
}

// linkFrom is the connection of server i that leads to server source, nil for none.
func (c Cluster) linkFrom(i, source int) *topology.Replication {
	return topology.LinkTo(c.Servers, c.Graph, source, i)
}

// readOnlyStep sets a server read-only.
func readOnlyStep(c Cluster, s topology.Server) Step {
	wait := c.readOnlyWait()
	ro := step("set read-only", s.Name, wait+statementLimit, "no ordinary account writes to "+s.Name, dialect.Of(s).SetReadOnly(wait))
	ro.speaks = dialect.Of(s)
	ro.waits = wait
	return ro
}

// drained waits until a server has applied all that it has received from a
// source, as seen after the step began. Unless lossy is set that includes what was
// seen to be received before.
func drained(server, source string, lossy bool) func(Cluster, time.Duration) (bool, string) {
	return func(c Cluster, since time.Duration) (bool, string) {
		i, p := c.Index(server), c.Index(source)
		s := c.Servers[i]
		if !s.Up() || s.SentAt < since {
			return false, fmt.Sprintf("%s has not answered since (%s)", server, s.Why())
		}
		link := c.linkFrom(i, p)
		if link == nil {
			return false, fmt.Sprintf("%s does not replicate from %s any more", server, source)
		}
		c.Primary = p
		if id := c.lacks(i, server); id != "" && !lossy {
			return false, fmt.Sprintf("%s had received %s and has discarded it: its replication was stopped", server, id)
		}
		if n := s.Unapplied(link); n > 0 {
			return false, fmt.Sprintf("%s has yet to apply %d transactions (received %s, applied %s); SQL thread: %s %s", server, n, link.Received, s.SlavePos, link.SQL, link.SQLError)
		}
		return true, ""
	}
}

// whole waits until a server that is not receiving has no part of a transaction any more.
func whole(server, source string) func(Cluster, time.Duration) (bool, string) {
	return func(c Cluster, _ time.Duration) (bool, string) {
		s, _ := c.server(server)
		return !s.HasPart(), fmt.Sprintf("%s rolls back a partial transaction received from %s", server, source)
	}
}

// dropPart is what a waiting step sends for that, while the SQL thread runs or while it does not. To roll back may
// take as long as it took to apply.
func dropPart(to, from topology.Server, connection, sql string, limit time.Duration) Step {
	statements := dialect.Of(to).DropPart(connection)
	if sql == "Yes" {
		statements = append(dialect.Of(to).EndApplying(), statements...)
	}
	st := step("drop a part", to.Name, limit, to.Name+" had received a partial transaction from "+from.Name+": it was rolled back", statements...)
	st.undo = dialect.Of(to).StartApplying(connection) // its session can end when the SQL thread has, and before that is started again
	st.Undo = st.undo
	st.aside, st.seen = true, func(s topology.Server) bool {
		return !s.HasPart() || !stopped(connection)(s) || s.Replication[0].SQL != sql
	}
	return st
}

// caughtUp waits until a replica has applied all that a read-only primary has
// logged, and the primary has logged nothing in between two looks.
func caughtUp(target, primary string) func(Cluster, time.Duration) (bool, string) {
	var last gtid.Position
	var looked time.Duration
	return func(c Cluster, since time.Duration) (bool, string) {
		t, p := c.Servers[c.Index(target)], c.Servers[c.Index(primary)]
		switch {
		case !p.Up():
			return false, fmt.Sprintf("%s has stopped answering: %s", primary, p.Why())
		case !t.Up():
			return false, fmt.Sprintf("%s has stopped answering: %s", target, t.Why())
		case p.SentAt < since || t.SentAt < since:
			return false, "no new answer yet"
		case p.ReadOnly != topology.Yes:
			return false, primary + " is writable again"
		}
		stable := looked != 0 && p.SentAt > looked && last.Equal(p.BinlogPos)
		last, looked = p.BinlogPos, p.SentAt
		if !covers(t, p.BinlogPos) {
			return false, fmt.Sprintf("%s has applied %s of %s", target, t.CurrentPos, p.BinlogPos)
		}
		if !stable {
			return false, fmt.Sprintf("%s has to be seen twice with the same position (%s); a privileged account may be writing to it", primary, p.BinlogPos)
		}
		return true, ""
	}
}

// covers reports whether a server has logged or applied every transaction of a position.
func covers(s topology.Server, pos gtid.Position) bool {
	return pos.Except(func(id gtid.GTID) bool {
		cur, ok := s.CurrentPos.Get(id.Domain)
		return s.BinlogState.Contains(id) || (ok && cur == id)
	}, s.BinlogState.Set()).IsEmpty()
}

// settlesIn is for how long both threads must be seen to run where nothing shows that what is
// received is applied too: one that stopped with an error stops again within that.
const settlesIn = 2 * time.Second

// replicatesFrom waits until a server is seen to replicate from the right source: until it has all
// that it has received, or has gone on, or both threads have run for a while.
func replicatesFrom(server, source string) func(Cluster, time.Duration) (bool, string) {
	var began time.Duration
	var first gtid.Position
	return func(c Cluster, since time.Duration) (bool, string) {
		i, p := c.Index(server), c.Index(source)
		s := c.Servers[i]
		if !s.Up() || s.SentAt < since {
			return false, fmt.Sprintf("%s has not answered since (%s)", server, s.Why())
		}
		link := c.linkFrom(i, p)
		switch {
		case link == nil:
			return false, fmt.Sprintf("%s does not replicate from %s", server, source)
		case link.IO == "Yes" && link.SQL == "Yes" && link.SourceServerID == c.Servers[p].ServerID:
			if began == 0 {
				began, first = s.SentAt, s.SlavePos
			}
			if covers(s, c.Servers[p].BinlogPos) || !s.SlavePos.Equal(first) || s.SentAt-began >= settlesIn {
				return true, ""
			}
			return false, fmt.Sprintf("%s runs, and has yet to apply something", server)
		case link.IOErrno != 0:
			return false, fmt.Sprintf("%s cannot replicate from %s: error %d: %s", server, source, link.IOErrno, link.IOError)
		case link.SQLErrno != 0:
			return false, fmt.Sprintf("%s cannot apply what %s sends: error %d: %s", server, source, link.SQLErrno, link.SQLError)
		}
		return false, fmt.Sprintf("%s: IO %s, SQL %s", server, link.IO, link.SQL)
	}
}

// hasReplica waits until a server is replicated from.
func hasReplica(server string) func(Cluster, time.Duration) (bool, string) {
	return func(c Cluster, _ time.Duration) (bool, string) {
		return len(c.Graph.Replicas(c.Index(server), true)) > 0, "no replica is connected to " + server
	}
}

// away reports whether the IO thread of s may take seconds to stop: a semi-sync
// replica connects to its source once more in order to end its own connection
// there, and waits for that; and some versions wait while it tries to connect.
func away(s, source topology.Server) bool {
	return !source.Up() && (s.SemiSync.ReplicaOn || dialect.Of(s).StopAwaitsConnect())
}

// addressFor is the address by which replicas reach a server.
func addressFor(s topology.Server) string {
	if s.PrivateAddress != "" {
		return s.PrivateAddress
	}
	return s.Address
}

// leadsTo reports whether a connection of s is set to an address.
func leadsTo(s topology.Server, address string) bool {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	for _, r := range s.Replication {
		if strings.EqualFold(r.Host, host) && strconv.Itoa(r.Port) == port {
			return true
		}
	}
	return false
}

// atRest reports whether neither thread of the connection of s to an address runs: the server sets the
// address first, and may be kept from what follows, as by a backup that has locked it.
func atRest(s topology.Server, address string) bool {
	return slices.ContainsFunc(s.Replication, func(r topology.Replication) bool {
		return r.Address() == address && r.IO == "No" && r.SQL == "No" && r.IOErrno == 0 && r.SQLErrno == 0
	})
}

// repoint makes a replica follow another source over the connection that it has
// to its old one.
func (pl planner) repoint(i int, connection string, to topology.Server, demote bool, first ...string) ([]Step, error) {
	s := pl.c.Servers[i]
	d := dialect.Of(s)
	source := pl.source(s, connection, to)
	source.Demote = demote
	change, masked, err := d.ChangeSource(source)
	if err != nil {
		return nil, err
	}
	old := to
	if list := pl.c.Graph.Sources(i); len(list) > 0 {
		old = pl.c.Servers[list[0]]
	}
	before := append(first, d.StopReplica(connection))
	aside := away(s, old)
	semiSyncOff := slices.ContainsFunc(first, func(f string) bool { return strings.HasSuffix(f, d.SemiSyncPrimaryOff()) })
	if semiSyncOff && len(s.Replication) > 0 {
		// That can fail, or wait for long: by then it acknowledges nothing to its old source.
		stop := []string{d.StopReceiving(connection)}
		if aside {
			stop = d.Hurried(stop...)
		}
		before = append(stop, before...)
	} else if aside {
		before = d.Hurried(before...)
	}
	before = slices.Concat(before, pl.enlisting(i), pl.rewinding(i, to))
	start := d.StartReplica(connection)
	statements := append(slices.Clone(before), change, start)
	shown := append(slices.Clone(before), masked, start)
	st := step("replicate from "+to.Name, s.Name, statementLimit, s.Name+" replicates from "+to.Name, statements...)
	st.Statement, st.stops = strings.Join(shown, ";\n"), true
	if st.aside = aside || (d.RepointLingers() && (len(s.Replication) > 0 || s.Flavor == topology.MySQL)) || semiSyncOff && d.SemiSyncOffLingers(); st.aside {
		st.LimitMS = asideLimit.Milliseconds()
	}
	return confirmed(st, to), nil
}

// source is how a connection of s is to lead to another server.
func (pl planner) source(s topology.Server, connection string, to topology.Server) dialect.Source {
	return dialect.Source{Connection: connection, Address: addressFor(to), User: pl.p.ReplicationUser, Password: pl.p.ReplicationPassword,
		TLS: pl.tls(s, connection), TLSOptions: pl.p.ReplicationTLSOptions[s.Name], Delay: pl.delay}
}

// tls reports whether a connection of s is to use TLS: one that did goes on with it.
func (pl planner) tls(s topology.Server, connection string) bool {
	if pl.p.ReplicationTLS {
		return true
	}
	for _, r := range s.Replication {
		if r.Name == connection && !refusedInTheClear(r) {
			return r.TLS
		}
	}
	return pl.c.TLS
}

// refusedInTheClear reports whether a connection fails that might not fail over TLS.
func refusedInTheClear(r topology.Replication) bool {
	return !r.TLS && r.IO != "Yes" && mariadb.NeedsTLS(r.IOErrno)
}

// delayed plans for a server that held back what it received, and has lost the setting.
func (pl planner) delayed(seconds uint64) planner {
	pl.delay = seconds
	return pl
}

// confirmed is a step that makes a server replicate from another one, and what shows that it does.
func confirmed(st Step, to topology.Server) []Step {
	address := addressFor(to)
	st.leads = true
	st.seen = func(s topology.Server) bool { return leadsTo(s, address) && !atRest(s, address) }
	return []Step{st, confirm(st.Server, to.Name)}
}

func confirm(server, source string) Step {
	return waitStep("confirm", server, "both threads run, connected to the server id of "+source, confirmLimit,
		"replication was seen to run", replicatesFrom(server, source))
}

// redirect is repoint for a MySQL replica that goes on applying what it has received, all of
// which the other source has. So it acknowledges the commits of that one at once: to stop the
// applier can take as long as a report that holds it up, and 60 s where the old source has
// sent only a part of a transaction.
func (pl planner) redirect(s topology.Server, link *topology.Replication, to topology.Server) ([]Step, error) {
	d, source := dialect.Of(s), pl.source(s, link.Name, to)
	source.Applying = true
	change, masked, err := d.ChangeSource(source)
	if err != nil {
		return nil, err
	}
	stop, start := d.StopReceiving(link.Name), d.StartReceiving(link.Name)
	ended := pl.sharedFeeds(pl.c.Index(s.Name), to)
	enlisting := pl.enlisting(pl.c.Index(s.Name))
	first := slices.Concat(each(ended, d.StopReplica), []string{stop}, enlisting)
	st := step("replicate from "+to.Name, s.Name, asideLimit, s.Name+" replicates from "+to.Name, append(slices.Clone(first), change, start)...)
	st.Statement, st.aside = strings.Join(append(first, masked, start), ";\n"), true
	lane := confirmed(st, to)
	if s.SemiSync.ReplicaOn || len(enlisting) > 0 {
		lane = slices.Insert(lane, 1, restartFeeds(s, link, ended, link.Name)...)
	}
	return lane, nil
}

// forget removes a connection to a former primary, which could be started again, by a
// person or with the server, and acknowledge there what the new primary lacks.
func forget(s, from topology.Server, link *topology.Replication) Step {
	d := dialect.Of(s)
	st := step("forget "+from.Name, s.Name, asideLimit+s.StopTakes, s.Name+" has no replication source", d.StopReplica(link.Name), d.ForgetSource(link.Name))
	st.soft, st.aside, st.stops = true, true, true
	st.seen = func(s topology.Server) bool { return !leadsTo(s, link.Address()) }
	return st
}

// otherReplicas are the plans that repoint the replicas of a former primary. gone is
// true where it writes nothing any more that they could receive. One that has yet to apply what the
// new primary has purged keeps what it has received, which it would throw away, and after a switchover its
// source; it is joined once it has applied enough.
func (pl planner) otherReplicas(from int, to topology.Server, failover, gone bool) ([][]Step, error) {
	var lanes [][]Step
	for _, i := range pl.c.Graph.Replicas(from, false) {
		s := pl.c.Servers[i]
		if s.Name == to.Name || s.SameAs != "" || s.Maintenance || !s.Up() {
			continue
		}
		link := pl.c.linkFrom(i, from)
		if link == nil {
			continue
		}
		if s.Rebuilding != "" {
			lanes = append(lanes, []Step{forget(s, pl.c.Servers[from], link)})
			continue
		}
		if pl.outlived(i, to) != "" {
			if failover && link.SQL == "Yes" && link.IO != "No" { // with both threads stopped it would throw that away
				lanes = append(lanes, []Step{applyFirst(s, pl.c.Servers[from], link)})
			}
			continue
		}
		compare := pl.compared(i, from, to, gone)
		var lane []Step
		var err error
		if s.Flavor == topology.MySQL && compare == nil && link.SQL == "Yes" && link.UsesGTID {
			lane, err = pl.redirect(s, link, to)
		} else {
			lane, err = pl.follow(i, link, to, false, pl.unblocked(i)...)
		}
		if err != nil {
			return nil, err
		}
		lanes = append(lanes, append(compare, lane...))
	}
	return append(lanes, pl.enlistOwnReplicas(pl.c.Index(to.Name))...), nil
}

// outlived says what a new primary has purged that a replica has yet to apply, "" for nothing as far
// as is known.
func (pl planner) outlived(i int, to topology.Server) string {
	s := pl.c.Servers[i]
	if s.Flavor == topology.MySQL {
		return to.Purged.Subtract(s.BinlogState.Set()).String()
	}
	h := pl.c.Histories[to.Name]
	for _, p := range gtid.CanReplicate(gtid.Upstream{State: to.BinlogState, SlavePos: to.SlavePos, Oldest: h.Oldest, OldestKnown: h.Known}, s.SlavePos).Problems {
		if p.Kind == gtid.Purged {
			return p.GTID.String()
		}
	}
	return ""
}

// later names the replicas of a former primary that do not follow the new one at once.
func (pl planner) later(from int, to topology.Server) string {
	text := ""
	for _, i := range pl.c.Graph.Replicas(from, false) {
		s := pl.c.Servers[i]
		if gone := pl.outlived(i, to); gone != "" && s.Up() && s.Name != to.Name {
			text += fmt.Sprintf("; %s does not follow before it has applied %s, which %s has purged", s.Name, gone, to.Name)
		}
	}
	return text
}

// applyFirst keeps a replica of a failed primary from receiving more of it, and lets it go on with what
// it has received.
func applyFirst(s, from topology.Server, link *topology.Replication) Step {
	d := dialect.Of(s)
	st := step("stop receiving", s.Name, asideLimit+s.StopTakes, s.Name+" applies what it has received from "+from.Name+": the new primary has purged some of that", d.Hurried(d.StopReceiving(link.Name))...)
	st.soft, st.aside, st.seen = true, true, stopped(link.Name)
	return st
}

// compared keeps a MySQL replica that seems to have transactions of its own from
// following the new primary: by auto-position it would do so all the same, unnoticed,
// and differ from it ever after.
func (pl planner) compared(i, from int, to topology.Server, gone bool) []Step {
	s := pl.c.Servers[i]
	if s.Flavor != topology.MySQL {
		return nil
	}
	own := pl.c.setOf(i).Subtract(pl.c.setOf(pl.c.Index(to.Name)))
	own = own.Subtract(own.ForUUID(topology.Brought(pl.c.Servers, pl.c.Graph, i)...))
	if !gone {
		own = own.Subtract(own.ForUUID(pl.c.Servers[from].UUID))
	}
	if own.IsEmpty() {
		return nil
	}
	return []Step{waitStep("compare", s.Name, "it has no transaction that "+to.Name+" lacks", statementLimit,
		s.Name+" has no data that "+to.Name+" lacks", hasNothingOfItsOwn(s.Name, to.Name, "it does not follow"))}
}

// hasNothingOfItsOwn reports whether a MySQL server has no transaction that the primary
// lacks; where it has some, then says what that means. Which of the two was asked first
// does not matter: what the primary has written since is left out, and nobody else writes.
func hasNothingOfItsOwn(server, primary, then string) func(Cluster, time.Duration) (bool, string) {
	return func(c Cluster, _ time.Duration) (bool, string) {
		s, _ := c.server(server)
		p, _ := c.server(primary)
		if !s.Up() || !p.Up() {
			return false, fmt.Sprintf("%s and %s do not both answer", server, primary)
		}
		if errant := c.setErrant(s, p); !errant.IsEmpty() {
			return false, fmt.Sprintf("%s has transactions that %s never had, %s: %s", server, primary, errant, then)
		}
		return true, ""
	}
}

// unblocked are the statements without which STOP SLAVE may not end on a replica
// that has the primary side of semi-sync on and no replica: what it applies waits for
// an acknowledgement that nobody gives.
func (pl planner) unblocked(i int) []string {
	s := pl.c.Servers[i]
	switch {
	case s.Flavor != topology.MariaDB || pl.p.LeaveSemiSync || !s.SemiSync.PrimaryOn || len(pl.c.Graph.Replicas(i, true)) > 0:
		return nil
	case s.ReadOnly == topology.Yes:
		return []string{mariadb.SemiSyncPrimaryOff}
	}
	return []string{mariadb.SemiSyncOffForReplication}
}

// unlocked are the steps without which other monitors would not follow to a new primary, as long as a
// client has its primary lock, and nobody could write there, as long as a session holds a lock: which one
// that is the server does not say.
func unlocked(to topology.Server) []Step {
	var out []Step
	if to.ForgedLock != 0 {
		st := step("free the primary lock", to.Name, statementLimit, "a monitor can take the primary lock of "+to.Name, dialect.Of(to).Kill(to.ForgedLock))
		st.soft = true
		out = append(out, st)
	}
	if to.Locked {
		out = append(out, Step{Name: "end locks", Server: to.Name, LimitMS: statementLimit.Milliseconds(), special: killClients, soft: true, speaks: dialect.Of(to),
			Statement: dialect.Of(to).Wording().Kill + " for each connection of a client", After: "no backup or other session locks " + to.Name})
	}
	return out
}

// promotion makes the statements that turn a replica into the primary. The
// server is writable before its connection to the old primary is forgotten, so
// that what is seen half-way is a primary and not an orphan.
func (pl planner) promotion(to, from topology.Server, connection string, first ...string) Step {
	d := dialect.Of(to)
	statements := append(first, d.StopReplica(connection))
	if !pl.p.LeaveSemiSync && from.SemiSync.PrimaryOn {
		statements = append(statements, d.SemiSyncLike(from.SemiSync)...)
	}
	before := strings.Join(statements, ";")
	statements = append(statements, d.SetWritable(), d.ForgetSource(connection))
	st := step("promote", to.Name, statementLimit, to.Name+" accepts writes and has no replication source", statements...)
	if pl.c.Lease > 0 {
		// The server goes on with these after a STOP SLAVE that took long, whatever has become of this monitor.
		st.sql = before + ";" + locks.FreshStatement(pl.c.Lease) + strings.TrimPrefix(st.sql, before)
	}
	st.turn, st.stops, st.speaks = true, true, d
	st.seen = func(s topology.Server) bool { // one that was started meanwhile can be writable by its my.cnf
		return s.ReadOnly == topology.No && !slices.ContainsFunc(s.Replication, func(r topology.Replication) bool {
			return r.Name == connection && (r.IO != "No" || r.SQL != "No")
		})
	}
	return st
}

// afterPromotion is what follows on the new primary.
func (pl planner) afterPromotion(to topology.Server, semiSync bool) []Step {
	var out []Step
	if !pl.p.LeaveEvents {
		out = append(out, enableEvents(to))
	}
	if len(pl.p.PromotionSQL) > 0 {
		if semiSync {
			out = append(out, waitStep("wait for a replica", to.Name, "a replica that can acknowledge is connected", confirmLimit, "writes are acknowledged", hasReplica(to.Name)))
		}
		st := step("promotion SQL", to.Name, sqlFileLimit, "the statements of promotion_sql_file have run", pl.p.PromotionSQL...)
		st.soft = true
		out = append(out, st)
	}
	return out
}

// enableEvents lets scheduled events run on a primary.
func enableEvents(to topology.Server) Step {
	return Step{Name: "enable events", Server: to.Name, LimitMS: eventsLimit.Milliseconds(), special: eventsOn, soft: true, speaks: dialect.Of(to),
		Statement: "ALTER EVENT ... ENABLE for each event that replication had disabled here", After: "scheduled events run on " + to.Name}
}

// eventsStep keeps scheduled events from running on a server.
func eventsStep(s topology.Server) Step {
	return Step{Name: "disable events", Server: s.Name, LimitMS: eventsLimit.Milliseconds(), special: eventsOff, soft: true, speaks: dialect.Of(s),
		Statement: "ALTER EVENT ... " + dialect.Of(s).Wording().DisableEvent + " for each enabled event", After: "scheduled events do not run on " + s.Name}
}

// endOpen ends what clients have begun on a former primary. It cannot be committed there any more, and
// its locks would keep the SQL thread waiting for as long as a pool keeps the connection.
func endOpen(s topology.Server, how special) Step {
	d := dialect.Of(s)
	return Step{Name: "end open transactions", Server: s.Name, LimitMS: statementLimit.Milliseconds(), special: how, soft: true, speaks: d,
		Statement: d.Wording().Kill + " for each connection that has changed or locked rows and not committed", After: "open client transactions do " +
			"not block replication on " + s.Name}
}

// afterDemotion is what happens on a former primary before it replicates.
func (pl planner) afterDemotion(s topology.Server) []Step {
	var out []Step
	if !pl.p.LeaveEvents {
		out = append(out, eventsStep(s))
	}
	return append(out, pl.demotionSQL(s)...)
}

func (pl planner) demotionSQL(s topology.Server) []Step {
	if len(pl.p.DemotionSQL) == 0 {
		return nil
	}
	st := step("demotion SQL", s.Name, sqlFileLimit, "the statements of demotion_sql_file have run", pl.p.DemotionSQL...)
	st.soft = true
	return []Step{st}
}

// demotedSemiSync are the statements that leave a former primary on the replica
// side of semi-synchronous replication only.
func (pl planner) demotedSemiSync(s topology.Server) []string {
	if pl.p.LeaveSemiSync || !s.SemiSync.Known || !s.SemiSync.PrimaryOn {
		return nil
	}
	return []string{dialect.Of(s).SemiSyncPrimaryOff(), dialect.Of(s).SemiSyncReplicaOn()}
}

func (pl planner) needAccount(k *checks) {
	if pl.p.ReplicationUser == "" {
		k.refuse("no_replication_user", "set replication_user and its password", "no replication account is configured")
	}
}
