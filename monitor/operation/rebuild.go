package operation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// RebuildFacts are what a rebuild has to know beyond a probe, by name of the server
// where they are of one.
type RebuildFacts struct {
	// History is that of the primary.
	History History
	// Lag is how far replicas are behind; not there where that is not known. LagLimit is
	// from when on one lags; not positive for never.
	Lag      map[string]time.Duration
	LagLimit time.Duration
	// DataBytes is the size of the data; not there where that is not known.
	DataBytes map[string]uint64
	// Clients is how many connections of clients the target has; negative where it
	// answers and that could not be seen.
	Clients int
	// NoClone is why the clone plugin cannot be used on a server, not there if it can.
	NoClone map[string]string
	// Unasked are the servers that were asked and have not answered in time.
	Unasked map[string]bool
	// Unkept is why the state of a rebuild cannot be noted on the servers, "" if it can.
	Unkept string
	// NeedsVote is why the monitor cannot do without the vote of the target, "" if it
	// can.
	NeedsVote string
	// Begun is a rebuild of the target that was begun and not ended.
	Begun Begun
	// Function is true where a Go function copies, whatever the policy says.
	Function bool
}

// Begun is a rebuild that was begun and not ended, as it is noted on the servers.
type Begun struct {
	Donor    string
	Phase    Phase
	Position gtid.Position
	Delay    uint64
}

// assumedRate is at how many bytes a second data is taken to be copied.
const assumedRate = 100 << 20

// joinLimit is how long a rebuilt server may take until its replication can be set.
const joinLimit = time.Minute

// PlanRebuild plans to replace the data of a server by that of another, and to make
// it replicate from the primary. What is known of the target must have been read before
// what is known of the primary, as for PlanRejoin. The error is a *RefusedError.
func PlanRebuild(c Cluster, p Policy, r Request, f RebuildFacts) (Plan, error) {
	pl := newPlanner(c, p)
	k := &checks{kind: Rebuild, force: r.Force}
	pl.needAccount(k)
	i := c.Index(r.To)
	switch {
	case i < 0:
		k.refuse("no_such_server", "see lockstepctl list servers for the names", "there is no server %q", r.To)
	case i == c.Primary:
		k.refuse("is_primary", "switch over first", "%s is the primary and cannot be rebuilt", r.To)
	case c.Primary < 0 || !c.Servers[c.Primary].Writable():
		k.refuse("no_primary", "", "there is no primary that a rebuilt server could replicate from")
	}
	if i < 0 || i == c.Primary || c.Primary < 0 {
		return Plan{}, k.err()
	}
	t, primary := c.Servers[i], c.Servers[c.Primary]
	pl.target(k, i, f)
	resumed := r.From == "" && f.Begun.Phase == Copied && t.Up() && pl.canGoOn(t, primary, f)
	plan := Plan{Kind: Rebuild, To: t.Name, From: f.Begun.Donor, forced: r.Force, begun: f.Begun.Phase}
	method := method(p, t, primary)
	if f.Function {
		method = ByFunction
	}
	if !resumed {
		donor, why := pl.donor(k, i, r.From, f)
		pl.method(k, method, t, donor, f)
		if donor >= 0 {
			pl.acknowledged(k, donor)
			plan.From, plan.Reason = c.Servers[donor].Name, why+burden(c.Servers[donor], f)
		}
		plan.Reason = joined(plan.Reason, deleted(t, method))
	} else {
		plan.Reason = fmt.Sprintf("%s already has the data of %s as of %s from an earlier attempt", t.Name, f.Begun.Donor, f.Begun.Position)
	}
	if err := k.err(); err != nil {
		return Plan{}, err
	}
	plan.Overrides = k.overrides
	if t.Up() && !t.Sealed() {
		ro := readOnlyStep(c, t)
		ro.seen, ro.aloof, ro.soft = topology.Server.Sealed, true, true
		plan.Steps = append(plan.Steps, ro)
	}
	delay := delayOf(t, f.Begun)
	if !resumed {
		plan.Steps = append(plan.Steps, copyDataStep(plan, p, method, f, delay))
		wait := waitStep("answer again", t.Name, "it answers with the new data", answerLimit, t.Name+" runs with the data of "+plan.From, answersAnew(t.Name))
		wait.aloof = true
		plan.Steps = append(plan.Steps, wait)
	}
	// What is written to it from now on is seen in the next step.
	ro := readOnlyStep(c, t)
	ro.seen, ro.aloof = topology.Server.Sealed, true
	plan.Steps = append(plan.Steps, ro)
	if !p.LeaveEvents {
		// Those of a primary that was copied write there, whoever defined them.
		like := t
		if t.Flavor == topology.FlavorUnknown {
			like.Flavor, like.Version = primary.Flavor, primary.Version
		}
		events := eventsStep(like)
		events.aloof = true
		plan.Steps = append(plan.Steps, events)
	}
	known, before := f.Begun.Position, t.BinlogState
	if f.Begun.Phase == Replacing || f.Begun.Phase == Copied {
		before = gtid.State{} // what was written to the copy before has the first numbers, as what is written to this one
	}
	look := Step{Name: "look at the copy", Server: t.Name, LimitMS: joinLimit.Milliseconds(), aloof: true,
		Statement: "wait: the position of the copy is in the history of the primary, and nothing was written to " + t.Name + " since", After: "its replication start " +
			"position is known"}
	look.more = func(c Cluster, since time.Duration, position gtid.Position) ([]Step, string, error) {
		if resumed {
			position = known
		}
		now, _ := c.server(t.Name)
		if !now.Up() || now.SentAt < since {
			return nil, fmt.Sprintf("%s has not answered since (%s)", t.Name, now.Why()), nil
		}
		return newPlanner(c, p).delayed(delay).joinCopy(t.Name, position, before, method)
	}
	plan.Steps = append(plan.Steps, look)
	// What is shown of the rest is as it would be now.
	shown := "the position that the copy has"
	if resumed {
		shown = known.String()
	}
	rest, err := pl.delayed(delay).joinSteps(t, primary, shown, known, method)
	if err != nil {
		return Plan{}, err
	}
	plan.Steps = append(plan.Steps, rest...)
	return plan, nil
}

