package workload

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachAccountIsNamedOnce(t *testing.T) {
	clients := []Client{{User: "job", Host: "a:1"}, {User: "job", Host: "a:2"}, {User: "app", Host: "a:3"}, {User: "app", Host: "b:1"}}
	require.Equal(t, []string{"app@(several hosts)", "job@a"}, AccountsOf(clients))
}
