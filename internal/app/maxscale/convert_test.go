package maxscale

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/draft"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	oneServer  = "[a]\ntype=server\naddress=a\n"
	oneMonitor = "[m]\ntype=monitor\nmodule=mariadbmon\nservers=a\nuser=u\npassword=hunter2\n"
	minimal    = oneServer + oneMonitor
	galera     = "[g]\ntype=monitor\nmodule=galeramon\n"
)

func noEnv(string) (string, bool) { return "", false }

func sample(t testing.TB) string {
	text, err := os.ReadFile("testdata/maxscale.cnf")
	require.NoError(t, err)
	return string(text)
}

func convertText(t *testing.T, text, secrets string) (draft.File, error) {
	path := filepath.Join(t.TempDir(), "maxscale.cnf")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	return Convert(path, Options{Secrets: secrets, Env: noEnv})
}

// load reads the result back; each environment variable has its own name as its value.
func load(t *testing.T, text, secrets string) (c config.Cluster, notes string) {
	t.Helper()
	file, err := convertText(t, text, secrets)
	require.NoError(t, err)
	require.NotContains(t, file.String(), "hunter")
	f, err := config.Parse("x.toml", []byte(file.String()), func(name string) (string, bool) { return name, true })
	require.NoError(t, err)
	return f.Clusters[0], strings.Join(file.Notes, "\n")
}

func TestConvert(t *testing.T) {
	secrets := t.TempDir()
	c, notes := load(t, sample(t), secrets)
	o, s := c.Operations, c.Servers
	require.Equal(t, "Shop-Monitor", c.Name)
	require.Equal(t, "`hunter2#;$$%(user)s\\", c.Password.Reveal())
	require.Equal(t, c.Password.Reveal(), o.ReplicationPassword)
	require.Equal(t, []string{"maxscale", "other"}, c.TrustedLockUsers)
	require.Equal(t, []time.Duration{time.Second, 2 * time.Second, 20 * time.Second}, []time.Duration{c.Interval, c.Timeout, o.SwitchoverTimeout})
	require.True(t, o.AutoFailover && o.AutoRejoin && o.EnforceReadOnly && o.ReplicationTLS)
	require.False(t, c.Passive || !o.LeaveEvents || o.EnforceWritable)
	require.Zero(t, c.Failcount)
	require.Equal(t, []string{"db-1", "db1.example.com:3307", "required"}, []string{s[0].Name, s[0].Address, s[0].TLS.Mode})
	require.Equal(t, []string{"db2_host:3306", "[2001:db8::2]:3306", "DB2_PASSWORD"}, []string{s[1].Address, s[1].PrivateAddress, s[1].Password.Reveal()})
	require.Equal(t, config.PromotionMustNot, s[2].Promotion)
	require.Equal(t, topology.ReplicationTLS{Cert: "/etc/mysql/it's, a.pem", Key: "/etc/mysql/a.key"}, s[0].ReplicationTLS)
	require.Equal(t, topology.ReplicationTLS{Verify: topology.VerifyOff}, s[2].ReplicationTLS)
	require.Contains(t, notes, "failcount 2 is unsafe")
	dropped := []string{"script", "verify_master_failure", "rank", "MASTER_DELAY in replication_custom_options"}
	for _, key := range dropped {
		require.Contains(t, notes, "] "+key+" was not carried over")
	}
	require.Equal(t, len(dropped), strings.Count(notes, "was not carried over"))
	require.Contains(t, notes, "[Split Service]")

	again, _ := load(t, "\ufeff"+strings.ReplaceAll(sample(t), "\n", " \r\n  "), secrets)
	require.Equal(t, c, again, "saved on Windows and indented")
}

func TestNotes(t *testing.T) {
	for text, want := range map[string]string{
		minimal:                        "set LOCKSTEP_M_PASSWORD, or convert again with --secrets",
		minimal + galera:               "[g] cannot be converted: it monitors a Galera cluster",
		minimal + "monitor_interval=5": "monitor_interval was not carried over: interval is out of range",
		minimal + "auto_failover=safe": "auto_failover=safe became true",
		minimal + "replication_user=r\nreplication_password=" + strings.Repeat("0A", 32): "encrypted with maxpasswd",
	} {
		_, notes := load(t, text, "")
		require.Contains(t, notes, want)
	}
}

func TestQuotesAreRemoved(t *testing.T) {
	for typed, want := range map[string]string{
		`"hunter 2"`: "hunter 2", `'hunter2' # old`: "hunter2", `"hunter #2"`: "hunter #2", `'hunter\'2'`: `hunter\'2`,
		`"hunter2'`: `"hunter2'`, `hunter"2"`: `hunter"2"`, `""`: "", `"` + strings.Repeat("0A", 16) + `"`: "LOCKSTEP_M_PASSWORD",
	} {
		text := strings.NewReplacer("hunter2", typed, "=u", `="u"`, "=a", "='a'", "=monitor", `="monitor"`).Replace(minimal)
		c, _ := load(t, text+`replication_custom_options="MASTER_SSL_CA='/ca'"`, t.TempDir())
		require.Equal(t, []string{"u", want, "a:3306", "/ca"}, []string{c.User, c.Password.Reveal(), c.Servers[0].Address, c.Servers[0].ReplicationTLS.CA})
	}
}