// delayOf is for how many seconds a server holds back what it receives, on purpose.
func delayOf(t topology.Server, begun Begun) uint64 {
	if begun.Phase == Replacing || begun.Phase == Copied {
		return begun.Delay // the connection has gone with the data
	}
	var delay uint64
	for _, l := range t.Replication {
		delay = max(delay, l.Delay)
	}
	return delay
}

// answerLimit is how long a server whose data was replaced may take until it answers.
const answerLimit = 10 * time.Minute

// target checks the server whose data is to be deleted.
func (pl planner) target(k *checks, i int, f RebuildFacts) {
	t, primary := pl.c.Servers[i], pl.c.Servers[pl.c.Primary]
	spoilt := f.Begun.Phase == Replacing || f.Begun.Phase == Copied
	switch {
	case t.SameAs != "":
		k.refuse("same_server", "remove one of them from the configuration", "%s is the same server as %s", t.Name, t.SameAs)
	case f.Unkept != "":
		k.refuse("state_not_kept", "set state_schema, and grant what the fault state_not_kept names", "other monitors would not know "+
			"that the data of %s is incomplete: %s", t.Name, f.Unkept)
	case f.NeedsVote != "":
		k.refuse("vote_needed", "bring other servers back first; with two servers, use quorum = \"majority_of_running\", or a witness", "%s", f.NeedsVote)
	case t.Up() && t.DoneAt > primary.SentAt:
		k.refuse("too_early", "repeat the command", "%s has to be probed again after %s", primary.Name, t.Name)
	}
	if t.Maintenance {
		k.doubt("maintenance", "clear it: lockstepctl maintenance clear "+t.Name, "%s is in maintenance", t.Name)
	}
	if behind := pl.c.Graph.Replicas(i, false); len(behind) > 0 {
		names := make([]string, len(behind))
		for n, j := range behind {
			names[n] = pl.c.Servers[j].Name
		}
		k.refuse("has_replicas", "make them replicate from "+primary.Name+" first: lockstepctl call rejoin", "%s replicates from %s", strings.Join(names, ", "), t.Name)
	}
	switch {
	case f.Clients < 0:
		k.doubt("has_clients", "repeat the command", "the check for clients on %s timed out: any clients will be disconnected", t.Name)
	case f.Clients > 0:
		k.doubt("has_clients", "drain it (lockstepctl drain set "+t.Name+") and wait, or override", "%s has %d client connections: "+
			"they will be closed", t.Name, f.Clients)
	}
	switch own := onlyThere(t, primary); {
	case spoilt: // its data is gone already
	case !t.EverSeen:
		k.doubt("data_unknown", "start it so that it can be inspected, or override if you know that nothing on it is needed", "the transactions of %s are "+
			"not known: it has not answered this monitor yet", t.Name)
	case t.Flavor != primary.Flavor:
		k.refuse("other_flavor", "", "%s is %s, and the primary %s is %s", t.Name, t.Flavor, primary.Name, primary.Flavor)
	case own != "":
		k.doubt("only_there", "save those that you need, then override: they are deleted", "%s has transactions that %s never had, %s: they are deleted", t.Name, primary.Name, own)
	case !t.Up() && len(t.Replication) == 0: // a primary that has died, as a rule
		k.doubt("data_unknown", "start it so that it can be inspected, or override if you know that nothing on it is needed",
			"%s does not answer, and had no replication source when last seen: its later writes may be on no other server", t.Name)
	}
}

