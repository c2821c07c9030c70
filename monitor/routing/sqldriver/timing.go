package sqldriver

import (
	"context"
	"database/sql"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/internal/watch"
	"github.com/lockstep-ha/lockstep/monitor/routing"
)

var (
	// initTiming is what lockstepctl init writes. Starting with it usually saves replacing the monitor.
	initTiming = presence.Timing{Interval: time.Second, Timeout: 2 * time.Second, WaitTimeout: 5 * time.Second}
	// fallbackTiming applies until a publisher has announced a timing. A MaxScale never does, and the announcement of a
	// monitor that has just lost the server lock cannot be read. Monitors usually have initTiming or the defaults, so
	// fallbackTiming has the shorter lease of the former, and distrusts a stale lock for as long as the latter.
	fallbackTiming = presence.Timing{
		Interval: initTiming.Interval, Timeout: initTiming.Timeout, WaitTimeout: watch.DefaultInterval + 2*watch.DefaultTimeout,
	}
)

// firstMonitor returns the monitor to start with, and the timing to use if the servers announce none.
func firstMonitor(c watch.Config, options watch.Options) (m *watch.Watcher, unannounced presence.Timing, err error) {
	if c.Interval == 0 && c.Timeout == 0 {
		m, err = watch.NewPassive(withTiming(c, initTiming), options)
		return m, fallbackTiming, err
	}
	if m, err = watch.NewPassive(c, options); err != nil {
		return nil, unannounced, err
	}
	return m, presence.TimingOf(m.Timing()), nil
}

func withTiming(c watch.Config, t presence.Timing) watch.Config {
	c.Interval, c.Timeout, c.WaitTimeoutFloor = t.Interval, t.Timeout, t.WaitTimeout
	return c
}

// askTiming returns the answer of a server to presence.TimingQuery.
type askTiming func(ctx context.Context, address string, connection uint64) (string, error)

// askServers uses a short connection with the application's account.
func askServers(base *mysql.Config) askTiming {
	return func(ctx context.Context, address string, connection uint64) (digits string, err error) {
		names, err := locks.NewNames("", "", locks.Agreement{})
		if err != nil {
			return "", err
		}
		cfg := base.Clone()
		cfg.Addr, cfg.DBName, cfg.Params = address, "", nil
		connector, err := dialer.NewConnector(cfg)
		if err != nil {
			return "", err
		}
		db := sql.OpenDB(connector)
		defer func() { _ = db.Close() }() // nothing is held on it
		err = db.QueryRowContext(ctx, presence.TimingQuery(names, connection)).Scan(&digits)
		return digits, err
	}
}

// publisher is a trusted connection that holds the primary lock of a server.
type publisher struct {
	server     string
	connection uint64
}

// announced is what a publisher has said about its timing.
type announced struct {
	timing presence.Timing
	// retryAt is set instead if the server has not answered.
	retryAt time.Duration
}

// timingLearner asks each publisher for its timing once.
type timingLearner struct {
	ask        askTiming
	publishers map[publisher]announced
	// latest stands for a publisher that announces nothing: all monitors of a cluster have the same timing.
	latest presence.Timing
}

// observe returns the timing of the monitor that publishes the primary, or is about to be believed.
func (l *timingLearner) observe(ctx context.Context, v view.View) (t presence.Timing, known bool) {
	before, own := l.publishers, timingIn(v)
	l.publishers = map[publisher]announced{}
	var chosen announced
	for _, s := range v.Servers {
		owner := s.PrimaryLockOwner
		if owner == nil || !owner.Trusted {
			continue
		}
		p := publisher{s.Name, owner.ConnectionID}
		a, asked := before[p]
		switch {
		case view.FactsOf(&v).Pledged && v.Primary != nil && v.Primary.Name == s.Name: // this saves the first statement a login
			a, l.latest = announced{timing: own}, own
		case !asked || (a.retryAt != 0 && routing.Now() >= a.retryAt):
			a = l.read(ctx, s.Address, p.connection, own.Timeout)
		}
		if l.publishers[p] = a; v.Primary == nil || v.Primary.Name == s.Name {
			chosen = a
		}
	}
	return chosen.timing, chosen.timing != presence.Timing{} && (v.Primary != nil || len(l.publishers) == 1)
}

// timingIn returns the timing of the monitor that has built a view.
func timingIn(v view.View) presence.Timing {
	t, ms := v.Monitor.Timing, func(n int64) time.Duration { return time.Duration(n) * time.Millisecond }
	return presence.Timing{Interval: ms(t.IntervalMS), Timeout: ms(t.TimeoutMS), WaitTimeout: ms(t.WaitTimeoutMS)}
}

func (l *timingLearner) read(ctx context.Context, address string, connection uint64, timeout time.Duration) announced {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	digits, err := l.ask(ctx, address, connection)
	if err != nil {
		return announced{retryAt: routing.Now() + timeout}
	}
	if t, ok := presence.ParseTiming(digits); ok {
		l.latest = t
	}
	return announced{timing: l.latest}
}
