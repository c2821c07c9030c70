package planning

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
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
	// Unclonable are the tables that a clone of a server would leave empty.
	Unclonable map[string][]string
	// Grants has the rows of SHOW GRANTS for the monitor's account, by server. A server without an entry is not checked.
	Grants map[string][][]*string
	// Unasked are the servers that were asked and have not answered in time.
	Unasked map[string]bool
	// Unkept is why the state of a rebuild cannot be noted on the servers, "" if it can.
	Unkept string
	// NeedsVote is why the monitor cannot do without the vote of the target, "" if it
	// can.
	NeedsVote string
	// Stuck is true if commits wait on the target for a semi-sync acknowledgement.
	Stuck bool
	// Begun is a rebuild of the target that was begun and not ended.
	Begun Begun
	// Function is true where a Go function copies, whatever the policy says.
	Function bool
}

// Begun is an unfinished rebuild, as recorded in the state table.
type Begun struct {
	Donor    string
	Phase    operation.Phase
	Position gtid.Position
	Delay    uint64
}

// replacedData reports whether the target's own data is gone already.
func (b Begun) replacedData() bool {
	return b.Phase == operation.Replacing || b.Phase == operation.Copied
}

const (
	// answerLimit is how long a server whose data was replaced may take to answer.
	answerLimit = 10 * time.Minute
	// joinLimit is how long it may then take until its replication can be configured.
	joinLimit = time.Minute
)

// rebuildPlanner plans to replace the data of server t, at index i. plan_rebuild_donor.go chooses where the data comes from.
type rebuildPlanner struct {
	c          Cluster
	p          operation.Policy
	k          *checks
	f          RebuildFacts
	i          int
	t, primary topology.Server
	method     operation.Method
	login      *operation.Login
}

// PlanRebuild plans to replace the data of a server by that of another, and to make it replicate from the primary. As for
// PlanRejoin, the target must have been probed before the primary. The error is a *RefusedError.
func PlanRebuild(c Cluster, p operation.Policy, r Request, f RebuildFacts) (Plan, error) {
	k := &checks{kind: operation.Rebuild, force: r.Force}
	newPlanner(c, p).needAccount(k)
	x, ok := newRebuild(c, p, k, r, f)
	if !ok {
		return Plan{}, k.err()
	}

	// Check that the target's data may be deleted. Choose a donor, unless an earlier attempt has left a usable copy.
	resumed := r.From == "" && x.canResume()
	x.checkTarget(resumed)
	plan := Plan{Kind: operation.Rebuild, To: x.t.Name, forced: r.Force, begun: f.Begun.Phase}
	plan.diverged = r.Force && divergedFromPrimary(c, x.t.Name) && onlyThere(x.t, c.Servers[c.Primary]) != ""
	if resumed {
		plan.From = f.Begun.Donor
		plan.Reason = fmt.Sprintf("%s already has the data of %s as of %s from an earlier attempt", x.t.Name, f.Begun.Donor, f.Begun.Position)
	} else {
		plan.From, plan.Reason = x.chooseSource(r.From)
	}
	x.checkPrivileges(plan.From, resumed)
	if err := k.err(); err != nil {
		return Plan{}, err
	}
	plan.Overrides = k.overrides

	// Copy the data and check the copy. That touches only the target, so the primary may move meanwhile.
	if x.t.Up() && f.Stuck { // their locks would block the deletion of the old data for ever
		plan.Steps = append(plan.Steps, disconnectClients{}.step(x.t.Name))
	} else if x.t.Up() && !x.t.Sealed() {
		plan.Steps = append(plan.Steps, newSetReadOnly(c, x.t).step(x.t.Name).asOptional())
	}
	if !resumed {
		plan.Steps = append(plan.Steps, x.copy(plan.From)...)
	}
	plan.Steps = append(append(plan.Steps, x.protectCopy()...), x.verifyCopy(resumed))
	for i := range plan.Steps {
		plan.Steps[i].survivesPromotion = true
	}

	// Make it a replica. These steps are a preview: verifyCopy plans them again.
	shown := "the position that the copy has"
	if resumed {
		shown = f.Begun.Position.String()
	}
	join, err := x.join(c, f.Begun.Position, shown)
	if err != nil {
		return Plan{}, err
	}
	plan.Steps = append(plan.Steps, join...)
	return plan, nil
}

