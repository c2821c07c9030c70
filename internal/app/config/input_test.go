package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/topology"
)

// withFile parses a configuration beside a file named "file".
func withFile(t *testing.T, text, content string) *File {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "file"), []byte(content), 0o600))
	f, err := Parse(filepath.Join(dir, "F"), []byte(text), environment("ECHOED", "hunter2\n"))
	require.NoError(t, err)
	return f
}

// asUTF16 encodes ASCII text as Windows PowerShell saves it.
func asUTF16(text string) string {
	return "\xff\xfe" + strings.Join(strings.Split(text, ""), "\x00") + "\x00"
}

func TestFilesAsSaved(t *testing.T) {
	for name, save := range map[string]func(string) string{
		"BOM":         func(s string) string { return "\ufeff" + s },
		"blank lines": func(s string) string { return "\n" + s + "\r\n \r\n\n" },
		"UTF-16":      func(s string) string { return asUTF16(s + "\r\n") },
	} {
		t.Run(name, func(t *testing.T) {
			f := withFile(t, save(server("password_file = 'file'")), save("pa$$ word"))
			require.Equal(t, "pa$$ word", f.Clusters[0].Servers[0].Password.Reveal())
			f = withFile(t, "http.token_file = 'file'"+valid, save("Operate deploy "+goodToken+" # CI"))
			require.Equal(t, RoleOperate, f.HTTP.Tokens[0].Role)
			f = withFile(t, in("promotion_sql_file = 'file'"), save("UPDATE t SET v = 9\n  WHERE id = 1;"))
			require.Equal(t, []string{"UPDATE t SET v = 9\nWHERE id = 1"}, f.Clusters[0].Operations.PromotionSQL)
		})
	}
}

func TestSurprisingPasswordsArePointedOut(t *testing.T) {
	for _, tc := range []struct{ line, password, warning string }{
		{"password = 'hunter$$2'", "hunter$2", "$$ is read as one $"},
		{"password_env = 'ECHOED'", "hunter2\n", "contains a line break"},
		{"password_file = 'file'", "hunter2 ", "ends with white space"},
	} {
		f := withFile(t, server(tc.line), "hunter2 \n")
		require.Equal(t, tc.password, f.Clusters[0].Servers[0].Password.Reveal())
		require.ErrorContains(t, Problems(f.Warnings), tc.warning)
		require.NotContains(t, Problems(f.Warnings).Error(), "hunter")
	}
}

func TestEnumSpellings(t *testing.T) {
	f := withFile(t, "log_level='WARN'"+in("quorum='Majority-Of-Running'", "tls='VERIFY_CA'", "may_differ=['SQL-mode']")+
		"promotion='must-not'\n[[hook]]\nname='h'\nurl='http://h'\nevents=['Primary-Lost']", "")
	c := f.Clusters[0]
	require.Equal(t, []string{"warn", "majority_of_running", "verify-ca", "sql_mode", "must_not", "primary_lost"},
		[]string{f.LogLevel, c.Quorum, c.TLS.Mode, c.Operations.MayDiffer[0], c.Servers[2].Promotion, f.Hooks[0].Events[0]})
}

func TestDurationSpellings(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"2 s": 2 * time.Second, "1d": 24 * time.Hour, "1.5 Days": 36 * time.Hour, "1h 30min": 90 * time.Minute, " 500MS ": time.Second / 2,
		"": 0, "1 000 ms": 0, "1,5s": 0, "1h 30": 0, "1 month": 0, "-1d": 0, "999999d": 0,
	} {
		got, f := readDuration(text)
		require.Equal(t, want, got, text)
		require.Equal(t, want == 0, f != nil, text)
	}
}

