package backend

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/processlist"
)

func TestWhyAWriteGotNoAnswer(t *testing.T) {
	t.Parallel()
	writing, queued := writeState{counters: "1"}, writeState{counters: "1", awaits: processlist.GlobalLock}
	for name, x := range map[string]struct {
		before, now   writeState
		storage, lock bool
	}{
		"stalled storage":      {before: writing, now: writing, storage: true},
		"storage moves":        {before: writing, now: writeState{counters: "2"}},
		"nothing is shown":     {},
		"a lock":               {before: queued, now: queued, lock: true},
		"a lock, then a stall": {before: queued, now: writing, lock: true},
		"a stall, then a lock": {before: writing, now: queued, lock: true},
	} {
		watched := writeWatch{first: func() writeState { return x.before }, read: func() writeState { return x.now }}
		err := watched.explainSilence(time.Second)
		_, lock := errors.AsType[*processlist.LockWaitError](err)
		require.ErrorIs(t, err, ErrWriteStalled, name)
		require.Equal(t, []bool{x.storage, x.lock}, []bool{errors.Is(err, ErrStorageStalled), lock}, name)
	}
}
