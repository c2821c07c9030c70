package discover

import (
	"crypto/sha256"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/config/clientfile"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
)

var remoteHosts = []string{"db1", "192.0.2.2", "2001:db8::3"}

func serversAt(addresses ...string) []inspect.Server {
	servers := make([]inspect.Server, len(addresses))
	for i, address := range addresses {
		servers[i].Address = address
	}
	return servers
}

// writtenRemote returns directories in which init --remote has run once.
func writtenRemote(t *testing.T) Remote {
	t.Helper()
	dir := t.TempDir()
	r := Remote{Shared: filepath.Join(dir, "etc"), Private: filepath.Join(dir, "private")}
	notes, err := r.Write(remoteHosts)
	require.NoError(t, err)
	require.Empty(t, notes)
	return r
}

// filesIn returns the files' contents by their names, and requires that only the owner has access to them.
func filesIn(t *testing.T, dirs ...string) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, dir := range dirs {
		entries, err := os.ReadDir(dir)
		require.NoError(t, err)
		for _, e := range entries {
			info, err := e.Info()
			require.NoError(t, err)
			require.Equal(t, os.FileMode(0o600), info.Mode(), e.Name())
			text, err := os.ReadFile(filepath.Join(dir, e.Name()))
			require.NoError(t, err)
			files[e.Name()] = strings.TrimSpace(string(text))
		}
	}
	return files
}

func TestRemoteKeepsPrivateFilesFromTheHosts(t *testing.T) {
	r := writtenRemote(t)
	shared, private := filesIn(t, r.Shared), filesIn(t, r.Private)
	require.Equal(t, []string{"ca.pem", "cert.pem", "key.pem", "lockstepctl.toml", "operate.token", "tokens"},
		slices.Sorted(maps.Keys(shared)))
	require.Equal(t, []string{"ca.key", "read.token"}, slices.Sorted(maps.Keys(private)))
	for _, text := range shared {
		require.NotContains(t, text, private["ca.key"])
		require.NotContains(t, text, private["read.token"])
	}
}

func TestRemoteFilesWorkInAnotherDirectory(t *testing.T) {
	r := writtenRemote(t)
	account, err := NewAccount(r.Shared, "lockstep")
	require.NoError(t, err)
	cluster := Cluster{Servers: serversAt("db1:3306")}
	file := cluster.Recommend(Options{Name: "main", Monitor: account, Replication: account, Remote: &r})
	file.SaveIn(r.Shared)
	moved := r.Shared + "-moved"
	require.NoError(t, os.Rename(r.Shared, moved))

	f, err := config.Parse(filepath.Join(moved, "lockstep.toml"), []byte(file.String()), os.LookupEnv)
	require.NoError(t, err)
	require.Equal(t, []string{":4006", ":4008", ":8990"}, []string{f.Clusters[0].Ports.Write, f.Clusters[0].Ports.Read, f.HTTP.Listen})
	require.Equal(t, filepath.Join(moved, "cert.pem"), f.HTTP.Cert)
	files := filesIn(t, moved, r.Private)
	require.Equal(t, []config.Token{
		{Role: config.RoleOperate, Name: "admin", Digest: sha256.Sum256([]byte(files["operate.token"]))},
		{Role: config.RoleRead, Name: "monitoring", Digest: sha256.Sum256([]byte(files["read.token"]))},
	}, f.HTTP.Tokens)

	path := filepath.Join(moved, "lockstepctl.toml")
	client, err := clientfile.Find([]string{path})
	require.NoError(t, err)
	require.Equal(t, clientfile.File{
		Path: path, Servers: []string{"https://db1:8990", "https://192.0.2.2:8990", "https://[2001:db8::3]:8990"},
		TokenFile: filepath.Join(moved, "operate.token"), CA: filepath.Join(moved, "ca.pem"),
	}, client)
}

func TestRemoteCertificateNamesOnlyTheHosts(t *testing.T) {
	cert, err := writtenRemote(t).verifiedCertificate()
	require.NoError(t, err)
	for _, host := range remoteHosts {
		require.NoError(t, cert.VerifyHostname(host))
	}
	require.Error(t, cert.VerifyHostname("db4"))
	require.False(t, cert.IsCA, "every host has its key")
	require.Equal(t, 825*24*time.Hour, cert.NotAfter.Sub(cert.NotBefore)+time.Second)
}

