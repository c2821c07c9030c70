package planning

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// relocateLimit is how long a replica receives nothing while it and its new source catch up.
const relocateLimit = 30 * time.Second

// relocation moves a replica from one source to another. The fields are indexes of servers.
type relocation struct{ replica, from, below int }

// PlanRelocate plans to make the replica r.To replicate from r.From, which is the primary or another replica.
// Its own replicas move with it. The error is a *RefusedError.
//
// The replica stops receiving, and is repointed once it has applied its relay log and the new source has those
// transactions. If that takes more than 30 s, it returns to its previous source. A failover, a switchover or a change of
// primary monitor abandons the move.
func PlanRelocate(c Cluster, p operation.Policy, r Request) (Plan, error) {
	b, k := builder{planner: newPlanner(c, p)}, &checks{kind: operation.Relocate, force: r.Force}
	b.needAccount(k)

	// Check the replica, its new source, and what the primary loses.
	m, ok := c.relocation(k, r)
	if !ok {
		return Plan{}, k.err()
	}
	if purged := c.purgedFor(m.replica, c.Servers[m.below]); purged != "" {
		k.refuse("gtid", "let it catch up first, or choose another source", "%s needs %s, which %s %s", r.To, purged, r.From, c.lacks(c.Servers[m.below]))
	}
	m.checkSuccessor(c, k)
	if err := k.err(); err != nil {
		return Plan{}, err
	}

	// Stop the replica, wait until it and the new source have its whole relay log, and repoint it.
	repoint, err := b.follow(m.replica, c.linkFrom(m.replica, m.from), c.Servers[m.below], false, preamble{})
	if err != nil {
		return Plan{}, err
	}
	repoint[0].milestone = irreversible
	return Plan{
		Kind: operation.Relocate, From: r.From, To: r.To, Overrides: k.overrides,
		Reason: "its previous source is " + c.Servers[m.from].Name,
		Steps:  append([]Step{m.stopReceiving(c), m.catchUp(r, repoint)}, repoint...),
	}, nil
}

func (m relocation) stopReceiving(c Cluster) Step {
	s, link := c.Servers[m.replica], c.linkFrom(m.replica, m.from)
	stop := stopIO(s, link.Name)
	if link.IO != "No" {
		stop.undo = []string{dialect.Of(s).StartReceiving(link.Name)}
	}
	return stopIOStep(s.Name, asyncLimit+s.StopTakes, s.Name+" receives nothing more from "+c.Servers[m.from].Name, stop)
}

func (m relocation) catchUp(r Request, rest []Step) Step {
	return newStep("catch up", r.To, relocateLimit, "nothing is lost with the relay log", replan{
		what: "it has applied its relay log, and " + r.From + " has all of that",
		plan: func(c Cluster, since time.Duration, _ gtid.Position) ([]Step, string, error) {
			missing, err := m.catchingUp(c, r, since)
			return rest, missing, err
		},
	})
}

// catchingUp says what the repointing still waits for. It fails as soon as a precondition no longer holds, so that
// the replica is reconnected at once if the primary comes to need its acknowledgements.
func (m relocation) catchingUp(c Cluster, r Request, since time.Duration) (missing string, err error) {
	k := &checks{kind: operation.Relocate}
	switch now, _ := c.relocation(k, r); {
	case k.err() != nil:
		return "", k.err()
	case c.Servers[m.replica].SentAt < since:
		return r.To + " has not answered since", nil
	case now != m || c.linkFrom(m.replica, m.from).IO != "No":
		return "", errors.New("somebody else has changed the replication of " + r.To)
	}
	if ok, why := relayLogApplied(r.To, c.Servers[m.from].Name, true)(c, since); !ok {
		return why, nil
	}
	if !topology.HasAll(c.Servers, m.below, m.replica) {
		return fmt.Sprintf("%s is at %s, behind %s at %s", r.From, c.Servers[m.below].CurrentPos, r.To, c.Servers[m.replica].CurrentPos), nil
	}
	return "", nil
}

// relocation checks what has to hold until the replica is repointed. ok is false if the request names no possible move.
func (c Cluster) relocation(k *checks, r Request) (m relocation, ok bool) {
	const list = "lockstepctl list servers shows the names"
	m = relocation{replica: c.Index(r.To), below: c.Index(r.From)}
	switch sources := c.Graph.Sources(m.replica); {
	case m.replica < 0:
		k.refuse("no_such_server", list, "there is no server %q", r.To)
	case m.below < 0:
		k.refuse("no_such_server", list, "there is no server %q to move it below", r.From)
	case !c.hasWritablePrimary():
		k.refuse("no_primary", "see lockstepctl explain", "there is no writable primary")
	case m.replica == c.Primary:
		k.refuse("is_primary", "switch over first", "%s is the primary", r.To)
	case m.replica == m.below:
		k.refuse("cycle", "choose another source", "%s cannot replicate from itself", r.To)
	case slices.Contains(c.Graph.Below(m.replica, false), m.below):
		k.refuse("cycle", "first move "+r.From+" away from it", "%s replicates from %s, so this would make a cycle", r.From, r.To)
	case !c.Servers[m.replica].Up():
		k.refuse("target_down", "start it, or make it reachable", "%s does not answer: %s", r.To, c.Servers[m.replica].Why())
	case len(sources) == 0:
		k.refuse("not_a_replica", "rejoin "+r.To, "%s replicates from no server of the cluster", r.To)
	case len(c.Servers[m.replica].Replication) > 1:
		k.refuse("several_sources", "remove all but one", "%s has several replication connections", r.To)
	case sources[0] == m.below:
		k.refuse("already_below", "if its replication is stopped, start it", "the source of %s is already %s", r.To, r.From)
	default:
		m.from, ok = sources[0], true
		m.checkReplica(c, k)
		m.checkSource(c, k)
		m.checkAcknowledgements(c, k)
	}
	return m, ok
}

