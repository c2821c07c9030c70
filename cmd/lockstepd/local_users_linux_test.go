package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// The accounts exist only in the daemon's mount namespace.
const (
	daemonID, memberID, primaryMemberID, otherID, unlistedID = 61000, 61001, 61002, 61003, 61004
	usersGID, nobodyID                                       = 100, 65534

	passwdFile = `root:x:0:0::/:/bin/false
lockstep:x:61000:61000::/:/bin/false
anna:x:61001:100::/:/bin/false
bert:x:61002:61000::/:/bin/false
carl:x:61003:100::/:/bin/false
`
	groupFile = "root:x:0:carl\nusers:x:100:\nlockstep:x:61000:anna\n"
)

// publicDirectory has the programs and the user database, where every user can read them.
func publicDirectory(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for d := dir; strings.HasPrefix(d, os.TempDir()+"/"); d = filepath.Dir(d) {
		require.NoError(t, os.Chmod(d, 0o755))
	}
	tree := binaries.Current(t)
	out, err := exec.Command("install", "-m", "755", tree.Daemon(), tree.Ctl(), dir).CombinedOutput()
	require.NoError(t, err, "%s", out)
	writePublic(t, filepath.Join(dir, "passwd"), passwdFile)
	writePublic(t, filepath.Join(dir, "group"), groupFile)
	return dir
}

func writePublic(t *testing.T, path, text string) {
	t.Helper()
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	require.NoError(t, os.Chmod(path, 0o644))
}

// unitSays reports whether the systemd unit has a line.
func unitSays(t *testing.T, line string) bool {
	t.Helper()
	unit, err := os.ReadFile("../../deploy/systemd/lockstepd.service")
	require.NoError(t, err)
	return strings.Contains(string(unit), "\n"+line+"\n")
}

// startAs runs a daemon without tokens as a user and a group, with the view of /proc that the systemd unit gives it.
func startAs(t *testing.T, dir string, uid, gid int, privateUsers bool) *child {
	t.Helper()
	c := &child{address: testdb.FreeAddr(t)}
	_, cluster := fakeCluster(t, "main", 200*time.Millisecond)
	writePublic(t, filepath.Join(dir, "lockstep.toml"), fmt.Sprintf("[http]\nlisten = %q\n%s", c.address, cluster))
	view := "hidepid=invisible"
	if !unitSays(t, "ProcSubset=all") {
		view += ",subset=pid"
	}
	cmd := exec.Command("sh", "-ec", fmt.Sprintf(`mount --make-rprivate /
		mount --bind passwd /etc/passwd
		mount --bind group /etc/group
		mount -t proc -o %s proc /proc
		exec setpriv --reuid %d --regid %d --clear-groups --pdeathsig keep ./lockstepd --config lockstep.toml`, view, uid, gid))
	cmd.Dir, cmd.Stderr = dir, &c.log
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL}
	if attr := cmd.SysProcAttr; privateUsers {
		attr.Cloneflags |= syscall.CLONE_NEWUSER
		attr.UidMappings = []syscall.SysProcIDMap{{Size: 1}, {ContainerID: uid, HostID: uid, Size: 1}}
		attr.GidMappings = []syscall.SysProcIDMap{{Size: 1}, {ContainerID: gid, HostID: gid, Size: 1}}
		attr.GidMappingsEnableSetgroups = true
	}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("%.2000s", c.log.String())
		}
	})
	require.Eventually(t, func() bool { return c.passes("/readyz") }, time.Minute, 50*time.Millisecond)
	return c
}

func TestOnlyOwnUsersSendCommands(t *testing.T) {
	suite.Extended(t)
	if out, err := exec.Command("unshare", "--mount", "setpriv", "--reuid", "1", "true").CombinedOutput(); err != nil {
		suite.Missing(t, fmt.Sprintf("root, mount namespaces and setpriv are needed: %v %s", err, out))
	}
	const sudo, hidden = "run lockstepctl with sudo", "run the daemon with PrivateUsers=no"
	dir := publicDirectory(t)
	for name, c := range map[string]struct {
		uid, gid     int
		privateUsers bool
		// refusals has a part of the message for each client, or "" if its command is accepted.
		refusals map[uint32]string
	}{
		"the unit": {daemonID, daemonID, !unitSays(t, "PrivateUsers=no"), map[uint32]string{
			0: "", daemonID: "", memberID: "", primaryMemberID: "", otherID: "sudo usermod -aG lockstep carl", unlistedID: sudo}},
		"a shared group":   {daemonID, usersGID, false, map[uint32]string{0: "", daemonID: "", otherID: sudo}},
		"an arbitrary ID":  {unlistedID, 0, false, map[uint32]string{0: "", unlistedID: "", otherID: sudo}},
		"a user namespace": {daemonID, daemonID, true, map[uint32]string{0: "", daemonID: "", otherID: hidden}},
		"the overflow ID":  {nobodyID, nobodyID, true, map[uint32]string{0: "", otherID: hidden}},
	} {
		t.Run(name, func(t *testing.T) {
			d := startAs(t, dir, c.uid, c.gid, c.privateUsers)
			audit := map[string]int{}
			for uid, refusal := range c.refusals {
				ctl := func(args ...string) (string, error) {
					cmd := exec.Command(filepath.Join(dir, "lockstepctl"), append([]string{"--server", d.address}, args...)...)
					cmd.Dir, cmd.Env = dir, []string{"HOME=" + dir}
					cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: usersGID}}
					out, err := cmd.CombinedOutput()
					return string(out), err
				}
				out, err := ctl("list", "servers")
				require.NoError(t, err, "user %d: %s", uid, out)
				require.Contains(t, out, "s3")

				out, err = ctl("release-locks", "--for", "1s")
				if refusal == "" {
					require.NoError(t, err, "user %d: %s", uid, out)
					audit["done"]++
					continue
				}
				require.Error(t, err, "user %d: %s", uid, out)
				require.Contains(t, out, refusal)
				require.Contains(t, out, "http.token_file")
				audit["denied"]++
			}
			for outcome, n := range audit {
				logged := func() bool { return strings.Count(d.log.String(), `"outcome":"`+outcome+`"`) == n }
				require.Eventually(t, logged, time.Minute, 10*time.Millisecond, outcome)
			}
		})
	}
}
