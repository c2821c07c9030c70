package queries

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// nameRange is one name of testdata/server-names.md. A zero version is no bound.
type nameRange struct {
	name         string
	from, before topology.Version
}

func (r nameRange) includes(v topology.Version) bool {
	atLeast := func(b topology.Version) bool { return v.AtLeast(b.Major, b.Minor, b.Patch) }
	return atLeast(r.from) && (r.before.Major == 0 || !atLeast(r.before))
}

func readNames(t *testing.T, heading string) (names []nameRange) {
	t.Helper()
	page, err := os.ReadFile("testdata/server-names.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, row := range regexp.MustCompile("(?m)^\\| `(.*)` \\| *([\\d.]*) *\\| *([\\d.]*) *\\|$").FindAllStringSubmatch(section, -1) {
		from, _ := topology.ParseVersion(row[2])
		before, _ := topology.ParseVersion(row[3])
		for name := range strings.SplitSeq(row[1], "`, `") {
			names = append(names, nameRange{name, from, before})
		}
	}
	require.NotEmpty(t, names)
	return names
}

// dialectText calls every method of the dialect that only renders statements or grants.
func dialectText(d dialect.Dialect) string {
	var text strings.Builder
	source := dialect.Source{Address: "db1:3306", User: "repl", Password: "secret"}
	demoted := source
	demoted.Demote = true
	for _, s := range []dialect.Source{source, demoted} {
		statement, _, _ := d.ChangeSource(s)
		fmt.Fprintln(&text, statement)
	}
	fmt.Fprintln(&text, d.OperateGrants(true), accounts.FlashbackGrants(d))
	for method := range reflect.TypeFor[dialect.Dialect]().Methods() {
		if strings.HasPrefix(method.Name, "Parse") || method.Name == "Transactions" || method.Name == "Wording" {
			continue
		}
		var args []reflect.Value
		for in := range method.Type.Ins() {
			args = append(args, reflect.Zero(in))
		}
		if method.Type.IsVariadic() {
			args = args[:len(args)-1]
		}
		fmt.Fprintln(&text, reflect.ValueOf(d).MethodByName(method.Name).Call(args)[0])
	}
	return text.String()
}

// prepareText is the steps and drop-ins for three servers with plain replication.
func prepareText(t *testing.T, server topology.Server) string {
	t.Helper()
	cfg := config.Cluster{Operations: config.Operations{ReplicationUser: "repl", ReplicationPassword: "secret", StateSchema: "lockstep"}}
	facts := make([]prepare.Facts, 3)
	for i := range facts {
		s, name := &facts[i], fmt.Sprint("s", i+1)
		cfg.Servers = append(cfg.Servers, config.Server{Name: name, User: "monitor", Password: "secret"})
		s.Server.Server = server
		s.Name, s.Address, s.ServerID, s.GTIDMode = name, name+":3306", uint64(i+1), "OFF"
		s.Evidence, s.EverSeen, s.ReadOnly, s.LogBin, s.LogReplicaWrites = topology.Answered, true, topology.No, topology.Yes, topology.Yes
		absent := prepare.Account{Refusal: errors.New("access denied")}
		s.Variables, s.Accounts = map[string]string{"replica_parallel_workers": "4"}, map[string]prepare.Account{"monitor": absent, "repl": absent}
		if i > 0 {
			s.Replication = []topology.Replication{{Host: "s1", Port: 3306, SourceServerID: 1, IO: "Yes", SQL: "Yes"}}
		}
	}
	plan, err := prepare.NewPlan(cfg, facts, prepare.Options{AccountHosts: []string{"%"}})
	require.NoError(t, err)
	text, err := json.Marshal(prepare.Plan{Steps: plan.Steps, DropIns: plan.DropIns})
	require.NoError(t, err)
	return strings.ReplaceAll(string(text), `\n`, "\n")
}

// alias matches the name of a result column, which the server need not know.
var alias = regexp.MustCompile(` AS \w+`)

// versioned matches a comment that MySQL 8.0 executes from the given patch level on.
var versioned = regexp.MustCompile(`/\*!800(\d\d) .*?\*/`)

// executed removes the comments that a version skips.
func executed(text string, v topology.Version) string {
	return versioned.ReplaceAllStringFunc(text, func(comment string) string {
		if patch, _ := strconv.Atoi(versioned.FindStringSubmatch(comment)[1]); !v.AtLeast(8, 0, patch) {
			return ""
		}
		return comment
	})
}

func TestNamesAreUsedOnlyWhereTheyExist(t *testing.T) {
	for heading, versions := range map[string][]string{
		"MySQL":   {"8.0.16", "8.0.21", "8.0.22", "8.0.23", "8.0.25", "8.0.26", "8.0.27", "8.1.0", "8.2.0", "8.3.0", "8.4.0", "9.7.0"},
		"MariaDB": {"10.5.2", "10.5.8", "10.5.9", "10.9.8", "10.10.0", "11.4.0", "12.0.0"},
	} {
		names, used := readNames(t, heading), map[string]bool{}
		for _, version := range versions {
			var s topology.Server
			s.Version, s.Flavor = topology.ParseVersion(version + "-" + heading)
			text := alias.ReplaceAllString(dialectText(dialect.Of(s))+prepareText(t, s), "")
			text = executed(text, s.Version)
			for _, r := range names {
				if regexp.MustCompile(`\b` + regexp.QuoteMeta(r.name) + `\b`).MatchString(text) {
					used[r.name] = true
					require.True(t, r.includes(s.Version), "%s %s lacks %s", heading, version, r.name)
				}
			}
		}
		for _, r := range names {
			require.True(t, used[r.name], "no version of %s uses %s", heading, r.name)
		}
	}
}

func TestFlashbackMayLockRowsOnEarlyMySQL(t *testing.T) {
	for version, needed := range map[string]bool{"8.0.21": true, "8.0.22": false} {
		var s topology.Server
		s.Version, s.Flavor = topology.ParseVersion(version)
		require.Equal(t, needed, strings.Contains(fmt.Sprint(accounts.FlashbackGrants(dialect.Of(s))), "LOCK TABLES"), version)
	}
}