// onlyThere names transactions that a server has and the primary has not, "" for none.
func onlyThere(t, primary topology.Server) string {
	if t.Flavor == topology.MySQL {
		own := t.BinlogState.Set().Subtract(primary.BinlogState.Set())
		return own.Subtract(own.ForUUID(primary.UUID)).String()
	}
	errant := gtid.Errant(t.BinlogState, primary.BinlogState)
	list := make([]string, len(errant))
	for i, e := range errant {
		list[i] = e.String()
	}
	if len(list) == 0 {
		return ""
	}
	return "up to " + strings.Join(list, ", ") + " in each domain"
}

// writtenTo names a transaction that a server has written itself, which its primary has
// not, and which it did not have before; "" for none.
func writtenTo(t, primary topology.Server, before gtid.State) string {
	for id := range t.BinlogState.All() {
		if uint64(id.Server) == t.ServerID && !primary.BinlogState.Contains(id) && !before.Contains(id) {
			return id.String()
		}
	}
	return t.BinlogState.Set().ForUUID(t.UUID).Subtract(primary.BinlogState.Set()).Subtract(before.Set()).String()
}

// canGoOn reports whether a copy that was made before can still be used: nobody has
// written to it, and the primary has what follows it. One that replicates was connected already,
// and nobody has noted that: it has more than the copy had.
func (pl planner) canGoOn(t, primary topology.Server, f RebuildFacts) bool {
	if writtenTo(t, primary, gtid.State{}) != "" {
		return false
	}
	if primary.Flavor == topology.MySQL {
		return true // the copy itself says what it has
	}
	if len(t.Replication) > 0 {
		return false
	}
	return gtid.CanReplicate(gtid.Upstream{State: primary.BinlogState, SlavePos: primary.SlavePos, Oldest: f.History.Oldest, OldestKnown: f.History.Known}, f.Begun.Position).OK
}

// method is how the data of a server is copied, "" for no way.
func method(p Policy, t, primary topology.Server) Method {
	flavor := t.Flavor
	if flavor == topology.FlavorUnknown {
		flavor = primary.Flavor
	}
	switch {
	case len(p.RebuildCommand) > 0:
		return ByCommand
	case flavor == topology.MySQL && p.RebuildUser != "":
		return ByClone
	}
	return ""
}

// method checks that there is a way to copy.
func (pl planner) method(k *checks, m Method, t topology.Server, donor int, f RebuildFacts) {
	switch {
	case m == "" && pl.c.Servers[pl.c.Primary].Flavor == topology.MySQL:
		k.refuse("no_rebuild_method", "set rebuild_user and its password, for the clone plugin, or rebuild_command", "no method is configured to "+
			"copy the data of a server")
	case m == "":
		k.refuse("no_rebuild_method", "set rebuild_command, for example to deploy/rebuild/mariadb-backup.sh", "no method is configured to "+
			"copy the data of a server")
	case m != ByClone || donor < 0:
	case !t.Up():
		k.refuse("target_down", "start it, with an empty data directory if need be: it clones the data itself", "%s does not answer: %s", t.Name, t.Why())
	case !hasClonePlugin(t.Version):
		k.refuse("no_clone_plugin", "upgrade it, or set rebuild_command", "%s has version %s, and the clone plugin needs 8.0.17", t.Name, t.Version.Text)
	default:
		for _, s := range []topology.Server{t, pl.c.Servers[donor]} {
			if why := f.NoClone[s.Name]; why != "" {
				k.refuse("no_clone_plugin", f.cloneRemedy(s.Name), "the clone plugin cannot be used on %s: %s", s.Name, why)
			}
		}
	}
}

