package assess

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/topology"
)

func doing(a topology.Activity, which ...int) change {
	return func(_ *Input, s servers) {
		for _, i := range which {
			s[i].Activity, s[i].Locked = a, a.Backup && len(a.Holders) > 0
		}
	}
}

func TestBackupsAndLongStatements(t *testing.T) {
	t.Parallel()
	holders := []topology.Session{{ID: 7, User: "dump", Host: "localhost"}}
	backup := topology.Activity{Backup: true, Blocked: true, Holders: holders}
	kept := topology.Activity{Backup: true, Blocked: true, Holders: holders, Kept: true}
	keptSnapshot := topology.Activity{Blocked: true, Holders: holders, Kept: true, Applying: time.Minute, Interruptible: true}
	alter, myisam := topology.Activity{Applying: time.Minute, Interruptible: true}, topology.Activity{Applying: time.Minute}
	readLast := func(_ *Input, s servers) {
		s[1].Replication[0].Received = s[1].BinlogPos
		setPosition(t, &s[1], "0-1-101")
	}
	for name, x := range map[string]struct {
		in               Input
		successor, codes string
		outageMS         int64
	}{
		"a dump without locks":           {input(t, 3, doing(topology.Activity{Backup: true}, 1)), "s2", "", 1000},
		"a backup on the acknowledger":   {input(t, 3, doing(backup, 1)), "s3", "", 5000},
		"that was probed last":           {input(t, 3, doing(backup, 1), readLast), "s3", "", 5000},
		"with another acknowledger":      {input(t, 4, doing(backup, 1)), "s3", "", 1000},
		"without semi-sync":              {input(t, 3, doing(backup, 1), asynchronous, ofRunning), "s3", "", 1000},
		"a kept backup":                  {input(t, 3, doing(kept, 1)), "s3", "lock_kept", 5000},
		"it may get the last commit":     {input(t, 4, doing(kept, 1)), "s3", "lock_kept", 1000},
		"a kept snapshot":                {input(t, 3, doing(keptSnapshot, 1)), "s3", "lock_kept", 5000},
		"an ALTER on the acknowledger":   {input(t, 3, doing(alter, 1)), "s3", "", 5000},
		"an ALTER on all replicas":       {input(t, 3, doing(alter, 1, 2)), "s2", "long_statement", 5000},
		"no way to interrupt it":         {input(t, 3, doing(myisam, 1)), "s2", "long_statement", 1000},
		"but another one to acknowledge": {input(t, 4, doing(myisam, 1)), "s3", "", 1000},
	} {
		v, _ := Readiness(x.in)
		var codes []string
		for _, b := range v.Blockers {
			codes = append(codes, b.Code)
			require.Equal(t, b.Code == "lock_kept", strings.Contains(b.Remedy, "dump@localhost (KILL 7)"), name)
		}
		require.Equal(t, x.codes, strings.Join(codes, " "), name)
		require.Equal(t, x.successor, v.Successor, name)
		require.Equal(t, x.outageMS, v.CrashOutageMS, name)
	}
	v, _ := Readiness(input(t, 3, doing(alter, 1)))
	require.Contains(t, v.Advice[0], "s2 is applying a long statement")
}

func TestRemedyAwaitsThePrimaryOnlyAfterItsFailure(t *testing.T) {
	t.Parallel()
	for primary, want := range map[topology.Evidence]string{topology.Refused: "bring s1 or s3 back", topology.Answered: "bring s3 back"} {
		in := input(t, 3, func(in *Input, s servers) {
			s[0].Evidence, s[2].Evidence = primary, topology.Refused
			in.Sight.Gaps = map[string]evidence.Gap{"s3": {Cause: evidence.Unreachable, Acknowledges: true}}
		})
		obstacles := planning.ForecastFailover(in.Sight).Obstacles
		require.Len(t, obstacles, 1)
		require.Equal(t, want, obstacles[0].Remedy)
	}
}
