package attach

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Placeholder is a statement without effect that a MariaDB successor logs under the GTID of its last transaction, which it
// has filtered out. Otherwise that transaction looks errant on the former primary. MySQL logs an empty transaction by itself.
type Placeholder struct {
	// ID is the last transaction that the server has applied in a domain, and After the last one that it has logged.
	ID, After gtid.GTID
}

const (
	// noEffect names no table or database that a filter could match, and needs only RELOAD.
	noEffect      = "FLUSH /* Lockstep: in place of a filtered transaction */ QUERY CACHE"
	failureColumn = "lockstep_placeholder"
)

// Placeholders lists those that the binary log of s lacks. The caller has to prove that a filter is the cause.
// A domain without any logged transaction gets none: the server accepts every position there, and would then refuse most.
func Placeholders(s *topology.Server) (list []Placeholder) {
	for applied := range s.SlavePos.All() {
		logged, ok := s.BinlogPos.Get(applied.Domain)
		if ok && logged.Seq < applied.Seq && uint64(applied.Server) != s.ServerID && !s.BinlogState.Contains(applied) {
			list = append(list, Placeholder{ID: applied, After: logged})
		}
	}
	return list
}

// PassesPlaceholders reports whether a replica logs a placeholder that it receives.
func PassesPlaceholders(s *topology.Server) bool {
	drops := func(rule string) bool { return strings.HasPrefix(rule, "replicate_do_db=") } // it has no default database
	return logsAll(s) && !slices.ContainsFunc(s.Apply.Filters, drops)
}

// Statement logs the placeholder on a replica that has stopped at ID. It waits for no lock or acknowledgement, leaves
// the session as it was, and returns no error, so that the statements after it run: see PlaceholderFailures.
func (p Placeholder) Statement() string {
	unchanged := fmt.Sprintf("FIND_IN_SET('%s',@@global.gtid_slave_pos) AND FIND_IN_SET('%s',@@global.gtid_binlog_pos)", p.ID, p.After)
	// EXECUTE IMMEDIATE keeps the settings out of the logged text. The domain is set first, because gtid_seq_no is checked against it.
	log := fmt.Sprintf("SET STATEMENT lock_wait_timeout=0, server_id=%d, gtid_seq_no=%d FOR EXECUTE IMMEDIATE %s",
		p.ID.Server, p.ID.Seq, sqlquote.String(noEffect))
	return "BEGIN NOT ATOMIC DECLARE why TEXT; DECLARE own BIGINT DEFAULT @@session.gtid_domain_id;" +
		" BEGIN DECLARE EXIT HANDLER FOR SQLEXCEPTION GET DIAGNOSTICS CONDITION 1 why=MESSAGE_TEXT;" +
		" IF NOT (" + unchanged + ") THEN SET why='its position has changed';" +
		" ELSEIF @@global.rpl_semi_sync_master_enabled THEN SET why='it would wait for an acknowledgement';" +
		" ELSEIF DATABASE() IS NOT NULL OR NOT @@session.sql_log_bin THEN SET why='an SQL file has changed the session';" +
		fmt.Sprintf(" ELSE SET SESSION gtid_domain_id=%d; ", p.ID.Domain) + log + "; END IF; END;" +
		" IF own<>@@session.gtid_domain_id THEN SET SESSION gtid_domain_id=own; END IF;" +
		" IF why IS NOT NULL THEN SELECT CONCAT('" + p.ID.String() + ": ',why) AS " + failureColumn + "; END IF; END"
}

// ByHand is what an operator runs to log the placeholder on a primary, which passes it on to its replicas.
func (p Placeholder) ByHand() string {
	return fmt.Sprintf("SET SESSION gtid_domain_id=%d; SET STATEMENT server_id=%d, gtid_seq_no=%d FOR "+
		"EXECUTE IMMEDIATE 'FLUSH QUERY CACHE'; SET SESSION gtid_domain_id=DEFAULT", p.ID.Domain, p.ID.Server, p.ID.Seq)
}

// PlaceholderFailures says, from the answer to their statements, which placeholders were not logged and why.
func PlaceholderFailures(answer []sqlrows.Table) (failures []string) {
	for i := range answer {
		if t := &answer[i]; slices.Equal(t.Columns, []string{failureColumn}) && len(t.Rows) > 0 {
			failures = append(failures, t.Row(0).String(failureColumn))
		}
	}
	return failures
}
