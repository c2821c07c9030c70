package publish

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/internal/viewloop"
)

// Entry is what is written into service discovery for a cluster, as JSON under
// PREFIX/CLUSTER/primary. Beside it PREFIX/CLUSTER/address holds the address of the
// primary and nothing else, empty for none. Both end when the monitor that wrote them
// has not kept them up for the store's time to live. PREFIX/CLUSTER/epoch holds the
// epoch of the last write, and stays. All three change at once.
type Entry struct {
	Cluster string `json:"cluster"`
	// Epoch grows with every change: of two entries the one with the higher epoch is
	// the newer.
	Epoch uint64 `json:"epoch"`
	// Primary is nil while no primary is offered.
	Primary *view.Endpoint `json:"primary"`
	// Monitor is the primary monitor that wrote it, Instance one run of it, Time when.
	Monitor  string    `json:"monitor"`
	Instance string    `json:"instance"`
	Time     time.Time `json:"time"`
}

// Values are what is written of a cluster at once.
type Values struct {
	Epoch   string
	Entry   []byte
	Address string
}

// Store is a place for entries in which a write can depend on what was read, and
// which removes what is not kept up.
type Store interface {
	// Name is the kind of the store, for logs and metrics.
	Name() string
	// TTL is how long an entry stands that is not kept up.
	TTL() time.Duration
	// Get returns the entry of a cluster, nil for none, the epoch and its version;
	// version 0 stands for no epoch. The address is not read: it changes with them.
	Get(ctx context.Context, cluster string) (entry []byte, epoch string, version uint64, err error)
	// Put writes if the version of the epoch is still that one, and returns the next;
	// that is 0 if it was not.
	Put(ctx context.Context, cluster string, v Values, version uint64) (next uint64, err error)
	// Keep keeps up what the last Put has written for another TTL; kept is false if
	// that has ended.
	Keep(ctx context.Context, cluster string) (kept bool, err error)
	// Withdraw removes the entry and the address if the version of the epoch is still
	// that one.
	Withdraw(ctx context.Context, cluster string, version uint64) (removed bool, err error)
}

const (
	storeTime = 2 * time.Second
	// recheck is how often an entry is read again though nothing has changed, so that
	// what a store has lost comes back.
	recheck = 10 * time.Second
)

// Register keeps the entry of a cluster right until ctx ends, while the monitor is
// the primary monitor. A monitor that is not touches nothing, except that it removes
// the entry that it wrote itself once it offers no primary. The entry stays for the
// store's TTL when the monitor ends: the next primary monitor takes it over.
//
// What is written depends on what was read before the monitor made sure that it is
// still the primary monitor: one that stood still in between, or is late, loses to
// the entry of its successor.
func Register(ctx context.Context, src Source, store Store, log zerolog.Logger, counters *Counters) {
	r := registrar{instance: rand.Text(), src: src, store: store, teller: tellerOf(store.Name(), log, counters)}
	viewloop.Run(ctx, src, func(v view.View) {
		if named, ok := store.(interface{ refresh() }); ok {
			named.refresh()
		}
		if ctx.Err() == nil {
			r.look(ctx, v)
		}
	})
}

type registrar struct {
	teller
	instance string
	src      Source
	store    Store

	settled bool // what is in the store is what was wanted at
	at      time.Time
	wanted  string
	// epoch is the last that was seen, version the one of the own entry, 0 for none.
	epoch, version uint64
}

var (
	errConflict = errors.New("another monitor wrote it in the meantime")
	errDeposed  = errors.New("this is not the primary monitor any more")
)

// may reports whether a view lets the monitor write.
func may(v view.View) bool { return v.Monitor.Role == election.Primary && v.Monitor.Primary }

// withinLease bounds a write to the lease of the monitor's role.
func withinLease(ctx context.Context, v view.View) (context.Context, context.CancelFunc) {
	left := time.Duration(v.Monitor.LeaseLeftMS) * time.Millisecond
	if v.Monitor.Majority.Mode == election.None {
		left = storeTime
	}
	return context.WithTimeout(ctx, min(left, storeTime))
}

