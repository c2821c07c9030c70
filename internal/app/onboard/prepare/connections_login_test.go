package prepare

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
)

// adopted has replicas at 10.0.0.2 and 10.0.0.3 that log in as "old", and prepare runs at 10.1.0.1.
func adopted() *scene {
	c := stock()
	c.s[0].Readers = map[string][]accounts.Peer{}
	for i := range c.s {
		s, host := &c.s[i], fmt.Sprint("10.0.0.", i+1)
		s.Here.IPs, s.Own.IPs, s.PrivateAddress = []string{"10.1.0.1"}, []string{host}, host+":3306"
		if i > 0 {
			s.Replication[0].User, s.Replication[0].UsesGTID = "old", true
			c.s[0].Readers["old"] = append(c.s[0].Readers["old"], s.Own)
		}
	}
	return c
}

func (c *scene) accountHosts(hosts ...string) *scene {
	c.options.AccountHosts, c.options.AddHosts = hosts, true
	return c
}

func (c *scene) existing(user string, a Account) *scene {
	for i := range c.s {
		c.s[i].Accounts[user] = a
	}
	return c
}

func userAt(hosts ...string) accounts.User { return accounts.User{Hosts: hosts} }

func (c *scene) limited(flaws accounts.Flaw) *scene {
	user := accounts.User{Hosts: []string{"10.0.%"}, Flaws: map[string]accounts.Flaw{"10.0.%": flaws}}
	return c.existing("repl", Account{User: user, Refusal: errDenied})
}

func (c *scene) anonymous(host string) {
	for user, a := range c.s[0].Accounts {
		a.Anonymous = []string{host}
		c.s[0].Accounts[user] = a
	}
}

func (c *scene) configureS3At(host string) {
	c.s[2].PrivateAddress, c.s[2].Own.IPs = host+":3307", []string{host}
}

