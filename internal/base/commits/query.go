package commits

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/dialect/rowparse"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Status is what a primary says about its commits.
type Status struct {
	// Lossless is true if the settings make every commit wait for a replica's acknowledgement, however long that takes.
	// FellBack is true if the server has stopped waiting, whatever they say.
	Lossless, FellBack bool
	// Alone is true if MySQL has too few semi-sync replicas. A shutdown would confirm a commit without any delay.
	Alone bool
	// Acknowledged, Unacknowledged and Waiting are Rpl_semi_sync_master_yes_tx, _no_tx and _wait_sessions.
	// A restart, FLUSH STATUS and RESET MASTER reset the first two.
	Acknowledged, Unacknowledged, Waiting uint64
	Uptime                                uint64
	// CountsKills is false if the server may count a killed wait as acknowledged, as older releases do.
	CountsKills bool
	// Logged is gtid_binlog_pos, or gtid_executed and gtid_owned, read after the counters.
	Logged gtid.Position
}

// No statement needs a privilege, or the lock on the binary log that waiting commits hold.
// These counters are global in either scope, but SHOW GLOBAL STATUS would visit every connection.
const (
	counters = "SHOW SESSION STATUS WHERE Variable_name IN ('Uptime', " +
		"'%[1]syes_tx', '%[1]sno_tx', '%[1]swait_sessions', '%[1]sstatus', '%[1]sclients', " +
		"'%[2]syes_tx', '%[2]sno_tx', '%[2]swait_sessions', '%[2]sstatus', '%[2]sclients')"
	versionOnly = "SELECT @@version AS version"
	settings    = versionOnly + ", @@%[1]senabled AS enabled, @@%[1]stimeout AS timeout, @@%[1]swait_point AS wait_point, " +
		"@@%[1]swait_no_%[2]s AS wait_no_replica, "
	mariadbSettings = settings + "@@gtid_binlog_pos AS logged"
	// A commit moves from the first set to the second.
	mysqlSettings = settings + "@@%[1]swait_for_%[2]s_count AS needed, @@GLOBAL.gtid_owned AS owned, @@GLOBAL.gtid_executed AS logged"

	oldPrefix, newPrefix = "Rpl_semi_sync_master_", "Rpl_semi_sync_source_"
)

var (
	errOtherSettings = errors.New("the server's semi-sync plugin has changed")
	errNoResult      = errors.New("the server has sent no result")
)

// Ask runs statements in their order. With an error, it returns the results of those that have succeeded.
type Ask func(ctx context.Context, statements ...string) ([]sqlrows.Table, error)

// Query reads the Status of one server. It remembers which statement suits that server.
type Query struct {
	version string
	// settings is the statement for the flavor and the plugin of the last answer, or empty.
	settings string
}

// Read calls ask once, and again if the server turns out to need another statement.
func (q *Query) Read(ctx context.Context, ask Ask) (s Status, err error) {
	for range 2 {
		tables, failure := ask(ctx, fmt.Sprintf(counters, oldPrefix, newPrefix), cmp.Or(q.settings, versionOnly))
		if s, err = q.parse(tables, failure); !errors.Is(err, errOtherSettings) {
			break
		}
	}
	return s, err
}

// parse returns errOtherSettings if the second statement did not suit the server, and notes the right one.
func (q *Query) parse(tables []sqlrows.Table, failure error) (s Status, err error) {
	if len(tables) == 0 {
		return s, cmp.Or(failure, errNoResult)
	}
	status, semiSync, prefix := map[string]string{}, topology.SemiSync{Known: true}, oldPrefix
	for _, row := range tables[0].Rows {
		if len(row) == 2 && row[0] != nil && row[1] != nil {
			status[*row[0]] = *row[1]
		}
	}
	if _, semiSync.NewNames = status[newPrefix+"status"]; semiSync.NewNames {
		prefix = newPrefix
	}
	if s.Uptime, err = strconv.ParseUint(status["Uptime"], 10, 64); err != nil || status[prefix+"status"] == "" {
		q.settings = ""
		return s, err // without the plugin, nothing waits
	}
	var clients uint64
	for name, to := range map[string]*uint64{
		"yes_tx": &s.Acknowledged, "no_tx": &s.Unacknowledged, "wait_sessions": &s.Waiting, "clients": &clients,
	} {
		if *to, err = strconv.ParseUint(status[prefix+name], 10, 64); err != nil {
			return s, fmt.Errorf("%s%s: %w", prefix, name, err)
		}
	}
	if len(tables) > 1 {
		q.version = tables[1].Row(0).String("version")
	}
	version, flavor := topology.ParseVersion(q.version)
	wanted := mariadbSettings
	if flavor == topology.MySQL {
		wanted = mysqlSettings
	}
	if wanted = fmt.Sprintf(wanted, semiSync.Prefix(), semiSync.ReplicaWord()); q.version != "" && wanted != q.settings {
		q.settings = wanted
		return s, errOtherSettings
	}
	if len(tables) < 2 {
		*q = Query{} // another flavor may have taken the address
		return s, cmp.Or(failure, errNoResult)
	}
	p := rowparse.Parser{Row: tables[1].Row(0)}
	semiSync.PrimaryOn, semiSync.WaitNoReplica = p.Flag("enabled") == topology.Yes, p.Flag("wait_no_replica") == topology.Yes
	semiSync.WaitPoint = p.NotNull("wait_point")
	semiSync.Timeout = time.Duration(min(p.Number("timeout"), 1<<40)) * time.Millisecond // LEAST of MariaDB 10.5 takes the maximum for -1
	s.Lossless, s.FellBack = semiSync.Weakness() == "", status[prefix+"status"] == "OFF"
	if flavor != topology.MySQL {
		s.CountsKills, s.Logged = acks.CountsKills(version), p.Position("logged")
		return s, p.Err
	}
	committing, err := gtid.ParseOwned(p.Row.String("owned"))
	s.CountsKills, s.Alone, s.Logged = true, clients < p.Number("needed"), gtid.PositionOfSet(p.Set("logged").Union(committing))
	return s, errors.Join(err, p.Err)
}