// newRebuild finds the target and the primary. ok is false after a refusal that leaves nothing to check.
func newRebuild(c Cluster, p operation.Policy, k *checks, r Request, f RebuildFacts) (x *rebuildPlanner, ok bool) {
	name, i := r.To, c.Index(r.To)
	switch {
	case i < 0:
		k.refuse("no_such_server", "see lockstepctl list servers for the names", "there is no server %q", name)
	case i == c.Primary:
		k.refuse("is_primary", "switch over first", "%s is the primary and cannot be rebuilt", name)
	case !c.hasWritablePrimary():
		k.refuse("no_primary", "", "there is no primary that a rebuilt server could replicate from")
	}
	if i < 0 || i == c.Primary || c.Primary < 0 {
		return nil, false
	}
	x = &rebuildPlanner{c: c, p: p, k: k, f: f, i: i, t: c.Servers[i], primary: c.Servers[c.Primary]}
	x.chooseMethod(r.Login)
	return x, true
}

// checkTarget checks the server whose data is to be deleted.
func (x *rebuildPlanner) checkTarget(resumed bool) {
	k, f, t, primary := x.k, x.f, x.t, x.primary
	switch {
	case t.SameAs != "":
		k.refuse("same_server", "remove one of them from the configuration", "%s is the same server as %s", t.Name, t.SameAs)
	case f.Unkept != "":
		k.refuse("state_not_kept", unkeptRemedy, "the rebuild of %s cannot begin until it is recorded for the other monitors: %s", t.Name, f.Unkept)
	case f.NeedsVote != "" && x.stake().vote:
		remedy := "bring other servers back first"
		if len(x.c.Servers) == 2 {
			remedy = `add a witness, or use quorum = "majority_of_running"`
		}
		k.refuse("vote_needed", remedy, "%s", f.NeedsVote)
	case t.Up() && t.DoneAt > primary.SentAt:
		k.refuse("too_early", "repeat the command", "%s has to be probed again after %s", primary.Name, t.Name)
	}
	x.checkFilteredRows(resumed) // first of the doubts, because advice quotes only one before an operator overrides them all
	x.checkUnused()
	if !f.Begun.replacedData() {
		x.checkData()
		x.c.checkRelayLogs(k, x.i, t.Replication...)
	}
}

// checkFilteredRows refuses a target that may have the only copy of filtered rows. The phase Replacing does not show that they
// are gone: an unfinished flashback has it too.
func (x *rebuildPlanner) checkFilteredRows(resumed bool) {
	if donor, _ := x.c.server(x.f.Begun.Donor); resumed || x.f.Begun.Phase == operation.Copied && donor.Up() {
		return
	}
	if why := x.c.Facts().FilteredRows(x.i); why != "" {
		x.k.doubt("filtered_rows", "save the filtered tables that you need, then override (docs/special/filters.md#filtered-rows)",
			"%s: they are deleted", why)
	}
}

// checkUnused refuses a target that an operator, a replica or a client still uses.
func (x *rebuildPlanner) checkUnused() {
	k, t := x.k, x.t
	if t.Maintenance {
		k.maintenance(t.Settings)
	}
	var replicas []string
	for _, j := range x.c.dependents(x.i) {
		replicas = append(replicas, x.c.Servers[j].Name)
	}
	if len(replicas) > 0 {
		k.refuse("has_replicas", "rejoin them to "+x.primary.Name+" first",
			"%s replicates from %s", strings.Join(replicas, ", "), t.Name)
	}
	at := x.stake()
	if why := x.c.needsAcknowledger(x.i, at.rule); why != "" && at.replica {
		k.doubt("unacknowledged", "first bring another semi-sync replica back into service, turn semi-sync off, or override",
			"%s: writes hang from the deletion until the rebuild ends", why)
	}
	switch {
	case x.f.Clients < 0:
		k.doubt("has_clients", "repeat the command", "the check for clients on %s timed out: any clients will be disconnected", t.Name)
	case x.f.Clients > 0:
		k.doubt("has_clients", "drain it (lockstepctl drain set "+t.Name+") and wait; override if only idle sessions remain",
			"%s has %d client connections: they will be closed", t.Name, x.f.Clients)
	}
}