func TestLogins(t *testing.T) {
	const changed = "MASTER_USER='repl'"
	for name, test := range map[string]struct {
		change     func(*scene)
		has, lacks string // patterns for the notes and steps, or the refusal
	}{
		"one at a time": {func(*scene) {}, "s2> [^\n]*" + changed + ".*s2> START.*s3> STOP.*" + changed + ".*master_enabled=ON", "untried"},
		"MariaDB keeps the heartbeat": {func(c *scene) { c.on118(0).needsTLS() },
			"MASTER_SSL=1, MASTER_HEARTBEAT_PERIOD=0.25.*" + changed + "[^;]*HEARTBEAT_PERIOD=0.25", "untried"},
		"in use": {func(c *scene) { c.s[1].Replication[0].User, c.s[2].Replication[0].User = "repl", "repl" }, ".", changed},
		"after TLS, with the relay log applied": {func(c *scene) { c.needsTLS() },
			"s3> [^\n]*MASTER_SSL=1.*s2> -- wait until 2 semi.*s2> -- wait until it has applied its relay log.*s2> [^\n]*" + changed,
			"untried"},
		"it acknowledges by then": {func(c *scene) { c.acknowledgedByS2() },
			"s2> [^\n]*" + changed + ".*s3> -- wait until 2 semi.*s3> -- wait until it has applied.*" + changed, "untried"},
		"only acknowledger": {func(c *scene) { c.acknowledgedByS2().s[2].Maintenance = true },
			"s2 keeps replicating.*commits would wait", changed},
		"a pair": {func(c *scene) { c.needsTLS().pair() }, "s2> -- wait until it has applied.*" + changed, "untried|until 2 semi"},
		"MySQL tries first": {func(c *scene) { c.mySQL("8.4.0").s[0].Readers = nil; c.accountHosts("10.%") },
			"s2> -- try.*IO_THREAD USER='repl'.*s2> [^\n]*SOURCE_USER='repl'", "untried"},

		"misses the monitor": {func(c *scene) { c.accountHosts("10.0.%") }, "^a monitor.*10.1.0.1.*--account-host", ">"},
		"misses a replica":   {func(c *scene) { c.accountHosts("10.1.%", "10.0.0.2") }, "^s3 could not.*10.0.0.3.*--account-host", ">"},
		"behind NAT": {func(c *scene) { c.accountHosts("10.1.%", "10.0.0.2").configureS3At("10.5.0.3") },
			"^s3 could not.*10.0.0.3", ">"},
		"behind NAT, beside another reader": {
			func(c *scene) {
				c.accountHosts("10.1.%", "10.0.0.2").configureS3At("10.5.0.3")
				c.s[0].Readers["old"] = append(c.s[0].Readers["old"], c.s[0].Here)
			},
			"s3 keeps replicating.*s2> [^\n]*" + changed, "s3> [^\n]*" + changed},
		"one address, two origins": {func(c *scene) { c.accountHosts("10.1.%", "10.0.0.2").configureS3At("10.0.0.2") },
			"^s2 or s3 could not", ">"},
		"anonymous account": {func(c *scene) { c.accountHosts("10.%").anonymous("10.0.0.3") }, "^s3 could not.*anonymous", ">"},
		"in use without its grant": {func(c *scene) { c.limited(accounts.NoPrivilege).s[1].Replication[0].User = "repl" },
			"^s2 could not.*GRANT REPLICATION SLAVE", ">"},
		"limited to the servers": {func(c *scene) { c.limited(0) }, changed, "CREATE USER 'repl'"},
		"defect":                 {func(c *scene) { c.limited(accounts.Locked) }, "^s2 could not.*is locked", ">"},
		"doubt":                  {func(c *scene) { c.limited(accounts.Expired) }, "could not be undone.*expired", changed},
		"requires TLS":           {func(c *scene) { c.limited(accounts.NeedsTLS) }, "^s2 could not.*requires TLS", ">"},
		"gets TLS":               {func(c *scene) { c.limited(accounts.NeedsTLS).needsTLS() }, changed, "untried"},

		"corrected": {
			func(c *scene) {
				wrong := Account{User: userAt("10.9.%"), Refusal: errDenied}
				c.existing("mon", wrong).existing("repl", wrong).accountHosts("10.%", "10.9.%", "10.9.1.%")
			},
			"s1> CREATE USER 'mon'@'10.%'.*s1> CREATE USER 'repl'@'10.%'.*" + changed, `'10\.9\.|DROP`},
		"corrected for the replicas": {
			func(c *scene) {
				c.existing("repl", Account{User: userAt("10.1.%"), Host: "10.1.%"}).accountHosts("10.1.%", "10.0.%")
			},
			"s2> CREATE USER 'repl'@'10.0.%' .*" + changed, "CREATE USER [^;]*'repl'@'10.1"},
		"copied before the correction": {
			func(c *scene) {
				c.limited(0).accountHosts("10.%").s[0].Accounts["repl"] = Account{User: userAt("10.%", "10.0.%"), Host: "10.%"}
				c.s[1].Replication[0].User, c.s[2].Replication[0].User = "repl", "repl"
			},
			"s2> CREATE USER 'repl'@'10.%'", "s1> CREATE USER 'repl'"},
		"corrected for the primary": {
			func(c *scene) {
				c.existing("repl", Account{User: userAt("10.0.0.2", "10.0.0.3", "10.1.%"), Host: "10.1.%"}).accountHosts("10.%")
			},
			"s2> CREATE USER 'repl'@'10.%'.*s3> CREATE USER 'repl'@'10.%'", "DROP"},
		"corrected for the primary, while in use": {
			func(c *scene) {
				c.existing("repl", Account{User: userAt("10.0.0.2", "10.0.0.3"), Refusal: errDenied}).accountHosts("10.1.%", "10.0.0.1")
				c.s[1].Replication[0].User, c.s[2].Replication[0].User = "repl", "repl"
			},
			"s2> CREATE USER 'repl'@'10.0.0.1'", changed},
		"the default widens nothing": {func(c *scene) { c.existing("repl", Account{User: userAt("10.1.%"), Host: "10.1.%"}) },
			"^s2 could not.*--account-host", ">"},
		"an account in use is not widened": {
			func(c *scene) {
				c.limited(0).accountHosts("10.%")
				c.s[1].Replication[0].User, c.s[2].Replication[0].User = "repl", "repl"
			},
			"not verified", "CREATE USER 'repl'"},
	} {
		t.Run(name, func(t *testing.T) {
			c := adopted()
			test.change(c)
			plan, err := NewPlan(c.cfg, c.s, c.options)
			text := strings.Join(plan.Notes, "\n")
			if err != nil {
				text = err.Error()
			}
			for _, step := range plan.Steps {
				for _, action := range step.Actions {
					text += fmt.Sprintf("\n%s> %s", step.Server, action)
				}
			}
			require.Regexp(t, "(?s)"+test.has, text)
			require.NotRegexp(t, "hunter|"+test.lacks, text)
		})
	}
}
