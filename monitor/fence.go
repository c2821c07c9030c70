package monitor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/redact"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/procgroup"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// fenceMinority sets the primary read-only where this monitor can reach it, but
// neither it nor anybody whose locks it sees can have a majority: on the minority
// side of a split. It can only stop writes, so that it needs no majority itself;
// it takes the free server lock of the server for as long as it takes.
func (m *Monitor) fenceMinority(ctx context.Context, fleet *executor.Fleet, s *snapshot.Snapshot) {
	i := snapshot.Index(s.Servers, m.publisher.Primary().Current)
	if !m.env.Policy.FenceOnLostMajority || m.d.cfg.Passive || s.Election.Tally.Mode != election.MajorityOfAll || s.Election.Role != election.Secondary ||
		i < 0 || !s.Servers[i].Writable() || s.Election.Tally.Running >= s.Election.Tally.Needed || s.Rows[i].ServerLock.State != locks.Free {
		return
	}
	name, now, d := s.Servers[i].Name, m.clock.Now(), dialect.Of(s.Servers[i])
	if now < m.ops.minorityAt {
		return
	}
	m.ops.minorityAt = now + m.timing.Settle
	if got := fleet.Do(ctx, []backend.Action{{Server: name, Kind: backend.TakeServerLock}})[0]; got.Result != backend.Done {
		return
	}
	execute := func(kind backend.ActionKind, sql string) backend.Outcome {
		return fleet.Do(ctx, []backend.Action{{Server: name, Kind: kind, SQL: sql, Limit: m.timing.FenceWait() + m.timing.Timeout}})[0]
	}
	defer func() {
		m.ops.fenced = fenced{name, m.clock.Now()}
		fleet.Do(ctx, []backend.Action{{Server: name, Kind: backend.ReleaseAll}})
	}()
	why := fmt.Sprintf("%d of %d needed votes can be reached", s.Election.Tally.Running, s.Election.Tally.Needed)
	if o := execute(backend.Execute, d.SetReadOnly(m.timing.FenceWait())); o.Err != nil {
		detail := ""
		if w := execute(backend.Ask, d.WaitingCommits()); w.Err == nil && len(w.Tables) > 0 {
			detail = w.Tables[0].Row(0).String("Value") + " commits wait for a semi-sync acknowledgement"
		}
		m.log.Error().Str("event", "fence_failed").Str("server", name).Str("reason", why).AnErr("error", o.Err).Str("detail", detail).
			Msg("the primary on the minority side could not be set read-only")
		return
	}
	ended := 0
	if o := execute(backend.Ask, d.ClientSessions(m.env.Policy.KeepConnections)); o.Err == nil && len(o.Tables) > 0 {
		for k := range o.Tables[0].Rows {
			if id, ok, err := o.Tables[0].Row(k).Uint("ID"); err == nil && ok {
				if execute(backend.Execute, d.Kill(id)).Err == nil {
					ended++
				}
			}
		}
	}
	m.log.Error().Str("event", "fenced").Str("server", name).Str("reason", why).Int("connections_ended", ended).
		Msg("the majority is lost: the primary was set read-only (fence_on_lost_majority)")
}

// fenced is the server that was set read-only last without a majority, or may have
// been, and when.
type fenced struct {
	server string
	at     time.Duration
}

// fencedSince takes back what a server said of read_only before it was fenced.
func (f fenced) fencedSince(servers []topology.Server) {
	if i := snapshot.Index(servers, f.server); i >= 0 && servers[i].SentAt <= f.at {
		servers[i].ReadOnly = topology.Unknown
	}
}

// fencing is the fence command of one failure of a primary.
type fencing struct {
	server string
	done   chan error // buffered; nil while none was started
	result string     // why it failed
	off    bool       // it exited 0: the server is off
}

// fenceLimit bounds a fence command.
const fenceLimit = 30 * time.Second

// mayFence reports whether a fence command may still turn the primary off that has failed:
// it is run failcount intervals after the failure, about when the locks of a silent one are
// gone, and whoever has set it wants the old primary off before there is a new one.
func (m *Monitor) mayFence(s *snapshot.Snapshot) bool {
	gate := m.gate(s)
	gate.StateUnknown = false // it may be read later in this tick
	return (m.fencer != nil || len(m.env.Policy.FenceCommand) > 0) && m.ops.fencing.result == "" && gate.Open()
}

