package main

import (
	"slices"
	"time"
)

type anomaly string

const (
	lostWrite       anomaly = "lost write"
	duplicateWrite  anomaly = "duplicate write"
	failedWrite     anomaly = "failed write that was committed"
	dirtyRead       anomaly = "read of a write that was later undone"
	fracturedRead   anomaly = "read of part of a transaction"
	futureRead      anomaly = "read of a write that had not begun"
	staleRead       anomaly = "read that is older than its limit"
	missedOwnWrite  anomaly = "read without the client's own write"
	notSerializable anomaly = "not strictly serializable"
	undecided       anomaly = "search for a serial order timed out"
)

type finding struct {
	anomaly anomaly
	in      transaction
}

func (g group) check() (found []finding) {
	for _, t := range g.transactions {
		for _, a := range []anomaly{g.checkAppends(t), g.checkReads(t)} {
			if a != "" {
				found = append(found, finding{a, t})
			}
		}
	}
	if len(found) > 0 {
		return found // the search would add nothing, and a search that fails is slow
	}
	if a := g.checkSerializable(); a != "" {
		return []finding{{a, g.final}}
	}
	return nil
}

// visibility says how the appends of a write appear in a read.
type visibility struct{ present, absent, repeated bool }

func visibilityIn(read, w transaction) (v visibility) {
	for _, s := range w.Steps {
		if s.Append == 0 {
			continue
		}
		list := read.Steps[s.List].Read
		if i := slices.Index(list, s.Append); i < 0 {
			v.absent = true
		} else {
			v.present = true
			v.repeated = v.repeated || slices.Contains(list[i+1:], s.Append)
		}
	}
	return v
}

func (g group) checkAppends(t transaction) anomaly {
	switch v := visibilityIn(g.final, t); {
	case v.repeated:
		return duplicateWrite
	case v.absent && t.Outcome == confirmed:
		return lostWrite
	case v.present && t.Outcome == failed:
		return failedWrite
	}
	return ""
}

func (g group) checkReads(t transaction) anomaly {
	if t.Outcome != confirmed {
		return ""
	}
	for _, s := range t.Steps {
		if final := g.finalList(s); !slices.Equal(s.Read, final[:min(len(s.Read), len(final))]) {
			return dirtyRead
		}
	}
	if t.Kind == write {
		return ""
	}
	for _, w := range g.transactions {
		isOwnWrite := w.Client == t.Client && w.Outcome == confirmed && !w.Return.After(t.Call)
		switch v := visibilityIn(t, w); {
		case v.absent && v.present:
			return fracturedRead
		case v.present && w.Call.After(t.Return):
			return futureRead
		case v.absent && isOwnWrite && t.Kind == sessionRead:
			return missedOwnWrite
		}
	}
	if t.Kind == primaryRead && g.staleness(t) > 0 || t.MaxAge > 0 && g.staleness(t) > t.MaxAge {
		return staleRead
	}
	return ""
}

func (g group) finalList(s step) []int { return g.final.Steps[s.List].Read }

// staleness is how long before a read began a client of the primary had written or seen something that the read lacks.
// Replica reads are no evidence: a replica can apply a commit that still waits on the primary.
func (g group) staleness(read transaction) (age time.Duration) {
	isMissed := func(s step) bool {
		list := read.Steps[s.List].Read
		return len(s.Read) > len(list) || s.Append != 0 && !slices.Contains(list, s.Append)
	}
	for _, t := range g.transactions {
		if t.Outcome == confirmed && (t.Kind == write || t.Kind == primaryRead) && slices.ContainsFunc(t.Steps, isMissed) {
			age = max(age, read.Call.Sub(t.Return))
		}
	}
	return age
}
