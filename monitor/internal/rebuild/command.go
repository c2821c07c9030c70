package rebuild

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/copycommand"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// commandCopy is a rebuild_command under way.
type commandCopy struct {
	process   *copycommand.Process
	startedAt time.Time
}

func beginCommand(e *env.Env, o operation.CopyOrder, donor, target topology.Server) (operation.Copy, error) {
	p, log, wake := e.Policy, e.Log, e.Clock.Wake
	process, err := copycommand.Start(copycommand.Order{
		Command: p.RebuildCommand, User: p.RebuildUser, Password: p.RebuildPassword, StateSchema: p.StateSchema,
		Cluster: e.Cluster, ServerLock: e.Locks.Server, Operation: o.Operation, Donor: donor, Target: target, Limit: o.Limit,
		DisableEvents: !p.LeaveEvents,
	}, wake)
	if err != nil {
		return nil, err
	}
	log.Warn().Str("event", "rebuild_command_started").Str("server", target.Name).Str("donor", donor.Name).Str("id", o.Operation).
		Str("command", p.RebuildCommand[0]).Int("pid", process.PID).Msg("running the rebuild command")
	go func() {
		defer wake()
		err, level := process.Wait(), log.Info
		if err != nil {
			level = log.Error
		}
		level().Str("event", "rebuild_command_ended").Str("server", target.Name).Str("id", o.Operation).AnErr("error", err).
			Msg("the rebuild command has ended")
	}()
	return &commandCopy{process: process, startedAt: time.Now().UTC()}, nil
}

// Progress implements operation.Copy.
func (c *commandCopy) Progress() operation.Progress {
	p := c.process.Progress()
	return operation.Progress{Phase: p.Phase, Percent: p.Percent, Text: p.Text, StartedAt: c.startedAt,
		Asks: p.Asks, Ended: p.Ended, Err: p.Err, Position: p.Position, Warning: p.Warning}
}

func (c *commandCopy) allow() { c.process.Allow() }

// Stop implements operation.Copy.
func (c *commandCopy) Stop(bool) { c.process.Stop() }
