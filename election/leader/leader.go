// Package leader elects one leader among the instances of a program, using advisory locks on MariaDB or
// MySQL servers. It needs no table, privilege or replication, and does not interfere with Lockstep's monitors.
//
// The package is meant for use: [New] makes an [Elector] from a [Config], and [Elector.Run] takes part
// in the election. [Elector.Status] tells every candidate who leads.
//
// With election.MajorityOfAll, the leases of two leaders never overlap. With election.MajorityOfRunning,
// each side of a network partition can elect a leader. The package does not fence: work that ignores
// its context, or a process that was frozen, can still act after its lease has ended.
//
// All candidates need the same Name, server names, Quorum, Interval and Timeout. To change them,
// stop all candidates first. Connect to the servers themselves, not through a proxy or a port.
//
// # Timing
//
// When the leader's Run returns, the next leader starts within two intervals, which is 4 s by default. So cancel
// Run's context on SIGTERM, and wait for Run before the process exits.
//
// Otherwise a new leader first waits until its predecessor's lease must have ended. With the defaults, the first leader
// starts after 10 s, and a takeover needs up to about 12 s after a crash and 20 s after a freeze. The same wait applies
// if the old or the new leader is of release 0.6.0 or earlier, or is more than about 200 ms from a majority of the servers.
// A leader that loses its majority has at least 1.5 s to stop.
//
// # Limits
//
//   - The lock is named lockstep_leader:NAME, so it does not compete with the monitors.
//     SELECT IS_USED_LOCK('lockstep_leader:invoices') shows the holder's connection.
//   - Locks need no privilege, so the election trusts every account on the servers. Any account can prevent an
//     election, or imitate a candidate's identity and handover.
//   - Each candidate keeps one connection to each server. With an account that lacks the monitor's
//     privileges, it also logs in briefly every 5 s.
//   - A switchover can kill the candidates' connections to the old primary. With fewer than three
//     servers, list their account in keep_connections so that the leader keeps its majority.
//   - Server requirements are the monitor's: Galera and Group Replication members are refused.
package leader

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/util/boottime"
	"github.com/lockstep-ha/lockstep/monitor/backend"
)

// ErrLost is the context.Cause of a leader's context when it loses its majority or cannot renew its lease.
var ErrLost = errors.New("leadership was lost")

// Elector is one candidate in an election. Its methods are safe for concurrent use.
type Elector struct {
	backend  backend.Config
	quorum   election.Mode
	identity string
	log      zerolog.Logger
	flush    func()
	now      func() time.Duration
	connect  func(cfg backend.Config, identity string) (fleet, error)

	running atomic.Bool
	term    atomic.Pointer[term]
	// status is as of the last tick, and leaves out this candidate's own term.
	status atomic.Pointer[Status]
}

// New validates the configuration. It opens no connection.
func New(cfg Config) (*Elector, error) {
	derived, err := cfg.derive()
	identity, identityErr := cfg.identity()
	if err = errors.Join(err, identityErr); err != nil {
		return nil, fmt.Errorf("election %q: %w", cfg.Name, err)
	}
	sink := cfg.sink()
	return &Elector{
		backend: derived, quorum: cfg.Quorum, identity: identity, now: boottime.Now, connect: connect,
		log: sink.Logger.With().Str("election", cfg.Name).Logger(), flush: sink.Flush,
	}, nil
}

// Run campaigns, and calls lead in a new goroutine each time this candidate becomes the leader.
// Calls of lead never overlap, and Run does not return before lead has.
//
//   - If leadership is lost, lead's context is canceled with the cause [ErrLost], half a Timeout or more
//     before the lease ends. Run discards lead's result and campaigns again once lead has returned.
//   - If lead returns while leading, Run releases the locks and returns lead's result.
//   - If ctx ends, so does lead's context. Run renews the locks until lead has returned, releases them,
//     and returns nil, or lead's error if that is not the context's.
//   - If lead calls runtime.Goexit, as t.Fatal does, Run treats that as a return with an error.
//
// Before a leader releases its locks, it hands over to another candidate. That delays Run's return by about an Interval,
// and by two at most if that candidate or the servers are slow. Without another candidate Run does not wait.
//
// Run retries unreachable servers and refused logins indefinitely; [Elector.Status] reports them.
func (e *Elector) Run(ctx context.Context, lead func(context.Context) error) error {
	if lead == nil {
		return errors.New("no function to run while leading")
	}
	if !e.running.CompareAndSwap(false, true) {
		return errors.New("this Elector is already running: create one for each candidate")
	}
	defer e.running.Store(false)
	defer e.flush()
	defer e.status.Store(nil)
	c, err := newCampaign(e, lead)
	if err != nil {
		return err
	}
	defer c.close()
	return c.run(ctx)
}

// Status is a candidate's state at one instant.
type Status struct {
	// Leading is true while the leader's context is live. It is checked against the clock, so it is
	// false immediately after a long freeze, when the context may not have been canceled yet.
	Leading bool
	// Leader is the [Config.Identity] of the candidate that leads, this one included, or [Unnamed]. It is empty during an
	// election, and while this candidate cannot reach enough of the leader's servers. Another candidate's identity is as
	// of the last probe, normally at most an Interval ago. Any account can forge it, so it is no credential.
	Leader string
	// Reason describes the votes and any problems with servers. Its wording may change.
	Reason string
}

// Status returns the current state without contacting a server.
func (e *Elector) Status() Status {
	s := Status{Reason: "not campaigning"}
	if last := e.status.Load(); last != nil {
		s = *last
	}
	if t := e.term.Load(); t != nil && t.live() {
		s.Leading, s.Leader = true, e.identity
	}
	return s
}
