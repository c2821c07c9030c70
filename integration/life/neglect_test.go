// The incidents that last until an alarm has called an operator.

package life

import (
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/events"
)

// neglectReplica leaves a replica frozen. Another daemon than that of the alarm has to send the all-clear.
func (l *life) neglectReplica() {
	s := l.pick(l.replicas())
	// A server that fails within two minutes of a reboot still has the ten minutes of its announced restart.
	l.leader("no announced restart of "+s.Name(), func(v monitor.View) bool {
		return !slices.ContainsFunc(v.Servers, func(sv monitor.ServerView) bool { return sv.Name == s.Name() && sv.Restarting })
	})
	require.NoError(l.t, s.Freeze())
	if alarm := l.awaitMail(events.Alarm); l.layout == pair {
		require.Equal(l.t, "commits_wait", alarm.Code)
		require.Regexp(l.t, s.Name()+" .*may be the primary now", alarm.Reason)
	} else {
		require.Equal(l.t, s.Name(), alarm.Server)
	}
	l.awaitStoredIncident(true)
	leader, _ := l.anyLeader()
	leader.kill()
	l.anyLeader()
	l.start(leader)
	l.awaitAgreement(down(s))
	require.NoError(l.t, s.Thaw())
}

// neglectLock leaves a global read lock on the primary.
func (l *life) neglectLock() {
	backup := l.takeReadLock()
	defer backup.Close()
	require.Equal(l.t, "writes_locked", l.awaitMail(events.Alarm).Code)
	l.awaitAgreement(outage("writes_locked"))
}
