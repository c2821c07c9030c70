package prepare

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// Action is a statement, or a condition to wait for.
type Action struct {
	// text is SQL with passwords masked, or an SQL comment.
	text string
	run  func(context.Context, *session) error
}

func (a Action) String() string { return a.text }

// MarshalText writes the action without its secrets.
func (a Action) MarshalText() ([]byte, error) { return []byte(a.text), nil }

func statement(sql string) Action {
	return Action{sql + ";", func(ctx context.Context, s *session) error {
		return s.outwaitLocks(ctx, func(ctx context.Context) error { return s.send(ctx, sql) }, s.verifyRepeat)
	}}
}

// secret is a statement with a password, which is masked in the plan and stays out of the server's logs.
func secret(sql, masked string) Action {
	return Action{statement(masked).text, func(ctx context.Context, s *session) error {
		if err := s.HideFromLogs(ctx); err != nil {
			return err
		}
		return statement(sql).run(ctx, s)
	}}
}

func statements(sql ...string) []Action {
	var out []Action
	for _, text := range sql {
		out = append(out, statement(text))
	}
	return out
}

// on runs an action on another server than that of its step.
func on(other *Facts, a Action) Action {
	return Action{a.text + " (on " + other.Name + ")", func(ctx context.Context, s *session) error {
		return s.cluster.with(ctx, other, func(s *session) error { return a.run(ctx, s) })
	}}
}

func awaitStatus(name, want string) Action {
	return await(name+" is "+want, func(ctx context.Context, s *session) (obstacle, error) {
		value, err := s.status(ctx, name)
		return unless(value == want, "%s on %s is %q instead of %s", name, s.facts.Name, value, want), err
	})
}

func awaitAcknowledgers(source *Facts, n int) Action {
	return await(fmt.Sprintf("%d semi-sync replicas are connected", n), func(ctx context.Context, s *session) (obstacle, error) {
		value, err := s.status(ctx, source.semiSync("master_clients"))
		clients, _ := strconv.Atoi(value)
		return unless(clients >= n, "%d of %d semi-sync replicas are connected to %s", clients, n, source.Name), err
	})
}

var errStopped = errors.New("replication has stopped; see SHOW REPLICA STATUS")

// verifyNotStopped fails if somebody has stopped a thread since the plan was made.
func verifyNotStopped() Action {
	return Action{"-- verify that nobody has stopped its replication", func(ctx context.Context, s *session) error {
		now, err := s.cluster.read(ctx, s.facts.Settings)
		if err == nil && stoppedSince(s.facts, now) {
			return errStopped
		}
		return err
	}}
}

func stoppedSince(planned, now *Facts) bool {
	return !slices.EqualFunc(now.Replication, planned.Replication, func(is, was topology.Replication) bool {
		return (is.IO != "No" || was.IO == "No") && (is.SQL != "No" || was.SQL == "No")
	})
}

func awaitReplication() Action {
	return await("replication runs", func(ctx context.Context, s *session) (obstacle, error) {
		now, err := s.Read(ctx, s.facts.Settings)
		if err != nil {
			return obstacle{}, err
		}
		if len(now.Replication) == 0 {
			return obstacle{}, errStopped
		}
		r := now.Replication[0]
		if r.IOErrno != 0 || r.SQLErrno != 0 {
			return obstacle{}, fmt.Errorf("replication does not run: %s%s", r.IOError, r.SQLError)
		}
		return unless(r.Running(), "%s does not replicate from %s (IO: %s, SQL: %s)", s.facts.Name, r.Address(), r.IO, r.SQL), nil
	})
}

// catchUp uses file and position, which every replica has, with or without GTIDs.
func catchUp(source *Facts, connection string) Action {
	what := "it has caught up with " + source.Name
	return Action{waitUntil + what, func(ctx context.Context, s *session) error {
		end, err := s.cluster.ask(ctx, source, source.dialect().BinlogProbe())
		if err != nil {
			return err
		}
		position, _, err := end.Uint("Position")
		if err != nil {
			return err
		}
		query := fmt.Sprintf("SELECT %s(%s, %d, 1, %s) AS events",
			s.facts.term("MASTER_POS_WAIT"), sqlquote.OneLine(end.String("File")), position, sqlquote.OneLine(connection))
		return s.poll(ctx, what, func(ctx context.Context) (obstacle, error) {
			row, err := s.row(ctx, query)
			events, running := row.Value("events")
			if err == nil && !running {
				err = errStopped
			}
			return unless(events != "-1", "%s has not applied the binary log of %s up to %s:%d",
				s.facts.Name, source.Name, end.String("File"), position), err
		})
	}}
}