func TestSettingsKeepTheirMeaning(t *testing.T) {
	const proxied = oneServer + "proxy_protocol=on\n"
	for text, want := range map[string]string{
		minimal + "backend_write_timeout=1":                                                      `timeout = "3s"`,
		minimal + "backend_write_timeout=5":                                                      `timeout = "5s"`,
		minimal + "backend_timeout=1s":                                                           `timeout = "1s"`,
		minimal + "promotion_sql_file=up.sql":                                                    `"/etc/maxscale.modules.d/up.sql"`,
		minimal + "promotion_sql_file=/up.sql":                                                   `"/up.sql"`,
		minimal + "demotion_sql_file=$F\n[maxscale]\nsubstitute_variables=1":                     `"${F}"`,
		oneServer + "ssl=1\nssl_ca=ca.pem\n" + oneMonitor + "[maxscale]\nmodule_configdir=/opt":  `tls_ca = "/opt/ca.pem"`,
		proxied + oneMonitor:                                                                     "proxy_protocol = true",
		proxied + "[b]\ntype=server\naddress=b\n" + strings.Replace(oneMonitor, "=a", "=a,b", 1): "[a] proxy_protocol was not carried over",
	} {
		file, err := convertText(t, text, "")
		require.NoError(t, err)
		require.Contains(t, file.String(), want)
	}
}

func TestFailoverWaitsAsLongAsUnderMaxScale(t *testing.T) {
	for text, want := range map[string]struct {
		failcount int
		delay     time.Duration
		note      string
	}{
		"":                                      {5, 10 * time.Second, ""},
		"monitor_interval=10s":                  {5, 50 * time.Second, ""},
		"monitor_interval=1500ms\nfailcount=20": {20, 30 * time.Second, ""},
		"monitor_interval=1500ms":               {0, 7500 * time.Millisecond, "a primary that does not answer gets 6 intervals"},
		"failcount=0":                           {0, 2 * time.Second, "is unsafe"},
		"failcount=150":                         {150, 5 * time.Minute, ""},
		"failcount=151":                         {151, 5 * time.Minute, "replaced sooner than by MaxScale"},
		"failcount=2000000000":                  {1000, 5 * time.Minute, "lowered to 1000"},
	} {
		c, notes := load(t, minimal+text, "")
		require.Equal(t, want.failcount, c.Failcount, text)
		require.Equal(t, want.delay, c.Operations.DeadPrimaryDelay, text)
		require.Equal(t, 2*time.Minute, c.Operations.AutoAckAfter, text)
		if want.note == "" {
			require.NotRegexp(t, "failcount|dead_primary_delay", notes, text)
		}
		require.Contains(t, notes, want.note, text)
	}
}

func BenchmarkLongList(b *testing.B) {
	for _, n := range []int{13_000, 130_000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			names := make([]string, n)
			for i := range names {
				names[i] = "s" + strconv.Itoa(i)
			}
			text := strings.Replace(oneMonitor, "=a", "="+strings.Join(names, ","), 1)
			for b.Loop() {
				sections, err := parse(text)
				require.NoError(b, err)
				_, err = convert(sections, Options{Env: noEnv})
				require.ErrorContains(b, err, "no section [s0]")
			}
		})
	}
}

func TestPassiveBesideMaxScaleWithoutLocks(t *testing.T) {
	c, notes := load(t, minimal+"auto_failover=true\nfailcount=9", "")
	require.True(t, c.Passive)
	require.Equal(t, 9, c.Failcount)
	require.Contains(t, notes, "will NOT fail over yet")
}

func TestRefusals(t *testing.T) {
	for text, want := range map[string]string{
		galera:                              "Galera",
		"":                                  "no section has type=monitor",
		"[m]\ntype=monitor\nmodule=mmmon":   `its module is "mmmon"`,
		oneMonitor:                          "[m] servers: there is no section [a]",
		minimal + oneServer:                 "two sections are named [a]",
		minimal + "password hunter2":        "line 10 is neither",
		minimal + "password=hunter3":        "[m] sets password twice",
		minimal + "auto_rejoin=maybe":       "[m] auto_rejoin: \"maybe\" is not a boolean",
		minimal + "failcount=-1":            "[m] failcount: a whole number is expected",
		minimal + "@include=a":              "no section [a] with type=include",
		oneServer + "port=x\n" + oneMonitor: "[a] address: the port must be a number",
		strings.Repeat("\n", maxLines):      "more than 20000 lines",

		minimal + strings.Replace(oneMonitor, "[m]", "[n]", 1):                                        "[a] is already monitored by [m]",
		strings.Replace(minimal, "address=a", "address=${DB}", 1):                                     "[a] address: the value is a placeholder",
		strings.Replace(minimal, "address=a", "address=$DB", 1):                                       "substitute_variables=true",
		strings.Replace(minimal, "user=u", "user={{ user }}", 1):                                      "[m] user: the value is a placeholder",
		minimal + "replication_custom_options=" + strings.Repeat("a", 5000):                           "more than 4096 bytes",
		minimal + "@include=i\n[n]\n@include=i\n[i]\ntype=include\nx=" + strings.Repeat("a", 600_000): "@include copies more than",
		minimal + "replication_user=r\n  replication_password=hunter2":                                "remove the indentation",
		minimal + "replication_custom_options=MASTER_PASSWORD='hunter2":                               "option 1 is malformed",
		minimal + "failcount=$N\n[maxscale]\nsubstitute_variables=true":                               "variable N is not set",
	} {
		secrets := filepath.Join(t.TempDir(), "secrets")
		_, err := convertText(t, text, secrets)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter")
		require.NoDirExists(t, secrets)
	}
}

