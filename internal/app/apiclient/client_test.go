package apiclient

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/config/clientfile"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestLocalURL(t *testing.T) {
	for want, h := range map[string]config.HTTP{
		"":                       {},
		"http://127.0.0.1:9000":  {Listen: "0.0.0.0:9000"},
		"http://[::1]:9000":      {Listen: "[::1]:9000"},
		"https://127.0.0.1:9000": {Listen: ":9000", Cert: "cert.pem"},
	} {
		require.Equal(t, want, localURL(h))
	}
}

func TestDifference(t *testing.T) {
	v := monitor.View{Cluster: "main", ClusterID: "a", Servers: []monitor.ServerView{
		{Address: "db1:3306", Replication: []monitor.ReplicationView{{Source: "production:3306"}}},
		{Address: "db2:3306", Source: "db1", Replication: []monitor.ReplicationView{{Source: "inner1:3306"}}},
	}}
	for _, c := range []struct {
		name, id, address, private string
		same                       bool
	}{
		{"main", "a", "DB2:3306", "", true},
		{"main", "", "db1:3306", "", true},
		{"main", "a", "tunnel:3306", "inner1:3306", true},
		{"main", "b", "db1:3306", "", false},
		{"main", "a", "staging:3306", "", false},
		{"main", "", "production:3306", "", false},
		{"shop", "a", "db1:3306", "", false},
	} {
		cluster := config.Cluster{Name: c.name, ID: c.id, Servers: []config.Server{{Address: c.address, PrivateAddress: c.private}}}
		require.Equal(t, c.same, difference(&config.File{Clusters: []config.Cluster{cluster}}, v) == "", c)
	}
}

func TestTokenFileWithBOM(t *testing.T) {
	path := filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(path, []byte("\ufefftoken\r\n\r\n"), 0o600))
	token, err := Access{TokenFile: path}.token()
	require.NoError(t, err)
	require.Equal(t, "token", token)
}

func TestLoginStaysOffAnUnencryptedNetwork(t *testing.T) {
	want := monitor.Command{Action: monitor.ActRebuild, Server: "s3", Login: &operation.Login{User: "dba", Password: "hush"}}
	for base, safe := range map[string]bool{"http://db.invalid": false, "https://db.invalid": true, "http://[::1]:8990": true} {
		err := (&Client{base: base}).checkPrivate(want)
		require.Equal(t, safe, err == nil, base)
	}
}

func TestRollingUsesTheClientFileOnlyForItsDaemons(t *testing.T) {
	f := clientfile.File{Servers: []string{"https://db1:8990", "https://db2:8990"}}
	require.True(t, listsPeersOf(f, "https://127.0.0.1:8990"))
	for _, local := range []string{"https://127.0.0.1:8992", "http://127.0.0.1:8990", ""} {
		require.False(t, listsPeersOf(f, local), local)
	}
}
