package routing

import (
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/marks"
	"github.com/lockstep-ha/lockstep/internal/base/replica"
)

const (
	// closing are the marks that end the sessions on a replica, as on the read port. A drain lets them finish.
	closing = replica.Maintenance | replica.Rebuilding
	// closingGrace lets the usual transaction end before its session is cut.
	closingGrace = time.Second
)

// heed applies a server's marks. problems are those that its source has found besides.
func (s *Server) heed(problems replica.Problems, v marks.Verdict) {
	s.marks = (problems | v.Problems) & (closing | replica.Drained)
	if s.Readable = s.Readable && s.marks == 0; s.Readable && v.Unseen {
		s.Readable, s.unseen = false, v.Advice
	}
}

func (s *state) marksOf(n *Node) replica.Problems {
	if i := slices.Index(s.nodes, n); i >= 0 {
		return s.servers[i].marks
	}
	return 0
}

// leaveMarked frees a marked replica of the router's sessions, for which a rebuild would refuse that replica.
func (n *Node) leaveMarked(before, now replica.Problems) {
	if now.Has(closing) && !before.Has(closing) {
		n.reads.revoke(false)
		time.AfterFunc(closingGrace, n.reads.cutOld)
	}
	if now != 0 {
		n.reads.closeIdle(func(*realConn) bool { return true })
	}
}

// unseenMarks returns the lasting reason for which a healthy replica gets no reads, if there is one, and logs each reason once.
// Only a read that wants a replica asks, so a program that reads from the primary anyway logs nothing.
func (r *Router) unseenMarks() error {
	servers := r.state.Load().servers
	for i := range servers {
		advice := servers[i].unseen
		if advice == "" {
			continue
		}
		known, logged := r.advised.Load(advice)
		if !logged {
			if known, logged = r.advised.LoadOrStore(advice, errors.New(unseenText+advice)); !logged {
				slog.Warn("lockstep: " + unseenText + advice)
			}
		}
		err, _ := known.(error)
		return err
	}
	return nil
}

const unseenText = "replicas get no reads, because their drains and maintenance cannot be seen: "
