package planning

import (
	"cmp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// watch looks at clusters in virtual time. W and N are 8 s, five intervals 10 s.
type watch struct {
	t        testing.TB
	d        Detector
	mode     election.Mode
	policy   operation.Policy
	majority time.Duration
	primary  int
	others   bool
}

func newWatch(t testing.TB, mode election.Mode) *watch {
	return &watch{t: t, mode: mode, policy: policy()}
}

// look shows servers that were asked just before the instant at, counted from start.
func (w *watch) look(at time.Duration, servers ...topology.Server) Verdict {
	now := start + at
	for i := range servers {
		if servers[i].SentAt == start-10*time.Millisecond {
			servers[i].SentAt, servers[i].DoneAt = now-10*time.Millisecond, now-5*time.Millisecond
		}
	}
	c := Cluster{Now: now, Servers: servers, Graph: topology.NewGraph(servers), Primary: w.primary}
	return w.d.Look(Sight{Cluster: c, Timing: timing(w.t), Mode: w.mode, MajoritySince: w.majority, Policy: w.policy, Patient: w.others})
}

// gone is a primary that closed the connection and refuses new ones, and to which
// something was sent last at start.
func gone(s *topology.Server) {
	s.Evidence, s.PeerClosed, s.LockSentAt = topology.Refused, true, start
}

func hung(s *topology.Server) { s.Evidence, s.LockSentAt = topology.TimedOut, start }

func TestDeadPrimaryIsReplacedAfterTheDelay(t *testing.T) {
	t.Parallel()
	for name, mode := range map[string]election.Mode{"running": election.MajorityOfRunning, "none": election.None} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWatch(t, mode)
			v := w.look(0, server(1), replica(2, 1))
			require.Equal(t, Verdict{Reason: "s1 answers"}, v)
			v = w.look(2*second, server(1, gone), replica(2, 1, lost))
			require.True(t, v.Failed)
			require.True(t, v.Dead)
			require.False(t, v.Almost)
			require.Equal(t, start+3*second, v.At, "DeadPrimaryDelay is 1 s")
			require.False(t, v.Due(start+3*second-1))
			require.True(t, v.Due(start+3*second))
			v = w.look(2500*time.Millisecond, server(1, gone), replica(2, 1, lost))
			require.Equal(t, start+3*second, v.At, "counted from the first sight")
		})
	}
}

func TestPrimaryWhoseNameIsWithdrawn(t *testing.T) {
	t.Parallel()
	nameless, stopped := server(1, hung, probedAs(topology.NameResolution)), threads("No", "Yes")
	for name, replicas := range map[string][]topology.Server{
		"one is connected":       {replica(2, 1, lost), replica(3, 1)},
		"none answers":           {replica(2, 1, lost, probedAs(topology.NameResolution))},
		"stopped by an operator": {replica(2, 1, stopped)},
	} {
		require.False(t, newWatch(t, election.MajorityOfAll).look(0, append([]topology.Server{nameless}, replicas...)...).Failed, name)
	}

	w := newWatch(t, election.MajorityOfAll)
	v := w.look(0, nameless, replica(2, 1, lost), replica(3, 1, lost))
	require.True(t, v.Failed)
	require.False(t, v.Dead)
	require.Equal(t, newWatch(t, election.MajorityOfAll).look(0, server(1, hung), replica(2, 1, lost)).At, v.At, "as if it were silent")
	require.Equal(t, v.At, w.look(second, nameless, replica(2, 1, stopped), replica(3, 1, stopped)).At, "a failover has begun")
	require.False(t, w.look(2*second, nameless, replica(2, 1), replica(3, 1, lost)).Failed, "a replica has reconnected")
}

func TestRestartWithinTheDelayStartsAnew(t *testing.T) {
	t.Parallel()
	w := newWatch(t, election.MajorityOfRunning)
	w.look(0, server(1, gone), replica(2, 1, lost))
	require.False(t, w.look(500*time.Millisecond, server(1), replica(2, 1)).Failed)
	require.Equal(t, start+1900*time.Millisecond, w.look(900*time.Millisecond, server(1, gone), replica(2, 1, lost)).At)
	// A replica that is connected again takes the evidence back for a moment.
	v := w.look(1200*time.Millisecond, server(1, gone), replica(2, 1))
	require.False(t, v.Dead)
	require.True(t, v.Almost)
	v = w.look(1500*time.Millisecond, server(1, gone), replica(2, 1, lost))
	require.Equal(t, start+2500*time.Millisecond, v.At)
}

