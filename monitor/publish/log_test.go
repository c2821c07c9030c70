package publish

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEveryEventHasItsOwnSentence(t *testing.T) {
	t.Parallel()
	events := map[string]string{}
	for _, name := range Names() {
		sentence := entryOf(Event{Name: name, Server: "s2", From: "s1", To: "s2", Code: "errant"}).sentence
		require.Regexp(t, `^[^ $]+( [^ $]+){3,}$`, sentence, name)
		require.NotContains(t, events, sentence, name)
		events[sentence] = name
	}
	require.Equal(t, "failover_done", events["the failover from s1 to s2 is complete"])
	require.Equal(t, "reset_replication_started", events["the replication reset with s2 as the primary is running"])
}
