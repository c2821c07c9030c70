package throttle

import "time"

// afterLongWait is for how long no speed limit begins after a replica has waited out a large event. Nothing ends such a wait,
// and all commits share it, so an application that writes large rows is better off with a growing backlog.
const afterLongWait = time.Hour

// eventWaits follows the replicas that wait with a single event. A value is never changed.
type eventWaits struct {
	// first has the first probe that showed each replica with its present event.
	first map[string]Replica
	// longAt is when a wait last exceeded MaxWait; zero for never. recent is true for afterLongWait from then on.
	longAt time.Duration
	recent bool
}

func (w eventWaits) after(in Input) eventWaits {
	next := eventWaits{first: map[string]Replica{}, longAt: w.longAt}
	for _, r := range in.Replicas {
		if !r.Queueing {
			continue
		}
		first, known := w.first[r.Name]
		if !known || first.Read != r.Read {
			first = r
		}
		if next.first[r.Name] = first; r.At-first.At > MaxWait {
			next.longAt = r.At
		}
	}
	next.recent = next.longAt != 0 && in.Now-next.longAt < afterLongWait
	return next
}