// checkData refuses a target that may have the only copy of a transaction.
func (x *rebuildPlanner) checkData() {
	const inspect = "start it so that it can be inspected, or override if you know that nothing on it is needed"
	k, t, primary := x.k, x.t, x.primary
	k.keepUnlogged(&t, &primary)
	switch own := onlyThere(t, primary); {
	case !t.EverSeen:
		k.doubt("data_unknown", inspect, "the transactions of %s are not known: it has not answered this monitor yet", t.Name)
	case t.Flavor != primary.Flavor:
		k.refuse("other_flavor", "", "%s is %s, and the primary %s is %s", t.Name, t.Flavor, primary.Name, primary.Flavor)
	case own != "":
		k.doubt("only_there", "save those that you need, then override: they are deleted",
			"%s has transactions that %s never had, %s: they are deleted", t.Name, primary.Name, own)
	case !t.Up() && len(t.Replication) == 0: // usually a primary that has died
		k.doubt("data_unknown", inspect,
			"%s does not answer, and had no replication source when last seen: its later writes may be on no other server", t.Name)
	}
}

// canResume reports whether an earlier copy is usable: nobody has written to it, and the primary has what follows it.
func (x *rebuildPlanner) canResume() bool {
	t := x.t
	if x.f.Begun.Phase != operation.Copied || !t.Up() || writtenTo(t, x.primary, gtid.State{}) != "" {
		return false
	}
	if len(x.primary.Unlogged) > 0 {
		return false // the copy may be older than those rows
	}
	if x.primary.Flavor == topology.MySQL {
		return true // the copy knows its own position
	}
	if len(t.Replication) > 0 {
		return false // it has replicated since, and is past the recorded position
	}
	return canServe(x.primary, x.f.History, x.f.Begun.Position).OK
}

// delay is the target's replication delay in seconds, which the rebuild keeps.
func (x *rebuildPlanner) delay() (seconds uint64) {
	if x.f.Begun.replacedData() {
		return x.f.Begun.Delay // the channel has gone with the data
	}
	for _, l := range x.t.Replication {
		seconds = max(seconds, l.Delay)
	}
	return seconds
}

// copy are the steps after which the target runs with the donor's data.
func (x *rebuildPlanner) copy(donor string) []Step {
	name := x.t.Name
	order := operation.CopyOrder{Donor: donor, Target: name, Method: x.method, Phase: operation.Copying, Limit: x.p.RebuildTimeout,
		Delay: x.delay(),
		Login: x.login}
	if x.f.Begun.replacedData() {
		order.Phase = operation.Replacing
	}
	at := x.stake()
	at.replica = at.replica && x.c.needsAcknowledger(x.i, at.rule) == "" // or else the operator has overridden that
	return []Step{
		newStep("copy the data", name, order.Limit, name+" has the data of "+donor+", as of a known position",
			copyData{order, x.p.RebuildCommand, at}),
		waitStep("wait for restart", name, "it answers with the new data", answerLimit, name+" runs with the data of "+donor, answersAgain(name)),
	}
}

// protectCopy stops writes on the copy, including those of scheduled events that came with a primary's data.
func (x *rebuildPlanner) protectCopy() []Step {
	steps := []Step{newSetReadOnly(x.c, x.t).step(x.t.Name)}
	if x.p.LeaveEvents {
		return steps
	}
	rebuilt := x.t
	if rebuilt.Flavor == topology.FlavorUnknown {
		rebuilt.Flavor, rebuilt.Version = x.primary.Flavor, x.primary.Version
	}
	return append(steps, disableEvents(rebuilt, false))
}

// verifyCopy is the step that checks the copy against the primary of that time, and plans the rest.
func (x *rebuildPlanner) verifyCopy(resumed bool) Step {
	name := x.t.Name
	return newStep("verify the copy", name, joinLimit, "its replication start position is known", replan{
		what: "the position of the copy is in the history of the primary, and nothing was written to " + name + " since",
		plan: func(c Cluster, since time.Duration, position gtid.Position) ([]Step, string, error) {
			if resumed {
				position = x.f.Begun.Position
			}
			if now, _ := c.server(name); !now.Up() || now.SentAt < since {
				return nil, fmt.Sprintf("%s has not answered since (%s)", name, now.Why()), nil
			}
			return x.joinCopy(c, position)
		},
	})
}

