package repair

import (
	"cmp"
	"strings"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor/internal/receipts"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
)

// makeWritable makes a read-only primary writable, if the policy says so or an interrupted switchover left it
// read-only. If another server could be the primary, an operator has to choose.
var makeWritable = &Rule{Name: "make_writable", Plan: planWritable, Faults: readOnlyPrimaryFaults}

func planWritable(in *Input) []Fix {
	p, i := readOnlyPrimary(in)
	if p == nil || p.BinlogClosed || unloggedOnlyOn(in, p) != "" {
		return nil
	}
	fenced := in.Policy.FenceOnLostMajority && in.ReadOnly.mayBeFenced(p.Name)
	enforced := (in.Policy.EnforceWritable || fenced) && !in.State.Paused
	interrupted := in.State.Move.Unfinished() && in.State.Move.From == p.Name
	if (!enforced && !interrupted) || mayBeReplaced(in, i) != "" || Awaited(in) != nil {
		return nil
	}
	fix := Fix{Call: in.call(p, append(lostSemiSync(in, i), dialect.Of(*p).SetWritable())...)}
	fix.Log, fix.LogFailed = readOnlyLogs(true)
	return []Fix{fix}
}

// readOnlyPrimary returns the primary if it is read-only, is not a replica, and no other server can commit.
func readOnlyPrimary(in *Input) (*topology.Server, int) {
	p, primary := in.livePrimary()
	if p == nil || p.ReadOnly != topology.Yes || in.Graph.IsReplica(primary) {
		return nil, -1
	}
	for i := range in.Servers {
		sv := &in.Servers[i]
		if stuck := sv.SemiSync.Waits() && waitingCommits(in, sv) > 0; sv.Writable() && !stuck {
			return nil, -1
		}
	}
	return p, primary
}

// mayBeReplaced says why the primary's data may not be the data to keep; "" if nothing suggests that.
func mayBeReplaced(in *Input, primary int) string {
	if source := topology.FollowsOutside(in.Servers, in.Graph, primary); source != "" {
		return "it replicates from " + source + ", which is not in the cluster"
	}
	ahead := cmp.Or(topology.Overtaken(in.Servers, primary), topology.Ahead(in.Servers, primary, false))
	if ahead != "" || in.Primary.Led {
		return ahead
	}
	if recorded := in.Server(in.State.Primary); recorded != nil && !recorded.Up() && recorded.Name != in.Servers[primary].Name {
		return recorded.Name + ", which was the primary last, does not answer"
	}
	if semiSync := in.State.SemiSync.Settings; semiSync.Waits() {
		if rivals := receipts.Rivals(in.Cluster(in.Snapshot).Gaps, semiSync); rivals != nil {
			return strings.Join(rivals, " and ") + " do not answer, and one of them may have been promoted (start one to find out)"
		}
	}
	return topology.BehindSilent(in.Servers, in.Graph, primary)
}

// readOnlyPrimaryFaults reports a primary that has been read-only for two ticks.
func readOnlyPrimaryFaults(in *Input) []snapshot.Fault {
	if in.Election.Role != election.Primary || in.Primary.Advertised != "" || in.busy() || in.Previous == nil {
		return nil
	}
	p, i := readOnlyPrimary(in)
	if p == nil || !in.Previous[i].Up() || in.Previous[i].ReadOnly != topology.Yes {
		return nil
	}
	statements := strings.Join(append(lostSemiSync(in, i), "SET GLOBAL read_only=0"), "; ")
	if rows := unloggedOnlyOn(in, p); rows != "" {
		return []snapshot.Fault{unloggedPrimaryFault(p, rows, statements)}
	}
	if sv := Awaited(in); sv != nil && !sv.Up() {
		return []snapshot.Fault{awaitedFault(in, i, sv)}
	}
	f := snapshot.Fault{Code: CodeReadOnlyPrimary, Server: p.Name, Text: "the primary " + p.Name + " is read-only"}
	if why := mayBeReplaced(in, i); why != "" {
		f.Text += ", and " + why + ": writes are blocked, and no server is made writable automatically"
		f.Remedy = "choose the server whose data is to be kept (docs/runbooks/errant.md says how to compare them), " +
			"and SET GLOBAL read_only=0 there"
	} else {
		f.Text += ": writes are blocked"
		f.Remedy = statements + "; -- on " + p.Name +
			"; enforce_writable does this automatically, except during a pause"
	}
	return []snapshot.Fault{f}
}
