package main

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
)

// useClientFile returns a function that writes private files into the directory of lockstepctl.toml.
func useClientFile(t *testing.T) func(name, text string) string {
	t.Helper()
	dir := t.TempDir()
	t.Setenv(apiclient.ServerEnv, "")
	t.Setenv(apiclient.TokenEnv, "")
	clientFiles = []string{filepath.Join(dir, "missing.toml"), filepath.Join(dir, "lockstepctl.toml")}
	t.Cleanup(func() { clientFiles = nil })
	return func(name, text string) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
}

func TestClientFile(t *testing.T) {
	const token = "0123456789abcdef0123"
	write := useClientFile(t)
	auth := api.NewAuth([]api.Token{{Name: "anna", Role: api.RoleRead, Digest: sha256.Sum256([]byte(token))}}, false)
	m, err := monitor.New(monitor.Config{Cluster: "main", User: "x", Servers: []monitor.ServerConfig{{Name: "s1", Address: "127.0.0.1:1"}}})
	require.NoError(t, err)
	listed := httptest.NewTLSServer(api.Handler(func() []*monitor.Monitor { return []*monitor.Monitor{m} }, api.WithAuth(auth)))
	defer listed.Close()
	write("ca.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: listed.Certificate().Raw})))
	write("token", token)
	write("lockstepctl.toml", fmt.Sprintf("servers = ['https://127.0.0.1:1', %q]\nca = 'ca.pem'\ntoken_file = 'token'\n", listed.URL))

	for _, flags := range [][]string{nil, {"--server", listed.URL + "/"}} {
		r := ctl(t, append([]string{"list", "servers"}, flags...)...)
		require.Equal(t, exitOK, r.code, r.stderr)
		require.Contains(t, r.stdout, "s1")
	}

	var sent atomic.Value
	other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { sent.Store(r.Header.Get("Authorization")) }))
	defer other.Close()
	ctl(t, "list", "servers", "--server", other.URL)
	require.NotNil(t, sent.Load())
	require.Empty(t, sent.Load(), "a daemon that the file does not list is asked without the token")

	require.Contains(t, ctl(t, "list", "servers", "--server", strings.Replace(listed.URL, "https", "http", 1)).stderr, "uses TLS")

	const wrong = "wrong-token-012345678"
	require.Contains(t, ctl(t, "list", "servers", "--server", listed.URL, "--token-file", write("wrong", wrong)).stderr, "the token is not known")
	t.Setenv(apiclient.TokenEnv, wrong)
	require.Contains(t, ctl(t, "list", "servers", "--server", listed.URL).stderr, "the token is not known")
}

func TestBadClientFile(t *testing.T) {
	write := useClientFile(t)
	const servers = "servers = ['https://127.0.0.1:1']\n"
	for text, want := range map[string]string{
		"":                                  "list every lockstepd",
		"servers = 'https://127.0.0.1:1'":   "a list of URLs",
		servers + "token = 'hunter2'":       `the key "token" is not known`,
		servers + "token_file = hunter2":    ":2: token_file: this is not valid TOML",
		servers + "ca = hunter2":            "put text and durations in quotes",
		servers + "hunter2==":               ":2: this is not valid TOML",
		servers + "ca = “ca.pem”":           "typographic quotes",
		"```toml\n" + servers:               "remove the lines of backticks",
		"a=" + strings.Repeat("{a=", 50):    "nested more than 12 levels",
		strings.Repeat("a", 300) + "=1":     "more than 256 bytes",
		servers + "ca = 'missing.pem'":      "missing.pem",
		"servers = ['ftp://127.0.0.1:1/x']": "is not a URL",
	} {
		path := write("lockstepctl.toml", text)
		r := ctl(t, "list", "servers")
		require.Equal(t, exitUsage, r.code, text)
		require.Contains(t, r.stderr, want)
		require.Contains(t, r.stderr, path)
		require.NotContains(t, r.stderr, "hunter")
	}
	require.NoError(t, os.Chmod(write("lockstepctl.toml", servers), 0o666))
	require.Contains(t, ctl(t, "list", "servers").stderr, "chmod o-w")
}