// joinCopy plans the steps that follow the copy from a later observation, or says what they wait for.
func (x *rebuildPlanner) joinCopy(c Cluster, position gtid.Position) (steps []Step, missing string, err error) {
	i := c.Index(x.t.Name)
	t := c.Servers[i]
	switch {
	case !c.hasWritablePrimary():
		return nil, "there is no primary", nil
	case i == c.Primary:
		return nil, "", fmt.Errorf("%s is the primary now", t.Name)
	case !t.ReplicationKnown:
		return nil, "the replication state of " + t.Name + " cannot be read", nil
	}
	// Writes from before the copy are expected, unless the binary log is a new one, which reuses their numbers.
	primary, before := c.Servers[c.Primary], gtid.State{}
	if !x.f.Begun.replacedData() && stillLogged(t, x.t.BinlogState) {
		before = x.t.BinlogState
	}
	if id := writtenTo(t, primary, before); id != "" {
		// Replacing its history would hide this write.
		return nil, "", fmt.Errorf("%s was written to since it was started with the copy, %s: set read_only=1 in its my.cnf, and "+
			"event_scheduler=OFF if the primary was copied, remove old binary logs, and repeat the rebuild", t.Name, id)
	}
	if t.Flavor == topology.MySQL {
		if x.method == operation.ByClone {
			position = t.CurrentPos
		}
		if own := position.Set().Subtract(primary.BinlogState.Set()); !own.IsEmpty() {
			return nil, fmt.Sprintf("the copy has transactions that %s lacks: %s", primary.Name, own), nil
		}
	} else if v := canServe(primary, x.historyOf(c), position); !v.OK {
		return nil, fmt.Sprintf("the copy cannot replicate from %s: %s", primary.Name, v), nil
	} else if unsearched(primary, x.historyOf(c), position) != "" {
		return nil, "the binary logs of " + primary.Name + " have not all been read, and the copy could skip a gap in them", nil
	}
	steps, err = x.join(c, position, "")
	return steps, "", err
}

// historyOf is the history of the primary of c, which may have changed or restarted during the copy.
func (x *rebuildPlanner) historyOf(c Cluster) History {
	name := c.Servers[c.Primary].Name
	if h, ok := c.Histories[name]; ok || name != x.primary.Name {
		return h
	}
	return x.f.History
}

// join are the steps that make the copy replicate from the primary of c. shown stands for the position in a preview.
func (x *rebuildPlanner) join(c Cluster, position gtid.Position, shown string) ([]Step, error) {
	c.OffersTLS = x.c.OffersTLS && !c.TLS // the servers were tested before the copy
	b, i := builder{planner: newPlanner(c, x.p), delay: x.delay()}, c.Index(x.t.Name)
	t, primary := c.Servers[i], c.Servers[c.Primary]
	repoint, err := b.repoint(repointing{server: i, source: primary, first: b.demoteSemiSync(t), replaces: true})
	if err != nil {
		return nil, err
	}
	next := c.NextBinlogs[t.Name]
	restore := []Step{x.setPosition(t, primary, position, cmp.Or(shown, position.String()), next).reaching(restoresData)}
	if t.Flavor != topology.MySQL || x.method == operation.ByClone { // a reset could lose the only record of a clone's position
		restore = append(restore, continueNumbering(t, next)...)
	}
	readOnly := waitStep("confirm read-only", t.Name,
		"read_only is set", statementLimit, t.Name+" is back in service as a replica", isReadOnly(t.Name))
	return slices.Concat(c.giveAloneRow(t.Name), restore, b.demotionSQL(t), repoint, []Step{readOnly}), nil
}

// setPosition removes the copied channels, and makes the GTID history match the data. A clone brings its history along.
func (x *rebuildPlanner) setPosition(t, primary topology.Server, position gtid.Position, shown string, nextBinlog uint64) Step {
	const name = "set GTID position"
	after, history := "the GTID history of "+t.Name+" matches its data", primary.BinlogState.Until(position)
	st := statement{sql: removeAllChannels(t), async: true, setsHistory: true, tookEffect: func(s topology.Server) bool {
		switch {
		case len(s.Replication) > 0:
			return false
		case x.method == operation.ByClone:
			return true
		case t.Flavor == topology.MySQL:
			return s.CurrentPos.Equal(position)
		}
		return s.SlavePos.Equal(position) && s.CurrentPos.Equal(position) && s.BinlogState.Equal(history)
	}}
	if x.method != operation.ByClone {
		logged := history.String()
		if shown != position.String() {
			logged = "what " + primary.Name + " had logged by then"
		}
		st.shown = slices.Concat(st.sql, setHistory(t, shown, logged, nextBinlog))
		st.sql = slices.Concat(st.sql, hastenReset(t), setHistory(t, position.String(), history.String(), nextBinlog))
	}
	if len(st.sql) == 0 {
		return waitStep(name, t.Name, "its position came with the data", statementLimit, after, all())
	}
	return newStep(name, t.Name, resetLimit, after, st)
}

const unkeptRemedy = "if a backup holds a lock, wait for it to end; otherwise set state_schema, and grant what the fault state_not_kept names"
