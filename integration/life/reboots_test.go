// The events in which systemd stops and starts the programs.

package life

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/lockstep-ha/lockstep/internal/test/binaries"
	"github.com/lockstep-ha/lockstep/internal/test/suite"
	"github.com/lockstep-ha/lockstep/internal/test/testdb"
	"github.com/lockstep-ha/lockstep/monitor"
)

// host is a server with its daemon, if it has one.
type host struct {
	server *testdb.Server
	daemon *daemon
}

// halt shuts hosts down at the same moment. On each, the shipped hook runs first, and then the server and the daemon get
// SIGTERM together. It returns whether all hooks have succeeded; as in the unit, a failure stops nothing.
func (l *life) halt(hosts ...host) (hooksSucceeded bool) {
	outputs, failures := make([][]byte, len(hosts)), make([]error, len(hosts))
	var halts errgroup.Group
	for i, h := range hosts {
		hook, err := binaries.StopHook(l.t.Context(), h.server.Name())
		require.NoError(l.t, err)
		halts.Go(func() error {
			outputs[i], failures[i] = l.command(l.t.Context(), "lockstepctl", hook...).CombinedOutput()
			if h.daemon != nil {
				halts.Go(h.daemon.terminate)
			}
			return h.server.Stop(l.t.Context())
		})
	}
	err := halts.Wait()
	for i, h := range hosts {
		output := fmt.Sprintf("the hook of %s (error: %v)\n%s", h.server.Name(), failures[i], outputs[i])
		l.t.Log(" ", output)
		l.appendLog("lockstepctl", output)
		binaries.NoPanic(l.t, output)
	}
	require.NoError(l.t, err)
	return !slices.ContainsFunc(failures, func(err error) bool { return err != nil })
}

// reboot restarts one host, without maintenance. The primary must move if and only if it is on that host.
func (l *life) reboot(h host) {
	require.True(l.t, l.halt(h), "the hook has failed")
	if h.server == l.primary {
		_, v := l.leader("another primary", func(v monitor.View) bool { return v.Primary != nil && v.Primary.Name != h.server.Name() })
		l.primary = l.server(v.Primary.Name)
		suite.Eventually(l.t, func(testing.TB) bool { // a new primary monitor has yet to read the history
			return slices.Contains(l.operationsSince(l.now().began), "switchover done")
		}, patience, poll, "the history has the switchover")
	}
	l.awaitWrites()
	l.start(h.daemon)
	l.awaitAgreement(down(h.server))
	l.restart(h.server)
}

// rebootPrimary is the worst case: the primary monitor is on the same host.
func (l *life) rebootPrimary() {
	leader, _ := l.anyLeader()
	l.reboot(host{l.primary, leader})
}

func (l *life) rebootReplica() {
	l.reboot(host{l.pick(l.replicas()), shuffled(l.random, l.daemons)[0]})
}

// rebootAll leaves the primary's hook no successor that stays. The cluster must return without help.
func (l *life) rebootAll() {
	l.index.writer.Stop() // as in shutDown
	// The replicas stop in the same moment, so MySQL can confirm a quick commit that none of them has. Only the write port
	// checks quick commits: see "Killed commits" in docs/reference/guarantees.md.
	defer l.suspendDirectWrites()()
	hosts := make([]host, len(l.members()))
	for i, s := range shuffled(l.random, l.members()) {
		hosts[i].server = s
	}
	for i, d := range l.daemons {
		hosts[i].daemon = d
	}
	l.halt(hosts...)
	l.startAll()
	l.mayFailOver, l.mayFailSwitchover = true, true
}

// restartDaemons restarts a secondary, and then the primary monitor.
func (l *life) restartDaemons() {
	leader, _ := l.anyLeader()
	for _, d := range []*daemon{l.other(leader), leader} {
		l.stop(d)
		l.start(d)
		l.awaitHealth()
	}
}
