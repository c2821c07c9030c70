package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func TestFailoverSaysWhatItCanLose(t *testing.T) {
	const lossless = "no confirmed commit is lost"
	for flags, value := range map[string]string{"": "accept: " + lossless, " --yes": ""} {
		s := newStub(t, http.StatusAccepted, nil)
		s.reply = func(monitor.Command) (int, any) {
			reply := started()
			reply.Plan.Overrides, reply.Plan.Notes = nil, []string{lossless}
			return http.StatusAccepted, reply
		}
		r := s.ask(t, "failover --force --wait=false"+flags, strings.NewReader("y\n"))
		require.Equal(t, exitOK, r.code, r.stderr)
		require.Equal(t, 1, strings.Count(r.stderr, lossless), r.stderr)
		require.Equal(t, value != "", strings.Contains(r.stderr, "  s2 has received the most\n  "+lossless+"\nStart it? [y/N] "), r.stderr)
		sent := s.sent()
		require.False(t, sent[len(sent)-1].DryRun)
		require.Equal(t, value, sent[len(sent)-1].Value, "the answer holds only for the loss that was shown")
	}
}
