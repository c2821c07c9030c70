package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/internal/test/tracetest"
)

// TestTraceOfASwitchover has the daemon send the trace of an operation on real servers.
func TestTraceOfASwitchover(t *testing.T) {
	c := testdb.NewCluster(t, 2, testdb.ClusterOptions{Server: testdb.Options{Operate: true}})
	var mu sync.Mutex
	var names []string
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent, err := tracetest.Sent(r)
		if err != nil || r.Header.Get("Authorization") != "Bearer x" {
			t.Error("request of the exporter", r.Header, err)
		}
		mu.Lock()
		defer mu.Unlock()
		for _, s := range tracetest.Spans(sent) {
			names = append(names, s.GetName())
		}
	}))
	defer receiver.Close()
	addr := "127.0.0.1:" + strconv.Itoa(testdb.FreePort(t))
	text := strings.Replace(configText(c, "replication_user = \""+testdb.ReplUser+"\"\nreplication_password = \""+testdb.ReplPassword+"\"\nkeep_connections = [\""+testdb.RootUser+"\"]"), `listen = ""`, `listen = "`+addr+`"`, 1)
	path := filepath.Join(t.TempDir(), "lockstep.toml")
	require.NoError(t, os.WriteFile(path, []byte("[tracing]\nendpoint = \""+receiver.URL+"/\"\nauthorization = \"Bearer x\"\n"+text), 0o600))
	ctx, cancel := context.WithCancel(t.Context())
	log := &safeBuffer{}
	done := make(chan int, 1)
	go func() { done <- run(ctx, []string{"--config", path}, os.Stdout, log) }()
	suite.Eventually(t, func(t testing.TB) bool {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+addr+"/v1/clusters/main/commands", strings.NewReader(`{"action":"switchover","server":"s2"}`))
		require.NoError(t, err)
		req.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(req)
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusAccepted
	}, time.Minute, 20*time.Millisecond)
	require.Eventually(t, func() bool {
		mu.Lock()
		defer mu.Unlock()
		return slices.Contains(names, "switchover")
	}, time.Minute, 10*time.Millisecond, log)
	require.Subset(t, names, []string{"set read-only", "catch up", "promote"})
	cancel()
	require.Equal(t, 0, <-done)
	require.Contains(t, log.String(), `"event":"operation_traced"`)
}
