package sim

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

func TestLogTellsASlowFailover(t *testing.T) {
	t.Parallel()
	c := scripted(t, func(*Options) {})
	var log bytes.Buffer
	c.log = zerolog.New(&log)
	c.replaceMonitors()
	c.rest()
	messages := func(event string) (found []string) {
		for text := range bytes.Lines(log.Bytes()) {
			var line struct{ Event, Message string }
			require.NoError(t, json.Unmarshal(text, &line))
			require.GreaterOrEqual(t, len(strings.Fields(line.Message)), 3, "no sentence: %s", text)
			if line.Event == event {
				found = append(found, line.Message)
			}
		}
		return found
	}

	c.servers[1].held, c.servers[2].held = true, true
	c.w.run(c.w.now + 2*time.Second)
	c.crash(c.servers[0], false, 20*time.Second)
	c.w.run(c.w.now + 8*time.Second)
	require.Empty(t, messages("operation_ended"))
	waits := messages("operation_waiting")
	require.Len(t, waits, 1)
	require.Contains(t, waits[0], "the failover step 'apply relay log' on s2 is waiting: s2 has yet to apply")

	c.servers[1].held, c.servers[2].held = false, false
	c.rest()
	require.Len(t, messages("operation_ended"), 2, "the failover and the rejoin")
	steps := 0
	for _, rec := range c.leader().Operations() {
		steps += len(rec.Steps)
	}
	require.Len(t, messages("operation_step"), steps)
}
