package watch

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/internal/validate"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

func (c *Config) forRules() validate.Cluster {
	in := validate.Cluster{ID: c.ClusterID, Key: c.ClusterKey, MonitorName: c.Name, Quorum: c.Quorum, Flavor: c.Flavor,
		Interval: c.Interval, Timeout: c.Timeout, WaitTimeoutFloor: c.WaitTimeoutFloor, Passive: c.Passive, Policy: c.Policy}
	for _, s := range c.Servers {
		settings := s.settings()
		settings.Promotion = s.Promotion // as given, even for a witness
		in.Servers = append(in.Servers, settings)
	}
	return in
}

// refusals returns an error for each finding that makes the configuration unusable.
func (c *Config) refusals() (problems []error) {
	in := c.forRules()
	for _, f := range validate.Check(in) {
		if f.Severity == validate.Unusable {
			problems = append(problems, errors.New(f.ForGo(in)))
		}
	}
	return problems
}

// maskAddresses hides the password of a data source name that was given as an address, which views and logs would show.
func (c *Config) maskAddresses() {
	c.Servers = slices.Clone(c.Servers)
	for i := range c.Servers {
		for _, address := range []*string{&c.Servers[i].Address, &c.Servers[i].PrivateAddress} {
			if strings.Contains(*address, "@") && !strings.HasPrefix(*address, "unix:/") {
				*address = redact.Arguments(*address, []string{*address})
			}
		}
	}
}

// doubts logs what the configuration file would refuse, and what this host lacks for the policy.
type doubts struct {
	// host is validate.Host, unless the servers are simulated.
	host         func(operation.Policy) []validate.Finding
	ownRebuilder bool
	// hostChecked is closed when the latest call of host has been logged.
	hostChecked chan struct{}
}

// warnOfConfig checks the host in the background, because a file system can hang.
func (w *Watcher) warnOfConfig() {
	if w.log.GetLevel() == zerolog.Disabled {
		return
	}
	in := w.Given.forRules()
	in.OwnRebuilder = w.doubts.ownRebuilder
	warn := func(findings []validate.Finding) {
		for _, f := range findings {
			if f.Severity != validate.Advice { // a stored list may have replaced unusable servers
				w.log.Warn().Str("event", "config_warning").Msg(f.ForGo(in))
			}
		}
	}
	warn(validate.Check(in))
	if w.doubts.host == nil {
		return
	}
	earlier, done := w.doubts.hostChecked, make(chan struct{})
	w.doubts.hostChecked = done
	go func() {
		defer close(done)
		if earlier != nil {
			<-earlier
		}
		warn(w.doubts.host(in.Policy))
	}()
}

func (d *doubts) wait(ctx context.Context) {
	if d.hostChecked != nil {
		select {
		case <-d.hostChecked:
		case <-ctx.Done():
		}
	}
}

func logStart(log zerolog.Logger, d *Setup) {
	t := d.Timing
	e := log.Info()
	if t.Unsafe() {
		e = log.Warn().Int("safe_failcount", t.SafeFailcount)
	}
	e.Str("event", "monitor_started").Stringer("quorum", d.Config.Quorum).Int("servers", len(d.Servers)).
		Dur("interval_ms", t.Interval).Dur("timeout_ms", t.Timeout).Dur("wait_timeout_ms", t.WaitTimeout).
		Int("failcount", t.Failcount).Dur("settle_ms", t.Settle).Bool("passive", d.Config.Passive).
		Msg("the monitor has started to probe the servers")
	if d.Config.Quorum == election.MajorityOfRunning && len(d.Servers) > 2 {
		log.Warn().Str("event",
			"quorum_warning").Msg("majority_of_running: when the network splits, each side may have a majority of what it can reach")
	}
}
