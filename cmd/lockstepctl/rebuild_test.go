package main

import (
	"crypto/tls"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func TestRebuildAsksForALogin(t *testing.T) {
	s := newStub(t, 0, nil)
	s.reply = func(cmd monitor.Command) (int, any) {
		if cmd.Login == nil {
			return http.StatusConflict, api.Problem{Error: "refused", Refusals: []operation.Refusal{{Code: "no_rebuild_method",
				Remedy: "log in"}}}
		}
		return http.StatusAccepted, monitor.Reply{ID: "op-1"}
	}
	const rebuild = "rebuild s3 --no-defaults --wait=false"
	require.Contains(t, s.ctl(t, rebuild+" --yes").stderr, "log in")

	want := monitor.Command{Action: monitor.ActRebuild, Server: "s3", Login: &operation.Login{User: "dba", Password: "hush"}}
	for args, typed := range map[string]string{"": "dba\nhush\ny\n", " -u dba -phush": "y\n"} {
		r := s.ask(t, rebuild+args, iotest.OneByteReader(strings.NewReader(typed)))
		require.Equal(t, exitOK, r.code, r.stderr)
		require.Equal(t, want, s.sent()[len(s.sent())-1])
		require.NotContains(t, r.stdout+r.stderr, "hush")
	}
}

func TestClientOptionsOfTheDumpScript(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	other, _ := testcert.Write(t, t.TempDir(), 1)
	for options, accepted := range map[string]bool{
		"": true, "--ssl_ca " + ca: true, "--ssl-ca=" + other: false, "--ssl-verify-server-cert --ssl-ca=" + ca: false,
	} {
		cfg, optional, err := parseClientOptions(strings.Fields(options)).tls()
		require.NoError(t, err)
		require.Equal(t, options == "", optional, options)
		cfg.ServerName = "another.invalid"
		conn, err := (&tls.Dialer{Config: cfg}).DialContext(t.Context(), "tcp", server.Listener.Addr().String())
		if require.Equal(t, accepted, err == nil, options); accepted {
			require.NoError(t, conn.Close())
		}
	}
	require.Equal(t, []string{"compress", "p"}, parseClientOptions([]string{"--compress", "-phush", "--skip-ssl"}).ignored)
}
