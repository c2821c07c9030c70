package publish

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/internal/viewloop"
)

const (
	// enlistRecheck is how often the catalog is read again though nothing has changed.
	// It bounds how long an entry of a former primary stands that its agent puts back.
	enlistRecheck = 2 * time.Second
	// enlistPatience is how long the catalog may lack what the agent has before the agent
	// is made to tell it.
	enlistPatience = 500 * time.Millisecond
	// enlistPoll is how often the catalog is asked whether an agent has told it.
	enlistPoll = 20 * time.Millisecond
)

// Enlist keeps the entries of a cluster's servers in its service right until ctx ends,
// while the monitor is the primary monitor: the primary with TagPrimary, replicas that
// can be read with TagReplica, and no other server. No primary is entered before the
// one before has left the catalog.
//
// A monitor that is not the primary monitor removes what it has entered itself, as soon
// as another one has entered something or it offers another primary or none. Entries
// become critical TTL after the monitor ends.
//
// The servers are registered with the agent because catalog entries would never expire. An agent can restore a dead
// monitor's entry, and a frozen monitor can write late, so the primary monitor keeps checking the catalog and removes such
// entries. It leaves those of other clients alone, and logs an error.
func Enlist(ctx context.Context, src Source, service *ConsulService, log zerolog.Logger, counters *Counters) {
	e := newEnlister(src, service, log, counters)
	viewloop.Run(ctx, src, func(v view.View) {
		if ctx.Err() == nil {
			service.verified.refresh()
			e.look(ctx, v)
		}
	})
}

type enlister struct {
	teller
	instance string
	src      Source
	service  *ConsulService

	settled bool // what is in the catalog is what was wanted at
	at      time.Time
	wanted  map[string]listing
	// epoch is the last that was seen, version the one of the own turn, 0 for none.
	epoch, version uint64
	// mine is what the agent may have of this run, by id; passed is when its checks
	// were passed last.
	mine   map[string]listing
	passed time.Time
	// unseen is since when the catalog lacks what the agent has; zero if it does not.
	// urged is true once the agent was made to tell it.
	unseen time.Time
	urged  bool
	// touched is true when something was entered or kept up, changed also when removed;
	// told when a primary was removed from the agent, which then tells the catalog; taken
	// when the turn was taken. All are of the last write.
	touched, changed, told, taken bool
}

func newEnlister(src Source, service *ConsulService, log zerolog.Logger, counters *Counters) *enlister {
	return &enlister{teller: tellerOf("consul_service", log, counters), instance: strings.ToLower(rand.Text()[:12]), src: src, service: service,
		mine: map[string]listing{}}
}

func (e *enlister) id(cluster, server string) string {
	return "lockstep-" + cluster + "-" + server + "-" + e.instance
}

func (e *enlister) look(ctx context.Context, v view.View) {
	bounded, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	if !may(v) {
		e.settled = false
		// Before the first tick, and after the last, a view says nothing.
		if v.Tick > 0 && len(e.mine) > 0 {
			e.leave(bounded, v)
		}
		return
	}
	want, _ := listings(v)
	if e.settled && maps.Equal(want, e.wanted) && time.Since(e.at) < min(enlistRecheck, e.service.ttl/3) {
		return
	}
	began := time.Now()
	want, err := e.write(bounded)
	switch {
	case ctx.Err() != nil:
		return
	case err != nil:
		e.settled = false
		e.failed(v.Cluster, err)
		return
	}
	e.worked(v.Cluster)
	e.settled, e.at, e.wanted = e.unseen.IsZero(), began, want
	if e.changed {
		e.count(v.Cluster, "written")
		primary := primaryOf(want)
		e.log.Info().Str("event", "registry_written").Str("cluster", v.Cluster).Uint64("epoch", e.epoch).Str("primary", primary.address).
			Int("port", primary.port).Int("servers", len(want)).Msg("the entries of the service were updated in Consul")
	}
}

// withhold removes a primary that is not one any more from the agent.
func (e *enlister) withhold(ctx context.Context, v view.View) error {
	lead := listing{}
	if v.Primary != nil {
		lead, _ = listingOf(TagPrimary, v.Primary.Address)
	}
	former := func(l listing) bool { return l.tag == TagPrimary && !l.leads(lead) }
	if !slices.ContainsFunc(slices.Collect(maps.Values(e.mine)), former) {
		return nil
	}
	e.told, e.changed = true, true
	return e.drop(ctx, v.Cluster, former)
}

