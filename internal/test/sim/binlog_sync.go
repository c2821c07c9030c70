package sim

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
)

// binlogSync is what SET GLOBAL sync_binlog has done since the server started.
type binlogSync struct {
	// value is "" for that of my.cnf.
	value string
	// unsynced is true if the end of the binary log is not on the disk.
	unsynced bool
}

func (b binlogSync) off() bool { return b.value != "" && b.value != "1" }

var (
	ifRE       = regexp.MustCompile(`^IF (.*) THEN (.*)$`)
	gtidWaitRE = regexp.MustCompile(`MASTER_GTID_WAIT\('\d+-\d+-(\d+)',0\)`)
)

// durability is what a probe shows.
func (s *server) durability() topology.Durability {
	d := s.c.opt.durability()
	if s.sync.value != "" {
		d.SyncBinlog, d.Relaxed = topology.TriOf(!s.sync.off()), s.sync.value == serversql.RelaxedSyncBinlog
	}
	return d
}

// syncStatement carries out one piece of the compound statements for sync_binlog, and reports whether it was one.
func (s *server) syncStatement(ses *session, sql string, out *answer) (took time.Duration, known bool) {
	sql = strings.TrimPrefix(sql, "BEGIN NOT ATOMIC ")
	if m := ifRE.FindStringSubmatch(sql); m != nil {
		if sql = m[2]; ses.skipping > 0 || !s.satisfies(m[1]) {
			ses.skipping++
		}
	}
	value, sets := strings.CutPrefix(sql, "SET GLOBAL sync_binlog=")
	polls, counts := strings.CutPrefix(sql, "SET @lockstep_polls=")
	switch {
	case sql == "END IF":
		ses.skipping = max(ses.skipping-1, 0)
	case sql == "END", sql == "END WHILE", ses.skipping > 0:
	case sets:
		s.sync.value = value
	case sql == "FLUSH LOCAL BINARY LOGS":
		s.sync.unsynced = false
		s.search.megabytes = 0
	case counts:
		ses.polls, _ = strconv.Atoi(polls)
	case strings.HasPrefix(sql, "WHILE MASTER_GTID_WAIT"):
		if !s.reached(sql) && ses.polls > 0 {
			ses.polls, out.again = ses.polls-1, true
			return 10 * time.Millisecond, true
		}
	default:
		return 0, false
	}
	return 0, true
}

// reached reads a call of MASTER_GTID_WAIT.
func (s *server) reached(call string) bool {
	m := gtidWaitRE.FindStringSubmatch(call)
	seq, _ := strconv.ParseUint(m[1], 10, 64)
	return s.slave.Seq >= seq
}

// satisfies evaluates the condition of an IF.
func (s *server) satisfies(condition string) bool {
	d := s.durability()
	for term := range strings.SplitSeq(condition, " AND ") {
		holds := false
		switch {
		case term == "@@global.sync_binlog=1":
			holds = d.SyncBinlog == topology.Yes
		case term == "@@global.sync_binlog="+serversql.RelaxedSyncBinlog:
			holds = d.Relaxed
		case term == "@@global.innodb_flush_log_at_trx_commit=3":
			holds = d.FlushLog == topology.FlushAtCommit
		case term == "CONCAT(@@global.read_only) NOT IN ('0','OFF')":
			holds = s.readOnly
		case gtidWaitRE.MatchString(term):
			holds = !s.reached(term)
		default:
			s.c.w.fail("SIM", "the simulated server does not know the condition %q", term)
		}
		if !holds {
			return false
		}
	}
	return true
}

// loseUnsynced is what a power failure does to a replica at flush level 3: the tables and gtid_slave_pos stay, and the
// binary log has a gap. Monitors treat all that precedes a gap as purged.
func (s *server) loseUnsynced() {
	if s.off && s.sync.unsynced {
		s.logf("will have a gap in its binary log when it starts")
		s.base = len(s.log)
	}
	s.sync = binlogSync{}
}

// synced checks D4: a monitor does not make a server writable whose binary log it has left unsynced.
func (k *checker) synced(s *server, ses *session) {
	if s.sync.value == serversql.RelaxedSyncBinlog || s.sync.unsynced && !s.sync.off() {
		k.c.w.fail("D4", "%s makes %s writable, which has not synced its binary log", ses.owner, s.name)
	}
}
