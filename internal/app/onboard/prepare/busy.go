package prepare

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

// A statement that waits for a lock holds up the appliers and the writers that come after it. It therefore gives up after two
// seconds, and the pause before the next attempt grows from firstPause to longestPause.
const firstPause, longestPause = 4 * time.Second, 16 * time.Second

// errBusy marks a statement that has given up waiting for a lock, and has had no effect.
var errBusy = errors.New("the server is busy")

// send runs a statement to its end even after an interrupt: the server would go on with it, and overtake the recovery.
func (s *session) send(ctx context.Context, sql string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(s.cluster.Patience, statementTimeout))
	defer cancel()
	err := s.reportWhile(func() error { return s.Exec(ctx, sql) })
	if err == nil {
		return nil
	}
	reply := redact.Reply(sql, err.Error())
	if code := backend.Code(err); code == sqlcode.LockWaitTimeout || code == sqlcode.StatementTimeout {
		return fmt.Errorf("%w, probably %s (%s)", errBusy, s.facts.busyWith(), reply)
	}
	return errors.New(reply)
}

// reportWhile explains a statement that takes long, as STOP REPLICA does while a long transaction is applied.
func (s *session) reportWhile(run func() error) error {
	began, done := time.Now(), make(chan error, 1)
	go func() { done <- run() }()
	for pause := firstReport; ; pause = reportEvery {
		select {
		case err := <-done:
			return err
		case <-time.After(pause):
			s.report("waiting until a statement has ended (%v so far): %s", time.Since(began).Round(time.Second), s.facts.busy().state)
		}
	}
}

// outwaitLocks repeats an attempt while the server is busy, if the session is patient. A failover can happen during that
// wait, so verify comes before each repetition.
func (s *session) outwaitLocks(ctx context.Context, attempt, verify func(context.Context) error) error {
	if err := attempt(ctx); !s.patient || !errors.Is(err, errBusy) {
		return err
	}
	pause, tried := firstPause, time.Now()
	return s.poll(ctx, "it is no longer busy", func(ctx context.Context) (obstacle, error) {
		if time.Since(tried) < pause {
			return s.facts.busy(), nil
		}
		if err := verify(ctx); err != nil {
			return obstacle{}, err
		}
		if err := attempt(ctx); !errors.Is(err, errBusy) {
			return obstacle{}, err
		}
		pause, tried = min(2*pause, longestPause), time.Now()
		return s.facts.busy(), nil
	})
}

func (s *session) verifyRepeat(ctx context.Context) error { return s.verifyRole(ctx, s.roleChanging) }

// roleChanging also sees a change of roles that is under way. A demoted primary has no channel until it rejoins, and a
// promoted replica becomes writable before it loses its channel.
func (s *session) roleChanging(planned, now *Facts) error {
	switch err := sourceChanged(planned, now); {
	case err != nil:
		return err
	case s.primary && planned.Writable() && !now.Writable():
		return fmt.Errorf("it has become read-only, so %w", errFailover)
	case stoppedSince(planned, now):
		return fmt.Errorf("its replication has stopped, so %w", errFailover)
	case !s.primary && !planned.Writable() && now.Writable():
		return fmt.Errorf("it has become writable, so %w", errFailover)
	}
	return nil
}

func (f *Facts) busy() obstacle {
	return obstacle{f.Name + " is probably busy " + f.busyWith(), "SHOW PROCESSLIST on " + f.Name + " shows what it is doing"}
}

func (f *Facts) busyWith() string {
	if len(f.Replication) > 0 {
		return "applying a long transaction, or with a backup"
	}
	return "with a long write or a backup"
}

// reseal is the dialect's Reseal with the session's short wait for the lock. If it fails, Reseal itself must follow.
func reseal() Action {
	return statement("SET GLOBAL super_read_only=IF(@@global.read_only=1,1,@@global.super_read_only)")
}
