package planning

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

const runGrants = "run the statements that lockstepctl grants prints"

// History is what a rejoin has to know of the primary beyond a probe.
type History struct {
	// Oldest is the position after which its binary logs are complete: the start of the oldest one, or the
	// end of the last gap. Known is false where it could not be read.
	Oldest gtid.Position
	Known  bool
	// Unread is set if some of the files could not be searched for gaps.
	Unread bool
	// Start is its gtid_slave_pos when it was first seen after its last start. No gap ends later than that.
	Start gtid.Position
}

// rejoinPlanner plans to make server s, at index i, a replica of the primary.
type rejoinPlanner struct {
	b          builder
	c          Cluster
	k          *checks
	i          int
	s, primary topology.Server
	// link is the channel that is repointed; nil if the server gets a new one.
	link *topology.Replication
}

// PlanRejoin plans to make a server replicate from the primary, if its GTIDs allow that. A server with errant
// transactions is left alone. The server must have been probed before the primary: otherwise a transaction that the
// primary logged in between looks errant. The error is a *RefusedError.
func PlanRejoin(c Cluster, p operation.Policy, r Request, h History) (Plan, error) {
	pl, k := newPlanner(c, p), &checks{kind: operation.Rejoin, force: r.Force}
	pl.needAccount(k)
	j, ok := newRejoin(pl, k, r.To)
	if !ok {
		return Plan{}, k.err()
	}

	j.checkUnlogged()
	if j.renewsLogin(r.Automatic) {
		j.checkOperator(r)
		return j.planLogin(h, r.Automatic)
	}

	// Check that the server can follow the primary without damage to its data.
	j.checkState()
	j.checkHistory(h)
	j.checkPosition()
	j.checkLogging()
	j.checkTables()
	j.checkOperator(r)                 // last, because its remedy helps only if nothing else is wrong
	if j.link != nil && !r.Automatic { // a failover has already judged the relay logs of the replicas that it leaves behind
		c.checkRelayLogs(k, j.i, *j.link)
	}
	if err := k.err(); err != nil {
		return Plan{}, err
	}

	// Stop writes on it, and make it replicate.
	// If it has the right source already, an operator's command can only mean to start it.
	j.b.startsApplier = !r.Automatic && c.linkFrom(j.i, c.Primary) != nil
	follow, err := j.follow(r.Automatic)
	if err != nil {
		return Plan{}, err
	}
	reason, _ := Stray(c, j.i)
	if r.Automatic && reason == "" {
		reason = "an interrupted operation has left " + j.s.Name + " with another source"
	}
	steps := slices.Concat(j.stopWrites(), c.giveAloneRow(j.s.Name), follow)
	last := c.endPoolsAtRejoin(j.s)
	return Plan{Kind: operation.Rejoin, To: j.s.Name, Reason: reason, Overrides: k.overrides, Steps: steps, last: last}, nil
}

// newRejoin finds the two servers. ok is false after a refusal that leaves nothing to check.
func newRejoin(pl planner, k *checks, name string) (j *rejoinPlanner, ok bool) {
	c, i := pl.c, pl.c.Index(name)
	switch {
	case i < 0:
		k.refuse("no_such_server", "", "there is no server %q", name)
	case !c.hasWritablePrimary():
		k.refuse("no_primary", "", "there is no primary to rejoin")
	case i == c.Primary:
		k.refuse("is_primary", "", "%s is the primary", name)
	}
	if i < 0 || i == c.Primary || c.Primary < 0 {
		return nil, false
	}
	s := c.Servers[i]
	if !s.Up() && s.Rebuilding == "" {
		k.refuse("target_down", "", "%s does not answer: %s", s.Name, s.Why())
		return nil, false
	}
	j = &rejoinPlanner{b: builder{planner: pl}, c: c, k: k, i: i, s: s, primary: c.Servers[c.Primary]}
	if len(s.Replication) == 1 && (s.Replication[0].Name == "" || len(c.Graph.External[i]) == 0) { // a named external channel stays
		j.link = &s.Replication[0]
	}
	return j, true
}

// standalone reports whether the server is no replica yet, like a former primary or a new server.
func (j *rejoinPlanner) standalone() bool { return j.link == nil && len(j.s.Replication) < 2 }

// checkTables keeps out a former primary on which a table would fail its readers and its applier, unless commits wait for it.
func (j *rejoinPlanner) checkTables() {
	if f := j.s.Barred; f.Code == "damaged_table" && j.standalone() && j.c.commitsHang(j.primary.Name) == "" {
		j.k.doubt("damaged_table", f.Remedy, "%s", f.Text)
	}
}