func (f RebuildFacts) cloneRemedy(server string) string {
	if f.Unasked[server] {
		return "repeat the command"
	}
	return "INSTALL PLUGIN clone SONAME 'mysql_clone.so' on " + server + ", or plugin-load-add in its my.cnf"
}

// unfitDonor says why the data of a server is not to be copied, "" where it may be;
// lag is true where only that speaks against it.
func (pl planner) unfitDonor(j, target int, f RebuildFacts) (why string, lag bool) {
	s, t := pl.c.Servers[j], pl.c.Servers[target]
	switch {
	case s.SameAs != "":
		return "it is the same server as " + s.SameAs, false
	case !s.Up():
		return s.Why(), false
	case s.Maintenance:
		return "it is in maintenance", false
	case s.Rebuilding != "":
		return s.Rebuilding, false
	case t.Flavor != topology.FlavorUnknown && s.Flavor != t.Flavor:
		return fmt.Sprintf("it is %s", s.Flavor), false
	case t.EverSeen && !canCopy(method(pl.p, t, s), s.Version, t.Version):
		return fmt.Sprintf("it has version %s, and %s has %s", s.Version.Text, t.Name, t.Version.Text), false
	case j == pl.c.Primary:
		return "", false
	}
	link := pl.c.linkFrom(j, pl.c.Primary)
	switch {
	case link == nil:
		return "it does not replicate from " + pl.c.Servers[pl.c.Primary].Name, false
	case s.Omits(link):
		return "replication filters are set: it lacks data", false
	case !link.Running():
		return fmt.Sprintf("its replication does not run (IO %s, SQL %s)", link.IO, link.SQL), false
	}
	// What others wrote is not looked at: the primary may have gone on since it answered.
	if own := writtenTo(s, pl.c.Servers[pl.c.Primary], gtid.State{}); own != "" {
		return "it has errant transactions: " + own, false
	}
	d, known := f.Lag[s.Name]
	switch {
	case f.LagLimit <= 0:
	case !known:
		return "its replication lag is not known", true
	case d > f.LagLimit:
		return fmt.Sprintf("it is %v behind", d.Round(time.Millisecond)), true
	}
	return "", false
}

// donor chooses the server whose data is copied: a replica, so that the primary is
// spared, of the site of the target if there is one; the primary if there is no replica.
func (pl planner) donor(k *checks, target int, named string, f RebuildFacts) (int, string) {
	if named != "" {
		return pl.namedDonor(k, target, named, f)
	}
	var able []int
	var against []string
	lagging := false
	for j, s := range pl.c.Servers {
		if j == target || j == pl.c.Primary {
			continue
		}
		why, lag := pl.unfitDonor(j, target, f)
		if why == "" {
			able = append(able, j)
			continue
		}
		lagging = lagging || lag
		against = append(against, s.Name+": "+why)
	}
	if len(able) > 0 {
		site := pl.c.Servers[target].Site
		best := slices.MinFunc(able, func(a, b int) int {
			x, y := pl.c.Servers[a], pl.c.Servers[b]
			return cmp.Or(-topology.CompareBool(x.Site == site, y.Site == site), topology.CompareBool(x.LowDisk != "", y.LowDisk != ""), cmp.Compare(f.Lag[x.Name], f.Lag[y.Name]), cmp.Compare(a, b))
		})
		return best, fmt.Sprintf("%s is copied: it is a healthy replica", pl.c.Servers[best].Name)
	}
	primary := pl.c.Servers[pl.c.Primary]
	why, _ := pl.unfitDonor(pl.c.Primary, target, f)
	switch {
	case lagging:
		k.refuse("donor_lags", "wait, or name one: --from "+primary.Name, "no replica is close enough to the primary to be copied: %s", strings.Join(against, "; "))
		return -1, ""
	case why != "":
		k.refuse("no_donor", "fix the problem on one of them", "there is no server whose data could be copied: %s", strings.Join(append(against, primary.Name+": "+why), "; "))
		return -1, ""
	}
	text := primary.Name + ", the primary, is copied: there is no other suitable donor"
	if len(against) > 0 {
		text += " (" + strings.Join(against, "; ") + ")"
	}
	return pl.c.Primary, text
}

