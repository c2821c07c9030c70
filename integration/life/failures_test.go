// The events that happen without an operator.

package life

import (
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// crash kills a busy primary, which has then probably logged commits that no replica has received.
func (l *life) crash() {
	old, job := l.primary, l.startImport()
	require.NoError(l.t, old.Kill())
	job.Stop()
	l.awaitFailover()
	l.restart(old)
	l.mayNeedRemedy = true
}

func (l *life) shutDown() {
	old := l.primary
	require.NoError(l.t, old.Stop(l.t.Context()))
	l.awaitFailover()
	l.restart(old)
	l.mayNeedRemedy = true
}

// freeze requires a flashback. If the monitor makes the thawed server read-only before it commits, there is nothing to undo.
func (l *life) freeze() {
	for range 3 {
		began := time.Now()
		l.freezeDuringCommit()
		if slices.Contains(l.operationsSince(began), "flashback done") {
			return
		}
	}
	l.t.Fatal("three freezes led to no flashback")
}

func (l *life) freezeDuringCommit() {
	old := l.primary
	db := l.connect(old.Addr())      // the write port would close its connection before the server has read the COMMIT
	defer func() { go db.Close() }() // after a failure, Close waits for the COMMIT
	purchase, err := db.BeginTx(l.t.Context(), nil)
	require.NoError(l.t, err)
	_, err = purchase.ExecContext(l.t.Context(), "CALL buy(99, 'never confirmed')")
	require.NoError(l.t, err)

	require.NoError(l.t, old.Freeze())
	committed := make(chan error, 1)
	go func() { committed <- purchase.Commit() }()
	l.awaitFailover()
	require.NoError(l.t, old.Thaw())
	l.awaitHealth()
	require.Error(suite.Safety(l.t), <-committed, "the former primary has confirmed a commit")
}

// loseHost takes the primary and the primary monitor away together.
func (l *life) loseHost() {
	old := l.primary
	d, _ := l.anyLeader()
	require.NoError(l.t, old.Freeze())
	l.freezeDaemon(d)
	kill := func() {
		require.NoError(l.t, old.Kill())
		d.kill()
	}
	if closesConnections := l.random.IntN(2) == 0; closesConnections {
		kill()
	}
	l.awaitFailover()
	kill()
	l.start(d)
	l.restart(old)
	l.mayNeedRemedy = true
}

// losePower kills every process. Unsynced files survive, unlike in the lab's power failures.
func (l *life) losePower() {
	for _, d := range l.daemons {
		d.kill()
	}
	for _, s := range shuffled(l.random, l.servers) {
		require.NoError(l.t, s.Kill())
	}
	l.startAll()
	l.mayFailOver, l.mayNeedRemedy = true, true
}

// startAll starts the servers and daemons in any order.
func (l *life) startAll() {
	var starts []func()
	for _, s := range l.servers {
		starts = append(starts, func() { l.restart(s) })
	}
	for _, d := range l.daemons {
		starts = append(starts, func() { l.start(d) })
	}
	for _, start := range shuffled(l.random, starts) {
		start()
	}
}
