package suite

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// childEnv marks the processes in which the test below is its own fixture.
const childEnv = "SUITE_TEST_CHILD"

func TestPlainRunNamesTheCommandOfAnExtendedTest(t *testing.T) {
	if os.Getenv(childEnv) != "" {
		t.Run("it's slow (a|b)", func(t *testing.T) { Extended(t) })
		return
	}
	run := func(program string, args ...string) string {
		cmd := exec.CommandContext(t.Context(), program, args...)
		cmd.Env = append(cmd.Environ(), childEnv+"=1", CoreEnv+"=")
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	subtest := t.Name() + "/it's_slow_(a|b) "

	plain := run(os.Args[0], "-test.v")
	require.Contains(t, plain, "--- SKIP: "+subtest)
	command := regexp.MustCompile(`run (go test .*), or`).FindStringSubmatch(plain)
	require.NotNil(t, command, plain)
	require.Contains(t, run("sh", "-c", command[1]+" -v"), "--- PASS: "+subtest)
}
