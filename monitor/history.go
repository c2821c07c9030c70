package monitor

import (
	"context"
	"errors"

	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/history"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// History returns the last operations of all monitors of the cluster, newest first. Those of other monitors appear
// a few seconds after they have ended. To react once to each operation, use Operations.
func (m *Monitor) History() []operation.Record {
	return view.CloneEach(m.runner.Shared.With(m.runner.Records()), unshareRecord)
}

// ReadHistory reads the history from the servers without running a monitor. It fails if no server can be read.
func ReadHistory(ctx context.Context, cfg Config) ([]operation.Record, error) {
	m, err := New(cfg)
	if err != nil {
		return nil, err
	}
	fleet, err := connect(m.derived, m.clock)
	if err != nil {
		return nil, err
	}
	table := history.Table{Schema: m.env.Policy.StateSchema, Cluster: m.cluster}
	list, err := table.ReadAll(ctx, executor.NewFleet(fleet), m.env.Servers)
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