func TestWhatIsNoProofOfDeath(t *testing.T) {
	t.Parallel()
	weak := func(s *topology.Server) { strong(s); s.SemiSync.Timeout = 10 * second }
	same := func(s *topology.Server) { s.SameAs = "s2" }
	trust := func(p *operation.Policy) { p.TrustEvidence = true }
	for name, x := range map[string]struct {
		mode    election.Mode
		servers []topology.Server
		policy  func(*operation.Policy)
		missing string // "" where it is proof
		almost  bool
	}{
		"closed, refused, lost":            {election.MajorityOfRunning, list(server(1, gone), replica(2, 1, lost)), nil, "", false},
		"not closed":                       {election.MajorityOfRunning, list(server(1, gone, func(s *topology.Server) { s.PeerClosed = false }), replica(2, 1, lost)), nil, "did not close a connection of this monitor", false},
		"timed out":                        {election.MajorityOfRunning, list(server(1, gone, silent), replica(2, 1, lost)), nil, "new connections are not refused", false},
		"closed only":                      {election.MajorityOfRunning, list(server(1, gone, probedAs(topology.Closed)), replica(2, 1, lost)), nil, "new connections are not refused", false},
		"a replica is connected":           {election.MajorityOfRunning, list(server(1, gone), replica(2, 1), replica(3, 1, lost), replica(4, 1)), nil, "s2, s4 still connected to it", true},
		"a replica of another source is":   {election.MajorityOfRunning, list(server(1, gone), replica(2, 1, lost), replica(3, 2)), nil, "", false},
		"a replica is down":                {election.MajorityOfRunning, list(server(1, gone), replica(2, 1, lost), replica(3, 1, down)), nil, "", false},
		"all: strong semi-sync":            {election.MajorityOfAll, list(server(1, gone, strong), replica(2, 1, lost), replica(3, 1, lost)), nil, "", false},
		"all: asynchronous":                {election.MajorityOfAll, list(server(1, gone), replica(2, 1, lost)), nil, "rpl_semi_sync_master_enabled is OFF", true},
		"all: falls back":                  {election.MajorityOfAll, list(server(1, gone, weak), replica(2, 1, lost)), nil, "rpl_semi_sync_master_timeout is 10s", true},
		"all: settings unknown":            {election.MajorityOfAll, list(server(1, gone, func(s *topology.Server) { s.SemiSync = topology.SemiSync{} }), replica(2, 1, lost)), nil, "settings are not known", true},
		"all: a replica cannot be queried": {election.MajorityOfAll, list(server(1, gone, strong), replica(2, 1, lost), replica(3, 1, silent)), nil, "s3, which cannot be queried", true},
		"all: a replica is connected":      {election.MajorityOfAll, list(server(1, gone, strong), replica(2, 1, lost), replica(3, 1)), trust, "s3 still connected to it", true},
		"all: trusted, asynchronous":       {election.MajorityOfAll, list(server(1, gone), replica(2, 1, lost)), trust, "", false},
		"all: trusted, one away":           {election.MajorityOfAll, list(server(1, gone), replica(2, 1, lost), replica(3, 1, silent)), trust, "", false},
		"all: the same server twice":       {election.MajorityOfAll, list(server(1, gone, strong), replica(2, 1, lost), replica(3, 1, silent, same)), nil, "", false},
		"none: a replica is down":          {election.None, list(server(1, gone), replica(2, 1, lost), replica(3, 1, down)), nil, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWatch(t, x.mode)
			if x.policy != nil {
				w.policy = policy(x.policy)
			}
			v := w.look(0, x.servers...)
			require.True(t, v.Failed)
			require.Equal(t, x.missing == "", v.Dead, v.Reason)
			require.Equal(t, x.almost, v.Almost)
			require.Contains(t, v.Reason, x.missing)
			if x.mode != election.None && !v.Dead {
				require.GreaterOrEqual(t, v.At, start+12500*time.Millisecond, "SilentAfter since something was sent")
			}
		})
	}
}

func TestAlmostLastsASecond(t *testing.T) {
	t.Parallel()
	w := newWatch(t, election.MajorityOfRunning)
	require.True(t, w.look(0, server(1, gone), replica(2, 1)).Almost)
	require.True(t, w.look(980*time.Millisecond, server(1, gone), replica(2, 1)).Almost)
	require.False(t, w.look(time.Second, server(1, gone), replica(2, 1)).Almost)
}

