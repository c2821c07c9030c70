package leader

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/topology"
)

// fleet is how an election reaches the servers.
type fleet interface {
	Observe(context.Context) ([]topology.Server, []locks.Row)
	Rows() []locks.Row
	Do(context.Context, []backend.Action) []backend.Outcome
	Close(context.Context) error
	// signal shows a candidate's signals on the servers, and returns a board for each, in the order of Rows.
	signal(context.Context, signals) []board
}

// sqlFleet adds the signals to the monitor's connections.
type sqlFleet struct {
	*backend.Fleet
	cfg      backend.Config
	identity string
	boards   []board
	// signaledAt is when signal last returned.
	signaledAt time.Duration
}

func connect(cfg backend.Config, identity string) (fleet, error) {
	f, err := backend.New(cfg)
	if err != nil {
		return nil, err
	}
	return &sqlFleet{Fleet: f, cfg: cfg, identity: identity, boards: make([]board, len(cfg.Servers))}, nil
}

func (f *sqlFleet) signal(ctx context.Context, own signals) []board {
	var actions []backend.Action
	var asked []int
	exchanges := make([]exchange, len(f.boards))
	for i, row := range f.Rows() {
		// A server that hangs delays one tick. It is not asked again before it has answered a probe.
		if row.Answered && (f.boards[i].session != 0 || row.DoneAt >= f.signaledAt) {
			exchanges[i], asked = newExchange(f.cfg.Names, f.identity, own, row, f.boards[i]), append(asked, i)
			actions = append(actions, backend.Action{
				Server: row.Server, Kind: backend.Ask, SQL: exchanges[i].statements(), Patience: f.cfg.Timing.Timeout / 4,
			})
		}
	}
	clear(f.boards)
	for n, o := range f.Do(ctx, actions) {
		if i := asked[n]; o.Result == backend.Done && len(o.Tables) > 0 && o.Session == exchanges[i].last.session {
			f.boards[i] = exchanges[i].read(o.Session, o.Tables[len(o.Tables)-1].Row(0))
		}
	}
	f.signaledAt = f.cfg.Now()
	return slices.Clone(f.boards)
}
