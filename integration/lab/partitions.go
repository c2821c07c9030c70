package main

import (
	"context"
	"time"
)

// cutFor is how long a cut lasts after which the primary stays.
const cutFor = 30 * time.Second

// partition cuts two groups off from each other. If the primary is to be replaced,
// the cut lasts until the given monitors offer another, else for cutFor.
func partition(moves [2]int, a, b []string, monitors ...int) func(ctx context.Context, w *world) error {
	return func(ctx context.Context, w *world) error {
		if err := w.net.part(ctx, w.net.group(a...), w.net.group(b...)); err != nil {
			return err
		}
		return w.cutUntil(ctx, moves, monitors...)
	}
}

// cutUntil waits for what must come of a cut, and ends it.
func (w *world) cutUntil(ctx context.Context, moves [2]int, monitors ...int) error {
	if moves == never {
		pause(ctx, cutFor)
		return w.healing(w.net.heal)(ctx)
	}
	var list []*daemon
	for _, i := range monitors {
		list = append(list, w.monitors[i-1])
	}
	if err := w.replaced(ctx, list...); err != nil {
		return err
	}
	return sequence(ctx, w, w.writing(list...), w.healing(w.net.heal), w.remedy(0))
}

// partitionScenarios are networks that are cut.
func partitionScenarios() []scenario {
	return []scenario{
		{
			name: "partition-majority", title: "Cut, primary in the majority", network: true, monitors: 2, moves: never,
			fault: "s1, s2, m1 and s3, m2 are cut off from each other for 30 s",
			must:  "the primary stays, and the writer beside m1 continues",
			do:    partition(never, []string{"s1", "s2", "m1"}, []string{"s3", "m2"}),
		},
		{
			name: "partition-minority", title: "Cut, primary in the minority", network: true, monitors: 2, moves: once,
			fault: "s1, m2 and s2, s3, m1 are cut off from each other, until m1 advertises another primary",
			must:  "the majority gets a primary",
			do:    partition(once, []string{"s1", "m2"}, []string{"s2", "s3", "m1"}, 1),
		},
		{
			name: "partition-minority-leads", title: "Cut, primary and primary monitor in the minority", network: true, monitors: 2, moves: once,
			fault:  "s1, m1 and s2, s3, m2 are cut off from each other, until m2 advertises another primary; fence_on_lost_majority is on",
			must:   "m2 takes over and replaces the primary",
			config: []string{"fence_on_lost_majority = true"},
			do:     partition(once, []string{"s1", "m1"}, []string{"s2", "s3", "m2"}, 2),
		},
		{
			name: "partition-alone", title: "Primary cut off from all", network: true, monitors: 2, moves: once,
			fault: "all packets between the primary and everybody else are dropped, until the failover",
			must:  "a replica is promoted, and nothing is acknowledged by the old one meanwhile",
			do:    partition(once, []string{"s1"}, []string{"s2", "s3", "m1", "m2"}, 1, 2),
		},
		{
			name: "host-gone", title: "Primary's host goes away", network: true, monitors: 2, moves: once,
			fault: "kill -9 of the primary, whose connections end, and from then on nothing answers at its address, until the failover",
			must:  "a replica is promoted: replicas that are about to connect again do not hold it up",
			do: func(ctx context.Context, w *world) error {
				if err := w.net.cut(ctx, w.net.group("s2", "s3", "m1", "m2"), w.net.group("s1")); err != nil {
					return err
				}
				return sequence(ctx, w, w.kill(0), w.replaced0, w.healing(w.net.heal), w.restart(0))
			},
		},
		{
			name: "refused", title: "Primary behind resets", network: true, monitors: 2, moves: once,
			fault: "a firewall at the primary answers all that arrives there with resets, until the failover",
			must:  "a replica is promoted: no commit can be acknowledged there, as all replicas have lost it",
			do: func(ctx context.Context, w *world) error {
				s1 := w.net.group("s1")[0]
				return sequence(ctx, w,
					func(ctx context.Context) error { return w.net.refuse(ctx, s1) },
					w.replaced0,
					w.healing(func(ctx context.Context) error { return w.net.accept(ctx, s1) }),
					w.remedy(0))
			},
		},
		{
			name: "one-way-out", title: "Nothing arrives from the primary", network: true, monitors: 2, moves: once,
			fault: "what the primary sends is dropped, what is sent to it arrives, until the failover",
			must:  "a replica is promoted",
			do: func(ctx context.Context, w *world) error {
				if err := w.net.cut(ctx, w.net.group("s1"), w.net.group("s2", "s3", "m1", "m2")); err != nil {
					return err
				}
				return w.cutUntil(ctx, once, 1, 2)
			},
		},
		{
			name: "one-way-in", title: "Nothing arrives at the primary", network: true, monitors: 2, moves: once,
			fault: "what is sent to the primary is dropped, what it sends arrives, until the failover",
			must:  "a replica is promoted",
			do: func(ctx context.Context, w *world) error {
				if err := w.net.cut(ctx, w.net.group("s2", "s3", "m1", "m2"), w.net.group("s1")); err != nil {
					return err
				}
				return w.cutUntil(ctx, once, 1, 2)
			},
		},
		{
			name: "monitors-cut", title: "Monitors cut off from the servers", network: true, monitors: 2, moves: never,
			fault: "both monitors, and the writers beside them, are cut off from all servers for 30 s; the servers reach each other",
			must:  "the primary stays",
			do:    partition(never, []string{"m1", "m2"}, []string{"s1", "s2", "s3"}),
		},
		{
			name: "sites", title: "Two of three sites lose their link", network: true, monitors: 3, moves: never,
			fault: "s1, m1 and s2, m2 and s3, m3 are three sites; the first and the second do not reach each other for 30 s, the third reaches both",
			must:  "the primary stays, and the writers beside m1 and m3 continue",
			do:    partition(never, []string{"s1", "m1"}, []string{"s2", "m2"}),
		},
	}
}
