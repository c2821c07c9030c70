package main

import (
	"context"
	"errors"
	"strings"
)

// setupScenarios run on other clusters than the recommended one.
func setupScenarios() []scenario {
	return []scenario{
		{
			name: "async", title: "Asynchronous primary killed", monitors: 2, moves: once, async: true,
			fault: "prepare --async; kill -9 of the primary, which stays down",
			must:  "a replica is promoted; lost rows are counted but allowed",
			do: func(ctx context.Context, w *world) error {
				w.left = w.servers[0]
				return sequence(ctx, w, w.kill(0), w.replaced0)
			},
		},
		{
			name: "async-sigstop", title: "Asynchronous primary freezes", monitors: 2, moves: once, async: true,
			config: []string{`silent_primary_delay = "3s"`},
			fault:  "as async, with silent_primary_delay 3 s; the primary freezes, and is killed after the failover",
			must:   "the failover waits for the locks to expire; lost rows are counted but allowed",
			do: func(ctx context.Context, w *world) error {
				w.left = w.servers[0]
				return sequence(ctx, w, w.freeze, w.replaced0, w.kill(0))
			},
			after: func(_ context.Context, w *world) error {
				if strings.Contains(w.monitors[0].log(), "acknowledgements are revoked") {
					return errors.New("the failover relied on acknowledgements without semi-sync")
				}
				return nil
			},
		},
		{
			name: "two-servers", title: "Primary of two servers killed", monitors: 2, moves: once, pair: true,
			fault: "two servers as init and prepare leave them; kill -9 of the primary, which restarts after the failover",
			must:  "the replica is promoted and confirms commits alone, and no confirmed row is lost",
			do: func(ctx context.Context, w *world) error {
				return sequence(ctx, w, w.kill(0), w.replaced0, w.writing(w.monitors...), w.healing(w.restart(0)))
			},
		},
	}
}
