package sqldriver

import (
	"database/sql"
	"encoding/json"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

func fileWith(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

// protectedDaemon has no primary, and tells that only to the token "secret".
func protectedDaemon(t *testing.T) (url, caFile string) {
	t.Helper()
	daemon := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		_ = json.NewEncoder(w).Encode(view.View{Cluster: "main", Tick: 1, Reason: "the daemon's answer"})
	}))
	daemon.Config.ErrorLog = log.New(io.Discard, "", 0)
	daemon.StartTLS()
	t.Cleanup(daemon.Close)
	return daemon.URL, fileWith(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: daemon.Certificate().Raw})))
}

func TestDaemonWithCAAndToken(t *testing.T) {
	url, ca := protectedDaemon(t)
	trusting := "&lockstepCA=" + ca
	for parameters, want := range map[string]string{
		trusting + "&lockstepTokenFile=" + fileWith(t, "secret\n"):              "the daemon's answer",
		trusting + "&lockstepTokenFile=" + fileWith(t, "\ufeffsecret \r\n\r\n"): "the daemon's answer",
		trusting + "&lockstepToken=secret":                                      "the daemon's answer",
		trusting:                                                                "401 Unauthorized",
		"&lockstepToken=secret":                                                 "set lockstepCA",
	} {
		err := openDB(t, "app@/shop?lockstepHold=0&lockstepURL="+url+parameters).PingContext(t.Context())
		require.ErrorIs(t, err, routing.ErrNoPrimary)
		require.ErrorContains(t, err, want)
	}
}

func TestBadAccessFiles(t *testing.T) {
	for parameters, want := range map[string]string{
		"https://a&lockstepTokenFile=hunter2":                                   "lockstepTokenFile: no such file",
		"https://a&lockstepTokenFile=" + fileWith(t, "read monitoring hunter2"): "the file has 3 words",
		"https://a&lockstepTokenFile=" + fileWith(t, "\n"):                      "the file has 0 words",
		"https://a&lockstepTokenFile=a&lockstepToken=hunter2":                   "remove one",
		"https://a&lockstepCA=hunter2":                                          "lockstepCA: no such file",
		"https://a&lockstepCA=" + fileWith(t, "hunter2"):                        "no PEM certificate",
		"https://a,http://b&lockstepCA=ca.pem":                                  "write https://",
	} {
		_, err := sql.Open("lockstep", "app@/shop?lockstepURL="+parameters)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hunter2")
	}
}
