// The events that happen without an operator.

package life

import (
	"slices"
	"time"

	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// crash kills a busy primary, which has then probably logged commits that no replica has received.
func (l *life) crash() {
	old, job := l.primary, l.startImport()
	require.NoError(l.t, old.Kill())
	job.Stop()
	l.awaitFailover()
	l.awaitAgreement(down(old))
	l.awaitMail("failover_done")
	l.restart(old)
	l.mayNeedRemedy = true
}

// shutDown leads to a failover that has to wait for the relay log.
func (l *life) shutDown() {
	l.index.writer.Stop() // no flashback can undo a write to MyISAM that the shutdown has left unconfirmed
	old, release := l.primary, l.blockAppliers(l.replicas()...)
	require.NoError(l.t, old.Stop(l.t.Context()))
	l.awaitAgreement(running(operation.Failover))
	release()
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
	l.awaitAgreement(down(old))
	require.NoError(l.t, old.Thaw())
	l.awaitHealth()
	require.Error(suite.Safety(l.t), <-committed, "the former primary has confirmed a commit")
}

// backUp stops all writes with a global read lock, which only the primary monitor's write probe finds.
func (l *life) backUp() {
	backup := l.takeReadLock()
	defer backup.Close()
	l.awaitAgreement(outage("writes_locked"))
}

// takeReadLock returns a session that holds the primary's global read lock. No transaction of the workload is open meanwhile:
// on MySQL, the request would wait for a locking read, that read for a transaction, and that transaction for the request.
func (l *life) takeReadLock() *sqlx.DB {
	defer l.suspendDirectWrites()()
	l.clients.portWrites.Lock()
	defer l.clients.portWrites.Unlock()
	backup := l.connectAs("admin", adminPassword, l.primary.Addr())
	_, err := backup.ExecContext(l.t.Context(), "FLUSH TABLES WITH READ LOCK")
	require.NoError(l.t, err)
	return backup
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
	l.awaitAgreement(down(old))
	l.restart(old)
	l.mayNeedRemedy = true
}

// losePower kills every process. Unsynced files survive, unlike in the lab's power failures.
// The secondary goes last, and until then cannot tell the failure from a cut in its own network.
func (l *life) losePower() {
	leader, _ := l.anyLeader()
	secondary := l.other(leader)
	l.freezeDaemon(secondary) // it must not act between the kills
	leader.kill()
	for _, s := range shuffled(l.random, l.members()) {
		require.NoError(l.t, s.Kill())
	}
	l.thawDaemon(secondary)
	l.awaitDoubt(secondary)
	secondary.kill()
	l.startAll()
	l.mayFailOver, l.mayNeedRemedy = true, true
}

// startAll starts the servers and daemons in any order.
func (l *life) startAll() {
	l.allStartedAt = time.Now()
	var starts []func()
	for _, s := range l.members() {
		starts = append(starts, func() { l.restart(s) })
	}
	for _, d := range l.daemons {
		starts = append(starts, func() { l.start(d) })
	}
	for _, start := range shuffled(l.random, starts) {
		start()
	}
}