func (pl planner) namedDonor(k *checks, target int, named string, f RebuildFacts) (int, string) {
	j := pl.c.Index(named)
	if j < 0 || j == target {
		k.refuse("no_donor", "name another server of the cluster", "%q cannot be copied to %s", named, pl.c.Servers[target].Name)
		return -1, ""
	}
	switch why, lag := pl.unfitDonor(j, target, f); {
	case lag:
		k.doubt("donor_lags", "wait, name another, or override", "%s is not close enough to the primary to be copied: %s", named, why)
	case why != "":
		k.refuse("no_donor", "name another server", "%s cannot be copied: %s", named, why)
	}
	return j, named + " is copied: it was named by an operator"
}

// acknowledged checks that commits on the donor can end: a copy of a running server is
// complete only once none is under way, so that one which waits for an acknowledgement
// that nobody can give holds it up for ever.
func (pl planner) acknowledged(k *checks, donor int) {
	d := pl.c.Servers[donor]
	if d.Flavor != topology.MariaDB || !d.SemiSync.Waits() || len(topology.Acknowledgers(pl.c.Servers, pl.c.Graph, donor)) > 0 {
		return
	}
	k.refuse("unacknowledged", fmt.Sprintf("SET GLOBAL %senabled=0 on %s, and 1 again when a replica replicates: until then what is written is on %s alone", d.SemiSync.Prefix(), d.Name, d.Name),
		"no replica acknowledges commits on %s: they wait indefinitely and would block the copy", d.Name)
}

// burden says for how long the donor is burdened.
func burden(donor topology.Server, f RebuildFacts) string {
	n, known := f.DataBytes[donor.Name]
	if !known {
		return fmt.Sprintf("; %s is under extra load while its data, of unknown size, is read", donor.Name)
	}
	return fmt.Sprintf("; %s is under extra load while its %s of data are read: %v at %s a second", donor.Name, size(n),
		max(time.Duration(float64(n)/assumedRate*float64(time.Second)), time.Second).Round(time.Second), size(assumedRate))
}

// size writes a number of bytes.
func size(n uint64) string {
	const unit = 1 << 10
	if n < unit<<10 {
		return fmt.Sprintf("%d KiB", n/unit)
	}
	value, prefix := float64(n)/(unit<<10), 0
	for value >= unit && prefix < 2 {
		value /= unit
		prefix++
	}
	return fmt.Sprintf("%.1f %s", value, [...]string{"MiB", "GiB", "TiB"}[prefix])
}

// deleted says what is lost.
func deleted(t topology.Server, m Method) string {
	if m == ByClone {
		return fmt.Sprintf("all databases and binary logs on %s are deleted", t.Name)
	}
	return fmt.Sprintf("all databases, binary logs and relay logs on %s are deleted", t.Name)
}

func joined(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "; ")
}

// copyDataStep is the step that takes long.
func copyDataStep(plan Plan, p Policy, m Method, f RebuildFacts, delay uint64) Step {
	st := Step{Name: "copy the data", Server: plan.To, LimitMS: p.RebuildTimeout.Milliseconds(), aloof: true,
		After: plan.To + " has the data of " + plan.From + ", as of a known position",
		copy:  &CopyOrder{Donor: plan.From, Target: plan.To, Method: m, Phase: Copying, Limit: p.RebuildTimeout, Delay: delay}}
	if f.Begun.Phase == Replacing || f.Begun.Phase == Copied {
		st.copy.Phase = Replacing
	}
	switch m {
	case ByClone:
		st.Statement = "STOP REPLICA;\nCLONE INSTANCE FROM " + plan.From
	case ByCommand:
		st.Statement = "run " + p.RebuildCommand[0]
	case ByFunction:
		st.Statement = "call the Rebuilder of this program"
	}
	return st
}

