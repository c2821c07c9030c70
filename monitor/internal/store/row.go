package store

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/statetable"
)

// trait says how the table treats a kind of row.
type trait uint8

const (
	// earliest makes the earliest time that a server reports count, for a row that expires or detects a restart.
	earliest trait = 1 << iota
	// work marks a row that makes the primary monitor change servers. A watch-only monitor ignores it.
	work
	// progress marks a row that is not applied while an operation runs here, which knows its own progress better.
	progress
	// premise marks a row that goes into the snapshot: it annotates the servers, or helps to choose the primary.
	premise
	// routine and urgent give a row that allowance.Urgency. All other rows are critical.
	routine
	urgent
	// dispensable marks a row whose postponed write is no fault, because an outdated value does no harm, or its reader warns of one.
	dispensable
)

// kind is a registered row, or a family of rows whose names are a prefix and a server's name.
type kind struct {
	name      string
	perServer bool
	traits    trait
	decode    func(server string, r row) error
	// suffices may be nil; see criticalUnless.
	suffices func(held string) bool
	// harmless is nil unless the row is optional; see optionalIf.
	harmless func(held string) bool
}

// kindOf returns the kind of a row and the server in its name. A row of a newer release has the zero kind.
func (st *Store) kindOf(name string) (kind, string) {
	for _, k := range st.kinds {
		if server, ok := strings.CutPrefix(name, k.name); ok && (k.perServer || server == "") {
			return k, server
		}
	}
	return kind{}, ""
}

func (st *Store) has(name string, t trait) bool {
	k, _ := st.kindOf(name)
	return k.traits&t != 0
}

// apply hands a row that was read to its type.
func (st *Store) apply(name string, r row, operating bool) error {
	k, server := st.kindOf(name)
	if k.decode == nil || operating && k.traits&progress != 0 {
		return nil
	}
	return k.decode(server, r)
}

func encode(value any) string {
	b, err := json.Marshal(value)
	if err != nil {
		panic(err) // every row type can be marshalled
	}
	return statetable.ASCII(b)
}

func decode[T any](r row, use func(T)) error {
	var v T
	if err := json.Unmarshal([]byte(r.value), &v); err != nil {
		return err
	}
	use(v)
	return nil
}

// single is one row whose JSON is that of T. The type of a row embeds it and adds the row's rules.
type single[T any] struct {
	st   *Store
	name string
	// value is the newest value, as read or as set here.
	value T
	use   func(v T, at time.Duration)
}

// register adds the row to the table. use may be nil; it gets each new value, and the time at which that was set.
func (s *single[T]) register(st *Store, name string, traits trait, use func(v T, at time.Duration)) {
	s.st, s.name, s.use = st, name, use
	st.kinds = append(st.kinds, kind{name: name, traits: traits, decode: func(_ string, r row) error {
		return decode(r, func(v T) { s.take(v, r.at) })
	}})
}

// criticalUnless makes a change merely urgent for a copy whose value is as safe for a failover as the newest.
// It is for the evidence that every switchover rewrites.
func (s *single[T]) criticalUnless(asSafe func(held, newest T) bool) {
	i := slices.IndexFunc(s.st.kinds, func(k kind) bool { return k.name == s.name })
	s.st.kinds[i].suffices = func(held string) bool {
		var v T
		return json.Unmarshal([]byte(held), &v) == nil && asSafe(v, s.value)
	}
}

func (s *single[T]) take(v T, at time.Duration) {
	if s.value = v; s.use != nil {
		s.use(v, at)
	}
}

// set changes the row, with the same effect on this monitor as on one that reads it.
func (s *single[T]) set(v T) {
	s.take(v, s.st.env.Clock.Now())
	s.st.set(s.name, v)
}

// write changes the row and does not call use, for a writer that knows more than the row holds.
func (s *single[T]) write(v T) {
	s.value = v
	s.st.set(s.name, v)
}

// Row is a row without rules of its own.
type Row[T any] struct{ single[T] }

// Get returns the newest value.
func (r *Row[T]) Get() T { return r.value }

// Set changes the row. The next Write sends it to the servers.
func (r *Row[T]) Set(v T) { r.set(v) }

// perServer is one row for each server. The JSON of each is that of T.
type perServer[T any] struct {
	st     *Store
	prefix string
	use    func(server string, v T, at time.Duration)
}

// register adds the rows to the table. use gets each new value, and the time at which that was set.
func (p *perServer[T]) register(st *Store, prefix string, traits trait, use func(server string, v T, at time.Duration)) {
	p.st, p.prefix, p.use = st, prefix, use
	st.kinds = append(st.kinds, kind{name: prefix, perServer: true, traits: traits, decode: func(server string, r row) error {
		return decode(r, func(v T) { use(server, v, r.at) })
	}})
}

func (p *perServer[T]) set(server string, v T) { p.setAsOf(server, v, p.st.env.Clock.Now()) }

// setAsOf changes a row, and gives it a time of the caller's choice.
func (p *perServer[T]) setAsOf(server string, v T, at time.Duration) {
	name := p.prefix + server
	p.use(server, v, at)
	p.st.set(name, v)
	r := p.st.rows[name]
	r.at = at
	p.st.rows[name] = r
}
