package deploy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

const (
	// account is user and group that the image runs as.
	account      = 65532
	readToken    = "rrrrrrrrrrrrrrrrrrrrrrrrrrrrrrrr"
	operateToken = "oooooooooooooooooooooooooooooooo"
)

// needsDocker skips a test where no Docker engine answers; it is nothing that make programs could install.
func needsDocker(t *testing.T) {
	t.Helper()
	suite.Extended(t)
	if out, err := exec.Command("docker", "info").CombinedOutput(); err != nil || os.Getuid() != 0 {
		t.Skipf("SKIPPED: a Docker engine on this machine, and root, are needed: %v %s", err, out)
	}
}

// docker returns what a command prints.
func docker(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("docker", args...).CombinedOutput()
	require.NoError(t, err, "docker %s: %s", strings.Join(args, " "), out)
	return strings.TrimSpace(string(out))
}

// loadImage builds the image and hands it to Docker.
func loadImage(t *testing.T) string {
	t.Helper()
	dir, tag := t.TempDir(), "lockstep-test:"+strconv.Itoa(os.Getpid())
	build := func(env string, args ...string) {
		cmd := exec.Command("go", append([]string{"build"}, args...)...)
		cmd.Env = append(os.Environ(), env)
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, string(out))
	}
	build("CGO_ENABLED=0", "-trimpath", "-ldflags", "-s -w -X main.version=test", "-o", dir+"/", "../cmd/lockstepd", "../cmd/lockstepctl")
	build("CGO_ENABLED=0", "-C", "image", "-o", filepath.Join(dir, "image"), ".")
	arch := shell(t, "go env GOARCH")
	archive := filepath.Join(dir, "image.tar")
	shell(t, "%s/image -programs %[1]s -license ../LICENSE -arch %s -version test -created 1700000000 -tag %s -o %s", dir, arch, tag, archive)
	t.Cleanup(func() { _ = exec.Command("docker", "rmi", "--force", tag).Run() })
	docker(t, "load", "--input", archive)
	return tag
}

// secrets makes a directory as a Secret of Kubernetes is mounted: links to files that
// are root's and that a group may read.
func secrets(t *testing.T, mode os.FileMode, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o755))
	require.NoError(t, os.Mkdir(filepath.Join(dir, "..2026"), 0o755))
	require.NoError(t, os.Symlink("..2026", filepath.Join(dir, "..data")))
	for name, text := range files {
		path := filepath.Join(dir, "..2026", name)
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		require.NoError(t, os.Chown(path, 0, account))
		require.NoError(t, os.Chmod(path, mode))
		require.NoError(t, os.Symlink("..data/"+name, filepath.Join(dir, name)))
	}
	return dir
}