func wish(v view.View) string {
	if v.Primary == nil {
		return ""
	}
	return v.Primary.Name + " " + v.Primary.Address
}

func (r *registrar) look(ctx context.Context, v view.View) {
	bounded, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	if !may(v) {
		r.settled = false
		// Before the first tick, and after the last, a view says nothing.
		if v.Primary == nil && v.Tick > 0 && r.version != 0 {
			r.withdraw(bounded, v.Cluster)
		}
		return
	}
	if r.settled && r.wanted == wish(v) && time.Since(r.at) < min(recheck, r.store.TTL()/3) {
		return
	}
	began := time.Now()
	written, e, err := r.write(bounded)
	switch {
	case ctx.Err() != nil:
		return
	case err != nil:
		r.settled = false
		r.failed(e.Cluster, err)
		return
	}
	r.worked(e.Cluster)
	r.settled, r.at, r.wanted = true, began, wish(view.View{Primary: e.Primary})
	if written {
		r.count(e.Cluster, "written")
		r.log.Info().Str("event", "registry_written").Str("cluster", e.Cluster).Uint64("epoch", e.Epoch).Str("primary", r.wanted).
			Msg("the cluster's entry was updated in the registry")
	}
}

// withdraw removes the entry that this monitor wrote, unless another one has written
// since.
func (r *registrar) withdraw(ctx context.Context, cluster string) {
	removed, err := r.store.Withdraw(ctx, cluster, r.version)
	if err != nil {
		r.failed(cluster, fmt.Errorf("withdraw: %w", err))
		return
	}
	r.worked(cluster)
	r.version = 0
	if removed {
		r.count(cluster, "withdrawn")
		r.log.Info().Str("event", "registry_withdrawn").Str("cluster", cluster).Msg("the entry was removed: no known monitor " +
			"advertises a primary")
	}
}

// write makes the entry what it should be, and keeps it up.
func (r *registrar) write(ctx context.Context) (written bool, e Entry, err error) {
	cluster := r.src.View().Cluster
	raw, epoch, version, err := r.store.Get(ctx, cluster)
	if err != nil {
		return false, Entry{Cluster: cluster}, fmt.Errorf("read: %w", err)
	}
	// Only now: what is read before this look is what Put depends on.
	v := r.src.View()
	if !may(v) {
		return false, Entry{Cluster: cluster}, errDeposed
	}
	ctx, cancel := withinLease(ctx, v)
	defer cancel()
	var was Entry
	readable := json.Unmarshal(raw, &was) == nil
	if n, err := strconv.ParseUint(epoch, 10, 64); err == nil {
		r.epoch = max(r.epoch, n)
	}
	if readable && version != 0 && version == r.version && was.Instance == r.instance && wish(view.View{Primary: was.Primary}) == wish(v) &&
		was.Cluster == cluster {
		kept, err := r.store.Keep(ctx, cluster)
		if err != nil {
			return false, was, fmt.Errorf("keep: %w", err)
		}
		if kept {
			return false, was, nil
		}
	}
	e = Entry{Cluster: cluster, Epoch: max(r.epoch, was.Epoch) + 1, Primary: v.Primary, Monitor: v.Monitor.Name, Instance: r.instance, Time: time.Now().UTC()}
	values := Values{Epoch: strconv.FormatUint(e.Epoch, 10)}
	if values.Entry, err = json.Marshal(e); err != nil {
		return false, e, err
	}
	if e.Primary != nil {
		values.Address = e.Primary.Address
	}
	next, err := r.store.Put(ctx, cluster, values, version)
	switch {
	case err != nil:
		return false, e, fmt.Errorf("write: %w", err)
	case next == 0:
		return false, e, errConflict
	}
	r.epoch, r.version = e.Epoch, next
	return true, e, nil
}