// Whichever files an interrupted run or an operator has left, the next run changes none of them.
func TestRemoteOverwritesNothing(t *testing.T) {
	for _, tc := range []struct{ removed, restored, refusal string }{
		{},
		{removed: "ca.key read.token"}, // moved to a safe place
		{removed: "cert.pem", restored: "cert.pem"},
		{removed: "cert.pem key.pem", restored: "cert.pem key.pem"},
		{removed: "tokens lockstepctl.toml", restored: "tokens lockstepctl.toml"},
		{
			removed:  "ca.pem cert.pem key.pem lockstepctl.toml operate.token tokens",
			restored: "ca.pem cert.pem key.pem lockstepctl.toml operate.token tokens",
		},
		{removed: "operate.token", refusal: "operate.token is missing; restore it"},
		{removed: "ca.key cert.pem", refusal: "restore the key of"},
		{removed: "key.pem", refusal: "remove cert.pem to get a new certificate"},
		{removed: "ca.pem", refusal: "remove cert.pem to get a new certificate"},
	} {
		t.Run(tc.removed, func(t *testing.T) {
			r := writtenRemote(t)
			for name := range strings.FieldsSeq(tc.removed) {
				require.True(t, os.Remove(r.shared(name)) == nil || os.Remove(r.private(name)) == nil, name)
			}
			before := filesIn(t, r.Shared, r.Private)
			notes, err := r.Write(remoteHosts)
			if tc.refusal == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tc.refusal)
			}
			require.Empty(t, notes)
			after := filesIn(t, r.Shared, r.Private)
			for name := range strings.FieldsSeq(tc.restored) {
				require.Contains(t, after, name)
				delete(after, name)
			}
			require.Equal(t, before, after)
		})
	}
}

func TestRemoteNamesKeptFilesThatLackAHost(t *testing.T) {
	notes, err := writtenRemote(t).Write([]string{"db1", "db4"})
	require.NoError(t, err)
	require.Len(t, notes, 2)
	require.Contains(t, notes[0], "cert.pem was kept, and is not valid for db4.")
	require.Contains(t, notes[1], "lockstepctl.toml was kept, and does not list https://db4:8990.")
}

func TestRemoteUsesTheOperatorsCertificate(t *testing.T) {
	r := Remote{Shared: t.TempDir(), Private: t.TempDir()}
	ca := testcert.Issue(t, nil, "company CA", 1, time.Now().AddDate(1, 0, 0))
	testcert.WriteBundle(t, r.shared("ca.pem"), ca)
	testcert.Issue(t, ca, "monitor", 2, ca.NotAfter).Write(t, r.Shared)
	notes, err := r.Write([]string{"127.0.0.1"})
	require.NoError(t, err)
	require.Len(t, notes, 1)
	require.Contains(t, notes[0], "Other hosts cannot reach a monitor at 127.0.0.1.")
	require.NoFileExists(t, r.private("ca.key"))
}

func TestRemoteRefusesAKeyThatDoesNotFit(t *testing.T) {
	r := writtenRemote(t)
	require.NoError(t, os.Remove(r.shared("cert.pem")))
	r.Private = writtenRemote(t).Private
	_, err := r.Write(remoteHosts)
	require.ErrorContains(t, err, "restore the key of")

	r = Remote{Shared: t.TempDir(), Private: t.TempDir()}
	require.NoError(t, os.WriteFile(r.private("ca.key"), []byte("hunter2"), 0o600))
	_, err = r.Write(remoteHosts)
	require.ErrorContains(t, err, "move it away")
	require.NotContains(t, err.Error(), "hunter2")
}

func TestRemotePrivateDirectoryIsOutside(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "etc"), 0o700))
	require.NoError(t, os.Symlink("etc", filepath.Join(dir, "link")))
	for private, outside := range map[string]bool{
		".": true, "etc2": true, "etc": false, "etc/new/ca": false, "link": false, "link/new": false,
	} {
		err := Remote{Shared: filepath.Join(dir, "etc"), Private: filepath.Join(dir, private)}.Check()
		require.Equal(t, outside, err == nil, private)
	}
	require.NoError(t, os.WriteFile(filepath.Join(dir, "etc", "ca.key"), nil, 0o600))
	require.ErrorContains(t, Remote{Shared: filepath.Join(dir, "etc"), Private: dir}.Check(), "ca.key would be copied to the hosts")
}

func TestHostsAreDistinct(t *testing.T) {
	c := Cluster{
		Servers:     serversAt("db1:3306", "db1:3307", "[2001:db8::3]:3306"),
		Unreachable: []Unreachable{{Address: "db4:3306"}, {ServerID: 5}},
	}
	require.Equal(t, []string{"db1", "2001:db8::3", "db4"}, c.Hosts())
}
