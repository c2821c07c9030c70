package sim

import (
	"strings"
	"time"
)

// stage is BACKUP STAGE, with which a switchover keeps everybody from committing.
func (s *server) stage(ses *session, sql string, out *answer) (time.Duration, func()) {
	switch sql {
	case "BACKUP STAGE START":
		ses.staged = true
	case "BACKUP STAGE BLOCK_COMMIT":
		if s.holdUp() == 0 {
			s.blocker = ses
			return 0, nil
		}
		return time.Second, func() {
			if s.holdUp() > 0 {
				out.err = errLockWait
				return
			}
			s.blocker = ses
		}
	case "BACKUP STAGE END":
		if !ses.staged {
			out.err = sqlError(4146, "You must call BACKUP STAGE START first")
			return 0, nil
		}
		s.unblock(ses)
	}
	return 0, nil
}

// staged is the error code of a statement that a session may not send between BACKUP STAGE
// START and END, 0 for none. Versions before 11 let it change replication.
func staged(ses *session, sql string) uint16 {
	switch {
	case !ses.staged:
	case strings.HasPrefix(sql, "SET GLOBAL read_only=1"):
		return 1192
	case threadRE.MatchString(sql), resetRE.MatchString(sql), changeRE.MatchString(sql):
		return 4145
	}
	return 0
}

// unblock lets go on what a session has kept from committing.
func (s *server) unblock(ses *session) {
	ses.staged = false
	switch ses {
	case s.blocker:
		s.blocker = nil
	case s.backup:
		s.backup = nil
	default:
		return
	}
	list := s.blocked
	s.blocked = nil
	for _, w := range list {
		s.commit(w)
	}
	for _, l := range s.links {
		l.apply()
	}
}
