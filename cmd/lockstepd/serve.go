package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/util/boottime"
	"github.com/lockstep-ha/lockstep/internal/util/logsink"
	"github.com/lockstep-ha/lockstep/monitor/api"
)

// hookTime is how long hooks may take at the end of the daemon, traceTime how long the
// last traces.
const (
	hookTime  = 5 * time.Second
	traceTime = 2 * time.Second
)

// serve runs the daemon until ctx ends.
func serve(ctx context.Context, path string, stderr *logsink.Writer) error {
	f, err := load(path)
	if err != nil {
		return err
	}
	// Where whoever reads the log has ended, a write to it fails and does not end the daemon.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	log := newLogger(f, stderr)
	for _, w := range f.Warnings {
		log.Warn().Str("event", "config_warning").Msg(w.String())
	}
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGHUP)
	notifyRestart(signals)
	defer signal.Stop(signals)

	monCtx, stopMonitors := context.WithCancel(context.WithoutCancel(ctx))
	defer stopMonitors()
	g := newGroup(monCtx, log)
	g.ports.sockets.inherit()
	listener, err := listen(g.ports.sockets, "http.listen", f.HTTP.Listen, f.Path)
	if err != nil {
		return err
	}
	agent, err := listen(g.ports.sockets, "agent.listen", f.Agent.Listen, f.Path)
	if err != nil {
		return err
	}
	web, err := newWeb(f, g, log)
	if err != nil {
		return fmt.Errorf("%w: %s: %w", errConfig, path, err)
	}
	g.brake.Set(f.MaxFailovers, f.MaxFailoversWithin)
	if err := g.apply(f.Clusters); errors.Is(err, errListen) {
		return fmt.Errorf("%s: %w", path, err)
	} else if err != nil {
		return fmt.Errorf("%w: %s: %w", errConfig, path, err)
	}
	g.ports.sockets.closeUnclaimed()
	served := make(chan error, 2)
	if listener != nil {
		go func() { served <- web.serve(listener) }()
		log.Info().Str("event", "listening").Str("address", listener.Addr().String()).Bool("tls", f.HTTP.Cert != "").
			Str("version", version).
			Msg("the daemon serves its HTTP API")
	}
	agentCtx, stopAgent := context.WithCancel(context.WithoutCancel(ctx))
	defer stopAgent()
	if agent != nil {
		go func() { served <- api.ServeAgent(agentCtx, agent, g.monitors, web.metrics, api.WithLookup(g.named)) }()
		log.Info().Str("event", "listening").Str("address", agent.Addr().String()).Msg("the daemon answers agent checks")
	}
	notify(log, daemon.SdNotifyReady)
	err = loop(ctx, g, web, path, signals, served, log)

	_, restarts := errors.AsType[*restartError](err)
	if !restarts {
		notify(log, daemon.SdNotifyStopping)
	}
	if restarts || os.Getenv("NOTIFY_SOCKET") != "" { // systemd does not say whether it will start the next process
		announceRestart(context.WithoutCancel(ctx), g.monitors())
	}
	g.drain()
	stopMonitors()
	g.wait()
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	err = errors.Join(err, shutdown(bounded, web.server), web.closeStores())
	hooked, cancelHooks := context.WithTimeout(context.WithoutCancel(ctx), hookTime)
	defer cancelHooks()
	if late := web.hooks.Close(hooked); late != nil {
		log.Error().Str("event", "hooks_late").AnErr("error", late).Msg("the daemon exits before all hooks have run")
	}
	traced, cancelTraces := context.WithTimeout(context.WithoutCancel(ctx), traceTime)
	defer cancelTraces()
	if late := web.tracer.Close(traced); late != nil {
		log.Error().Str("event", "traces_failed").AnErr("error", late).Msg("the daemon exits before all traces were sent")
	}
	return err
}

