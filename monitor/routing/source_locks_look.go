package routing

import (
	"context"
	"database/sql"

	"github.com/lockstep-ha/lockstep/topology"
)

// lockProbe asks one server, and has at most one query under way. Only the goroutine of Watch uses it.
type lockProbe struct {
	db   *sql.DB
	last sighting
	// answer is buffered, and nil while no query is under way.
	answer chan sighting
}

// look asks all servers at once. A server that is slow or silent is shown by its last sighting, so that it does not keep
// the others from renewing the read lease.
func (s *locksSource) look(ctx context.Context, l *lockServers) []sighting {
	var awaited []*lockProbe
	patience := s.timing.Interval / 2
	for i, p := range l.probes {
		if p.collect(); p.answer != nil {
			continue
		}
		srv, lastMarks, answer := l.servers[i], p.last.marks, make(chan sighting, 1)
		p.answer = answer
		l.asking.Go(func() {
			sight, err := s.ask(ctx, srv, p.db)
			if err != nil && ctx.Err() == nil {
				s.cfg.OnError(srv.Name, err)
			}
			sight.server.DoneAt = Now()
			sight.marks = s.readMarks(ctx, p.db, sight, lastMarks)
			answer <- sight
		})
		if p.last.server.Evidence == topology.NotAsked {
			patience = s.timing.Timeout
		}
		if silent := !p.last.server.Up() && p.last.server.DoneAt-p.last.server.SentAt >= s.timing.Timeout; !silent {
			awaited = append(awaited, p)
		}
	}
	limit, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for _, p := range awaited {
		select {
		case p.last = <-p.answer:
			p.answer = nil
		case <-limit.Done():
		}
	}
	out := make([]sighting, len(l.probes))
	for i, p := range l.probes {
		p.collect()
		srv := l.servers[i]
		out[i] = p.last
		out[i].server.Settings = topology.Settings{Name: srv.Name, Address: srv.Address, Site: srv.Site}
	}
	return out
}

// collect takes in an answer that has arrived.
func (p *lockProbe) collect() {
	select {
	case p.last = <-p.answer:
		p.answer = nil
	default:
	}
}
