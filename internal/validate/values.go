package validate

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/internal/util/syntax"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Range bounds a duration. A zero Max stands for no limit.
type Range struct {
	Key      string
	Min, Max time.Duration
	value    func(*Cluster) time.Duration
}

// Ranges are those of all durations that have one.
var Ranges = []Range{
	{"interval", 100 * time.Millisecond, 10 * time.Minute, func(c *Cluster) time.Duration { return c.Interval }},
	{"timeout", 100 * time.Millisecond, 5 * time.Minute, func(c *Cluster) time.Duration { return c.Timeout }},
	{"wait_timeout_floor", time.Second, 8 * time.Hour, func(c *Cluster) time.Duration { return c.WaitTimeoutFloor }},
	{"dead_primary_delay", 0, 5 * time.Minute, func(c *Cluster) time.Duration { return c.Policy.DeadPrimaryDelay }},
	{"silent_primary_delay", 0, 5 * time.Minute, func(c *Cluster) time.Duration { return c.Policy.SilentPrimaryDelay }},
	{"failover_timeout", time.Second, 0, func(c *Cluster) time.Duration { return c.Policy.FailoverTimeout }},
	{"switchover_timeout", time.Second, 0, func(c *Cluster) time.Duration { return c.Policy.SwitchoverTimeout }},
	{"rebuild_timeout", time.Minute, 0, func(c *Cluster) time.Duration { return c.Policy.RebuildTimeout }},
	{"auto_ack_after", 0, 0, func(c *Cluster) time.Duration { return c.Policy.AutoAckAfter }},
	{"max_catch_up", 0, 0, func(c *Cluster) time.Duration { return c.Policy.MaxCatchUp }},
	{"heal_interval", 10 * time.Minute, 0, func(c *Cluster) time.Duration { return c.Policy.HealInterval }},
}

// The values of keys that have a fixed set. The first is the default.
var (
	RelayLogs       = []string{string(operation.RelayLogWait), string(operation.RelayLogAbort), string(operation.RelayLogProceed)}
	NoAcknowledgers = []string{string(operation.NoAcknowledgerWait), string(operation.NoAcknowledgerAsync)}
)

// SettingNames are what may_differ can name.
var SettingNames = slices.Concat([]string{operation.AllMayDiffer}, topology.UnlikeNames(),
	[]string{evidence.FiltersMayDiffer, mysql.AccountSetting})

const (
	// MaxFreeDisk is the highest min_free_disk, in percent.
	MaxFreeDisk = 90
	// minKeyLength keeps an account that can read a signed row from guessing the key.
	minKeyLength = 16
	// maxTLSOption is the longest file name that CHANGE MASTER stores.
	maxTLSOption = 511
)

// identifierPattern allows what SQL takes for a name even without quotes.
var identifierPattern = regexp.MustCompile(`^[A-Za-z0-9_$]{1,64}$`)

// Schema checks the name of a database, which may be empty.
func Schema(s string) (string, *syntax.Error) {
	if s != "" && !identifierPattern.MatchString(s) {
		return "", &syntax.Error{Text: "invalid database name", Remedy: "use 1 to 64 letters, digits, _ and $"}
	}
	return s, nil
}

// Table checks database.table.
func Table(s string) (string, *syntax.Error) {
	schema, table, _ := strings.Cut(s, ".")
	if !identifierPattern.MatchString(schema) || !identifierPattern.MatchString(table) {
		return "", &syntax.Error{Text: "database.table is expected",
			Remedy: `for example "lockstep.probe", each part with 1 to 64 letters, digits, _ and $`}
	}
	return s, nil
}

// TLSOption refuses control characters, because a server stores these options one per line.
func TLSOption(s string) (string, *syntax.Error) {
	if len(s) > maxTLSOption || strings.ContainsFunc(s, unicode.IsControl) {
		return "", &syntax.Error{Text: "CHANGE MASTER cannot store this value", Remedy: "use at most 511 bytes and no control characters"}
	}
	return s, nil
}

// text applies a check to a value that is set.
func (k *checker) text(server int, severity Severity, key, value string, check func(string) (string, *syntax.Error)) {
	if _, err := check(value); err != nil && value != "" {
		k.addAt(server, severity, key, err.Text, err.Remedy)
	}
}

// values checks the settings one by one.
func (k *checker) values() {
	if k.Quorum != election.MajorityOfAll && k.Quorum != election.MajorityOfRunning && k.Quorum != election.None {
		k.add(Doubtful, "quorum", "invalid value", "use election.MajorityOfAll, election.MajorityOfRunning or election.None")
	}
	if k.Flavor != topology.FlavorUnknown && k.Flavor != topology.MariaDB && k.Flavor != topology.MySQL {
		k.add(Doubtful, "flavor", "invalid value, which no server matches", "use topology.MariaDB, topology.MySQL or the zero value")
	}
	k.identity()
	k.text(NoServer, Doubtful, "monitor_name", k.MonitorName, syntax.Label)
	for _, r := range Ranges {
		k.duration(r)
	}
	p := &k.Policy
	k.choice("relay_log", string(p.RelayLog), RelayLogs)
	k.choice("no_acknowledger", string(p.NoAcknowledger), NoAcknowledgers)
	k.text(NoServer, Doubtful, "write_probe", p.WriteProbe, Table)
	if k.hasState() {
		k.text(NoServer, Doubtful, "state_schema", p.StateSchema, Schema)
	}
	if p.MinFreeDisk < 0 || p.MinFreeDisk > MaxFreeDisk {
		k.add(Doubtful, "min_free_disk", "out of range", fmt.Sprintf("between 0 and %d percent", MaxFreeDisk))
	}
	for _, name := range p.MayDiffer {
		if !slices.Contains(SettingNames, name) {
			k.add(Doubtful, "may_differ", fmt.Sprintf("the setting %q is not compared", name), "see docs/reference/configuration.md")
		}
	}
}

func (k *checker) identity() {
	k.text(NoServer, Unusable, "cluster_id", k.ID, syntax.Name)
	if k.Key != "" {
		k.found = append(k.found, Key(k.ID != "", k.Key)...)
	}
}

// Key checks a cluster_key that is set.
func Key(hasID bool, key string) []Finding {
	var k checker
	switch {
	case !hasID:
		k.add(Unusable, "cluster_key", "a key needs cluster_id",
			"copy cluster_id from another monitor, or run lockstepctl secure without the key")
	case len(key) < minKeyLength:
		k.add(Doubtful, "cluster_key", fmt.Sprintf("the key has fewer than %d characters", minKeyLength),
			"generate one with openssl rand -hex 32")
	}
	return k.found
}

func (k *checker) duration(r Range) {
	d := r.value(&k.Cluster)
	if d == 0 || d >= r.Min && (r.Max == 0 || d <= r.Max) {
		return
	}
	remedy := "at least " + human.Duration(r.Min)
	if r.Max > 0 {
		remedy = "between " + human.Duration(r.Min) + " and " + human.Duration(r.Max)
	}
	if d > 0 && d < time.Millisecond {
		remedy += "; a number without a unit counts nanoseconds"
	}
	k.add(Doubtful, r.Key, d.String()+" is out of range", remedy)
}

func (k *checker) choice(key, value string, choices []string) {
	if value != "" && !slices.Contains(choices, value) {
		k.add(Doubtful, key, fmt.Sprintf("invalid value %q, so the monitor uses %q", value, choices[0]),
			"the values are "+strings.Join(choices, ", "))
	}
}