func TestUnreachablePrimaryIsReplacedWhenItsLocksAreGone(t *testing.T) {
	t.Parallel()
	sent := func(at time.Duration) change { return func(s *topology.Server) { s.LockSentAt = start + at } }
	for name, x := range map[string]struct {
		mode     election.Mode
		lockSent time.Duration
		majority time.Duration
		at       time.Duration
		others   bool
	}{
		"since something was sent":         {election.MajorityOfRunning, 3 * second, -100 * second, 15500 * time.Millisecond, false},
		"majority_of_all":                  {election.MajorityOfAll, 3 * second, -100 * second, 15500 * time.Millisecond, false},
		"beside a MaxScale":                {election.MajorityOfAll, 3 * second, -100 * second, 19 * second, true},
		"since the majority was gained":    {election.MajorityOfRunning, -60 * second, 5 * second, 21 * second, false},
		"the later of both":                {election.MajorityOfRunning, 13 * second, 5 * second, 25500 * time.Millisecond, false},
		"not before failcount intervals":   {election.MajorityOfRunning, -60 * second, -100 * second, 10*second - 10*time.Millisecond, false},
		"just since something was sent":    {election.MajorityOfRunning, -2509 * time.Millisecond, -100 * second, 10*second - 9*time.Millisecond, false},
		"mode none knows no locks":         {election.None, 6 * second, 5 * second, 10*second - 10*time.Millisecond, false},
		"mode none, nothing was ever sent": {election.None, -start, -start, 10*second - 10*time.Millisecond, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWatch(t, x.mode)
			w.majority, w.others = start+x.majority, x.others
			v := w.look(0, server(1, silent, sent(x.lockSent)), replica(2, 1, lost))
			require.True(t, v.Failed)
			require.False(t, v.Dead)
			require.Equal(t, start+x.at, v.At)
			require.Contains(t, v.Reason, "and all leases expire in ")
			v = w.look(4*second, server(1, silent, sent(x.lockSent)), replica(2, 1, lost))
			require.Equal(t, start+x.at, v.At, "it does not move while nothing is sent")
			// The failure changes its face, and goes on.
			v = w.look(5*second, server(1, down, sent(x.lockSent)), replica(2, 1, lost))
			require.Equal(t, start+x.at, v.At)
			require.True(t, v.Due(v.At))
		})
	}
}

// TestMySQLDoesNotCountSilence: its followers see that a lock is gone when it is.
func TestMySQLDoesNotCountSilence(t *testing.T) {
	t.Parallel()
	w := newWatch(t, election.MajorityOfAll)
	v := w.look(0, server(1, silent, func(s *topology.Server) { s.Flavor, s.LockSentAt = topology.MySQL, start+3*second }), replica(2, 1, lost))
	require.Equal(t, start+19*second, v.At)
}

func TestLaterSendsMoveTheInstant(t *testing.T) {
	t.Parallel()
	w := newWatch(t, election.MajorityOfRunning)
	for at := time.Duration(0); at < 60*second; at += 2 * second {
		v := w.look(at, server(1, silent, func(s *topology.Server) { s.LockSentAt = start + at }), replica(2, 1, lost))
		require.Equal(t, start+at+12500*time.Millisecond, v.At)
	}
}

func TestAnAnswerStartsTheCountAnew(t *testing.T) {
	t.Parallel()
	w := newWatch(t, election.None)
	w.look(0, server(1, hung), replica(2, 1))
	w.look(8*second, server(1), replica(2, 1))
	v := w.look(9*second, server(1, hung), replica(2, 1))
	require.Equal(t, start+19*second-10*time.Millisecond, v.At)
}

func TestWhatIsNoFailureOfTheServer(t *testing.T) {
	t.Parallel()
	for _, e := range []topology.Evidence{topology.NotAsked, topology.AccessDenied, topology.TooManyConnections, topology.TLSFailed,
		topology.ShuttingDown, topology.ProxyInBetween, topology.Unsupported, topology.OtherFailure} {
		t.Run(e.String(), func(t *testing.T) {
			t.Parallel()
			w := newWatch(t, election.None)
			for at := time.Duration(0); at < 100*second; at += 2 * second {
				v := w.look(at, server(1, probedAs(e)), replica(2, 1, lost))
				require.False(t, v.Failed)
				require.Zero(t, v.At)
				require.Contains(t, v.Reason, e.String()+"; that does not count as a failure of the server")
			}
			v := w.look(100*second, server(1, hung), replica(2, 1, lost))
			require.Equal(t, start+110*second-10*time.Millisecond, v.At, "what was before does not count")
		})
	}
}

