package integration

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// TestReadmeDriver runs the README's driver from a module of its own, with the files that init --remote writes and an
// account that has only its own database.
func TestReadmeDriver(t *testing.T) {
	u := newTutorial(t)
	// The first daemon is down.
	buildOutside(t, "driver", filepath.Join(u.dir, "driver"), strings.NewReplacer(
		"db1:8990", testdb.FreeAddr(t), "db2:8990", u.api, "db3:8990", u.api))

	u.run(section(t, "start/quickstart.md", "## Three servers to try it on", "\n## ")[0][2])
	u.run(`mkdir etc; ctl=lockstepctl
		$ctl init --from 127.0.0.1:3401,127.0.0.1:3402,127.0.0.1:3403 --user admin --password-file admin.password --secrets etc --remote . |
			sed '/_listen = /d; s/":8990"/"` + u.api + `"/' >lockstep.toml`)
	u.run(section(t, "start/quickstart.md", "## 2. Create the cluster", "\n## ")[0][2])
	const ctl = "LOCKSTEP_SERVER= lockstepctl --ca etc/ca.pem --token-file etc/operate.token --server https://"
	u.run(`mariadb --no-defaults -uroot -S s1/sock -e "CREATE DATABASE shop; GRANT ALL ON shop.* TO app@'%' IDENTIFIED BY 'secret'"
		lockstepd --config lockstep.toml >lockstepd.log 2>&1 & echo $! >lockstepd.pid
		` + ctl + u.api + " wait ready")

	host, err := os.Hostname()
	require.NoError(t, err)
	require.Contains(t, u.run("cp etc/ca.pem .; ./driver 2>&1"), host+" <nil>")
}

// buildOutside builds the main.go of an example in a module that requires this checkout, as a user's module would.
func buildOutside(t *testing.T, example, program string, edit *strings.Replacer) {
	t.Helper()
	checkout, err := filepath.Abs("..")
	require.NoError(t, err)
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(checkout, name))
		require.NoError(t, err)
		return string(text)
	}
	const path = "github.com/lockstep-ha/lockstep"
	module := t.TempDir()
	for name, text := range map[string]string{
		"main.go": edit.Replace(read("examples/" + example + "/main.go")),
		"go.sum":  read("go.sum"),
		"go.mod": strings.Replace(read("go.mod"), path, "example.com/user", 1) +
			"require " + path + " v0.0.0\nreplace " + path + " => " + checkout + "\n",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(module, name), []byte(text), 0o600))
	}
	build := exec.CommandContext(t.Context(), "go", "build", "-o", program, ".")
	build.Dir = module
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
}
