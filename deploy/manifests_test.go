package deploy

import (
	"bytes"
	"crypto/sha256"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/api"
)

// manifest is what these tests look at; the module in kubernetes holds the rest to the
// types of Kubernetes.
type manifest struct {
	Spec struct {
		Template struct {
			Spec struct {
				Grace      int `yaml:"terminationGracePeriodSeconds"`
				Containers []struct {
					Ports []struct {
						Number int `yaml:"containerPort"`
					}
					Env      []struct{ Name string }
					Liveness probe `yaml:"livenessProbe"`
					Ready    probe `yaml:"readinessProbe"`
				}
			}
		}
		Endpoints []struct{ Path string }
	}
	Secret map[string]string `yaml:"stringData"`
}

type probe struct {
	HTTPGet struct{ Path string } `yaml:"httpGet"`
}

func readManifest(t *testing.T, name string) manifest {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("kubernetes/base", name))
	require.NoError(t, err)
	var m manifest
	require.NoError(t, yaml.Unmarshal(text, &m))
	return m
}

// mounted is the configuration of the manifests beside the files of a Secret.
func mounted(t *testing.T, secret map[string]string) (*config.File, error) {
	t.Helper()
	dir := t.TempDir()
	for name, text := range secret {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	text, err := os.ReadFile("kubernetes/base/lockstep.toml")
	require.NoError(t, err)
	const mount = "/run/secrets/lockstep/"
	for _, m := range regexp.MustCompile(mount+`([^"]*)`).FindAllSubmatch(text, -1) {
		require.Contains(t, readManifest(t, "secret.example.yaml").Secret, string(m[1]))
	}
	path := filepath.Join(dir, "lockstep.toml")
	text = bytes.Replace(text, []byte(`cluster_id = ""`), []byte(`cluster_id = "5f0c1d7e9a3b4c62"`), 1)
	require.NoError(t, os.WriteFile(path, []byte(strings.ReplaceAll(string(text), mount, dir+"/")), 0o600))
	return config.Load(path, func(name string) (string, bool) {
		for _, e := range readManifest(t, "statefulset.yaml").Spec.Template.Spec.Containers[0].Env {
			if e.Name == name {
				return "site-a-lockstep-0", true
			}
		}
		return "", false
	})
}

// secretOfTheDocs is what the commands of docs/setup/containers.md make.
func secretOfTheDocs(t *testing.T) map[string]string {
	t.Helper()
	page, err := os.ReadFile("../docs/setup/containers.md")
	require.NoError(t, err)
	commands := regexp.MustCompile("(?s)```\n(\\(umask .*?)```").FindSubmatch(page)
	require.Len(t, commands, 2)
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "secret"), 0o700))
	cmd := exec.Command("sh", "-c", string(commands[1]))
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	made := map[string]string{}
	for _, name := range []string{"metrics-token", "operate-token", "tokens"} {
		text, err := os.ReadFile(filepath.Join(dir, "secret", name))
		require.NoError(t, err)
		made[name] = string(text)
	}
	return made
}

func TestManifestsAndConfiguration(t *testing.T) {
	lacks(t, "openssl")
	secret := readManifest(t, "secret.example.yaml").Secret
	_, err := mounted(t, secret)
	require.ErrorContains(t, err, "the token has fewer than 20 characters", "the example is of no use as it stands")

	maps.Copy(secret, secretOfTheDocs(t))
	secret["cluster-key"] = strings.Repeat("k", 64)
	f, err := mounted(t, secret)
	require.NoError(t, err)
	for i, key := range []string{"metrics-token", "operate-token"} {
		require.Equal(t, sha256.Sum256([]byte(secret[key])), f.HTTP.Tokens[i].Digest, key)
	}

	require.Len(t, f.Warnings, 1)
	require.Contains(t, f.Warnings[0].String(), "tokens cross the network in the clear")
	require.Equal(t, "site-a-lockstep-0", f.Clusters[0].MonitorName)
	require.True(t, f.Clusters[0].Operations.AutoFailover, "as init recommends")

	c, err := wiring.Config(f.Clusters[0], "test")
	require.NoError(t, err)
	m, err := monitor.New(c)
	require.NoError(t, err, "what lockstepd check does")

	pod := readManifest(t, "statefulset.yaml").Spec.Template.Spec
	require.Len(t, pod.Containers, 1)
	require.Equal(t, ":"+strconv.Itoa(pod.Containers[0].Ports[0].Number), f.HTTP.Listen)
	require.Equal(t, ":"+strconv.Itoa(pod.Containers[0].Ports[1].Number), f.Clusters[0].Ports.Write)
	require.Equal(t, ":"+strconv.Itoa(pod.Containers[0].Ports[2].Number), f.Clusters[0].Ports.Read)
	monitors := func() []*monitor.Monitor { return []*monitor.Monitor{m} }
	handler := api.Handler(monitors, api.WithMetrics(api.NewMetrics(monitors, "test")), api.WithAuth(api.NewAuth([]api.Token{{Name: "a", Role: api.RoleRead}}, false)))
	status := func(path string) int {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		return w.Code
	}
	require.Equal(t, http.StatusOK, status(pod.Containers[0].Liveness.HTTPGet.Path), "a monitor that has seen no server yet is alive")
	require.Equal(t, http.StatusServiceUnavailable, status(pod.Containers[0].Ready.HTTPGet.Path), "and not ready")
	require.Equal(t, "/readyz", pod.Containers[0].Ready.HTTPGet.Path, "what other paths say depends on the servers")
	require.Equal(t, http.StatusUnauthorized, status(readManifest(t, "servicemonitor.yaml").Spec.Endpoints[0].Path), "a token is asked for")
	require.Equal(t, http.StatusNotFound, status("/livez"), "what is no path is told apart")

	unit, err := os.ReadFile("systemd/lockstepd.service")
	require.NoError(t, err)
	require.Contains(t, string(unit), "\nTimeoutStopSec="+strconv.Itoa(pod.Grace)+"\n")
	program, err := os.ReadFile("image/main.go")
	require.NoError(t, err)
	require.Contains(t, string(program), `"`+strconv.Itoa(account)+`"`)
}