// TestShutdownGoesOnCounting: a server that was down and says that it shuts down
// is still down.
func TestShutdownGoesOnCounting(t *testing.T) {
	t.Parallel()
	w := newWatch(t, election.None)
	at := w.look(0, server(1, hung), replica(2, 1, lost)).At
	v := w.look(2*second, server(1, probedAs(topology.ShuttingDown)), replica(2, 1, lost))
	require.True(t, v.Failed)
	require.Equal(t, at, v.At)
}

func TestMaintenanceIsNotReplaced(t *testing.T) {
	t.Parallel()
	w := newWatch(t, election.MajorityOfRunning)
	for at := time.Duration(0); at < 60*second; at += 2 * second {
		v := w.look(at, server(1, gone, maintenance), replica(2, 1, lost))
		require.Equal(t, Verdict{Reason: "s1 is in maintenance: it is not replaced"}, v)
	}
}

func TestReplicasThatReceiveKeepItAlive(t *testing.T) {
	t.Parallel()
	beats := func(n uint64) change { return link(func(r *topology.Replication) { r.Heartbeats = n }) }
	for name, x := range map[string]struct {
		last  []change // what s2 shows when the primary is silent for the first time but one
		alive bool
	}{
		"heartbeats":           {[]change{beats(8)}, true},
		"events":               {[]change{beats(7), received("0-1-101")}, true},
		"nothing new":          {[]change{beats(7)}, false},
		"not connected":        {[]change{beats(8), lost}, false},
		"cannot be asked":      {[]change{beats(8), silent}, false},
		"heartbeats set anew":  {[]change{beats(0)}, false},
		"from another source":  {[]change{beats(8), link(func(r *topology.Replication) { r.Host, r.SourceServerID = "10.0.0.3", 3 })}, false},
		"the events of before": {[]change{beats(7), received("0-1-100")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWatch(t, election.None)
			other := func() topology.Server { return replica(3, 1, lost) }
			w.look(0, server(1), replica(2, 1, beats(6)), other())
			v := w.look(2*second, server(1, hung), replica(2, 1, beats(7)), other())
			require.NotZero(t, v.At, "it may have received that before the primary was silent")
			s2 := func() topology.Server { return replica(2, 1, x.last...) }
			v = w.look(4*second, server(1, hung), s2(), other())
			require.True(t, v.Failed)
			if !x.alive {
				require.NotZero(t, v.At)
				return
			}
			require.Zero(t, v.At)
			require.False(t, v.Due(start+1000*second))
			require.Contains(t, v.Reason, "it is alive: s2 has received events or heartbeats from it 0s ago")
			v = w.look(11*second, server(1, hung), s2(), other())
			require.Zero(t, v.At, "less than N")
			v = w.look(12*second, server(1, hung), s2(), other())
			require.Equal(t, start+12*second-10*time.Millisecond, v.At, "N is 8 s")
		})
	}
}

// TestReachablePrimaries are replaced though they answer, and though their
// replicas receive from them.
func TestReachablePrimaries(t *testing.T) {
	t.Parallel()
	for _, e := range []topology.Evidence{topology.WriteFailed, topology.Outdated} {
		t.Run(e.String(), func(t *testing.T) {
			t.Parallel()
			w := newWatch(t, election.MajorityOfAll)
			sick := func(s *topology.Server) { s.Evidence, s.LockSentAt = e, s.SentAt }
			w.look(0, server(1), replica(2, 1))
			for i := range uint64(10) {
				at := 2*second + time.Duration(i)*second
				v := w.look(at, server(1, sick), replica(2, 1, link(func(r *topology.Replication) { r.Heartbeats = i })))
				require.True(t, v.Failed)
				require.False(t, v.Dead)
				require.Equal(t, start+12*second-10*time.Millisecond, v.At, "five intervals, which are not less than N and one interval")
			}
		})
	}
}

func TestReachablePrimaryWaitsForNotice(t *testing.T) {
	t.Parallel()
	w := newWatch(t, election.MajorityOfAll)
	tm := timing(t)
	tm.Failcount = 1
	c := cluster(server(1, probedAs(topology.WriteFailed)), replica(2, 1))
	v := w.d.Look(Sight{Cluster: c, Timing: tm, Mode: w.mode, Policy: w.policy})
	require.Equal(t, c.Servers[0].SentAt+10*second, v.At, "an interval and N")
}