func (j *rejoinPlanner) checkState() {
	k, s := j.k, j.s
	if f := s.RescueMode(); f.Code != "" {
		k.doubt("rescue_mode", f.Remedy, "%s should not be rejoined: %s", s.Name, f.Text)
	}
	switch {
	case s.Rebuilding != "":
		k.rebuilding(s)
	case s.DoneAt > j.primary.SentAt:
		k.refuse("too_early", "repeat the command", "%s has to be probed again after %s", j.primary.Name, s.Name)
	case s.Maintenance:
		k.maintenance(s.Settings)
	case !s.ReplicationKnown:
		k.refuse("replication_unknown", runGrants, "the replication state of %s cannot be read", s.Name)
	case len(s.Replication) > 1:
		k.refuse("several_sources", "let them apply their relay logs, then remove all but one",
			"%s has %d replication connections", s.Name, len(s.Replication))
	}
	if j.link != nil && slices.Equal(j.c.Graph.Sources(j.i), []int{j.c.Primary}) && j.link.Running() && j.link.SQLErrno == 0 {
		k.doubt("already_joined", "", "%s replicates from %s already", s.Name, j.primary.Name)
	}
}

// checkOperator refuses to undo what an operator has done. The server may have the last copy of data that the primary has deleted.
func (j *rejoinPlanner) checkOperator(r Request) {
	change, lasts := "stopped the replication of "+j.s.Name, ""
	switch {
	case !r.Automatic:
		return
	case j.link != nil && j.link.Until:
		change = "started the replication of " + j.s.Name + " with UNTIL"
	case !j.s.StoppedByHand:
		return
	case j.link == nil:
		change = "removed the replication source of " + j.s.Name
	}
	if j.link != nil && j.link.SQL == "Yes" {
		lasts = " until the primary moves (to keep its data beyond that, stop its SQL thread)"
	}
	j.k.refuse("not_receiving", "rejoin "+j.s.Name,
		"an operator or another tool has %s, and Lockstep leaves it so%s; a rejoin applies all that the server has missed", change, lasts)
}

// checkHistory refuses a server that has transactions which the primary lacks, or needs some that it cannot get.
func (j *rejoinPlanner) checkHistory(h History) {
	switch s := j.s; {
	case s.Flavor != j.primary.Flavor:
		j.k.refuse("other_flavor", "", "%s is %s, and the primary %s is %s", s.Name, s.Flavor, j.primary.Name, j.primary.Flavor)
	case s.Flavor == topology.MySQL:
		j.checkMySQLHistory()
	default:
		j.checkMariaDBHistory(h)
	}
}

func (j *rejoinPlanner) checkMariaDBHistory(h History) {
	s, primary := j.s, j.primary
	if errant := errantGTIDs(s, primary); errant != "" {
		j.k.refuse("errant", j.salvage("mariadb-binlog"),
			"%s has transactions that %s never had, up to %s in each domain: it cannot rejoin", s.Name, primary.Name, errant)
		return
	}
	if v := canServe(primary, h, s.CurrentPos); !v.OK {
		remedy := j.reseed()
		applying := func(r topology.Replication) bool { return r.SQL == "Yes" && gtid.Backlog(r.Received, s.SlavePos) > 0 }
		if slices.ContainsFunc(s.Replication, applying) {
			remedy = "wait: it can rejoin once it has applied enough of its relay log; if that is not enough, " + remedy
		}
		j.k.refuse("gtid", remedy, "%s cannot replicate from %s: %s", s.Name, primary.Name, v)
		return
	}
	if unsearched(primary, h, s.CurrentPos) != "" {
		j.k.doubt("binlogs_unread", "repeat the command; if this lasts, purge the file for which SHOW BINLOG EVENTS fails; "+
			"override if "+primary.Name+" has always had log_slave_updates and was not restored from a backup",
			"the binary logs of %s have not all been read: %s would silently skip a gap in them", primary.Name, s.Name)
	}
	j.checkOwnLost()
}

// checkOwnLost refuses a MariaDB server that cannot safely get its own lost transactions back from the primary.
func (j *rejoinPlanner) checkOwnLost() {
	k, s := j.k, j.s
	for _, lost := range evidence.OwnLost(&s, &j.primary) {
		switch last, _ := s.BinlogState.Get(lost.Domain, lost.Server); {
		case s.SlavePos.IsEmpty() && last.Seq < max(lost.Seq/2, 1):
			k.refuse("gtid", j.reseed(), "%s had written up to %s, and has %d transactions of its own now: it seems to "+
				"have been reinstalled", s.Name, lost, last.Seq)
			return
		case !s.Version.AtLeast(10, 6, 0):
			k.refuse("gtid", j.reseed(), "%s has written %s itself and lacks it: before MariaDB 10.6 a replica skips that", s.Name, lost)
			return
		case s.Durability.SyncBinlog == topology.No:
			k.doubt("binlog_unsynced", j.reseed()+"; override only if its host did not crash or lose power; sync_binlog=1 prevents this",
				"the binary log of %s lacks %s, which it wrote itself; without sync_binlog=1 its tables may still have those changes, "+
					"and they would be applied twice", s.Name, lost)
			return
		}
	}
}