// leave removes what this run has entered and another monitor answers for now.
// Replicas stay for the next primary monitor.
func (e *enlister) leave(ctx context.Context, v view.View) {
	if err := e.withhold(ctx, v); err != nil {
		e.failed(v.Cluster, fmt.Errorf("withdraw: %w", err))
		return
	}
	over := time.Since(e.passed) > e.service.ttl
	if !over {
		_, version, err := e.service.now(ctx, v.Cluster)
		if err != nil {
			e.failed(v.Cluster, fmt.Errorf("read: %w", err))
			return
		}
		over = version != e.version
	}
	if over {
		if err := e.drop(ctx, v.Cluster, func(listing) bool { return true }); err != nil {
			e.failed(v.Cluster, fmt.Errorf("withdraw: %w", err))
			return
		}
	}
	e.worked(v.Cluster)
}

// drop removes entries of this run from the agent.
func (e *enlister) drop(ctx context.Context, cluster string, which func(listing) bool) error {
	dropped := false
	for id, l := range e.mine {
		if !which(l) {
			continue
		}
		if err := e.service.deregister(ctx, id); err != nil {
			return err
		}
		delete(e.mine, id)
		dropped = true
	}
	if dropped {
		e.count(cluster, "withdrawn")
		e.log.Info().Str("event", "registry_withdrawn").Str("cluster", cluster).Msg("entries of the service were removed: this " +
			"monitor no longer maintains them")
	}
	return nil
}

// write makes the catalog what it should be, and keeps it up.
func (e *enlister) write(ctx context.Context) (map[string]listing, error) {
	e.touched, e.changed, e.told, e.taken = false, false, false, false
	// To remove the own primary takes nobody's leave.
	v := e.src.View()
	if err := e.withhold(ctx, v); err != nil {
		return nil, fmt.Errorf("withdraw: %w", err)
	}
	cluster := v.Cluster
	holder, version, err := e.service.now(ctx, cluster)
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	// Only now: what is read before this look is what the own turn depends on.
	v = e.src.View()
	if !may(v) {
		return nil, errDeposed
	}
	bounded, cancel := withinLease(ctx, v)
	defer cancel()
	if version == 0 || version != e.version {
		e.version = 0
		e.epoch = max(e.epoch, holder.Epoch) + 1
		next, err := e.service.take(bounded, cluster, turn{e.epoch, v.Monitor.Name, e.instance, time.Now().UTC()}, version)
		switch {
		case err != nil:
			return nil, fmt.Errorf("write: %w", err)
		case next == 0:
			return nil, errConflict
		}
		e.version, e.taken = next, true
	}
	want, err := listings(v)
	err = errors.Join(e.apply(bounded, v, want), err)
	if e.touched {
		err = errors.Join(err, e.verify(ctx, cluster))
	}
	return want, err
}

// verify looks whether it was still the own turn when something was entered or kept
// up: the monitor may have stood still before that. Then it takes that back.
func (e *enlister) verify(ctx context.Context, cluster string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTime)
	defer cancel()
	_, version, err := e.service.now(ctx, cluster)
	if err != nil {
		return fmt.Errorf("read again: %w", err)
	}
	if version == e.version {
		return nil
	}
	e.version = 0
	return errors.Join(errConflict, e.drop(ctx, cluster, func(listing) bool { return true }))
}

// apply brings about the entries that are wanted, one step after the other.
func (e *enlister) apply(ctx context.Context, v view.View, want map[string]listing) error {
	seen, strange, err := e.service.catalog(ctx, v.Cluster)
	if err != nil {
		return fmt.Errorf("read the catalog: %w", err)
	}
	local, err := e.service.local(ctx, v.Cluster)
	if err != nil {
		return fmt.Errorf("read the agent's services: %w", err)
	}
	if seen, err = e.yield(ctx, v, want, seen, local); err != nil {
		return fmt.Errorf("remove a former primary: %w", err)
	}
	if err := e.enter(ctx, v, want, seen, local); err != nil {
		return fmt.Errorf("register: %w", err)
	}
	if err := e.tidy(ctx, v, want, seen, local); err != nil {
		return fmt.Errorf("remove an entry: %w", err)
	}
	for _, r := range strange {
		return fmt.Errorf("service %s has an entry with tag %s that is not of cluster %s: %s on node %s: deregister it, or take another name for the service",
			e.service.name(v.Cluster), r.tag, v.Cluster, r.id, r.node)
	}
	return nil
}

