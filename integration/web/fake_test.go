// Package web tests the page in a browser, and the OpenAPI document with a validator. It is a module of its own
// so that programs that use Lockstep's packages do not depend on either.
package web

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/apisource"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// fake is a monitor whose view a test sets.
type fake struct {
	mu       sync.Mutex
	view     monitor.View
	changes  int
	dead     bool
	ops      []operation.Record
	commands []monitor.Command
	reply    monitor.Reply
	err      error
}

// serve returns the API of some fakes.
func serve(fakes []*fake, opts ...api.Option) http.Handler {
	var sources []apisource.Source
	for _, f := range fakes {
		sources = append(sources, f)
	}
	h := api.Handler(noMonitors, opts...)
	h.(apisource.Setter).SetSources(func() []apisource.Source { return sources }) //nolint:errcheck // a panic fails the test
	return h
}

func noMonitors() []*monitor.Monitor { return nil }

func (f *fake) current() (v monitor.View, changes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	v = f.view
	v.Health = monitor.HealthOf(v)
	if v.Diagnoses = monitor.DiagnosesOf(v); v.Health == monitor.HealthCritical {
		v.Outage = &monitor.OutageView{Text: v.Diagnoses[0].String()}
	}
	return v, f.changes
}

func (f *fake) set(change func(v *monitor.View)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.view)
	f.changes++
}

// given returns the commands that have come in.
func (f *fake) given() []monitor.Command {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.commands)
}

func (f *fake) View() monitor.View {
	v, _ := f.current()
	return v
}

func (f *fake) Watch(ctx context.Context, fn func(monitor.View)) {
	for seen := -1; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		if v, changes := f.current(); changes != seen {
			seen = changes
			fn(v)
		}
	}
}

func (f *fake) Command(_ context.Context, c monitor.Command) (monitor.Reply, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.commands = append(f.commands, c)
	return f.reply, f.err
}

func (f *fake) Operation(id string) (operation.Record, bool) {
	if i := slices.IndexFunc(f.ops, func(r operation.Record) bool { return r.ID == id }); i >= 0 {
		return f.ops[i], true
	}
	return operation.Record{}, false
}

func (f *fake) Cluster() string             { return f.View().Cluster }
func (f *fake) ReleaseLocks(time.Duration)  {}
func (f *fake) History() []operation.Record { return f.ops }
func (f *fake) Live() bool                  { return !f.dead }
func (f *fake) Ready() bool                 { return f.View().Tick > 0 }