// fenceCommand runs the operator's command against a primary that has failed for
// failcount intervals without being known dead, once a failure. Where it exits 0 the
// server is off, and nothing has to be waited for.
func (m *Monitor) fenceCommand(ctx context.Context, s *snapshot.Snapshot) {
	v, f := &m.ops.verdict, &m.ops.fencing
	fence := m.fencer
	if argv := m.env.Policy.FenceCommand; fence == nil && len(argv) > 0 {
		fence = fenceBy(argv, m.cluster)
	}
	if s.Election.Role != election.Primary {
		*f = fencing{} // what others have done since is not known
		return
	}
	if !v.Failed || v.Dead {
		if f.done == nil || !v.Failed {
			*f = fencing{}
		}
		return
	}
	if fence == nil {
		return
	}
	i := snapshot.Index(s.Servers, m.publisher.Primary().Current)
	if f.server != m.publisher.Primary().Current {
		*f = fencing{server: m.publisher.Primary().Current}
	}
	switch {
	case f.off:
	case f.done != nil:
		select {
		case err := <-f.done:
			f.off = err == nil
			if err != nil {
				f.result = err.Error()
				m.log.Error().Str("event", "fence_command_failed").Str("server", f.server).AnErr("error", err).Msg("the fence command failed: the locks' time is waited for")
			}
		default:
			return
		}
	case f.result == "" && v.At != 0 && s.Now >= v.Since+s.Timing.FailoverAfter() && i >= 0 && m.gate(s).Open():
		// Reserve the failover now: another cluster must not take its place once the primary is off.
		if m.brake.take(m.cluster, s.Now) != "" {
			return
		}
		done := make(chan error, 1)
		f.done = done
		program := m.env.Policy.FenceCommand[:min(len(m.env.Policy.FenceCommand), 1)] // its arguments can hold a password
		m.log.Warn().Str("event", "fence_command_started").Str("server", f.server).Strs("command", program).Msg("running the fence command")
		fence(context.WithoutCancel(ctx), s.Servers[i], func(err error) {
			select {
			case done <- err:
				m.clock.Wake()
			default: // it was called before
			}
		})
		return
	}
	if f.off {
		v.Dead, v.At = true, s.Now
		v.Reason = fmt.Sprintf("%s is off: the fence command says so", f.server)
	}
}

// A Fencer turns a server off that has failed, so that it certainly takes no write
// any more. It must not block; done is to be called once, with nil when the server
// is off, or why that is not so.
type Fencer func(ctx context.Context, server topology.Server, done func(error))

// WithFencer has f called where the fence command of the policy would be run, in
// its place. It must give up within 30 s.
func WithFencer(f Fencer) Option { return func(m *Monitor) { m.fencer = f } }

// fenceBy is the Fencer that runs a command.
func fenceBy(argv []string, cluster string) Fencer {
	return func(ctx context.Context, sv topology.Server, done func(error)) {
		go func() { done(runFence(ctx, argv, cluster, sv)) }()
	}
}

func runFence(ctx context.Context, argv []string, cluster string, sv topology.Server) error {
	ctx, cancel := context.WithTimeout(ctx, fenceLimit)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Env = append(os.Environ(), "LOCKSTEP_CLUSTER="+cluster, "LOCKSTEP_SERVER="+sv.Name, "LOCKSTEP_ADDRESS="+sv.Address, "LOCKSTEP_EVIDENCE="+sv.Evidence.String())
	procgroup.Isolate(cmd) // what goes on could turn the server off when it is in use again
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	switch {
	case err != nil && ctx.Err() != nil:
		if cmd.Process != nil {
			procgroup.Kill(cmd)
		}
		err = errors.Join(err, fmt.Errorf("it took longer than %v", fenceLimit))
	case errors.Is(err, exec.ErrWaitDelay):
		err = nil // it has ended with 0, and left something running that has its output
	}
	if err != nil {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(redact.Head(string(out), 400)))
	}
	return err
}