// yield removes the tag primary from all but the primary, and waits until the catalog
// shows it nowhere else.
func (e *enlister) yield(
	ctx context.Context, v view.View, want map[string]listing, seen []registered, local map[string]registered,
) ([]registered, error) {
	lead := primaryOf(want)
	rival := func(r registered) bool { return r.tag == TagPrimary && !r.leads(lead) }
	for id, r := range local {
		if rival(r) {
			e.told = true
			if err := e.remove(ctx, local, id); err != nil {
				return nil, err
			}
		}
	}
	if err := e.expel(ctx, v, seen, local, rival); err != nil {
		return nil, err
	}
	for e.told {
		var err error
		if seen, _, err = e.service.catalog(ctx, v.Cluster); err != nil {
			return nil, err
		}
		i := slices.IndexFunc(seen, func(r registered) bool { return r.up && rival(r) })
		if i < 0 {
			break
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("the agent has not told the catalog yet that %s is not the primary: %w", seen[i].server, ctx.Err())
		case <-time.After(enlistPoll):
		}
	}
	return seen, nil
}

// enter registers what is lacking, the primary first, and keeps everything up.
func (e *enlister) enter(ctx context.Context, v view.View, want map[string]listing, seen []registered, local map[string]registered) error {
	lacking, down := false, false
	// Another monitor had the turn in between, and may have removed it.
	urge := e.taken || !e.urged && !e.unseen.IsZero() && time.Since(e.unseen) >= enlistPatience
	servers := slices.SortedFunc(maps.Keys(want), func(a, b string) int { return cmp.Or(cmp.Compare(want[a].tag, want[b].tag), cmp.Compare(a, b)) })
	for _, server := range servers {
		id, l := e.id(v.Cluster, server), want[server]
		i := slices.IndexFunc(seen, func(r registered) bool { return r.id == id })
		known, shown := local[id].listing == l, i >= 0 && seen[i].listing == l
		lacking = lacking || known && !shown
		down = down || i >= 0 && !seen[i].up
		if known && (shown || !urge) {
			continue
		}
		if known {
			// What is registered again as it is, the agent does not tell.
			e.urged = true
			if err := e.remove(ctx, local, id); err != nil {
				return err
			}
		}
		if err := e.register(ctx, v, server, l); err != nil {
			return err
		}
		down = true
	}
	// An agent that finds its own record of a check does not heed what it is told at
	// the registration.
	if down || time.Since(e.passed) >= e.service.ttl/3 {
		began := time.Now()
		for _, server := range servers {
			e.touched = true
			if err := e.service.pass(ctx, e.id(v.Cluster, server)); err != nil {
				return err
			}
		}
		e.passed = began
	}
	switch {
	case !lacking:
		e.unseen, e.urged = time.Time{}, false
	case e.unseen.IsZero():
		e.unseen = time.Now()
	case time.Since(e.unseen) > recheck:
		return errors.New(`the catalog does not show what the agent has: the agent does not reach the servers of Consul, or the token lacks node_prefix "" { policy = "read" }`)
	}
	return nil
}

// tidy removes what else there is of the cluster.
func (e *enlister) tidy(ctx context.Context, v view.View, want map[string]listing, seen []registered, local map[string]registered) error {
	for id, r := range local {
		if _, ok := want[r.server]; ok && id == e.id(v.Cluster, r.server) {
			continue
		}
		if err := e.remove(ctx, local, id); err != nil {
			return err
		}
	}
	return e.expel(ctx, v, seen, local, func(r registered) bool { return r.instance != e.instance })
}

func (e *enlister) register(ctx context.Context, v view.View, server string, l listing) error {
	id := e.id(v.Cluster, server)
	e.mine[id], e.touched, e.changed = l, true, true
	return e.service.register(ctx, v.Cluster, id, l,
		map[string]string{metaCluster: v.Cluster, metaServer: server, metaMonitor: v.Monitor.Name, metaInstance: e.instance})
}

// remove removes an entry from the agent, which tells the catalog.
func (e *enlister) remove(ctx context.Context, local map[string]registered, id string) error {
	if err := e.service.deregister(ctx, id); err != nil {
		return err
	}
	delete(local, id)
	delete(e.mine, id)
	e.changed = true
	return nil
}

// expel removes entries that the agent does not have from the catalog.
func (e *enlister) expel(
	ctx context.Context, v view.View, seen []registered, local map[string]registered, which func(registered) bool,
) error {
	for _, r := range seen {
		if _, own := local[r.id]; own || !r.up || !which(r) {
			continue
		}
		if err := e.service.expel(ctx, v.Cluster, r, e.version); err != nil {
			return err
		}
		e.changed = true
	}
	return nil
}
