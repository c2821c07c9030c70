package monitor

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
)

// announceRestart answers ActAnnounceRestart. A settling monitor accepts it too, because the stop hook of a replica does not wait.
func (in *inbox) announceRestart(s *snapshot.Snapshot, c Command) (Reply, error) {
	switch {
	case s.Election.Role == election.Secondary:
		return Reply{}, fmt.Errorf("%w: %s", ErrNotPrimaryMonitor, primaryMonitor(s))
	case s.Index(c.Server) < 0:
		return Reply{}, fmt.Errorf("%w: there is no server %q", ErrInvalid, c.Server)
	case c.DryRun:
		return preview("the restart of %s would be announced", c.Server), nil
	case !in.Store.Restarts.Announce(s, c.Server):
		return preview("%s is down already", c.Server), nil
	}
	return Reply{Text: "the restart of " + c.Server + " is announced"}, nil
}

// noteStopHook takes the switchover of a stop hook for an announcement. The server stops even if the switchover is refused.
func (in *inbox) noteStopHook(s *snapshot.Snapshot, c Command) {
	if c.Action == ActSwitchover && c.From != "" {
		_, _ = in.announceRestart(s, Command{Server: c.From, DryRun: c.DryRun}) // the switchover reports the same errors
	}
}

// takesOut names the server that an operator may stop as soon as the command is answered, or could without DryRun; "" for none.
func (c Command) takesOut() string {
	switch {
	case c.Action == ActSwitchover:
		return c.From
	case c.Action == ActMaintenance && c.Value != "off" && c.Value != "", c.Action == ActAnnounceRestart:
		return c.Server
	}
	return ""
}
