package publish

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

// absences returns the events of a replica that is down from second 10 to 20, and from 100 to 200. An event's ID is its second.
func absences() (all []Event) {
	var d Deriver
	began := time.Now()
	for second := range 300 {
		v := calm()
		v.TakenAt = began.Add(time.Duration(second) * time.Second)
		if second/10 == 1 || second/100 == 1 {
			v.Servers[2].State = []string{"Down"}
		}
		for _, e := range d.Next(v, nil) {
			if e.ID = fmt.Sprint(second); strings.HasPrefix(e.Name, "replica_") {
				all = append(all, e)
			}
		}
	}
	return all
}

// requireDelivered requires that a command and a webhook for these events get the same part of absences.
func requireDelivered(t *testing.T, want string, events ...string) {
	t.Helper()
	var posted buffer
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var e Event
		if json.NewDecoder(r.Body).Decode(&e) == nil && e.Name == r.Header.Get("Lockstep-Event") {
			_, _ = fmt.Fprintf(&posted, "%s@%s ", e.Name, e.ID)
		}
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "events")
	command := []string{"/bin/sh", "-c", `printf '%s ' "$LOCKSTEP_EVENT@$LOCKSTEP_EVENT_ID" >>"$0"`, file}
	hooks := NewHooks(zerolog.Nop(), nil)
	hooks.Set([]Hook{
		{Name: "must not affect the others", Command: []string{"/bin/true"}, Events: []string{ReplicaDown, ReplicaReturned}},
		{Name: "command", Command: command, Events: events},
		{Name: "webhook", URL: server.URL, Events: events},
	})
	for _, e := range absences() {
		hooks.Offer(e)
	}
	require.NoError(t, hooks.Close(t.Context()))
	require.Equal(t, want, strings.TrimSpace(posted.String()), events)
	ran, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, posted.String(), string(ran))
}

func TestReplicaDownWaitsOnlyForHooksThatNameTheReturn(t *testing.T) {
	const all = "replica_down@10 replica_returned@49 replica_down@100 replica_overdue@160 replica_returned@229"
	requireDelivered(t, "replica_down@10 replica_down@100", ReplicaDown)
	requireDelivered(t, "replica_down@160 replica_returned@229", ReplicaDown, ReplicaReturned)
	requireDelivered(t, "replica_returned@229", ReplicaReturned)
	requireDelivered(t, "replica_overdue@160 replica_returned@229", ReplicaOverdue, ReplicaReturned)
	requireDelivered(t, all, ReplicaDown, ReplicaOverdue, ReplicaReturned)
	requireDelivered(t, all)
}

// These are the lists in the manual of 0.8.0.
func TestReleasedMailAndChatHooksIgnoreAShortAbsence(t *testing.T) {
	for _, list := range []string{
		"failover_done failover_failed switchover_failed replica_down replica_returned fault_raised fault_cleared",
		"failover_done failover_failed switchover_done switchover_failed outage outage_ended replica_down replica_returned",
	} {
		requireDelivered(t, "replica_down@160 replica_returned@229", strings.Fields(list)...)
	}
}

// In 0.8.0, one hook could take a replica out of a pool, and another put it back.
func TestPairOfEventsInTwoHooks(t *testing.T) {
	earlyReturn := Event{Name: ReplicaReturned, Code: ReplicaDown, Cluster: "main"}
	takesOut := Hook{Events: []string{ReplicaDown}}
	for name, tc := range map[string]struct {
		other  Hook
		events []string
		want   bool
	}{
		"the other hook lacks the return":       {takesOut, []string{ReplicaReturned}, true},
		"the other hook gets the return itself": {Hook{}, []string{ReplicaReturned}, false},
		"the other hook waits for the alarm":    {Hook{Events: []string{ReplicaOverdue}}, []string{ReplicaReturned}, false},
		"the other hook is for another cluster": {Hook{Events: takesOut.Events, Clusters: []string{"b"}}, []string{ReplicaReturned}, false},
		"the hook has the delayed replica_down": {takesOut, []string{ReplicaDown, ReplicaReturned}, false},
		"the hook has replica_overdue":          {takesOut, []string{ReplicaOverdue, ReplicaReturned}, false},
	} {
		file := filepath.Join(t.TempDir(), "ran")
		tc.other.Name, tc.other.Command = "out", []string{"/bin/true"}
		hooks := NewHooks(zerolog.Nop(), nil)
		hooks.Set([]Hook{{Name: "in", Command: []string{"touch", file}, Events: tc.events}, tc.other})
		hooks.Offer(earlyReturn)
		require.NoError(t, hooks.Close(t.Context()))
		_, err := os.Stat(file)
		require.Equal(t, tc.want, err == nil, name)
	}
}
