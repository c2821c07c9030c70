package main

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/examples/internal/trial"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

const createRequests = "CREATE TABLE app.requests (id VARBINARY(64) PRIMARY KEY, repeats INT NOT NULL DEFAULT 0) ENGINE=InnoDB"

func TestRepeatWhileTheCommitWaitsForItsAcknowledgement(t *testing.T) {
	c, m := trial.StartWith(t, testdb.SemiSyncArgs(), createRequests, "CREATE TABLE app.payments (id INT AUTO_INCREMENT PRIMARY KEY)")
	require.NoError(t, c.EnableSemiSync(t.Context()))
	r, err := routing.Open(routing.FromMonitor(m), routing.Options{DSN: trial.DSN, HoldWrites: 2 * time.Minute})
	require.NoError(t, err)
	defer func() { require.NoError(t, r.Close()) }()

	outcome := make(chan error, 1)
	payUntil := func(ctx context.Context, session string) {
		go func() {
			_, err := once(ctx, r, "order 7", func(tx *sql.Tx) error {
				_, err := tx.ExecContext(ctx, "INSERT INTO payments () VALUES ()")
				return err
			})
			outcome <- err
		}()
		suite.Eventually(t, func(t testing.TB) bool {
			return c.Primary().MustQuery(t, "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE "+session) == "1"
		}, time.Minute, 10*time.Millisecond)
	}
	receivers := func(verb string) {
		for _, s := range c.Replicas() {
			s.MustExec(t, verb+" REPLICA IO_THREAD")
		}
	}
	const waitsForAck, payments = "STATE LIKE 'Waiting for semi-sync ACK%'", "SELECT COUNT(*) FROM app.payments"

	receivers("STOP")
	first, giveUp := context.WithCancel(t.Context())
	payUntil(first, waitsForAck)
	giveUp()
	require.ErrorIs(t, <-outcome, routing.ErrOutcomeUnknown)
	require.Equal(t, "0", c.Primary().MustQuery(t, payments), "a lookup does not find the waiting commit")

	payUntil(t.Context(), "INFO LIKE 'INSERT INTO requests%'")
	receivers("START")
	require.NoError(t, <-outcome)
	require.Equal(suite.Safety(t), "1", c.Primary().MustQuery(t, payments))

	// A visible row may be on no replica, so a repeat needs an acknowledgement of its own.
	receivers("STOP")
	payUntil(t.Context(), waitsForAck)
	receivers("START")
	require.NoError(t, <-outcome)
	require.Equal(suite.Safety(t), "1", c.Primary().MustQuery(t, payments))
}
