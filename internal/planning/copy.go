package planning

import (
	"context"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Copier is Servers that can copy the data of one server onto another, beside the
// ticks.
type Copier interface {
	// Begin begins a copy. It deletes nothing before it is allowed to.
	Begin(o operation.CopyOrder) (operation.Copy, error)
	// Allow lets a copy delete the data of the target. It is called right after the
	// majority was verified.
	Allow(c operation.Copy)
	// Note writes on the servers how far the rebuild of a server is. It returns what is
	// missing until all that are reached have it, "" for nothing.
	Note(ctx context.Context, o operation.CopyOrder, phase operation.Phase, position gtid.Position) (missing string)
	// NoteOver is Note for the end, which nobody has to wait for.
	NoteOver(target string)
}

// stopReceiving are the statements that stop the IO threads of a server, and those that start
// them again; "" where there is none that runs.
func stopReceiving(c Cluster, target string) (stop, resume string) {
	s, _ := c.server(target)
	if !s.Up() {
		return "", ""
	}
	var stops, starts []string
	for _, l := range s.Replication {
		if l.IO != "No" {
			stops = append(stops, dialect.Of(s).StopReceiving(l.Name))
			starts = append(starts, dialect.Of(s).StartReceiving(l.Name))
		}
	}
	return strings.Join(stops, ";"), strings.Join(starts, ";")
}