// TestLockThatIsNotOurs: a primary that answers is replaced no sooner than everybody has noticed
// that a lock is gone which this monitor could not release.
func TestLockThatIsNotOurs(t *testing.T) {
	t.Parallel()
	w := newWatch(t, election.MajorityOfAll)
	tm := timing(t)
	look := func(at time.Duration, locked bool) Verdict {
		c := cluster(server(1, probedAs(topology.WriteFailed)), replica(2, 1))
		c.Now = start + at
		return w.d.Look(Sight{Cluster: c, Timing: tm, Mode: w.mode, Policy: w.policy, Locked: locked})
	}
	long := 10 * tm.FailoverAfter()
	look(0, true)
	require.Equal(t, start+long+tm.Notice, look(long, true).At, "it is there")
	require.Equal(t, start+long+second+tm.Notice, look(long+second, false).At, "it may have gone just before")
	require.Equal(t, start+long+second+tm.Notice, look(long+2*second, false).At)
}

func TestChangeOfPrimaryForgets(t *testing.T) {
	t.Parallel()
	w := newWatch(t, election.None)
	two := func() topology.Server { return server(2, hung) }
	w.look(0, server(1, hung), two())
	w.primary = 1
	v := w.look(8*second, server(1, hung), two())
	require.Equal(t, start+18*second-10*time.Millisecond, v.At)
	require.Contains(t, v.Reason, "s2 does not answer")
	w.primary = -1
	require.Equal(t, Verdict{Reason: "no server is the primary"}, w.look(9*second, server(1, hung), two()))
	w.primary = 1
	require.Equal(t, start+20*second-10*time.Millisecond, w.look(10*second, server(1, hung), two()).At)
}

func TestVerdictIsNotDueWithoutFailure(t *testing.T) {
	t.Parallel()
	require.False(t, Verdict{At: second}.Due(2*second))
	require.False(t, Verdict{Failed: true}.Due(2*second))
	require.True(t, Verdict{Failed: true, At: second}.Due(second))
}

// TestDetectorRemembersWhatWasReceived while the primary is away, or has it too.
func TestDetectorRemembersWhatWasReceived(t *testing.T) {
	t.Parallel()
	has := func(text string) func(*topology.Server) {
		return func(s *topology.Server) {
			state, err := gtid.ParseState(text)
			require.NoError(t, err)
			s.BinlogState = state
		}
	}
	w := newWatch(t, election.MajorityOfRunning)
	had := func(text string) {
		t.Helper()
		require.Equal(t, text, w.d.Had()["s2"].String())
	}
	w.look(0, server(1, has("0-1-100")), replica(2, 1, received("0-1-100")))
	had("0-1-100")
	w.look(second, server(1, has("0-1-110")), replica(2, 1, received("0-1-105")))
	had("0-1-105")
	w.look(2*second, server(1, has("0-1-110")), replica(2, 1, received("0-1-90")))
	had("0-1-105") // thrown away, and fetched anew: the primary has it
	w.look(3*second, server(1, gone), replica(2, 1, lost, received("0-1-108")))
	had("0-1-108")
	w.look(4*second, server(1, gone), replica(2, 1, lost, received("0-1-90")))
	had("0-1-108")
	w.look(5*second, server(1, gone), replica(2, 1, down, received("0-1-90")))
	had("0-1-108")
	earlier := func(s *topology.Server) { s.SentAt = start + 2*second }
	w.look(5*second, server(1, has("0-1-107"), earlier), replica(2, 1, down, received("0-1-90")))
	had("0-1-108") // that answer is older
	outdated := func(s *topology.Server) { s.Evidence = topology.Outdated }
	w.look(5*second+second/2, server(1, has("0-1-106"), outdated), replica(2, 1, received("0-1-107")))
	had("0-1-107") // it has lost in a crash what the replica has thrown away: nobody has that
	w.look(5*second+second*3/4, server(1, has("0-1-106")), replica(2, 1, received("0-1-90")))
	had("0-1-106") // but what it has not lost counts
	w.look(6*second, server(1, has("0-1-3")), replica(2, 1, received("0-1-2")))
	had("0-1-3") // RESET MASTER, which cannot be told from that: it is about to receive this
	w.look(6*second+second/2, server(1, has("0-1-9")), replica(2, 3, received("0-1-9")), replica(3, 1))
	had("0-1-9") // through a relay
	w.look(6*second+second*3/4, server(1, has("0-1-3")), replica(2, 1, received("0-1-3")))
	w.primary = 1
	w.look(7*second, server(1), server(2, has("0-1-3,0-2-9")))
	had("0-1-3") // the next primary has it
	w.look(8*second, server(1), server(2, has("0-2-9")))
	require.NotContains(t, w.d.Had(), "s2")
}

