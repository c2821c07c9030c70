package routing

import (
	"context"
	"database/sql"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/marks"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
)

// readMarks looks at the marks on a server that has just answered, if that is due.
func (s *locksSource) readMarks(ctx context.Context, db *sql.DB, seen sighting, last marks.Sight) marks.Sight {
	replicates := seen.threads[sqlThread]
	if !seen.server.Up() || !s.marks.Due(last, seen.server.SentAt, replicates) {
		return last
	}
	ctx, cancel := context.WithTimeout(ctx, s.timing.Timeout)
	defer cancel()
	look := s.marks.Look(last, seen.server.SentAt, replicates, seen.row.ServerLock)
	for !look.Done() {
		table, err := read(ctx, db, serversql.LimitReads(look.Next(), s.marks.Limit(), topology.MariaDB))
		look.Take(table, codeOf(err), err)
	}
	return look.Sight()
}

// judgeMarks sets the verdict of each sighting.
func (s *locksSource) judgeMarks(memory *marks.Memory, seen []sighting, now time.Duration) {
	servers := make([]marks.Server, len(seen))
	for i := range seen {
		servers[i] = marks.Server{Name: seen[i].server.Name, Sight: seen[i].marks}
	}
	for i, v := range memory.Judge(s.marks, servers, now) {
		seen[i].verdict = v
	}
}
