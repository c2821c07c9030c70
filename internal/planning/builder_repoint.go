package planning

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// repointing is a change of a server's replication source.
type repointing struct {
	server  int
	channel string
	source  topology.Server
	// demote makes the server ask for what follows its own writes too.
	demote bool
	// rewind makes it resume from the last transaction that it has logged: see rewinds.
	rewind bool
	// retire are the external channels that are stopped for good: see sharedFeeds.
	retire []string
	first  preamble
	// receiveOnly leaves the SQL thread stopped.
	receiveOnly bool
	// kept is what the channel keeps of its login: see fallback.
	kept attach.Kept
	// givesUp ends the confirmation at a replication error. A server's stop hook may be waiting for the operation.
	givesUp bool
	// replaces is set if an earlier step removes the server's channels.
	replaces bool
}

// ownStop is what Lockstep may have stopped on a server.
func (c Cluster) ownStop(server string) statetable.OwnStop {
	switch {
	case slices.Contains(c.Stopped, server):
		return statetable.OwnFullStop
	case slices.Contains(c.StoppedReceivers, server):
		return statetable.OwnIOStop
	}
	return statetable.NoOwnStop
}

// receiveOnly reports whether an operator has stopped the SQL thread of a channel of server i.
func (c Cluster) receiveOnly(i int, link *topology.Replication) bool {
	return attach.ReceiveOnly(link, c.ownStop(c.Servers[i].Name))
}

// tlsOf is the configured encryption of the channel of server i.
func (pl planner) tlsOf(i int) attach.TLS {
	return attach.TLS{Required: pl.p.ReplicationTLS, Options: pl.p.ReplicationTLSOptions[pl.c.Servers[i].Name],
		Usual: pl.c.TLS, Verification: pl.c.Verification, Offered: pl.c.OffersTLS}
}

// fallback is what a channel of server i keeps of its login in a failover.
func (pl planner) fallback(i int, link *topology.Replication) attach.Kept {
	return attach.Fallback(&pl.c.Servers[i], link, pl.p.ReplicationUser, pl.tlsOf(i))
}

// change describes a repointing to package attach.
func (b builder) change(r repointing) attach.Change {
	return attach.Change{
		Source: dialect.Source{Connection: r.channel, Address: addressFor(r.source), User: b.p.ReplicationUser,
			Password: b.p.ReplicationPassword, Delay: b.delay, Demote: r.demote},
		TLS: b.tlsOf(r.server), ReceiveOnly: r.receiveOnly, Rewind: r.rewind, Kept: r.kept,
		Checks: b.c.ApplierChecks.For(b.c.Servers[r.server].Name), Replaces: r.replaces,
	}
}

// confirm is the step that waits until the started threads are seen to run.
func (r repointing) confirm(server string) Step {
	if !r.receiveOnly {
		step := confirm(server, r.source.Name)
		if w, ok := step.action.(wait); ok && r.givesUp {
			w.hopeless = staysBroken(server, r.source.Name)
			step.action = w
		}
		return step
	}
	receives := func(c Cluster, _ time.Duration) (bool, string) {
		link := c.linkFrom(c.Index(server), c.Index(r.source.Name))
		return link != nil && link.IO == "Yes", server + " does not receive from " + r.source.Name
	}
	return waitStep("confirm replication", server, "its IO thread is connected to "+r.source.Name, confirmLimit,
		"its SQL thread stays stopped until it is started with START REPLICA", receives)
}

