package leader

import (
	"context"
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
	// known are the last boards that were read, and late is true where a later exchange has failed.
	known []board
	late  []bool
	// signaledAt is when signal last returned.
	signaledAt time.Duration
}

func connect(cfg backend.Config, identity string) (fleet, error) {
	f, err := backend.New(cfg)
	if err != nil {
		return nil, err
	}
	n := len(cfg.Servers)
	return &sqlFleet{Fleet: f, cfg: cfg, identity: identity, known: make([]board, n), late: make([]bool, n)}, nil
}

func (f *sqlFleet) signal(ctx context.Context, own signals) []board {
	var actions []backend.Action
	var asked []int
	exchanges, boards := make([]exchange, len(f.known)), make([]board, len(f.known))
	for i, row := range f.Rows() {
		switch {
		case !row.Answered:
			f.known[i] = board{} // after a restart, the connection IDs belong to others
		case f.late[i] && row.DoneAt < f.signaledAt: // a server that hangs delays only one tick
		default:
			exchanges[i], asked = newExchange(f.cfg.Names, f.identity, own, row, f.known[i]), append(asked, i)
			actions = append(actions, backend.Action{
				Server: row.Server, Kind: backend.Ask, SQL: exchanges[i].statements(), Patience: f.cfg.Timing.Timeout / 4,
			})
		}
	}
	for n, o := range f.Do(ctx, actions) {
		i := asked[n]
		if f.late[i] = o.Result != backend.Done || len(o.Tables) == 0 || o.Session != exchanges[i].last.session; !f.late[i] {
			boards[i] = exchanges[i].read(o.Session, o.Tables[len(o.Tables)-1].Row(0))
			f.known[i] = boards[i]
		}
	}
	f.signaledAt = f.cfg.Now()
	return boards
}
