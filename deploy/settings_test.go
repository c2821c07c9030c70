package deploy

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/config/clientfile"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/discover"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/test/binaries"
)

const role = "ansible/roles/lockstep/"

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(text)
}

func runIn(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	return string(out)
}

func noVariables(string) (string, bool) { return "", false }

// writtenByInit is the output of lockstepctl init --secrets dir for three servers.
func writtenByInit(t *testing.T, dir string) string {
	t.Helper()
	return written(t, dir, nil)
}

func written(t *testing.T, dir string, remote *discover.Remote) string {
	t.Helper()
	o := discover.Options{Name: "main", TLS: config.TLS{Mode: config.TLSPreferred}, ID: discover.NewID(), KeyFile: filepath.Join(dir, "main.key")}
	o.Remote = remote
	_, err := discover.NewKey(o.KeyFile)
	require.NoError(t, err)
	o.Monitor, err = discover.NewAccount(dir, "lockstep")
	require.NoError(t, err)
	o.Replication, err = discover.NewAccount(dir, "lockstep_repl")
	require.NoError(t, err)
	servers := make([]inspect.Server, 3)
	for i := range servers {
		servers[i].Address = fmt.Sprintf("db%d:3306", i+1)
	}
	return discover.Cluster{Servers: servers}.Recommend(o).String()
}

// requireSettingsOfInit requires every key of [cluster.main] that init writes, with the same value unless that depends on the place.
func requireSettingsOfInit(t *testing.T, text string) {
	t.Helper()
	table := func(file string) string {
		_, rest, _ := strings.Cut(file, "[cluster.main]")
		keys, _, _ := strings.Cut(rest, "\n[")
		return keys + "\n"
	}
	local := regexp.MustCompile(`password|cluster_id|cluster_key|salvage_dir|_listen`)
	settings := regexp.MustCompile(`(?m)^(\w+) = .*\n`).FindAllStringSubmatch(table(writtenByInit(t, t.TempDir())), -1)
	require.NotEmpty(t, settings)
	for _, s := range settings {
		if local.MatchString(s[1]) {
			require.Regexp(t, `(?m)^`+strings.TrimSuffix(s[1], "_file")+`(_file)? = `, table(text))
		} else {
			require.Contains(t, table(text), "\n"+s[0])
		}
	}
}

func TestKubernetesHasTheSettingsOfInit(t *testing.T) {
	requireSettingsOfInit(t, readText(t, "kubernetes/base/lockstep.toml"))
}

func TestQuickStartShowsTheSettingsOfInit(t *testing.T) {
	requireSettingsOfInit(t, readText(t, "../docs/start/quickstart.md"))
}

// The reference has a column for what init writes, and shows no other key there.
func TestReferenceShowsTheSettingsOfInit(t *testing.T) {
	written := writtenByInit(t, t.TempDir())
	shown := "[cluster.main]\n"
	keyAndLastCell := regexp.MustCompile("(?m)^\\| `(\\w+)`(?:[^|\n]*\\|){4} `?([^`|\n]+)`? \\|$")
	for _, row := range keyAndLastCell.FindAllStringSubmatch(config.Markdown(), -1) {
		require.Regexp(t, `(?m)^`+row[1]+`(_file)? = `, written)
		shown += row[1] + " = " + row[2] + "\n"
	}
	requireSettingsOfInit(t, shown)
}

func TestComposeHasTheSettingsOfInit(t *testing.T) {
	requireSettingsOfInit(t, readText(t, "compose/lockstep.toml"))
	_, err := config.Load("compose/lockstep.toml", noVariables)
	require.NoError(t, err)
}

// requireProduction loads the files in dir as lockstepd and lockstepctl do.
func requireProduction(t *testing.T, dir string) {
	t.Helper()
	f, err := config.Load(filepath.Join(dir, "lockstep.toml"), noVariables)
	require.NoError(t, err)
	require.NotEmpty(t, f.HTTP.Cert)
	require.Len(t, f.HTTP.Tokens, 2)
	require.Equal(t, ":4006", f.Clusters[0].Ports.Write)
	client, err := clientfile.Find([]string{filepath.Join(dir, "lockstepctl.toml")})
	require.NoError(t, err)
	require.Contains(t, client.Servers, "https://db1"+f.HTTP.Listen)
	require.FileExists(t, client.TokenFile)
	runIn(t, dir, "openssl", "verify", "-CAfile", client.CA, "-verify_hostname", "db1", f.HTTP.Cert)
}