// verifyGTIDs keeps auto-positioning from applying transactions twice on a MySQL replica that was seeded without its GTIDs.
func verifyGTIDs(source *Facts, r *topology.Replication) Action {
	return Action{"-- verify that it has all GTIDs of " + source.Name, func(ctx context.Context, s *session) error {
		has, err := s.cluster.ask(ctx, source, "SELECT @@global.gtid_executed AS gtids")
		for _, wait := range pastAnonymous(source, r) {
			if err == nil {
				err = wait.run(ctx, s)
			}
		}
		if err != nil {
			return err
		}
		status, err := s.row(ctx, s.facts.dialect().ReplicationStatement())
		if err != nil {
			return err
		}
		row, err := s.row(ctx, "SELECT GTID_SUBTRACT(GTID_SUBTRACT("+sqlquote.OneLine(has.String("gtids"))+", "+
			sqlquote.OneLine(status.String("Retrieved_Gtid_Set"))+"), @@global.gtid_executed) AS missing")
		if missing := row.String("missing"); missing != "" {
			return fmt.Errorf("it has no record of %s and would apply them again; if its data includes them, "+
				"run SET GLOBAL gtid_purged='+%[1]s' there, otherwise rebuild it", missing)
		}
		return err
	}}
}

// adoptPosition does not trust gtid_slave_pos, which a MariaDB replica on file and position never had to keep right.
func adoptPosition(source *Facts) Action {
	text := "-- set gtid_slave_pos to BINLOG_GTID_POS(Relay_Master_Log_File, Exec_Master_Log_Pos) on " + source.Name
	return Action{text, func(ctx context.Context, s *session) error {
		position, err := appliedPosition(ctx, s, source)
		if err != nil {
			return err
		}
		return statement("SET GLOBAL gtid_slave_pos="+sqlquote.OneLine(position)).run(ctx, s)
	}}
}

// verifyBinlogKept is needed because a MariaDB replica with GTIDs discards its relay log when it is restarted.
func verifyBinlogKept(source *Facts) Action {
	return Action{"-- verify that " + source.Name + " still has the binary log that it needs", func(ctx context.Context, s *session) error {
		_, err := appliedPosition(ctx, s, source)
		return err
	}}
}

// appliedPosition has the source translate the file and position that a replica has applied.
func appliedPosition(ctx context.Context, s *session, source *Facts) (string, error) {
	status, err := s.row(ctx, s.facts.dialect().ReplicationStatement())
	if err != nil {
		return "", err
	}
	file, offset := status.String("Relay_Master_Log_File"), status.String("Exec_Master_Log_Pos")
	row, err := s.cluster.ask(ctx, source, "SELECT BINLOG_GTID_POS("+sqlquote.OneLine(file)+", "+sqlquote.OneLine(offset)+") AS pos")
	position, found := row.Value("pos")
	if err == nil && !found {
		err = fmt.Errorf("%s no longer has %s:%s; let the replica apply its relay log first", source.Name, file, offset)
	}
	return position, err
}

// watchViolations counts the warnings of enforce_gtid_consistency=WARN, each of which ON would turn into an error.
func watchViolations(trial time.Duration) Action {
	const count = "SELECT SUM(SUM_ERROR_RAISED) AS n FROM performance_schema.events_errors_summary_global_by_error" +
		" WHERE ERROR_NAME LIKE 'ER%GTID_UNSAFE%'"
	return Action{fmt.Sprintf("-- watch for such statements for %v", trial), func(ctx context.Context, s *session) error {
		before, err := s.row(ctx, count)
		if err != nil {
			return err
		}
		s.report("watching the statements of applications for %v (--gtid-trial)", trial)
		for left := trial; left > 0; left -= time.Second {
			if err := sleep(ctx, min(left, time.Second)); err != nil {
				return err
			}
			now, err := s.row(ctx, count)
			if err != nil {
				return err
			}
			if now.String("n") != before.String("n") {
				return errors.New("applications send statements that would fail with GTIDs; see the server's error log, and change them first")
			}
		}
		return nil
	}}
}
