package planning

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// maxReadOnlyWait is how long SET GLOBAL read_only may wait for running commits. New commits queue behind it.
const maxReadOnlyWait = time.Second

func (c Cluster) readOnlyWait() time.Duration { return cmp.Or(c.ReadOnlyWait, maxReadOnlyWait) }

// setReadOnly is the kind of step that stops ordinary accounts from writing.
type setReadOnly struct{ statement }

func newSetReadOnly(c Cluster, s topology.Server) setReadOnly {
	d, wait := dialect.Of(s), c.readOnlyWait()
	return setReadOnly{statement{sql: []string{d.SetReadOnly(wait)}, serverWait: wait, commits: d, tookEffect: topology.Server.Sealed}}
}

func (s Step) setsReadOnly() bool {
	switch s.action.(type) {
	case setReadOnly, forceReadOnly:
		return true
	}
	return false
}

// reversibleIf lets a rollback make the server writable again.
func (ro setReadOnly) reversibleIf(ok bool) setReadOnly {
	if ok {
		ro.undo = []string{ro.commits.SetWritable()}
	}
	return ro
}

func (ro setReadOnly) step(server string) Step {
	return newStep("set read-only", server, ro.serverWait+statementLimit, "no ordinary account writes to "+server, ro)
}

// rollBack leaves a server read-only that may have lost transactions meanwhile.
func (ro setReadOnly) rollBack(x *execution) error {
	switch s := x.server(); {
	case s.Evidence == topology.Outdated:
		return fmt.Errorf("%s: new writes there would reuse GTIDs that other servers have", s.Why())
	case s.EverSeen && !evidence.BootOf(&s).RanAt(x.run.journal.startedAt):
		return errors.New("it has restarted since, and is made writable once it is verified to have all transactions")
	}
	return ro.statement.rollBack(x)
}