// make test-deploy follows the manual on running hosts.
func TestManualRenewsTheCertificateOfInit(t *testing.T) {
	lacks(t, "openssl")
	dir := t.TempDir()
	remote := &discover.Remote{Shared: filepath.Join(dir, "etc"), Private: dir}
	_, err := remote.Write([]string{"db1"})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(remote.Shared, "lockstep.toml"), []byte(written(t, remote.Shared, remote)), 0o600))
	requireProduction(t, remote.Shared)

	withLockstepctl(t)
	follow := func(page, more string) {
		command := regexp.MustCompile(`(?m)^lockstepctl certificate .*`).FindString(readText(t, "../docs/operate/"+page))
		runIn(t, dir, "sh", "-ec", strings.ReplaceAll(command, "/etc/lockstep", "etc")+more)
	}
	follow("certificates.md", " --dir etc")
	requireProduction(t, remote.Shared)
	requireStrictlyValid(t, dir, "etc/ca.pem", "-verify_hostname", "db3", "etc/cert.pem")
	notes, err := remote.Write([]string{"db1"})
	require.NoError(t, err)
	require.Empty(t, notes)

	follow("topology.md", "")
	requireStrictlyValid(t, dir, "etc/ca.pem", "-verify_hostname", "db4", "cert.pem")
}

func withLockstepctl(t *testing.T) {
	t.Helper()
	t.Setenv("PATH", binaries.Current(t).Dir()+string(os.PathListSeparator)+os.Getenv("PATH"))
}

func requireStrictlyValid(t *testing.T, dir, ca string, args ...string) {
	t.Helper()
	runIn(t, dir, append([]string{"openssl", "verify", "-x509_strict", "-purpose", "sslserver", "-CAfile", ca}, args...)...)
}

// makeSecrets runs the role's script for db1, on a control machine that cannot use the package.
func makeSecrets(t *testing.T, dir, address string) string {
	t.Helper()
	withLockstepctl(t)
	return runIn(t, ".", "sh", role+"files/make-secrets.sh", dir, "db1", address, os.DevNull)
}

// render fills in a template of the role for one host, with the role's defaults. It stands in for Ansible, which make test-deploy runs.
func render(t *testing.T, name string) string {
	t.Helper()
	var defaults struct {
		Settings map[string]any `yaml:"lockstep_recommended_settings"`
	}
	require.NoError(t, yaml.Unmarshal([]byte(readText(t, role+"defaults/main.yml")), &defaults))
	var settings strings.Builder
	for key, value := range defaults.Settings {
		text, err := json.Marshal(value)
		require.NoError(t, err)
		fmt.Fprintf(&settings, "%s = %s\n", key, text)
	}
	text := readText(t, role+"templates/"+name+".j2")
	for _, r := range [][2]string{
		{`\{% for .*lockstep_recommended_settings.*\n.*\n`, settings.String()},
		{`\{% for .*server.settings.*\n.*\n|\{%.*\n|\{\{ lockstep_extra_config }}`, ""},
		{`\{\{.*hash\('sha256'\) }}\nread`, strings.Repeat("1", 64) + "\nread"},
		{`\{\{.*hash\('sha256'\) }}`, strings.Repeat("2", 64)},
		{`\{\{.* to_json }}`, `"db1"`},
		{`\{\{ server.address }}`, "db1:3306"},
		{`\{\{ server.url }}`, "https://db1:8990"},
	} {
		text = regexp.MustCompile(r[0]).ReplaceAllLiteralString(text, r[1])
	}
	require.NotContains(t, text, "{{")
	return text
}