// joinCopy makes the steps that follow a copy, or says what they wait for.
func (pl planner) joinCopy(target string, position gtid.Position, before gtid.State, m Method) (steps []Step, wait string, err error) {
	i := pl.c.Index(target)
	t := pl.c.Servers[i]
	switch {
	case pl.c.Primary < 0 || !pl.c.Servers[pl.c.Primary].Writable():
		return nil, "there is no primary", nil
	case i == pl.c.Primary:
		return nil, "", fmt.Errorf("%s is the primary now", target)
	case !t.ReplicationKnown:
		return nil, "the replication state of " + target + " cannot be read", nil
	}
	primary := pl.c.Servers[pl.c.Primary]
	for id := range before.All() {
		if !t.BinlogState.Contains(id) {
			before = gtid.State{} // its binary log is a new one, which can use the same numbers
			break
		}
	}
	if id := writtenTo(t, primary, before); id != "" {
		// Its history is about to be replaced: nothing would tell of this any more.
		return nil, "", fmt.Errorf("%s was written to since it was started with the copy, %s: set read_only=1 in its my.cnf, and "+
			"event_scheduler=OFF if the primary was copied, remove old binary logs, and repeat the rebuild", target, id)
	}
	shown := position.String()
	switch {
	case t.Flavor != topology.MySQL:
		if v := gtid.CanReplicate(gtid.Upstream{State: primary.BinlogState, SlavePos: primary.SlavePos}, position); !v.OK {
			return nil, fmt.Sprintf("the copy cannot replicate from %s: %s", primary.Name, v), nil
		}
	case m == ByClone:
		position, shown = t.CurrentPos, t.CurrentPos.String()
		fallthrough
	default:
		if own := position.Set().Subtract(primary.BinlogState.Set()); !own.IsEmpty() {
			return nil, fmt.Sprintf("the copy has transactions that %s lacks: %s", primary.Name, own), nil
		}
	}
	steps, err = pl.joinSteps(t, primary, shown, position, m)
	return steps, "", err
}

// joinSteps make a server with the data of another replicate from the primary.
func (pl planner) joinSteps(t, primary topology.Server, shown string, position gtid.Position, m Method) ([]Step, error) {
	d := dialect.Of(t)
	var statements []string
	for _, l := range t.Replication {
		statements = append(statements, d.StopReplica(l.Name), d.ForgetSource(l.Name))
	}
	st := Step{Name: "set the position", Server: t.Name, LimitMS: resetLimit.Milliseconds(), aside: true, over: true,
		After: "the GTID history of " + t.Name + " matches its data"}
	history := primary.BinlogState.Until(position)
	set := d.SetHistory(position.String(), history.String())
	if m == ByClone {
		set = nil // it has come with the data
	}
	st.sql = strings.Join(append(slices.Clone(statements), set...), ";")
	show := statements
	if set != nil {
		logged := history.String()
		if shown != position.String() {
			logged = "what " + primary.Name + " had logged by then"
		}
		show = append(slices.Clone(statements), d.SetHistory(shown, logged)...)
	}
	st.Statement = strings.Join(show, ";\n")
	st.seen = func(s topology.Server) bool {
		return len(s.Replication) == 0 && (m == ByClone || (s.SlavePos.Equal(position) && s.CurrentPos.Equal(position) && s.BinlogState.Equal(history)))
	}
	if m != ByClone && t.Flavor == topology.MySQL {
		st.seen = func(s topology.Server) bool { return len(s.Replication) == 0 && s.CurrentPos.Equal(position) }
	}
	if st.sql == "" {
		st = waitStep("set the position", t.Name, "its position came with the data", statementLimit, st.After, func(Cluster, time.Duration) (bool, string) { return true, "" })
		st.over = true
	}
	out := append([]Step{st}, pl.demotionSQL(t)...)
	join, err := pl.repoint(pl.c.Index(t.Name), "", primary, false, pl.demotedSemiSync(t)...)
	if err != nil {
		return nil, err
	}
	out = append(out, join...)
	return append(out, waitStep("stay read-only", t.Name, "read_only is set", statementLimit, t.Name+" is back in service as a replica", sealed(t.Name))), nil
}
