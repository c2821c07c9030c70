package integration

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/monitor"
)

// A frozen server, like a dead host, closes no connection. That round also begins with the list and the row of an earlier recovery.
func TestPairRecoversFromADeadReplica(t *testing.T) {
	onPairs(t, false, func(t *testing.T, p *livePair) {
		for _, fail := range []func() error{p.s2.Kill, p.s2.Freeze} {
			require.NoError(t, fail())
			p.until("commits wait", commitsWait)
			require.Empty(suite.Safety(t), p.named(t, p.s1))

			r := p.ctl("recover", "s1", "--yes", "--timeout=10s", pairFile)
			require.NotContains(t, r.Stderr, "Will be lost")
			require.Contains(t, r.Stdout, "lockstepctl server add s2 --address "+p.s2.Addr())
			p.requireAlone(p.s1)

			if p.s2.Running() {
				require.NoError(t, p.s2.Kill())
			}
			p.restart(p.s2)
			require.NotContains(t, p.add(p.s2), "asynchronous")
			p.awaitLossless("s1")
		}
	})
}

func TestPairFailsOverAndReturns(t *testing.T) {
	onPairs(t, false, func(t *testing.T, p *livePair) {
		betweenWrites(t, p.s1, func() { require.NoError(t, p.s1.Kill()) })
		p.until("a failover", offers("s2"))
		p.requireAlone(p.s2)
		p.restart(p.s1)
		p.awaitLossless("s2")
	})
}

func TestPairKeepsAStaleSurvivorClosed(t *testing.T) {
	onPairs(t, false, func(t *testing.T, p *livePair) {
		p.ctl("maintenance", "set", "s2")
		p.awaitRow(p.s1, "s1")
		p.stop(p.s2)
		p.requireAlone(p.s1)
		require.NoError(t, p.s1.Kill())
		p.restart(p.s2)
		p.until("the monitor leads", allOf(holdsVotes(1), func(v monitor.View) bool { return v.Monitor.Role == election.Primary }))
		p.ctl("maintenance", "clear", "s2")
		p.until("the row bars the failover", func(v monitor.View) bool {
			offersNoOther(t, v, "s1")
			return len(v.Diagnoses) > 0 && v.Diagnoses[0].Code == codeSuspended
		})

		r := p.run(func() {}, "recover", "s2", "--yes", pairFile)
		require.Contains(suite.Safety(t), r.Stderr, "s1 has confirmed commits alone, and they are lost")
		require.Equal(suite.Safety(t), "s1", p.named(t, p.s2))
		p.ctl("recover", "s2", "--yes", "--force", pairFile)
		p.requireAlone(p.s2)
	})
}

func TestPairWithAWitnessSurvivesEachFailure(t *testing.T) {
	onPairs(t, true, func(t *testing.T, p *livePair) {
		witness := p.members["s3"]
		require.NoError(t, p.s2.Kill())
		p.requireAlone(p.s1, witness)
		p.restart(p.s2)
		p.awaitLossless("s1")

		betweenWrites(t, p.s1, func() { require.NoError(t, p.s1.Kill()) })
		p.until("a failover", offers("s2"))
		p.requireAlone(p.s2, witness)
		p.restart(p.s1)
		p.awaitLossless("s2")
	})
}
