package prepare

import (
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	// appliers is high because they share their flushes. Twice as many halve the backlog of single-row updates, but spend their time
	// on retries when transactions contend for several rows, and gain little on MySQL.
	appliers = 16
	// mySQLDefaultAppliers is the default as of 8.0.27.
	mySQLDefaultAppliers = 4
	// formerAppliers is what earlier releases set on MariaDB.
	formerAppliers = 8
)

// MariaDB's default mode holds back each transaction that waited for a lock on the primary, which breaks up the commit groups.
// The conservative mode is faster on short transactions, but runs slow statements one at a time, which costs several times more.
const (
	parallelMode = "slave_parallel_mode"
	defaultMode  = "optimistic"
	wantedMode   = "aggressive"
)

func (f *Facts) appliersVariable() string {
	if f.mySQL() {
		return f.term("slave_parallel_workers")
	}
	return "slave_parallel_threads"
}

// parallel lists the settings with which a server applies transactions in parallel and commits them in the source's
// order. A failover has to wait for the successor's backlog.
func (p *planner) parallel(s *Facts) []setting {
	count := p.applierCount(s)
	// MariaDB does not show whether my.cnf names the default mode, so that counts as chosen wherever the number is.
	unchosen := s.Variables[parallelMode] == defaultMode && slices.ContainsFunc(count, s.lacks)
	if unchosen || len(count) > 0 && s.Variables[parallelMode] == wantedMode {
		return append([]setting{{parallelMode, wantedMode}}, count...) // first, so that an interrupted run can be repeated
	}
	return count
}

// setChannelModes is needed because the global variable does not reach the named channels that exist already.
func (f *Facts) setChannelModes(mode string) (sql []string) {
	for _, r := range f.Replication {
		if r.Name != "" {
			sql = append(sql, f.set(sqlquote.Identifier(r.Name)+"."+parallelMode, mode))
		}
	}
	return sql
}

// applierCount is the setting for the number of appliers, if there is one. A number that the operator chose is kept.
func (p *planner) applierCount(s *Facts) []setting {
	count, wanted := s.appliersVariable(), strconv.Itoa(appliers)
	switch n := s.number(count); {
	case p.needsOneApplier(s):
		return []setting{{count, "1"}}
	case s.parallelByDefault() && (n == appliers || s.hasDefaultAppliers() && p.notParallel(s) == ""):
		return []setting{{count, wanted}}
	case n > 1 && s.mySQL() && (s.Persisted[count] != "" || !slices.Contains(s.FromStartup, count)): // no option file has chosen it
		return nil
	case n > 1:
		return []setting{{count, strconv.Itoa(n)}}
	case s.choseOneApplier() || p.notParallel(s) != "":
		return nil
	}
	return []setting{{count, wanted}}
}

// needsOneApplier reports whether prepare turns MySQL's parallel appliers off, or has done so. While they write to
// non-transactional tables, a backup's global read lock can stop them, and allowance.Gate lets no state be stored there.
func (p *planner) needsOneApplier(s *Facts) bool {
	unchosen := s.hasDefaultAppliers() && p.notParallel(s) == ""
	return s.parallelByDefault() && len(p.primary.NonTransactional.Tables) > 0 && (unchosen || s.number(s.appliersVariable()) == 1)
}

// parallelByDefault reports whether a server's defaults apply in parallel and keep the commit order.
func (f *Facts) parallelByDefault() bool { return f.mySQL() && f.Version.AtLeast(8, 0, 27) }

func (f *Facts) hasDefaultAppliers() bool {
	count := f.appliersVariable()
	return f.number(count) == mySQLDefaultAppliers && !slices.Contains(f.FromStartup, count) && f.Persisted[count] == ""
}

func (f *Facts) choseOneApplier() bool {
	return slices.Contains(f.FromStartup, f.appliersVariable()) || f.Variables[parallelMode] == "none" || f.parallelByDefault()
}

// notParallel says why a server cannot be given parallel appliers, "" if it can.
func (p *planner) notParallel(s *Facts) string {
	retries, order := s.term("slave_transaction_retries"), s.term("slave_preserve_commit_order")
	switch {
	case len(s.Replication) > 1:
		return "it has several sources"
	case len(s.Replication) == 1 && (s == p.primary || !s.Replication[0].Running()):
		return "its replication cannot be restarted safely now"
	case s.Variables[retries] == "0":
		return retries + " is 0, so a conflict between appliers would stop replication"
	case !s.mySQL() && p.severalDomains():
		return "the cluster has several GTID domains, between which parallel appliers keep no order"
	case !s.mySQL():
	case !s.parallelByDefault():
		return "before MySQL 8.0.27, parallel appliers that keep the commit order can deadlock when Lockstep sets super_read_only"
	case s.Variables[order] == "OFF":
		return order + " is off, so more appliers would commit more transactions out of order"
	case !p.rowFormat:
		return "parallel appliers do not keep the order of statements on non-transactional tables, and binlog_format is STATEMENT"
	case p.forecast: // the drop-in turns the logs on too, and must not need a second restart
	case s.LogBin != topology.Yes || s.LogReplicaWrites != topology.Yes:
		return "it has to restart first"
	}
	return ""
}

func (p *planner) severalDomains() bool {
	domain := p.primary.DomainID
	return slices.ContainsFunc(p.servers, func(s topology.Server) bool { return s.Up() && s.DomainID != domain }) ||
		slices.ContainsFunc(p.primary.BinlogPos.Domains(), func(d uint32) bool { return d != uint32(domain) })
}

// explainParallel says where slower settings are left, and how to keep them elsewhere.
func (p *planner) explainParallel() {
	var changed, former []string
	for _, s := range p.members {
		if p.needsOneApplier(s) {
			p.note("%s has one applier while the primary has non-transactional tables. A failover waits for its backlog. After converting "+
				"the tables, set %s = %d in zz-lockstep.cnf, and restart the server.", s.Name, s.appliersVariable(), appliers)
			continue
		}
		if slices.ContainsFunc(p.parallel(s), s.lacks) {
			changed = append(changed, s.Name)
			continue
		}
		switch why, n := p.notParallel(s), s.number(s.appliersVariable()); {
		case why == "" && n == formerAppliers && s.Variables[parallelMode] == defaultMode:
			former = append(former, s.Name)
		case why == "":
		case n <= 1 && !s.choseOneApplier():
			p.note("%s keeps one applier: %s. A failover waits for its backlog.", s.Name, why)
		case s.parallelByDefault() && s.hasDefaultAppliers():
			p.note("%s keeps %d appliers: %s. A failover waits for its backlog.", s.Name, n, why)
		}
	}
	if len(former) > 0 {
		p.note("The %d %s appliers on %s are kept. Earlier releases set those, and they fall behind many writers. For a shorter failover, "+
			"put %s = %d and %s = %s into zz-lockstep.cnf, and restart the servers with lockstepctl rolling.",
			formerAppliers, defaultMode, strings.Join(former, ", "), p.primary.appliersVariable(), appliers, parallelMode, wantedMode)
	}
	if len(changed) > 0 {
		p.note("Replication gets %d parallel appliers on %s, because a failover waits for the backlog. They keep the commit order. "+
			"To keep another number, start a server with %s set.", appliers, strings.Join(changed, ", "), p.primary.appliersVariable())
	}
}
