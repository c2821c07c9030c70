package human

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheShellReadsOneUnchangedWord(t *testing.T) {
	for _, text := range []string{"", "db1", "a b", "$(echo x)", "`echo x`", "it's", `\"`, "a\nb", "[::1]:3306", "~", "*", "#", "a;b", "😀\xff"} {
		out, err := exec.CommandContext(t.Context(), "sh", "-c", "printf '<%s>' "+ShellWord(text)).Output()
		require.NoError(t, err)
		require.Equal(t, "<"+text+">", string(out))
	}
	require.Equal(t, "/etc/db-1.example_2:3306", ShellWord("/etc/db-1.example_2:3306"))
}