func (m relocation) checkReplica(c Cluster, k *checks) {
	s, link := c.Servers[m.replica], c.linkFrom(m.replica, m.from)
	switch errant := topology.OwnErrant(s, c.Servers[c.Primary]); {
	case s.Rebuilding != "":
		k.rebuilding(s)
	case needsMatching(&s, &c.Servers[m.from], &c.Servers[m.below], link):
		k.refuse("no_gtid", evidence.MatchingRemedy(c.Servers[m.below].Name, s.Name), "the monitor cannot move %s without GTIDs", s.Name)
	case !link.UsesGTID:
		k.refuse("no_gtid", "lockstepctl prepare switches it to GTID", "%s does not replicate by GTID", s.Name)
	case link.SQL != "Yes" || link.Until:
		k.refuse("not_applying", "start its SQL thread, without UNTIL", "%s would not apply its whole relay log", s.Name)
	case link.Delay > 0:
		k.refuse("delayed", "remove the delay for the move (docs/runbooks/relay-log.md#applying-a-relay-log)",
			"%s is delayed by %d s, so its relay log would be discarded", s.Name, link.Delay)
	case errant != "":
		k.refuse("errant", "see docs/runbooks/errant.md", "%s has transactions that the primary never had: %s", s.Name, errant)
	}
}

// checkSource refuses a source that would not pass on all of the primary's transactions.
func (m relocation) checkSource(c Cluster, k *checks) {
	s, source := &c.Servers[m.replica], &c.Servers[m.below]
	if why := c.NoLogin[source.Name]; why != "" {
		k.refuse("login_refused", "fix the account there", "%s refuses replication_user: %s", source.Name, why)
	}
	if m.below == c.Primary {
		return
	}
	if !slices.Contains(c.Graph.Below(c.Primary, true), m.below) {
		k.refuse("source_not_replicating", "repair its replication, or choose another source",
			"%s does not receive and apply the primary's transactions", source.Name)
		return
	}
	if s.Flavor != source.Flavor || !s.Version.AtLeast(source.Version.Major, source.Version.Minor, 0) {
		k.refuse("newer_version", "upgrade "+s.Name+" first", "%s (%s) cannot safely replicate from %s (%s)",
			s.Name, s.Version.Text, source.Name, source.Version.Text)
	}
	for _, relay := range c.Graph.Below(c.Primary, true) {
		if relay != m.below && !slices.Contains(c.Graph.Below(relay, true), m.below) {
			continue
		}
		if f := c.unfitRelay(relay); f.Code != "" {
			k.refuse("unfit_relay", f.Remedy, "%s cannot be a relay: %s", c.Servers[relay].Name, f.Text)
		}
	}
}

// unfitRelay applies the rules of promotion that concern a replica's binary log.
func (c Cluster) unfitRelay(i int) topology.Fault {
	servers, source := slices.Clone(c.Servers), c.Graph.Sources(i)[0]
	if servers[i].Omits(c.linkFrom(i, source)) {
		return topology.Fault{Code: "filtered", Text: "it has replication filters", Remedy: "choose another source"}
	}
	servers[i].Promotion, servers[i].Version = topology.Neutral, servers[c.Primary].Version
	return topology.Ineligible(servers, c.Graph, c.Primary, source, i)
}

// checkAcknowledgements cannot be forced: commits would hang, or silently become asynchronous.
func (m relocation) checkAcknowledgements(c Cluster, k *checks) {
	from := &c.Servers[m.from]
	if m.from != c.Primary && (!from.Up() || !from.SemiSync.Blocks()) {
		return
	}
	left := slices.DeleteFunc(topology.Acknowledgers(c.Servers, c.Graph, m.from), func(i int) bool { return i == m.replica })
	if needed := from.SemiSync.Acknowledgements(); len(left) < needed {
		k.refuse("no_acknowledger", "first turn semi-sync on in another replica of "+from.Name+", and restart its IO thread",
			"without %s, %d replicas acknowledge the commits of %s, which needs %d", c.Servers[m.replica].Name, len(left), from.Name, needed)
	}
}

// checkSuccessor keeps a promotable replica directly below the primary.
func (m relocation) checkSuccessor(c Cluster, k *checks) {
	eligible := slices.DeleteFunc(c.Graph.Replicas(c.Primary, false), func(i int) bool {
		return topology.Ineligible(c.Servers, c.Graph, c.Primary, c.Primary, i).Code != ""
	})
	if slices.Equal(eligible, []int{m.replica}) {
		k.doubt("last_candidate", "first make another replica of the primary promotable",
			"%s is the only replica of the primary that can be promoted", c.Servers[m.replica].Name)
	}
}
