package integration

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

func TestPairMaintenanceAndRebuild(t *testing.T) {
	onPairs(t, false, func(t *testing.T, p *livePair) {
		p.ctl("maintenance", "set", "s2")
		require.Equal(suite.Safety(t), "s1", p.named(t, p.s2), "the operator may stop the server as soon as the command has ended")
		p.stop(p.s2)
		p.requireAlone(p.s1)
		p.restart(p.s2)
		p.ctl("maintenance", "clear", "s2")
		p.ctl("wait", "replica", "s2")
		p.ctl("wait", "healthy")
		p.awaitLossless("s1")

		p.ctl("maintenance", "set", "s2") // it keeps the primary alone after the rebuild
		p.requireAlone(p.s1, p.s2)
		p.s2.Root().SetMaxIdleConns(0) // a rebuild refuses a server that has clients
		p.asAdmin("rebuild", "s2", "--yes", "--force")
		p.requireAlone(p.s1, p.s2)
		p.ctl("maintenance", "clear", "s2")
		p.awaitLossless("s1")

		p.asAdmin("rebuild", "s2", "--yes")
		p.awaitLossless("s1")
	})
}

func TestPairRolling(t *testing.T) { onPairs(t, false, rollPair) }

func TestPairWithAWitnessRolling(t *testing.T) { onPairs(t, true, rollPair) }

func rollPair(t *testing.T, p *livePair) {
	const program = `touch "$LOCKSTEP_SERVER/restart"; while [ -e "$LOCKSTEP_SERVER/restart" ]; do sleep 0.1; done`
	var restarted []*testdb.Server
	r := p.run(func() {
		for name, s := range p.members {
			request := filepath.Join(p.dir, name, "restart")
			if _, err := os.Stat(request); err == nil {
				p.stop(s)
				p.awaitWrites()
				p.restart(s)
				restarted = append(restarted, s)
				require.NoError(t, os.Remove(request))
			}
		}
	}, "rolling", "--yes", pairFile, "--", "sh", "-c", program)
	require.Zero(t, r.Code, r.Stderr)
	require.Len(t, restarted, len(p.members))
	p.awaitLossless("s2")
}

func TestPairStopHook(t *testing.T) {
	onPairs(t, false, func(t *testing.T, p *livePair) {
		for _, step := range []struct{ stops, stays *testdb.Server }{{p.s2, p.s1}, {p.s1, p.s2}} {
			hook, err := binaries.StopHook(t.Context(), step.stops.Name())
			require.NoError(t, err)
			p.ctl(hook...)
			require.Equal(suite.Safety(t), step.stays.Name(), p.named(t, step.stops))
			p.stop(step.stops)
			p.requireAlone(step.stays)
			p.restart(step.stops)
			p.awaitLossless(step.stays.Name())
		}
	})
}

func TestPairChangesItsServers(t *testing.T) {
	onPairs(t, false, func(t *testing.T, p *livePair) {
		require.Contains(t, p.run(func() {}, "server", "remove", "s2", pairFile).Stderr, "lockstepctl maintenance set s2")
		require.NotContains(t, p.add(p.install("s3")), "asynchronous")
		p.ctl("server", "remove", "s2", pairFile)
		p.awaitLossless("s1")

		// A server that joins while the primary is alone has to acknowledge, or semi-sync would never resume.
		p.ctl("maintenance", "set", "s3")
		p.requireAlone(p.s1, p.members["s3"])
		p.ctl("server", "remove", "s3", pairFile)
		p.requireAlone(p.s1)
		require.NotContains(t, p.add(p.install("s4")), "asynchronous")
		p.awaitLossless("s1")

		require.Contains(t, p.add(p.install("s5"), "--witness"), "remove quorum")
		p.awaitWrites()
	})
}
