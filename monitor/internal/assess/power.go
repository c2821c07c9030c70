package assess

import (
	"fmt"
	"strings"

	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// CodeNotDurable is the code of Verdict.PowerRisks.
const CodeNotDurable = "not_durable"

// powerLoss says what is lost if all servers crash at once and keep their disks. The primary's disk is the only
// one that is sure to have a commit: replicas acknowledge it before they flush it. loss is that of a failover,
// which follows if the replicas start first.
func powerLoss(in *Input, loss readiness.Loss, detail string) (readiness.Loss, string) {
	p := in.primary()
	causes, _ := unsafeSettings(p, in.Sight.Servers)
	switch {
	case len(causes) > 0:
		return readiness.LossUnflushed, "the last acknowledged commits (" + p.Name + " has " + strings.Join(causes, " and ") + ")"
	case p.Durability.KeepsCommits():
		return loss, detail
	}
	return "", ""
}

// powerRisks covers every server: a replica may become the primary, and must not forget what it has applied.
func powerRisks(servers []topology.Server) []readiness.Blocker {
	out := []readiness.Blocker{}
	for i := range servers {
		s := &servers[i]
		if causes, fixes := unsafeSettings(s, servers); len(causes) > 0 && !s.Maintenance && s.SameAs == "" {
			remedy := "SET GLOBAL " + strings.Join(fixes, ", GLOBAL ") + "; -- on " + s.Name + ", and the same in its my.cnf"
			if s.Flavor == topology.MySQL {
				remedy = "SET PERSIST " + strings.Join(fixes, ", PERSIST ") + "; -- on " + s.Name
			}
			out = append(out, readiness.Blocker{Code: CodeNotDurable, Server: s.Name, Remedy: remedy,
				Text: s.Name + " can lose its last commits in a power failure: it has " + strings.Join(causes, " and ")})
		}
	}
	return out
}

// unsafeSettings names the known settings that let a crash undo a commit, and the assignments that correct them.
func unsafeSettings(s *topology.Server, all []topology.Server) (causes, fixes []string) {
	const flushLog = "innodb_flush_log_at_trx_commit"
	d := s.Durability
	if d.SyncBinlog == topology.No {
		causes, fixes = append(causes, "a sync_binlog other than 1"), append(fixes, "sync_binlog=1")
	}
	switch {
	case d.FlushLog == "" || d.FlushLog == topology.FlushAtCommit:
	case topology.MayTruncate(all):
		causes = append(causes, fmt.Sprintf("%s=%s in a cluster with semi-sync recovery (init_rpl_role)", flushLog, d.FlushLog))
		fixes = append(fixes, flushLog+"=3")
	case s.Flavor == topology.MariaDB && s.SemiSync.ReplicaOn && s.Version.AtLeast(10, 6, 0):
		// A server does not show an option that was put into its my.cnf after it started.
		causes = append(causes, fmt.Sprintf("%s=%s (unsafe if my.cnf has init_rpl_role, as prepare's drop-in does)", flushLog, d.FlushLog))
		fixes = append(fixes, flushLog+"=3")
	case d.FlushLog != topology.FlushAtPrepare:
		causes, fixes = append(causes, fmt.Sprintf("%s=%s", flushLog, d.FlushLog)), append(fixes, flushLog+"=1")
	}
	return causes, fixes
}