// TestReplicaOfARelayThatLags has received what the relay wrote itself and has yet to apply it:
// it has thrown nothing away, unless its relay log is gone.
func TestReplicaOfARelayThatLags(t *testing.T) {
	t.Parallel()
	for _, x := range []struct{ log, received, applied, now string }{
		{"0-1-100,3-3-7", "0-1-100,3-3-7", "0-1-100,3-3-5", ""},
		{"0-1-100,3-3-7", "0-1-100,3-3-7", "0-1-90", ""},
		{"0-1-100,0-3-101", "0-3-101", "0-1-100", ""},
		{"0-1-100", "0-1-101", "0-1-90", "0-1-90"}, // thrown away
	} {
		relay := func(s *topology.Server) {
			s.BinlogState, s.Promotion = state(x.log), topology.MustNot
			s.CurrentPos, s.BinlogPos = position("0-1-100"), position("0-1-100")
		}
		lags := func(got string) change {
			return func(s *topology.Server) {
				received(got)(s)
				s.SlavePos, s.CurrentPos, s.BinlogPos, s.BinlogState = position(x.applied), position(x.applied), position(x.applied), state(x.applied)
			}
		}
		w := newWatch(t, election.MajorityOfAll)
		w.look(0, server(1), replica(2, 1), replica(3, 1, relay), replica(4, 3, lags(x.received)))
		c := cluster(server(1, probedAs(topology.TimedOut)), replica(2, 1), replica(3, 1, relay), replica(4, 3, lags(cmp.Or(x.now, x.received))))
		c.Had = w.d.Had()
		_, err := PlanFailover(c, policy(), Request{Kind: operation.Failover, Automatic: true})
		if x.now == "" {
			require.NoError(t, err, "received %s, applied %s", x.received, x.applied)
		} else {
			require.ErrorContains(t, err, "s4 had received 0-1-101 from s1 and has discarded it")
		}
	}
}

// TestRelayThatLostWhatItPassedOn: the primary and a relay lose power, and the relay comes back
// without the end of its log. Its replica has that, and seems to be connected to it for as long as
// it takes to notice that it is not.
func TestRelayThatLostWhatItPassedOn(t *testing.T) {
	t.Parallel()
	for _, applied := range []string{"0-1-100", "0-1-101"} {
		mustNot := func(s *topology.Server) { s.Promotion = topology.MustNot }
		four := func(s *topology.Server) {
			received("0-1-101")(s)
			s.SlavePos, s.CurrentPos, s.BinlogPos, s.BinlogState = position(applied), position(applied), position(applied), state(applied)
		}
		w := newWatch(t, election.MajorityOfAll)
		w.look(0, server(1), replica(2, 1), replica(3, 1, mustNot), replica(4, 3))
		for i, relay := range []change{silent, func(*topology.Server) {}} {
			servers := []topology.Server{server(1, silent, strong), replica(2, 1, acknowledges), replica(3, 1, relay, mustNot, acknowledges), replica(4, 3, four)}
			w.look(time.Duration(i+1)*10*second, servers...)
			c := cluster(servers...)
			c.Had = w.d.Had()
			_, err := PlanFailover(c, policy(), Request{Kind: operation.Failover, Automatic: true})
			require.ErrorContains(t, err, "s4 has received more from s1 through s3 than s2 has", "applied %s, the relay is back: %v", applied, i == 1)
		}
	}
}

// TestReplicaOfARelayWithAnotherSource has a domain that neither the relay nor the primary has: that
// says nothing of what the relay has lost.
func TestReplicaOfARelayWithAnotherSource(t *testing.T) {
	t.Parallel()
	position9 := applied("0-1-100,9-900-5")
	for _, leaf := range []change{position9, func(s *topology.Server) { external("other")(s); position9(s) }} {
		c := cluster(server(1, down), replica(2, 1, lost), replica(3, 1, lost), replica(4, 3, leaf))
		_, err := PlanFailover(c, policy(), Request{Kind: operation.Failover, Automatic: true})
		require.NoError(t, err)
	}
}
