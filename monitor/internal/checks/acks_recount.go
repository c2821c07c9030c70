package checks

import (
	"context"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// recount counts the primary's semi-sync clients in every tick, for a while after the probes have lost its last acknowledger.
// It is apart from the regular answers, because those must be acksInterval apart to show that commits are stuck.
type recount struct {
	queries *queries[string]
	until   time.Duration
	// none is true if the last answer showed no client.
	none bool
}

// poll asks only while the regular count contradicts the probes.
func (c *recount) poll(ctx context.Context, in Input, primary int, counted bool, now time.Duration) {
	if !counted || hasAcknowledger(in.Servers, primary) {
		*c = recount{}
		return
	}
	if c.queries == nil {
		c.queries, c.until = newQueries[string](), now+2*acksInterval
	}
	for _, got := range c.queries.Answers() {
		c.none = got.Value == "0"
	}
	if name := in.Servers[primary].Name; (now < c.until || c.none) && c.queries.IsDue(&in.Servers[primary], now) {
		c.queries.Start(ctx, name, now+acksInterval/10, func() (string, error) {
			var status Acks
			tables, err := in.Fleet.Look(ctx, name, acksStatement)
			if err == nil && len(tables) > 0 {
				status.record(&tables[0])
			}
			return status.clients, err
		})
	}
}

func hasAcknowledger(servers []topology.Server, primary int) bool {
	return len(topology.Acknowledgers(servers, topology.NewGraph(servers), primary)) > 0
}