func TestDropInDirectoryAndExistingPassword(t *testing.T) {
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("maxscale.cnf.d", 0o700))
	for path, text := range map[string]string{"maxscale.cnf": oneServer, "maxscale.cnf.d/m.cnf": oneMonitor, "m.password": "kept"} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}
	_, err := Convert("maxscale.cnf", Options{Secrets: "."})
	require.ErrorContains(t, err, "m.password already holds another password")
}

func FuzzConvert(f *testing.F) {
	f.Add(sample(f))
	f.Add(minimal + galera)
	f.Fuzz(func(t *testing.T, text string) {
		sections, err := parse(text)
		if err != nil {
			return
		}
		c, err := convert(sections, Options{Env: noEnv})
		if err != nil {
			return
		}
		if _, err := config.Parse("x.toml", []byte(c.file.String()), nil); err != nil {
			require.NotRegexp(t, "not valid|unknown key", err.Error())
		}
	})
}

func TestTLSIsNeverWeakened(t *testing.T) {
	const secure = "[maxscale]\nrequire_secure_transport=true\n"
	for server, want := range map[string]struct{ mode, note string }{
		oneServer:                 {config.TLSPreferred, ""},
		oneServer + "ssl=Allow":   {config.TLSPreferred, ""},
		oneServer + "ssl=disable": {config.TLSDisabled, ""},
		oneServer + "ssl=false":   {config.TLSDisabled, ""},
		oneServer + "ssl=require": {config.TLSRequired, "set replication_tls = true"},

		oneServer + "ssl=require\nssl_verify_peer_host=1":      {config.TLSVerifyIdentity, ""},
		oneServer + "ssl=allow\nssl_verify_peer_certificate=1": {config.TLSVerifyCA, "[a] must now offer TLS"},
		secure + oneServer:                          {config.TLSRequired, ""},
		secure + oneServer + "ssl=disable":          {config.TLSRequired, ""},
		secure + "[a]\ntype=server\nsocket=/a.sock": {config.TLSDisabled, ""},
	} {
		c, notes := load(t, server+"\n"+oneMonitor+"replication_master_ssl=auto", "")
		require.Equal(t, want.mode, c.Servers[0].TLS.Mode, server)
		require.Contains(t, notes, want.note, server)
		require.False(t, c.Operations.ReplicationTLS, server)
	}
	_, err := convertText(t, oneServer+"ssl=verify\n"+oneMonitor, "")
	require.ErrorContains(t, err, "write require, allow or disable")
	_, err = convertText(t, minimal+"replication_master_ssl=allow", "")
	require.ErrorContains(t, err, "write on, off or auto")
}

func TestArbitratorBecomesAWitness(t *testing.T) {
	const b, arbitrator = "[b]\ntype=server\naddress=b\n", "cooperative_monitoring_arbitrator_nodes=b\n"
	text := b + strings.Replace(minimal, "servers=a", "servers=a,b", 1) + arbitrator
	c, notes := load(t, text+"servers_no_promotion=b", "")
	require.Equal(t, []bool{false, true}, []bool{c.Servers[0].Witness, c.Servers[1].Witness})
	require.Contains(t, notes, "[b] is an arbitrator")

	_, err := convertText(t, b+minimal+arbitrator, "")
	require.ErrorContains(t, err, "[b] is not in servers")
	_, err = convertText(t, text+"servers_no_cooperative_monitoring_locks=b", "")
	require.ErrorContains(t, err, "[b] is also in")
}

func TestVerificationWithoutACAHasANote(t *testing.T) {
	for settings, want := range map[string]bool{
		"ssl=1\nssl_verify_peer_certificate=1": true, "ssl=1\nssl_verify_peer_host=1": true,
		"ssl=1": false, "ssl=0\nssl_verify_peer_host=1": false, "ssl=1\nssl_verify_peer_host=1\nssl_ca_cert=/ca.pem": false,
	} {
		file, err := convertText(t, oneServer+settings+"\n"+oneMonitor, "")
		require.NoError(t, err)
		require.Equal(t, want, strings.Contains(file.String(), "[a] has no ssl_ca"), settings)
	}
}