// TestImage runs the image with as few rights as Docker can give it, against real servers.
func TestImage(t *testing.T) {
	needsDocker(t)
	c := testdb.NewCluster(t, 3, testdb.ClusterOptions{})
	tag := loadImage(t)

	var labels map[string]string
	require.NoError(t, json.Unmarshal([]byte(docker(t, "image", "inspect", "--format", "{{ json .Config.Labels }}", tag)), &labels))
	require.Equal(t, "test", labels["org.opencontainers.image.version"])

	url := "http://127.0.0.1:" + strconv.Itoa(testdb.FreePort(t))
	var text strings.Builder
	fmt.Fprintf(&text, "[http]\nlisten = %q\nallow_remote = true\ntoken_file = \"/run/secrets/lockstep/tokens\"\n", "0.0.0.0:"+url[strings.LastIndex(url, ":")+1:])
	fmt.Fprintf(&text, "[cluster.main]\nuser = %q\npassword_file = \"/run/secrets/lockstep/password\"\ninterval = \"200ms\"\ntimeout = \"3s\"\nmonitor_name = \"${MONITOR_NAME}\"\n", testdb.MonitorUser)
	for i, s := range c.Servers {
		fmt.Fprintf(&text, "[[cluster.main.server]]\nname = \"s%d\"\naddress = %q\n", i+1, s.Addr())
	}
	config := filepath.Join(t.TempDir(), "lockstep.toml")
	require.NoError(t, os.WriteFile(config, []byte(text.String()), 0o600))
	require.NoError(t, os.Chmod(filepath.Dir(config), 0o755))
	require.NoError(t, os.Chmod(config, 0o644))
	files := map[string]string{
		"password": testdb.MonitorPassword, "operate-token": operateToken,
		"tokens": "read prometheus " + readToken + "\noperate admin " + operateToken + "\n",
	}
	limits := func(name, secrets string, more ...string) []string {
		return append([]string{"run", "--name", name, "--network", "host", "--read-only", "--user", strconv.Itoa(account), "--cap-drop", "ALL",
			"--security-opt", "no-new-privileges", "--memory", "128m", "--env", "MONITOR_NAME=site-a-0",
			"--volume", config + ":/etc/lockstep/lockstep.toml:ro", "--volume", secrets + ":/run/secrets/lockstep:ro"}, more...)
	}
	name := "lockstep-test-" + strconv.Itoa(os.Getpid())
	t.Cleanup(func() { _ = exec.Command("docker", "rm", "--force", name, name+"-open").Run() })

	out, err := exec.Command("docker", limits(name+"-open", secrets(t, 0o444, files), tag, "check")...).CombinedOutput()
	require.Error(t, err, string(out))
	require.Equal(t, "3", docker(t, "inspect", "--format", "{{ .State.ExitCode }}", name+"-open"))
	require.Contains(t, string(out), "its mode is 0444, its owner user 0, its group 65532: in Kubernetes set defaultMode: 0440 on the Secret's volume and fsGroup: 65532")

	docker(t, limits(name, secrets(t, 0o440, files), "--detach", tag)...)
	log := func() string { return docker(t, "logs", name) }
	ctl := func(args ...string) (string, error) {
		out, err := exec.Command("docker", append([]string{"exec", name, "lockstepctl", "--server", url, "--token-file", "/run/secrets/lockstep/operate-token"}, args...)...).CombinedOutput()
		return string(out), err
	}
	require.Eventually(t, func() bool {
		out, _ := ctl("explain")
		return strings.Contains(out, ", which acts")
	}, time.Minute, 100*time.Millisecond, "the monitor does not act")
	out2, err := ctl("show", "monitor")
	require.NoError(t, err, out2)
	require.Regexp(t, `Monitor +site-a-0\n`, out2)
	require.Regexp(t, `Primary lock held +true\n`, out2)
	out2, err = ctl("primary")
	require.NoError(t, err, out2)
	require.Equal(suite.Safety(t), c.Primary().Addr()+"\n", out2)
	out2, err = ctl("call", "pause")
	require.NoError(t, err, out2)

	ask := func(t testing.TB, path, token string) int {
		req, err := http.NewRequest(http.MethodGet, url+path, nil)
		require.NoError(t, err)
		req.Header.Set("Authorization", "Bearer "+token)
		resp, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		return resp.StatusCode
	}
	require.Equal(t, http.StatusOK, ask(t, "/healthz", ""))
	require.Equal(t, http.StatusOK, ask(t, "/readyz", ""))
	require.Equal(t, http.StatusUnauthorized, ask(t, "/metrics", ""))
	require.Equal(t, http.StatusOK, ask(t, "/metrics", readToken))

	status, err := os.ReadFile("/proc/" + docker(t, "inspect", "--format", "{{ .State.Pid }}", name) + "/status")
	require.NoError(t, err)
	for _, want := range []string{"Uid:\t65532\t65532\t65532\t65532\n", "Gid:\t65532\t65532\t65532\t65532\n", "CapEff:\t0000000000000000\n", "CapBnd:\t0000000000000000\n", "NoNewPrivs:\t1\n", "Seccomp:\t2\n"} {
		require.Contains(t, string(status), want)
	}

	// No server answers: the monitor lives on.
	for _, s := range c.Servers {
		require.NoError(t, s.Freeze())
	}
	suite.Eventually(t, func(t testing.TB) bool {
		return ask(t, "/v1/clusters/main/primary", readToken) == http.StatusServiceUnavailable
	}, time.Minute, 100*time.Millisecond)
	require.Equal(t, http.StatusOK, ask(t, "/healthz", ""))
	require.Equal(t, http.StatusOK, ask(t, "/readyz", ""))
	for _, s := range c.Servers {
		require.NoError(t, s.Thaw())
	}
	holder := func(t testing.TB) string {
		return c.Primary().MustQuery(t, "SELECT IFNULL(IS_USED_LOCK('maxscale_mariadbmonitor_master'),'')")
	}
	suite.Eventually(t, func(t testing.TB) bool { return holder(t) != "" }, time.Minute, 50*time.Millisecond, log())

	stop := func() {
		began := time.Now()
		docker(t, "stop", "--time", "30", name)
		require.Equal(t, "0", docker(t, "inspect", "--format", "{{ .State.ExitCode }}", name), log())
		t.Logf("stopped in %v", time.Since(began))
	}
	stop()
	require.Empty(t, holder(t), "the lock is released")

	// It stops in time, too, while no server answers.
	docker(t, "start", name)
	suite.Eventually(t, func(t testing.TB) bool { return holder(t) != "" }, time.Minute, 50*time.Millisecond, log())
	for _, s := range c.Servers {
		require.NoError(t, s.Freeze())
	}
	stop()
	for _, s := range c.Servers {
		require.NoError(t, s.Thaw())
	}
	for _, secret := range []string{testdb.MonitorPassword, readToken, operateToken} {
		require.NotContains(t, log(), secret)
	}
}
