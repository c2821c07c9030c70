package monitor

import (
	"context"
	"errors"
	"slices"

	"github.com/lockstep-ha/lockstep/monitor/internal/history"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// History returns the last operations of all monitors of the cluster, newest first. Those of other monitors appear
// a few seconds after they have ended. To react once to each operation, use Operations.
func (m *Monitor) History() []operation.Record {
	return view.CloneEach(m.watcher.Runner.Shared.With(m.watcher.Runner.Records()), unshareRecord)
}

// ReadHistory reads the history from the servers without running a monitor. It fails if no server can be read.
func ReadHistory(ctx context.Context, cfg Config) ([]operation.Record, error) {
	m, err := New(cfg)
	if err != nil {
		return nil, err
	}
	fleet, err := m.watcher.Connect()
	if err != nil {
		return nil, err
	}
	table := history.Table{Schema: m.watcher.Env.Policy.StateSchema, Cluster: m.Cluster()}
	list, err := table.ReadAll(ctx, fleet, m.watcher.Env.Servers)
	return list, errors.Join(err, fleet.Close(context.WithoutCancel(ctx)))
}

type requesterKey struct{}

// ContextWithRequester returns a context for Monitor.Command that records who asked in Record.RequestedBy.
func ContextWithRequester(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, requesterKey{}, name)
}

func requester(ctx context.Context) string {
	name, _ := ctx.Value(requesterKey{}).(string)
	return name
}

func unshareRecord(r *operation.Record) {
	r.Overrides, r.Warnings, r.Steps = slices.Clone(r.Overrides), slices.Clone(r.Warnings), slices.Clone(r.Steps)
	r.TurnedAt, r.EndedAt, r.Progress = view.ClonePointer(r.TurnedAt), view.ClonePointer(r.EndedAt), view.ClonePointer(r.Progress)
	r.WritesStoppedAt, r.WritesResumedAt = view.ClonePointer(r.WritesStoppedAt), view.ClonePointer(r.WritesResumedAt)
}