// shutdown ends a server. A client that holds a connection on which it has asked
// nothing yet, or that does not take its answer, is cut off and is no error.
func shutdown(ctx context.Context, s *http.Server) error {
	err := s.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		return s.Close()
	}
	return err
}

// listen opens the listener that a key of the configuration asks for.
func listen(s *sockets, key, address, path string) (net.Listener, error) {
	if address == "" {
		return nil, nil //nolint:nilnil // no listener is what the configuration asks for
	}
	l, err := s.listen(address)
	if err != nil {
		return nil, fmt.Errorf("%s = %q in %s: %w", key, address, path, err)
	}
	return l, nil
}

// loop handles signals and the watchdog until the daemon has to end.
func loop(ctx context.Context, g *group, web *web, path string, signals <-chan os.Signal, served <-chan error, log zerolog.Logger) error {
	var watchdog <-chan time.Time
	if every, err := daemon.SdWatchdogEnabled(false); err == nil && every > 0 {
		t := time.NewTicker(every / 3)
		defer t.Stop()
		watchdog = t.C
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case err := <-g.fail:
			return err
		case err := <-served:
			if !errors.Is(err, http.ErrServerClosed) {
				return fmt.Errorf("serve: %w", err)
			}
		case <-watchdog:
			if alive(g) {
				notify(log, daemon.SdNotifyWatchdog)
			}
		case sig := <-signals:
			if sig != syscall.SIGHUP {
				restart, err := prepareRestart(ctx, g.ports.sockets, path)
				if err == nil {
					log.Info().Str("event", "restarting").Msg("the ports are drained and stay open for the next process")
					return restart
				}
				log.Error().Str("event", "restart_failed").AnErr("error", err).Msg("the daemon keeps running")
				continue
			}
			notify(log, daemon.SdNotifyReloading+"\nMONOTONIC_USEC="+strconv.FormatInt(boottime.Now().Microseconds(), 10))
			reloaded := make(chan struct{})
			go func() {
				defer close(reloaded)
				reload(g, web, path, log)
			}()
			feed(reloaded, watchdog, log)
			notify(log, daemon.SdNotifyReady)
		}
	}
}

// reloadTime bounds for how long the watchdog takes a reload for progress. Servers that do not answer hold one
// up for a few timeouts each time that it waits for them.
const reloadTime = 2 * time.Minute

// feed feeds the watchdog until a reload has ended.
func feed(reloaded <-chan struct{}, watchdog <-chan time.Time, log zerolog.Logger) {
	began := time.Now()
	for {
		select {
		case <-reloaded:
			return
		case <-watchdog:
			if time.Since(began) < reloadTime {
				notify(log, daemon.SdNotifyWatchdog)
			}
		}
	}
}

// alive reports whether every loop goes on: the watchdog is fed by the loops'
// progress, not by a timer.
func alive(g *group) bool {
	for _, m := range g.monitors() {
		if m.Ready() && !m.Live() {
			return false
		}
	}
	return true
}

func reload(g *group, web *web, path string, log zerolog.Logger) {
	f, err := load(path)
	if err == nil {
		err = g.apply(f.Clusters)
	}
	if err == nil {
		g.brake.Set(f.MaxFailovers, f.MaxFailoversWithin)
	}
	if err != nil {
		web.faults.refused(err)
		log.Error().Str("event", "reload_failed").AnErr("error", err).Msg("the configuration has errors; the previous one stays in effect")
		return
	}
	setLevel(f)
	web.auth.SetTokens(tokens(f))
	web.loaded(f)
	log.Info().Str("event", "reloaded").Str("file", path).Msg("the configuration was reloaded; http.listen, agent.listen, TLS of " +
		"http, consul, etcd, zookeeper, haproxy, proxysql, tracing and log_format change only at a restart")
}

func notify(log zerolog.Logger, state string) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		log.Warn().Str("event", "notify_failed").AnErr("error", err).Msg("the daemon cannot notify systemd")
	}
}