func (j *rejoinPlanner) checkMySQLHistory() {
	k, s, primary := j.k, j.s, j.primary
	for _, m := range []topology.Server{s, primary} {
		if m.GTIDMode != "ON" {
			remedy := "while the primary runs, turn GTIDs on: lockstepctl prepare"
			if len(s.Replication) == 0 {
				remedy = "save what only " + s.Name + " may have, and restore it from a backup of " + primary.Name +
					" (docs/operate/without-gtids.md)"
			} else if len(s.Replication) == 1 && j.c.linkFrom(j.c.Index(s.Name), j.c.Primary) == nil {
				remedy = evidence.MatchingRemedy(primary.Name, s.Name)
			}
			k.refuse("gtid_mode", remedy, "%s has gtid_mode %s: rejoin requires GTIDs", m.Name, m.GTIDMode)
			return
		}
	}
	if j.standalone() { // commits that wait for an acknowledgement cannot be rolled back any more
		waiting := s.Committing
		if !s.Writable() { // read_only does not wait for an empty transaction
			waiting = waiting.ForUUID(s.UUID)
		}
		s.BinlogState = gtid.StateOfSet(s.BinlogState.Set().Union(waiting))
	}
	if errant := j.c.errantSet(s, primary); !errant.IsEmpty() {
		k.refuse("errant", j.salvage("mysqlbinlog"), "%s has transactions that %s never had, %s: it cannot rejoin", s.Name, primary.Name, errant)
	} else if v := canServeSet(primary, s); !v.OK {
		k.refuse("gtid", j.reseed(), "%s cannot replicate from %s: %s", s.Name, primary.Name, v)
	}
	if own := ownLostSet(s, primary); !own.IsEmpty() {
		k.refuse("gtid", j.reseed(), "%s has written %s itself and lacks it: a replica skips events with its own server_id", s.Name, own)
	}
}

// checkPosition refuses a server whose GTID position may not match its data.
func (j *rejoinPlanner) checkPosition() {
	s, primary := j.s, j.primary.Name
	switch id := attach.Uncounted(&s); {
	case id == "":
	case j.link != nil && !attach.RolledBack(&s, j.link):
		j.k.doubt("position_unsure", "otherwise "+j.reseed()+"; override only if its tables lack those changes, as after a restore",
			"%s has logged %s beyond its gtid_slave_pos, and may apply it twice; if its tables have all that it has logged, as after "+
				"a replay, run STOP ALL SLAVES; SET GLOBAL gtid_slave_pos='%s' on it",
			s.Name, id, gtid.Progress{Received: s.BinlogPos, Applied: s.CurrentPos}.Have())
	case j.standalone():
		j.k.doubt("position_unsure", "run STOP ALL SLAVES on it; then with SET GLOBAL, advance gtid_slave_pos to gtid_binlog_pos in each "+
			"domain where it is behind; start those channels again after the rejoin",
			"%s has logged %s under another server_id, and would apply it twice", s.Name, id)
	}
	if id := attach.Unproven(&s, j.c.Servers); id != "" {
		j.k.doubt("position_unsure", j.reseed(),
			"%s has logged %s beyond its gtid_slave_pos, so its tables may be older than its binary log; if they are not, as after "+
				"a replay or a cold copy, run SET GLOBAL gtid_slave_pos='%s' on it", s.Name, id, s.CurrentPos)
	}
	byPosition := s.Flavor == topology.MySQL && j.link != nil && !j.link.UsesGTID // it may have missed transactions without GTIDs
	if !j.standalone() && !byPosition || !s.BinlogState.IsEmpty() {
		return
	}
	if s.CurrentPos.IsEmpty() && !slices.Contains(j.c.Blank, s.Name) {
		j.k.doubt("empty", j.reseed()+"; override only if the binary logs of "+primary+" begin with its first write",
			"%s has no transactions at all: data that predates the binary logs of %s would be silently missing", s.Name, primary)
	}
	if s.Flavor == topology.MariaDB && s.LogReplicaWrites == topology.Yes && !s.SlavePos.IsEmpty() {
		j.k.doubt("position_unsure", "set gtid_binlog_state and gtid_slave_pos on it to what the backup says "+
			"(docs/special/restoring.md#after-restoring-a-backup), or rebuild it; override if gtid_slave_pos is right",
			"%s is at %s, but its binary log has none of that, as after a restore from a backup: the position may be outdated, "+
				"and transactions would be applied twice", s.Name, s.SlavePos)
	}
}