// changeSource is the statement for a repointing.
func (b builder) changeSource(r repointing) (statement, error) {
	s := b.c.Servers[r.server]
	d := dialect.Of(s)
	sql, err := b.change(r).On(&s)
	if err != nil {
		return statement{}, err
	}
	old := r.source
	if list := b.c.Graph.Sources(r.server); len(list) > 0 {
		old = b.c.Servers[list[0]]
	}
	slowStop, hasChannel := stopIsSlow(s, old), len(s.Replication) > 0
	before := slices.Concat(r.first.sql, []string{sql.Stop})
	if b.dismisses(r) {
		before = slices.DeleteFunc(before, func(sql string) bool { return sql == d.SemiSyncReplicaOn() }) // of a demotion
	}
	switch {
	case r.first.disablesSemiSync && hasChannel:
		// Disabling semi-sync can fail or take long. By then the server must no longer acknowledge to its old source.
		stop := []string{d.StopReceiving(r.channel)}
		if slowStop {
			stop = d.Hurried(stop...)
		}
		before = append(stop, before...)
	case slowStop:
		before = d.Hurried(before...)
	}
	before = slices.Concat(before, b.acknowledging(r), attach.RaiseNetTimeout(&s, b.c.Servers, b.p.SilentPrimaryDelay), sql.Position)
	slowChange := d.RepointLingers() && (hasChannel || s.Flavor == topology.MySQL)
	var restarts []string
	if !r.receiveOnly {
		restarts = []string{r.channel}
	}
	return statement{
		sql:          slices.Concat(before, []string{sql.Change, sql.Start}),
		shown:        slices.Concat(before, []string{sql.Masked, sql.Start}),
		async:        slowStop || slowChange || (r.first.disablesSemiSync && d.SemiSyncOffLingers()),
		tookEffect:   startedFrom(r.source),
		stopsReplica: true, disablesSemiSync: r.first.disablesSemiSync, repoints: true, receiveOnly: r.receiveOnly,
		acknowledges: b.acknowledgesAfter(r), restarts: restarts,
	}, nil
}

func replicateFrom(server, source string, change statement) Step {
	limit := statementLimit
	if change.async {
		limit = asyncLimit
	}
	return newStep("replicate from "+source, server, limit, server+" replicates from "+source, change)
}

func confirm(server, source string) Step {
	return waitStep("confirm replication", server, "both threads run, connected to the server id of "+source, confirmLimit,
		"replication was seen to run", replicatesFrom(server, source))
}

// repoint are the steps after which a server is seen to replicate from another source.
func (b builder) repoint(r repointing) ([]Step, error) {
	change, err := b.changeSource(r)
	if err != nil {
		return nil, err
	}
	name := b.c.Servers[r.server].Name
	return append([]Step{replicateFrom(name, r.source.Name, change), r.confirm(name)}, b.confirmChecks(r)...), nil
}

// follow is repoint for a server that may have external channels. link is its channel to the old source, nil for none.
func (b builder) follow(i int, link *topology.Replication, to topology.Server, demote bool, first preamble) ([]Step, error) {
	channel := ""
	if link != nil {
		channel = link.Name
	}
	return b.repointBesideFeeds(repointing{server: i, channel: channel, source: to, demote: demote, rewind: b.rewinds(i, to),
		retire: b.sharedFeeds(i, to), first: first, receiveOnly: !b.startsApplier && b.c.receiveOnly(i, link)}, link)
}

func (b builder) repointBesideFeeds(r repointing, link *topology.Replication) ([]Step, error) {
	s := b.c.Servers[r.server]
	r.first = preamble{sql: each(r.retire, dialect.Of(s).StopReplica)}.then(r.first)
	steps, err := b.repoint(r)
	if err != nil || !b.acknowledgesAfter(r) {
		return steps, err
	}
	return slices.Insert(steps, 1, restartFeeds(s, receivingFeeds(s, link, r.retire), r.channel)...), nil
}

// repointReversibly points a replica with one channel to another replica before the promotion of a failover.
func (b builder) repointReversibly(i, source int, first preamble) (statement, error) {
	s := b.c.Servers[i]
	channel, old := s.Replication[0].Name, b.c.Servers[b.c.Graph.Sources(i)[0]]
	receiveOnly := !b.startsApplier && b.c.receiveOnly(i, &s.Replication[0])
	kept := b.fallback(i, &s.Replication[0])
	change, err := b.changeSource(repointing{server: i, channel: channel, source: b.c.Servers[source],
		rewind: b.rewinds(i, b.c.Servers[source]), first: first, receiveOnly: receiveOnly, kept: kept})
	if err != nil {
		return statement{}, err
	}
	change.undo, change.undoShown, err = b.pointBack(repointing{server: i, channel: channel, source: old,
		receiveOnly: receiveOnly, kept: kept})
	return change, err
}

