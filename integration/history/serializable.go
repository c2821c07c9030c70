package main

import (
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

const searchLimit = time.Minute

// lengths is the state of a group. Lists only grow, so each is a prefix of its final value.
type lengths [groupSize]int

// checkSerializable takes each transaction as one operation on the group, so a linearizable history is strictly serializable.
func (g group) checkSerializable() anomaly {
	model := porcupine.Model{
		Init: func() any { return lengths{} },
		Step: func(state, input, _ any) (bool, any) {
			before, isState := state.(lengths)
			steps, isInput := input.([]step)
			after, possible := g.apply(before, steps)
			return isState && isInput && possible, after
		},
	}
	var operations []porcupine.Operation
	for _, t := range g.transactions {
		if !g.needsOrder(t) {
			continue
		}
		if t.Outcome == unknown {
			t.Return = g.final.Return // it may have committed after its error
		}
		operations = append(operations, porcupine.Operation{Input: t.Steps, Call: t.Call.UnixNano(), Return: t.Return.UnixNano()})
	}
	switch porcupine.CheckOperationsTimeout(model, operations, searchLimit) {
	case porcupine.Ok:
		return ""
	case porcupine.Illegal:
		return notSerializable
	default:
		return undecided
	}
}

// needsOrder leaves out what had no effect, and the reads from replicas.
func (g group) needsOrder(t transaction) bool {
	switch t.Outcome {
	case confirmed:
		return t.Kind == write || t.Kind == finalRead || t.Kind == primaryRead
	case unknown:
		return visibilityIn(g.final, t).present
	default:
		return false
	}
}

func (g group) apply(state lengths, steps []step) (after lengths, possible bool) {
	for _, s := range steps {
		final, n := g.finalList(s), state[s.List]
		switch {
		case s.Append == 0 && slices.Equal(s.Read, final[:n]):
		case s.Append != 0 && n < len(final) && final[n] == s.Append:
			state[s.List]++
		default:
			return state, false
		}
	}
	return state, true
}
