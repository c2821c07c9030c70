package planning

import (
	"time"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// builder makes the steps that several operations share.
type builder struct {
	planner
	// delay is the replication delay of new channels, in seconds.
	delay uint64
	// enlist are the servers that start to acknowledge commits when they are repointed.
	enlist []int
	// startsApplier is set if a repointed server has to apply even though an operator has stopped it.
	startsApplier bool
}

// releaseLocks removes what would make a new primary useless: a client that holds its primary lock, so that other monitors
// would not follow, and a session that has locked it against writes. The server does not say which session that is.
func releaseLocks(to topology.Server) []Step {
	var steps []Step
	if to.ForgedLock != 0 {
		after := "a monitor can take the primary lock of " + to.Name
		steps = append(steps,
			sqlStep("kill primary lock holder", to.Name, statementLimit, after, dialect.Of(to).Kill(to.ForgedLock)).asOptional())
	}
	if to.Locked {
		steps = append(steps, killClients("kill locking sessions", to, "no backup or other session locks "+to.Name))
	}
	return steps
}

// startApplier starts the SQL thread of a channel unless it runs.
func startApplier(s topology.Server, link *topology.Replication) []Step {
	if link.SQL == "Yes" {
		return nil
	}
	return []Step{sqlStep("start SQL thread", s.Name, statementLimit, "its SQL thread runs", dialect.Of(s).StartApplying(link.Name))}
}

// stopIO stops the IO thread of a channel whose source may not answer.
func stopIO(s topology.Server, channel string) statement {
	d := dialect.Of(s)
	return statement{sql: d.Hurried(d.StopReceiving(channel)), async: true, tookEffect: ioStopped(channel)}
}

func stopIOStep(server string, limit time.Duration, after string, stop statement) Step {
	return newStep("stop IO thread", server, limit, after, stop)
}

// afterDemotion disables the events of a former primary, and runs the operator's statements there.
func (b builder) afterDemotion(s topology.Server) []Step {
	if b.p.LeaveEvents {
		return b.demotionSQL(s)
	}
	return append([]Step{disableEvents(s, false)}, b.demotionSQL(s)...)
}

func (b builder) demotionSQL(s topology.Server) []Step {
	if len(b.p.DemotionSQL) == 0 {
		return nil
	}
	after := "the statements of demotion_sql_file have run"
	return []Step{sqlStep("demotion SQL", s.Name, sqlFileLimit, after, b.p.DemotionSQL...).asOptional()}
}
