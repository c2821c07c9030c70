package main

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
)

func TestAnswerHoldsOnlyForTheLossThatWasShown(t *testing.T) {
	const lossless = "no confirmed commit is lost"
	for later, starts := range map[string]bool{lossless: true, "confirmed commits CAN BE LOST": false} {
		s, note := newStub(t, http.StatusAccepted, nil), lossless
		s.reply = func(monitor.Command) (int, any) {
			reply := started()
			reply.Plan.Overrides, reply.Plan.Notes, note = nil, []string{note}, later
			return http.StatusAccepted, reply
		}
		r := s.ask(t, "failover --force --wait=false", strings.NewReader("y\n"))
		require.Contains(t, r.stderr, "  s2 has received the most\n  "+lossless+"\nStart it? [y/N] ")
		require.Equal(t, starts, r.code == exitOK, r.stderr)
		sent := s.sent()
		require.Equal(t, starts, !sent[len(sent)-1].DryRun)
	}
}
