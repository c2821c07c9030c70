package sqldriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/internal/watch"
	"github.com/lockstep-ha/lockstep/monitor/routing"
	"github.com/lockstep-ha/lockstep/topology"
)

func (s settings) source(start *startup) (routing.Source, error) {
	if len(s.daemon.URLs) > 0 {
		return newDaemonSource(s.daemon, s.access, start)
	}
	if s.single {
		return newSingleSource(s.router.Config, start)
	}
	return s.serverSource(start)
}

func (s settings) serverSource(start *startup) (routing.Source, error) {
	source := serverSource{config: s.monitor, start: start, registered: s.network != nil}
	own := s.router.Config.Clone()
	if source.registered {
		// A dialer may need values from the application's context, which the source's own connections would lack.
		own.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
			return s.network.dial(withValues{ctx, start.caller}, network, address)
		}
		source.options.Dial = own.DialFunc
	}
	source.logins = &loginCheck{base: own, servers: s.monitor.Servers, registered: source.registered}
	m, unannounced, err := firstMonitor(s.monitor, source.options)
	source.first, source.learner = m, &timingLearner{ask: askServers(own), latest: unannounced}
	return source, err
}

// serverSource reads the servers with a passive monitor, which it replaces when the monitors announce another timing.
type serverSource struct {
	config  watch.Config
	options watch.Options
	first   *watch.Watcher
	logins  *loginCheck
	start   *startup
	learner *timingLearner
	// registered is set for a registered network. The source then begins at the first connection, when start.caller is known.
	registered bool
}

// Watch implements routing.Source.
func (s serverSource) Watch(ctx context.Context, publish func(routing.View)) {
	if s.registered {
		select {
		case <-s.start.asked:
		case <-ctx.Done():
		}
	}
	for m := s.first; m != nil && ctx.Err() == nil; {
		m = s.follow(ctx, m, publish)
	}
}

// follow runs a monitor until ctx ends or its timing turns out to be wrong, and returns the one to run next.
func (s serverSource) follow(ctx context.Context, m *watch.Watcher, publish func(routing.View)) (next *watch.Watcher) {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	wg.Go(func() {
		if err := m.Run(ctx); err != nil && ctx.Err() == nil {
			s.start.report(err)
		}
	})
	began := routing.Now()
	routing.FromMonitor(m).Watch(ctx, func(v routing.View) {
		if next != nil {
			return
		}
		full := m.View()
		if t, known := s.learner.observe(ctx, full); known && t != presence.TimingOf(m.Timing()) {
			options := s.options
			options.InPlaceOf = m
			// NewPassive refuses a timing that no monitor can have.
			if next, _ = watch.NewPassive(withTiming(s.config, t), options); next != nil {
				stop()
				return
			}
		}
		publish(v)
		s.start.observe(v)
		if full.Tick == 0 || s.awaitsLookup(full) {
			began = routing.Now() // the verification of a lock begins only when its server is reached
			return
		}
		if v.Primary != "" || slices.ContainsFunc(full.Servers, notAsked) {
			return
		}
		switch mistake := mistakeIn(full); {
		case mistake == nil && verifying(full, routing.Now()-began):
			s.start.note(nil)
		case errors.Is(mistake, errNoServer) && !s.start.over():
			s.start.report(cmp.Or(s.logins.cause(ctx, full), mistake))
		default:
			s.start.report(mistake)
		}
	})
	return next
}

// awaitsLookup reports whether a lookup has outlasted the probe of a server, and the next probe may get its answer.
func (s serverSource) awaitsLookup(v view.View) bool {
	return !s.registered && slices.ContainsFunc(v.Servers, func(server view.ServerView) bool {
		return server.Evidence == topology.NameResolution.String() && dialer.System.MayResolve(server.Address)
	})
}

// verifying reports whether a monitor that has run for some time may still be about to trust a primary lock. It cannot
// tell a live lock from a stale one until the holder has been active, or has outlasted its wait_timeout.
func verifying(v view.View, running time.Duration) bool {
	t := v.Monitor.Timing
	published := func(s view.ServerView) bool { return s.PrimaryLockOwner != nil && s.ReadOnly != nil && !*s.ReadOnly }
	return running.Milliseconds() < t.TimeoutMS+t.WaitTimeoutMS+t.IntervalMS && slices.ContainsFunc(v.Servers, published)
}

func notAsked(s view.ServerView) bool { return s.Evidence == topology.NotAsked.String() }

// grantStatement finds the statement in a remedy, whose other words are for the operator of a monitor.
var grantStatement = regexp.MustCompile(`GRANT [^;]+`)

// mistakeIn returns what the DSN or the account lacks. A failure of the cluster is no mistake: it may pass.
func mistakeIn(v view.View) error {
	var grants []string
	for _, f := range v.Faults {
		if f.Code == topology.CodeMissingPrivilege {
			grants = append(grants, grantStatement.FindAllString(f.Remedy, -1)...)
		}
	}
	slices.Sort(grants)
	if grants = slices.Compact(grants); len(grants) > 0 {
		return fmt.Errorf("the account may not see which server is the primary: set lockstepURL, or run on the primary: %s", strings.Join(grants, "; "))
	}
	for _, s := range v.Servers {
		if o := s.PrimaryLockOwner; o != nil && !o.Trusted && o.User != "" {
			return fmt.Errorf("the primary lock on %s is held by the account %q: if that is the monitors' account, set lockstepUser=%[2]s", s.Name, o.User)
		}
	}
	if slices.ContainsFunc(v.Servers, func(s view.ServerView) bool { return s.Evidence == topology.Answered.String() }) {
		return nil
	}
	var failures []string
	for _, s := range v.Servers {
		failures = append(failures, s.Name+": "+s.Detail)
	}
	return fmt.Errorf("%w: %s", errNoServer, strings.Join(failures, "; "))
}

var errNoServer = errors.New("no server of the DSN can be used")
