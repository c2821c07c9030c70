package commits

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology/gtid"
)

func TestSlowLoginIsNotTakenForDistance(t *testing.T) {
	var p Path
	for _, took := range []time.Duration{time.Second, time.Second, time.Millisecond, time.Second} {
		p.Measure(took)
		require.Equal(t, SlowReply, p.Slow())
		require.Zero(t, p.Usual())
	}
}

// A router may take its next reading days after the last one.
func TestRestartBetweenDistantReadings(t *testing.T) {
	then := time.Unix(1e9, 0)
	now := then.Add(24 * time.Hour)
	for name, x := range map[string]struct {
		after      Status
		age        time.Duration // of the reply
		safe, void bool
	}{
		"a reply of the new run":        {after: Status{Uptime: 50}, age: time.Second, safe: true},
		"a reply of the former run":     {after: Status{Uptime: 50}, age: time.Minute, void: true},
		"the count has reached its old": {after: Status{Uptime: 5000, Acknowledged: 9, Unacknowledged: 1}, age: time.Second},
	} {
		var l Ledger
		l.Record(Status{Lossless: true, Uptime: 100, Unacknowledged: 1}, then, then)
		l.Settle(&Replication{Received: []gtid.Position{{}}})
		x.after.Lossless = true
		l.Record(x.after, now, now)
		v := l.Settle(&Replication{})
		safe, err := v.Judge(now.Add(-x.age))
		require.Equal(t, x.safe, safe, name)
		require.Equal(t, x.void, err != nil, name)
	}
}

func TestWriteOnAReplicaProvesNothing(t *testing.T) {
	logged, err := gtid.ParsePosition("0-1-5")
	require.NoError(t, err)
	for text, want := range map[string]bool{"0-1-4": false, "0-1-5": true, "0-1-6": true, "0-2-6": false, "0-1-5,7-2-1": true} {
		applied, err := gtid.ParsePosition(text)
		require.NoError(t, err)
		r := Replication{Logged: logged}
		r.AddApplied(applied, 2)
		require.Equal(t, want, r.Has(logged), text)
	}
}
