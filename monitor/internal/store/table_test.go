package store

import (
	"context"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot/snapshottest"
)

// failing is a fleet whose servers answer with error codes.
type failing struct {
	executor.Core
	codes [3]uint16
}

func (f failing) Do(context.Context, []backend.Action) (out []backend.Outcome) {
	for _, code := range f.codes {
		out = append(out, backend.Outcome{Result: backend.NotDone, Err: &mysql.MySQLError{Number: code}})
	}
	return out
}

func TestWhenTheStateCountsAsRead(t *testing.T) {
	const lockWait, tableCrashed = 1205, 1194
	for codes, read := range map[[3]uint16]bool{
		{codeNoTable, codeNoTable, lockWait}:            true,
		{codeNoTable, lockWait, lockWait}:               false,
		{codeNoTable, codeInterrupted, codeInterrupted}: false,
		{codeNoTable, tableCrashed, tableCrashed}:       true,
		{tableCrashed, tableCrashed, tableCrashed}:      false,
	} {
		e, s := snapshottest.Env(), snapshottest.New(election.Primary)
		e.Policy.ReplicationUser = "repl"
		st := New(e)
		st.Read(t.Context(), executor.New(executor.NewFleet(failing{codes: codes}), s, e.Clock, nil), false)
		require.Equal(t, read, !st.Unknown(s), "%v", codes)
	}
}
