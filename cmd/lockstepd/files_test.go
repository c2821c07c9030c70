package main

import (
	"context"
	"crypto/tls"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testcert"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const (
	tokenA = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
	tokenB = "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
)

// TestFiles replaces the token file and the certificate of a daemon that runs. What
// is wrong with them is said, and changes nothing; no lock moves.
func TestFiles(t *testing.T) {
	c := testdb.NewCluster(t, 1, testdb.ClusterOptions{})
	dir := t.TempDir()
	cert, key := testcert.Write(t, dir, 2)
	tokens := filepath.Join(dir, "tokens")
	write := func(path, text string) {
		t.Helper()
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}
	write(tokens, "read anna "+tokenA+"\n")
	addr := "127.0.0.1:" + strconv.Itoa(testdb.FreePort(t))
	path := filepath.Join(dir, "lockstep.toml")
	write(path, strings.Replace(configText(c, ""), `listen = ""`,
		"listen = \""+addr+"\"\ntls_cert = \""+cert+"\"\ntls_key = \""+key+"\"\ntoken_file = \""+tokens+"\"", 1))

	ctx, cancel := context.WithCancel(t.Context())
	log, done := &safeBuffer{}, make(chan int, 1)
	go func() { done <- run(ctx, []string{"--config", path}, os.Stdout, log) }()
	defer func() {
		cancel()
		require.Equal(t, exitOK, <-done, log.String())
		for _, secret := range []string{tokenA, tokenB, testdb.MonitorPassword} {
			require.NotContains(t, log.String(), secret)
		}
	}()
	// ask returns the status for a token and the serial number of the certificate; -1
	// for no answer.
	ask := func(t testing.TB, token string) (status int, serial int64) {
		transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+addr+"/v1/clusters/main", nil)
		require.NoError(t, err)
		req.Header.Set("Authorization", "Bearer "+token)
		resp, err := transport.RoundTrip(req)
		if err != nil {
			return -1, -1
		}
		require.NoError(t, resp.Body.Close())
		return resp.StatusCode, resp.TLS.PeerCertificates[0].SerialNumber.Int64()
	}
	answers := func(token string, want int) {
		t.Helper()
		suite.Eventually(t, func(t testing.TB) bool {
			got, _ := ask(t, token)
			return got == want
		}, time.Minute, 10*time.Millisecond, log.String())
	}
	hangUp := func(event string) {
		t.Helper()
		before := strings.Count(log.String(), event)
		require.NoError(t, syscall.Kill(os.Getpid(), syscall.SIGHUP))
		require.Eventually(t, func() bool { return strings.Count(log.String(), event) > before }, time.Minute, 10*time.Millisecond, log.String())
	}
	holder := func(t testing.TB) string {
		return c.Servers[0].MustQuery(t, "SELECT IFNULL(IS_USED_LOCK('maxscale_mariadbmonitor_master'),'')")
	}
	answers(tokenA, http.StatusOK)
	suite.Eventually(t, func(t testing.TB) bool { return holder(t) != "" }, time.Minute, 10*time.Millisecond)
	first := holder(t)

	write(tokens, "read bert "+tokenB+"\n")
	answers(tokenA, http.StatusOK)
	hangUp(`"event":"reloaded"`)
	answers(tokenB, http.StatusOK)
	answers(tokenA, http.StatusUnauthorized)

	for _, bad := range []string{"", "operate anna short\n", "admin anna " + tokenA + "\n"} {
		write(tokens, bad)
		hangUp(`"event":"reload_failed"`)
	}
	require.Contains(t, log.String(), "http.token_file")
	write(tokens, "read bert "+tokenB+"\n")
	require.NoError(t, os.Chmod(tokens, 0o644))
	hangUp(`"event":"reload_failed"`)
	require.NoError(t, os.Remove(tokens))
	hangUp(`"event":"reload_failed"`)
	answers(tokenB, http.StatusOK)
	answers(tokenA, http.StatusUnauthorized)

	// shows waits for a certificate. The files are looked at once a second.
	shows := func(want int64) {
		t.Helper()
		suite.Eventually(t, func(t testing.TB) bool {
			_, got := ask(t, tokenB)
			return got == want
		}, time.Minute, 50*time.Millisecond, log.String())
	}
	shows(2)
	logs := func(pattern string) {
		t.Helper()
		require.Eventually(t, func() bool { return regexp.MustCompile(pattern).MatchString(log.String()) },
			time.Minute, 50*time.Millisecond, pattern)
	}
	require.NotContains(t, log.String(), "certificate_expiry")
	testcert.WriteUntil(t, dir, 3, time.Now().Add(time.Hour))
	shows(3)
	logs(`fault_raised.*certificate_expiry.*http.tls_cert of monitor \S+ expires on`)
	write(cert, "half a certificate")
	suite.Eventually(t, func(t testing.TB) bool {
		ask(t, tokenB)
		return strings.Contains(log.String(), "certificate_failed")
	}, time.Minute, 50*time.Millisecond)
	_, serial := ask(t, tokenB)
	require.Equal(t, int64(3), serial)
	write(tokens, "read anna "+tokenA+"\n")
	hangUp(`"event":"reloaded"`)
	answers(tokenA, http.StatusOK)
	testcert.Write(t, dir, 4)
	shows(4)
	logs(`fault_cleared.*http.tls_cert`)
	require.Equal(t, first, holder(t), "no lock was given up")
}