func TestOtherProgramsAreRecognised(t *testing.T) {
	for text, want := range map[string]string{
		"[MaxScale]\nthreads=4":               "a MaxScale configuration: convert it with lockstepctl init --maxscale",
		"[db 1]\ntype = server":               "a MaxScale configuration",
		"{\n \"MySQLTopologyUser\": \"u\"\n}": "an orchestrator configuration",
		"[mariadbd]\nlog-bin":                 "a MariaDB or MySQL option file",
		in("monitor_interval = '2s'"):         "this is MaxScale's name; use interval",
		in("monitor_interval=2000ms"):         "this is MaxScale's name; use interval",
		in("RecoveryPeriodBlockSeconds = 60"): "this is orchestrator's name; use failover_block",
		server("port = 3306"):                 `use address = "host:port"`,
		in("auto-failover = true"):            `write "auto_failover"`,
		in("interval = “2s”"):                 "typographic quotes",
	} {
		_, err := Parse("F", []byte(text), nil)
		require.ErrorContains(t, err, want)
	}
}

func TestReplicationTLS(t *testing.T) {
	const pair = "replication_tls_cert='/c'\nreplication_tls_key='/k'"
	c := withFile(t, in(pair, "replication_tls_verify=true")+"replication_tls_cert='/c3'\nreplication_tls_verify=false", "").Clusters[0]
	require.True(t, c.Operations.ReplicationTLS)
	require.False(t, withFile(t, in(), "").Clusters[0].Operations.LeaveReplicationTLS)
	require.True(t, withFile(t, in("replication_tls=false"), "").Clusters[0].Operations.LeaveReplicationTLS)
	require.Equal(t, topology.ReplicationTLS{Cert: "/c", Key: "/k", Verify: topology.VerifyOn}, c.Servers[0].ReplicationTLS)
	require.Equal(t, topology.ReplicationTLS{Cert: "/c3", Key: "/k", Verify: topology.VerifyOff}, c.Servers[2].ReplicationTLS)
	require.False(t, withFile(t, in("replication_tls_verify=false"), "").Clusters[0].Operations.ReplicationTLS)
	for keys, want := range map[string]string{
		pair + "\nreplication_tls=false": "require TLS", "replication_tls_key='/k'": "set both", `replication_tls_ca="a\nb"`: "no control characters",
	} {
		_, err := Parse("F", []byte(in(keys)), nil)
		require.ErrorContains(t, err, want)
	}
}

func TestMountedSecretRemedy(t *testing.T) {
	const path = "/run/secrets/password"
	for host, want := range map[string]string{"": `uid: "0" and mode: 0400`, "kubernetes": "defaultMode: 0440"} {
		t.Setenv("KUBERNETES_SERVICE_HOST", host)
		_, remedy := rights{mode: 0o444, known: true}.problem(path, process{groups: []int{0}, platform: platformOf(path)})
		require.Contains(t, remedy, want)
	}
}

// FuzzValues covers the parsers of single values and lines.
func FuzzValues(f *testing.F) {
	for _, s := range []string{"1d 2.5 h", "[::1]:3306", "unix:/a", "a$$${B}", "read a " + goodToken, "read a sha256:00"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if d, f := readDuration(text); f == nil {
			again, _ := readDuration(Duration(d).String())
			require.Equal(t, d, again)
		}
		if address, f := checkAddress(text); f == nil {
			require.Contains(t, address, ":")
		}
		if token, f := parseToken(text); f == nil {
			require.Contains(t, []string{RoleRead, RoleOperate}, token.Role)
		}
		literal, _ := new(reader).expand(strings.ReplaceAll(text, "$", "$$"))
		require.Equal(t, text, literal)
	})
}

func TestCommandsInheritNoSecret(t *testing.T) {
	for _, name := range []string{"BY_KEY", "BY_REFERENCE", "NO_SECRET"} {
		t.Setenv(name, "same")
	}
	text := in("replication_user='${NO_SECRET}'", "replication_password_env='BY_KEY'") + "[etcd]\nendpoints=['http://127.0.0.1:1']\nuser='u'\npassword='x${BY_REFERENCE}'"
	_, err := Parse("F", []byte(text), os.LookupEnv)
	require.NoError(t, err)
	require.Contains(t, redact.Environ(), "NO_SECRET=same")
	require.NotContains(t, redact.Environ(), "BY_KEY=same")
	require.NotContains(t, redact.Environ(), "BY_REFERENCE=same")
}