// checkLogging accepts a new gap only to end an outage. The search for gaps finds it later.
func (j *rejoinPlanner) checkLogging() {
	if f := opensGap(j.s); f.Code != "" && !j.unblocksCommits() {
		j.k.doubt("no_binlog", f.Remedy, "%s", f.Text)
	}
}

// unblocksCommits reports whether the primary's commits hang without this server, which will acknowledge them.
func (j *rejoinPlanner) unblocksCommits() bool {
	settings := j.primary.SemiSync
	lacking := len(topology.Acknowledgers(j.c.Servers, j.c.Graph, j.c.Primary)) < settings.Acknowledgements()
	return settings.Blocks() && lacking && slices.Contains(j.b.joining(j.i).Chosen, j.i)
}

// reseed is the remedy that gives the server the primary's data.
func (j *rejoinPlanner) reseed() string {
	return "rebuild it, or seed it from a backup of " + j.primary.Name
}

// salvage is the first step of the remedy for errant transactions.
func (j *rejoinPlanner) salvage(tool string) string {
	if j.s.Suspect {
		return "its GTIDs do not show which rows differ: compare its tables with those of " + j.primary.Name
	}
	return fmt.Sprintf("before you rebuild it or seed it from a backup of %s, review them (%s on %s shows them)",
		j.primary.Name, tool, j.s.Name)
}

func (j *rejoinPlanner) stopWrites() (steps []Step) {
	s, primary := j.s, j.primary.Name
	if !s.Sealed() {
		steps = append(steps, newSetReadOnly(j.c, s).step(s.Name))
	}
	if !s.Sealed() && s.Flavor == topology.MySQL {
		// With auto-position it would replicate despite errant transactions.
		steps = append(steps, waitStep("recheck for errant transactions", s.Name,
			"it has no transaction that "+primary+" lacks, checked after setting read_only",
			statementLimit, "writes made in the meantime are detected", noErrantSince(s.Name, primary)))
	}
	if j.standalone() {
		d := dialect.Of(s)
		steps = append(steps, killOpenTransactions(s.Name, killSessions{d, uncommitted, d.OpenTransactions}))
		steps = append(steps, j.b.afterDemotion(s)...)
	}
	return steps
}

func (j *rejoinPlanner) follow(automatic bool) ([]Step, error) {
	b, s := j.b, j.s
	b.enlist = b.joining(j.i).Enlist
	first := b.demoteSemiSync(s)
	sql, enlists := attach.AcceptOwn(&s, &j.primary, first.acknowledges)
	first = first.then(preamble{sql: sql, acknowledges: enlists})
	if automatic && j.lacksOnlyLogin() {
		return j.replaceLogin(b, first)
	}
	if j.keepsBacklog(automatic) {
		return j.restartReceiver(b, first)
	}
	return b.follow(j.i, j.link, j.primary, attach.Demotes(&s), first)
}

// keepsBacklog reports whether an error has stopped only the IO thread of a replica of the primary, whose relay log may have the
// last copy of confirmed commits. An operator's rejoin still replaces a channel whose login or position the primary refuses.
func (j *rejoinPlanner) keepsBacklog(automatic bool) bool {
	link := j.c.linkFrom(j.i, j.c.Primary)
	if link == nil || link.IO != "No" || link.IOErrno == 0 || link.SQL != "Yes" {
		return false
	}
	unreached := slices.Contains([]uint64{sqlcode.ConnectionError, sqlcode.ConnHostError, sqlcode.ServerLost}, link.IOErrno)
	return hasBacklog(j.s, *link) && (automatic || unreached)
}

// restartReceiver leaves the SQL thread running, so that the relay log stays.
func (j *rejoinPlanner) restartReceiver(b builder, first preamble) ([]Step, error) {
	r := repointing{server: j.i, channel: j.link.Name, source: j.primary}
	if keepsRelayLog(j.s, j.link) {
		return b.redirect(r, j.link) // this also raises the retry count
	}
	d := dialect.Of(j.s)
	start := statement{
		sql:   slices.Concat(first.sql, b.acknowledging(r), []string{d.StartReceiving(r.channel)}),
		async: true, disablesSemiSync: first.disablesSemiSync,
		tookEffect: func(s topology.Server) bool { return !ioStopped(r.channel)(s) },
	}
	return []Step{replicateFrom(j.s.Name, j.primary.Name, start), r.confirm(j.s.Name)}, nil
}
