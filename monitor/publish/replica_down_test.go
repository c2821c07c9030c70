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

func TestHookGetsTheEventsThatItNames(t *testing.T) {
	const all = "replica_down@10 replica_returned@49 replica_down@100 replica_overdue@160 replica_returned@229"
	requireDelivered(t, "replica_down@10 replica_down@100", ReplicaDown)
	requireDelivered(t, "replica_down@10 replica_returned@49 replica_down@100 replica_returned@229", ReplicaDown, ReplicaReturned)
	requireDelivered(t, "replica_returned@49 replica_returned@229", ReplicaReturned)
	requireDelivered(t, "replica_returned@49 replica_overdue@160 replica_returned@229", ReplicaOverdue, ReplicaReturned)
	requireDelivered(t, all, ReplicaDown, ReplicaOverdue, ReplicaReturned)
	requireDelivered(t, all)
}