func TestRoleConfigurationLoads(t *testing.T) {
	requireSettingsOfInit(t, render(t, "lockstep.toml"))

	lacks(t, "openssl")
	dir := t.TempDir()
	require.Contains(t, makeSecrets(t, dir, "db1"), "main.key")
	require.Regexp(t, `^[0-9a-f]{28}Aa1-\n$`, readText(t, filepath.Join(dir, "lockstep.password")))
	require.Empty(t, makeSecrets(t, dir, "db1"), "a second run creates nothing")
	runIn(t, dir, "sh", "-ec", "mv db1.pem cert.pem; mv db1.key key.pem")
	for _, name := range []string{"lockstep.toml", "lockstepctl.toml", "tokens"} {
		text := strings.ReplaceAll(render(t, name), "/etc/lockstep", dir)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	requireProduction(t, dir)
}

func TestRoleCertificateFollowsTheInventory(t *testing.T) {
	lacks(t, "openssl")
	dir := t.TempDir()
	for _, x := range [][2]string{{"-verify_ip", "192.0.2.1"}, {"-verify_ip", "2001:db8::1"}, {"-verify_hostname", "db1.example.com"}} {
		require.Contains(t, makeSecrets(t, dir, x[1]), "db1.pem")
		requireStrictlyValid(t, dir, "ca.pem", x[0], x[1], "db1.pem")
		require.Empty(t, makeSecrets(t, dir, x[1]))
	}

	runIn(t, dir, "sh", "-ec", `openssl req -new -key db1.key -subj /CN=db1.example.com |
		openssl x509 -req -days 30 -CA ca.pem -CAkey ca.key -set_serial 1 -out db1.pem`)
	require.Contains(t, makeSecrets(t, dir, "db1.example.com"), "db1.pem", "it expires soon")

	require.NoError(t, os.WriteFile(filepath.Join(dir, "db1.pem"), []byte("$ANSIBLE_VAULT;1.1;AES256\n"), 0o600))
	require.Empty(t, makeSecrets(t, dir, "db1.example.com"), "an encrypted certificate is kept")
}

// The role used to make a CA without keyUsage, keys in the SEC 1 format, and certificates without serverAuth.
func TestRoleRenewsItsEarlierCertificates(t *testing.T) {
	lacks(t, "openssl", "dpkg-deb")
	dir := t.TempDir()
	runIn(t, dir, "sh", "-ec", `certificate() {
			name=$1 subject=$2
			printf '%s\n' "$3" subjectKeyIdentifier=hash authorityKeyIdentifier=keyid >extensions
			shift 3
			openssl ecparam -name prime256v1 -genkey -noout -out $name.key
			openssl req -new -key $name.key -subj "/CN=$subject" | openssl x509 -req -extfile extensions -set_serial 7 -out $name.pem "$@"
		}
		certificate ca 'Lockstep CA' basicConstraints=critical,CA:TRUE -days 3650 -signkey ca.key
		certificate db1 lockstepd subjectAltName=DNS:db1 -days 825 -CA ca.pem -CAkey ca.key
		mv db1.key decrypted.key
		echo '$ANSIBLE_VAULT;1.1;AES256' >db1.key
		mkdir -p -m 755 package/DEBIAN package/usr/bin
		printf 'Package: lockstep\nVersion: 1\nArchitecture: all\nMaintainer: test\nDescription: test\n' >package/DEBIAN/control
		cp "$0" package/usr/bin/
		dpkg-deb -Znone --build package lockstep.deb`, binaries.Current(t).Ctl())
	ca := readText(t, filepath.Join(dir, "ca.pem"))

	script := []string{"sh", role + "files/make-secrets.sh", dir, "db1", "db1", filepath.Join(dir, "lockstep.deb")}
	require.Contains(t, runIn(t, ".", script...), "db1.pem")
	require.Empty(t, runIn(t, ".", script...))
	require.Equal(t, ca, readText(t, filepath.Join(dir, "ca.pem")))
	runIn(t, dir, "openssl", "verify", "-CAfile", "ca.pem", "-verify_hostname", "db1", "db1.pem")
	require.Contains(t, readText(t, filepath.Join(dir, "db1.key")), "ANSIBLE_VAULT")
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "db1.pem"), filepath.Join(dir, "decrypted.key"))
	require.NoError(t, err)
	require.Equal(t, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, pair.Leaf.ExtKeyUsage)
}
