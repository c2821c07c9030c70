// Package deploy holds what packages are made of; its tests check that.
package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"github.com/lockstep-ha/lockstep/internal/app/buildinfo"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// The unit gives the daemon as few rights as it can do with.
func TestUnit(t *testing.T) {
	path, err := exec.LookPath("systemd-analyze")
	if err != nil {
		t.Skip("SKIPPED: systemd-analyze is not installed")
	}
	out, err := exec.Command(path, "security", "--offline=yes", "--threshold=15", "systemd/lockstepd.service").CombinedOutput()
	require.NoError(t, err, string(out))
	out, _ = exec.Command(path, "verify", "systemd/lockstepd.service").CombinedOutput()
	for _, line := range strings.Split(string(out), "\n") {
		if strings.Contains(line, "lockstepd.service") {
			// The program is not installed where this is tested.
			require.Regexp(t, `not executable|No such file|Failed to (create|load)|man lockstepd`, line)
		}
	}
}

// The unit runs nothing that a small system may lack.
func TestUnitPrograms(t *testing.T) {
	text, err := os.ReadFile("systemd/lockstepd.service")
	require.NoError(t, err)
	programs := regexp.MustCompile(`(?m)^Exec\w+=(\S+)`).FindAllStringSubmatch(string(text), -1)
	require.NotEmpty(t, programs)
	for _, p := range programs {
		require.Contains(t, []string{"/usr/bin/lockstepd", "/bin/sh"}, p[1], p[0])
	}
}

// Packages are sorted like the commits that they are made of.
func TestPackageVersion(t *testing.T) {
	suite.Linux(t, "GNU date")
	version := func(described string, committed int) string {
		return shell(t, "SOURCE_DATE_EPOCH=%d ./version.sh %s", committed, described)
	}
	sorted := []string{version("fffffff", 1769903999), version("fffffff-dirty", 1769903999), version("0000000", 1769904000)}
	for _, described := range []string{ // later than every release
		"v98.9.0", "v98.9.0-dirty", "v98.9.0-9-gfffffff", "v98.9.0-9-gfffffff-dirty", "v98.9.0-10-g0000000",
		"v99.0.0-beta.1", "v99.0.0-rc1", "v99.0.0-rc1-3-g1a2b3c4", "v99.0.0-rc2", "v99.0.0",
		"v99.0.0-1-g1a2b3c4", "v99.0.1-rc1", "v99.0.1",
	} {
		sorted = append(sorted, version(described, 0))
	}
	releases := buildinfo.Releases()
	require.Equal(t, releases[len(releases)-1].Number+"+0.git20260131235959.fffffff", sorted[0])
	require.Equal(t, "99.0.0~rc1+3.g1a2b3c4", sorted[10])
	for _, v := range sorted {
		require.Regexp(t, `^[0-9][A-Za-z0-9.+~]*$`, v, "what both deb and rpm allow")
	}
	dpkg, err := exec.LookPath("dpkg")
	if err != nil {
		t.Skip("SKIPPED: dpkg is not installed")
	}
	for i := range sorted[1:] {
		require.NoError(t, exec.Command(dpkg, "--compare-versions", sorted[i], "lt", sorted[i+1]).Run(), "%s before %s", sorted[i], sorted[i+1])
	}
}

// Every file that a package is made of exists.
func TestPackageFiles(t *testing.T) {
	text, err := os.ReadFile("package/nfpm.yaml")
	require.NoError(t, err)
	var doc struct {
		Contents []struct{ Src, Dst string }
		Scripts  map[string]string
	}
	require.NoError(t, yaml.Unmarshal(text, &doc))
	require.NotEmpty(t, doc.Contents)
	for _, c := range doc.Contents {
		if c.Src != "" && !strings.HasPrefix(c.Src, "${STAGE}") {
			_, err := os.Stat(filepath.Join("..", c.Src))
			require.NoError(t, err, c.Dst)
		}
	}
	for _, script := range doc.Scripts {
		info, err := os.Stat(filepath.Join("..", script))
		require.NoError(t, err)
		require.NotZero(t, info.Mode()&0o100, script)
		out, err := exec.Command("sh", "-n", filepath.Join("..", script)).CombinedOutput()
		require.NoError(t, err, string(out))
	}
	dist, err := os.ReadFile("dist.sh")
	require.NoError(t, err)
	require.Regexp(t, `nfpm@v\d+\.\d+\.\d+\n`, string(dist), "the version is pinned")
}