// pointBack is the rollback that makes a server replicate from its old source again, and its description.
func (b builder) pointBack(r repointing) (sql []string, shown string, err error) {
	s, old := b.c.Servers[r.server], r.source
	d := dialect.Of(s)
	back, err := b.change(r).On(&s)
	sql = []string{back.Stop}
	if s.SemiSync.Known && b.rule().Dismisses(&old, &s) { // the epoch may say that it is quiet
		sql = append(sql, acks.Off(&s))
	}
	sql = append(sql, back.Change, back.Start)
	return append(sql, each(r.retire, d.StartReplica)...), "replicate from " + old.Name + " again", err
}

// redirect repoints only the IO thread of a MySQL replica, so that it acknowledges to the new source at once. Stopping
// the applier can take as long as a query that holds it up, or 60 s after a partial transaction.
func (b builder) redirect(r repointing, link *topology.Replication) ([]Step, error) {
	s, to := b.c.Servers[r.server], r.source
	d, change := dialect.Of(s), b.change(r)
	change.Source.Applying = true
	sql, err := change.On(&s)
	if err != nil {
		return nil, err
	}
	before := slices.Concat(each(r.retire, d.StopReplica), []string{sql.Stop}, b.acknowledging(r))
	steps := []Step{replicateFrom(s.Name, to.Name, statement{
		sql: slices.Concat(before, []string{sql.Change, sql.Start}), shown: slices.Concat(before, []string{sql.Masked, sql.Start}),
		async: true, tookEffect: startedFrom(to), repoints: true,
	})}
	if b.acknowledgesAfter(r) {
		steps = append(steps, restartFeeds(s, receivingFeeds(s, link, r.retire), link.Name)...)
	}
	return append(steps, confirm(s.Name, to.Name)), nil
}

// lateFollowers is the part of a plan's reason that names the replicas which cannot follow the new primary at once.
func (b builder) lateFollowers(to topology.Server) (text string) {
	for _, i := range b.c.Graph.Replicas(b.c.Primary, false) {
		s := b.c.Servers[i]
		if purged := b.c.purgedFor(i, to); purged != "" && s.Up() && s.Name != to.Name {
			text += fmt.Sprintf("; %s does not follow before it has applied %s, which %s %s", s.Name, purged, to.Name, b.c.lacks(to))
		}
	}
	return text
}

// removeChannel removes a channel to a former primary. If it were started again, it would acknowledge commits that the
// new primary lacks.
func removeChannel(s topology.Server, from string, link *topology.Replication) Step {
	d := dialect.Of(s)
	return newStep("remove channel to "+from, s.Name, asyncLimit+s.StopTakes, s.Name+" has no replication source", statement{
		sql: []string{d.StopReplica(link.Name), d.ForgetSource(link.Name)}, async: true, stopsReplica: true,
		tookEffect: func(s topology.Server) bool { return !pointsTo(s, link.Address()) },
	}).asOptional()
}

// stopIsSlow reports whether the IO thread of s may take seconds to stop. A semi-sync replica reconnects to its source to
// end its session there, and some versions wait for a connection attempt.
func stopIsSlow(s, source topology.Server) bool {
	return !source.Up() && (evidence.MayAcknowledge(&s) || dialect.Of(s).StopAwaitsConnect())
}

// addressFor is the address by which replicas reach a server.
func addressFor(s topology.Server) string {
	if s.PrivateAddress != "" {
		return s.PrivateAddress
	}
	return s.Address
}

// startedFrom tests whether a server points to a source and has started replication. The address is set first, and a
// backup lock can prevent the rest.
func startedFrom(source topology.Server) func(topology.Server) bool {
	address := addressFor(source)
	return func(s topology.Server) bool {
		return pointsTo(s, address) && !slices.ContainsFunc(s.Replication, func(r topology.Replication) bool {
			return r.Address() == address && r.IO == "No" && r.SQL == "No" && r.IOErrno == 0 && r.SQLErrno == 0
		})
	}
}

// pointsTo reports whether a channel of s is set to an address.
func pointsTo(s topology.Server, address string) bool {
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
