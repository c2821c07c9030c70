package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// TestUnitsUnderAnOlderCallList starts a program under each unit's filter as RHEL 8's systemd builds it:
// its groups have no call that is newer than Linux 5.0.
func TestUnitsUnderAnOlderCallList(t *testing.T) {
	const variable = "LOCKSTEP_TEST_UNIT"
	if unit := os.Getenv(variable); unit != "" {
		refuseNewCalls(t, unit)
		require.NoError(t, exec.Command("true").Run())
		// A program's C library tries clone3, and uses clone only after this error.
		_, _, errno := unix.Syscall(unix.SYS_CLONE3, 0, 0, 0)
		require.Equal(t, unix.ENOSYS, errno)
		return
	}
	units, err := filepath.Glob("systemd/*.service")
	require.NoError(t, err)
	filtered := 0
	for _, path := range units {
		unit, err := os.ReadFile(path)
		require.NoError(t, err)
		if !regexp.MustCompile(`(?m)^SystemCallFilter=`).Match(unit) {
			continue
		}
		filtered++
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), variable+"="+string(unit))
		out, err := child.CombinedOutput()
		require.NoError(t, err, "%s: %s", path, out)
	}
	require.NotZero(t, filtered)
}

// refuseNewCalls treats the calls from number 424 on, which all architectures share, as the unit treats a call that it does not list.
func refuseNewCalls(t *testing.T, unit string) {
	refusal := uint32(unix.SECCOMP_RET_KILL_PROCESS)
	if name := regexp.MustCompile(`(?m)^SystemCallErrorNumber=(\w+)`).FindStringSubmatch(unit); name != nil {
		refusal = unix.SECCOMP_RET_ERRNO | map[string]uint32{"EPERM": uint32(unix.EPERM), "ENOSYS": uint32(unix.ENOSYS)}[name[1]]
	}
	filter := [...]unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the call
		{Code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, K: unix.SYS_PIDFD_SEND_SIGNAL, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: refusal},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	runtime.LockOSThread() // the filter applies to this thread alone
	require.NoError(t, unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER, uintptr(unsafe.Pointer(&program)))
	require.Zero(t, errno)
}
