package planning

import (
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
)

// rotateBinlog returns the step that spares a future primary the search of a large binary log; none for a small log.
func rotateBinlog(s topology.Server) []Step {
	if serversql.GTIDSearchTime(s.UnindexedBinlog) == 0 || !serversql.MayRotateBinlog(&s) {
		return nil
	}
	after := s.Name + " can find the positions of its replicas at once"
	return []Step{newStep("rotate binary log", s.Name, statementLimit, after, rotation{}).asOptional()}
}

// rotation is the kind of that step. It only saves time, so the operation continues whatever becomes of it.
type rotation struct{}

func (rotation) describe() (text, undo string) { return serversql.RotateBinlog, "" }

func (rotation) poll(*execution) result { return result{status: due} }

func (rotation) send(x *execution) result {
	return statement{sql: []string{serversql.RotateBinlog}, async: true}.request(x, func(_ *execution, a Answer) result {
		if a.Err != nil && a.Known {
			return skip(a.Err)
		}
		return done("")
	})
}
