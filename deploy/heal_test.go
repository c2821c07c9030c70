package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRestartOverSSH(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Symlink("/bin/echo", filepath.Join(dir, "ssh")))
	restart := func(address, unit string) (string, error) {
		cmd := exec.CommandContext(t.Context(), "heal/restart-over-ssh.sh", unit, "-F", "config")
		cmd.Env = []string{"PATH=" + dir, "LOCKSTEP_ADDRESS=" + address}
		out, err := cmd.Output()
		return string(out), err
	}
	out, err := restart("[::1]:3306", "mariadb")
	require.NoError(t, err)
	require.Regexp(t, `^-F config .* -- ::1 sudo -n systemctl kill --signal=SIGKILL mariadb && sudo -n systemctl restart mariadb\n$`, out)
	for address, unit := range map[string]string{"localhost:3306": "two words", "unix:/socket": "mariadb", "": "mariadb"} {
		out, err = restart(address, unit)
		require.Error(t, err)
		require.Empty(t, out)
	}
}
