package integration

import (
	"database/sql"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	onboard "github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/base/accounts/passwordhash"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// TestHostPatternsAsTheServerMatchesThem compares each verdict with a real login.
func TestHostPatternsAsTheServerMatchesThem(t *testing.T) {
	suite.Extended(t)
	t.Parallel()
	for name, options := range map[string]testdb.Options{
		"MariaDB":             {ExtraArgs: []string{"--skip-name-resolve=ON"}},
		"MariaDB, with names": {ExtraArgs: []string{"--skip-name-resolve=OFF"}},
		"MySQL":               {Version: testdb.MySQL, ExtraArgs: []string{"--skip-name-resolve=ON"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := testdb.New(t, options)
			var server topology.Server
			server.Version, server.Flavor = topology.ParseVersion(s.MustQuery(t, "SELECT VERSION()"))
			s.MustExec(t, "CREATE USER reader", "GRANT SELECT ON mysql.* TO reader")
			conn, err := onboard.Open(t.Context(), onboard.Login{Address: s.Addr(), User: "reader"})
			require.NoError(t, err)
			defer conn.Close()
			read := func(user string) accounts.User {
				query, _ := accounts.UserQueries(server.Flavor, user)
				rows, err := conn.Query(t.Context(), query)
				require.NoError(t, err)
				return accounts.ParseUser(rows, &server, user, "secret", passwordhash.Match)
			}
			for clause, want := range map[string]accounts.Flaw{
				"ACCOUNT LOCK": accounts.Locked, "IDENTIFIED BY 'other'": accounts.OtherPassword, "REQUIRE NONE": 0,
				"REQUIRE SSL": accounts.NeedsTLS, "REQUIRE X509": accounts.NeedsTLS | accounts.NeedsCertificate,
				"PASSWORD EXPIRE": accounts.Expired, "PASSWORD EXPIRE INTERVAL 9 DAY": 0, "PASSWORD EXPIRE NEVER": 0,
				"WITH MAX_USER_CONNECTIONS 2": accounts.ConnectionLimit,
			} {
				s.MustExec(t, "CREATE USER flawed IDENTIFIED BY 'secret'", "ALTER USER flawed "+clause)
				require.Equal(t, want|accounts.NoPrivilege, read("flawed").Flaws["%"], clause)
				s.MustExec(t, "DROP USER flawed")
			}
			for i, pattern := range []string{
				"127.0.0.1", "127.0.0.2", "127.%", "127.0.0._", "127.0.0.__", "localhost", "local%", "%.example.com", "::1",
				"127.0.0.0/255.255.255.0", "127.0.1.0/255.255.255.0", "127.0.0.1/255.255.255.0", "127.0.0.0/8", "10.0.0.0/8",
				"127.0.0.5/24", "0.0.0.0/0", "0.0.0.0/0.0.0.0",
			} {
				cfg := mysql.NewConfig()
				cfg.User, cfg.Passwd, cfg.Net, cfg.Addr = fmt.Sprint("u", i), "secret", "tcp", s.Addr()
				s.MustExec(t, fmt.Sprintf("CREATE USER %s@'%s' IDENTIFIED BY 'secret'", cfg.User, pattern),
					fmt.Sprintf("GRANT REPLICATION SLAVE ON *.* TO %s@'%s'", cfg.User, pattern))
				connector, err := mysql.NewConnector(cfg)
				require.NoError(t, err)
				db := sql.OpenDB(connector)
				err = db.PingContext(t.Context())
				require.NoError(t, db.Close())
				from, _, _ := net.SplitHostPort(s.Addr())
				v := read(cfg.User).Judge(accounts.Peer{IPs: []string{from}}, false)
				require.Equal(t, topology.TriOf(err == nil), v.Works, "%s: %v", pattern, err)
			}
		})
	}
}

// TestReplicationAccountForOtherHosts: the cluster is not ready and refuses a switchover, but survives a crash.
func TestReplicationAccountForOtherHosts(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		create := func(s *testdb.Server, host string) {
			account := "limited@'" + host + "'"
			s.MustExec(t, "CREATE USER "+account+" IDENTIFIED BY 'right'", "GRANT REPLICATION SLAVE ON *.* TO "+account)
		}
		create(c.Primary(), "192.0.2.1")
		require.NoError(t, c.WaitSync(t.Context()))
		m := start(t, configOf(c, slower, func(cfg *monitor.Config) {
			cfg.Policy.ReplicationUser, cfg.Policy.ReplicationPassword = "limited", "right"
		}))
		// The answer of s1 is enough for the fault. The switchover and the failover need the checks of the replicas too.
		checked := func(v monitor.View) bool {
			return !strings.Contains(fmt.Sprint(v.Readiness.Blockers), readiness.CodeNotChecked)
		}
		isNamed := hasRemedy("replication_host", "s1", "'limited'@'127.0.0.1'")
		v := until(t, m, time.Minute, "the host is named", allOf(settled, checked, isNamed))
		require.Contains(t, fmt.Sprint(v.Readiness.Blockers), "replication_host")
		refusedAs(t, m, to("s2"), "replication_host")

		require.NoError(t, c.Primary().Kill())
		until(t, m, time.Minute, "the failover", otherThan("s1"))
		v = until(t, m, time.Minute, "the other replica follows", func(v monitor.View) bool {
			return replicates("s2", "s3")(v) || replicates("s3", "s2")(v)
		})
		successor := c.Servers[1]
		if replicates("s2", "s3")(v) {
			successor = c.Servers[2]
		}
		create(successor, "127.0.0.1") // its commit needs the acknowledgement
		until(t, m, time.Minute, "the fault ends", func(v monitor.View) bool { return faultText(v, "replication_host") == "" })
	})
}

// TestReplicationAccountWithAnotherPasswordForOneHost: the replicas are connected, but their next login would be refused.
func TestReplicationAccountWithAnotherPasswordForOneHost(t *testing.T) {
	onBothFlavors(t, func(t *testing.T, c *testdb.Cluster) {
		cfg := configOf(c, slower)
		account := cfg.Policy.ReplicationUser + "@'127.0.0.1'"
		c.Primary().MustExec(t, "CREATE USER "+account+" IDENTIFIED BY 'other'", "GRANT REPLICATION SLAVE ON *.* TO "+account)
		require.NoError(t, c.WaitSync(t.Context()))
		m := start(t, cfg)
		v := until(t, m, time.Minute, "the account is named", hasRemedy("replication_host", "s1", "@'127.0.0.1' the configured"))
		require.Contains(t, fmt.Sprint(v.Readiness.Blockers), "replication_host")

		c.Primary().MustExec(t, "ALTER USER "+account+" IDENTIFIED BY '"+cfg.Policy.ReplicationPassword+"'")
		until(t, m, time.Minute, "the fault ends", func(v monitor.View) bool { return faultText(v, "replication_host") == "" })
	})
}
