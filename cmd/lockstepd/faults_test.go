package main

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor/events"
	"github.com/lockstep-ha/lockstep/monitor/publish"
)

func TestOwnFaultsQuoteNoFileAndNoAddress(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lockstep.toml")
	require.NoError(t, os.WriteFile(path, []byte("\npasted text\n"), 0o600))
	_, err := load(path)
	require.Error(t, err)
	o := ownFaults{failures: func(string) []publish.HookFailure {
		return []publish.HookFailure{
			{Hook: "a", Event: "alarm", Err: &net.OpError{Op: "dial", Err: &net.DNSError{Name: "secret.example.com"}}},
			{Hook: "b", Event: "alarm", Err: &net.OpError{Op: "dial", Addr: &net.TCPAddr{Port: 81}, Err: syscall.ECONNREFUSED}},
			{Hook: "c", Event: "primary_found", Err: errors.New("/bin/move: exit status 127"), Repeats: true},
		}
	}}
	o.loaded(nil)
	o.refused(err)
	var texts []string
	for _, f := range o.traffic("main", "m1").Faults {
		texts = append(texts, f.Text)
	}
	require.Equal(t, []string{
		"the hook a of the daemon m1 has failed at the event alarm (its host name cannot be resolved)",
		"the hook b of the daemon m1 has failed at the event alarm (connection refused)",
		"the hook c of the daemon m1 has failed at the event primary_found (/bin/move: exit status 127); " +
			"the daemon tries again once a minute",
		"the daemon m1 has refused a reload: " + path + " has an error in line 2",
	}, texts)
}

func TestDaemonIsUnheardOnlyIfAllHooksForAlarmsFail(t *testing.T) {
	mail, chat := publish.Hook{Name: "mail", Events: []string{events.Alarm}}, publish.Hook{Name: "chat", Clusters: []string{"main"}}
	address := publish.Hook{Name: "address", Events: []string{publish.PrimaryFound}}
	failures := []publish.HookFailure{{Hook: "address"}, {Hook: "mail"}}
	require.False(t, unheard([]publish.Hook{address}, "main", failures))
	require.True(t, unheard([]publish.Hook{address, mail}, "main", failures[1:]))
	require.False(t, unheard([]publish.Hook{chat, mail}, "main", failures))
	require.True(t, unheard([]publish.Hook{chat, mail}, "other", failures))
}
