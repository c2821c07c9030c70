package checks

import (
	"cmp"
	"context"
	"errors"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// reuse reads where the newest binary log file of a restarted primary begins, for evidence.Reuse.
type reuse struct {
	acks    *Acks
	queries *queries[binlogStart]
	found   evidence.Reuse
}

type binlogStart struct {
	file     string
	position gtid.Position
}

func (r *reuse) poll(ctx context.Context, _ *env.Env, in Input) {
	for _, a := range r.queries.Answers() {
		if a.Err == nil {
			r.found.Compare(a.Server, a.Value.file, a.Value.position)
			delete(r.queries.Next, a.Server)
		} else {
			r.queries.Next[a.Server] = in.Now + r.queries.Health[a.Server].Retry(binlogsInterval)
		}
	}
	i := snapshot.LikelyPrimary(in.Servers, in.Primary)
	if i < 0 || !r.found.Observe(in.Servers, i) {
		clear(r.queries.Health)
		return
	}
	if p := in.Servers[i]; r.queries.IsDue(&p, in.Now) && !p.NoSpace && !r.acks.blocked(p.Name) {
		r.queries.Start(ctx, p.Name, in.Now+binlogsInterval, func() (binlogStart, error) {
			return newestBinlogStart(ctx, in.Fleet.Scans(), p)
		})
	}
}

// report adds nothing: the primary monitor stores the replicas as suspects, and the store reports those.
func (*reuse) report(*env.Env, *snapshot.Snapshot, *Report) {}

var errNoBinlogStart = errors.New("the server does not show where its binary log begins")

func newestBinlogStart(ctx context.Context, side executor.SideReader, p topology.Server) (binlogStart, error) {
	d := dialect.Of(p)
	logs, err := side.Look(ctx, p.Name, d.OldestBinlog())
	if err != nil || len(logs) == 0 || len(logs[0].Rows) == 0 {
		return binlogStart{}, cmp.Or(err, errNoBinlogStart)
	}
	file := logs[0].Row(len(logs[0].Rows) - 1).String("Log_name")
	start, err := side.Look(ctx, p.Name, d.BinlogStart(file))
	if err != nil || len(start) == 0 || len(start[0].Rows) == 0 {
		return binlogStart{}, cmp.Or(err, errNoBinlogStart)
	}
	position, err := gtid.ParsePosition(start[0].Row(0).String("pos"))
	return binlogStart{file, position}, err
}

// ReusedGTIDs names the replicas that have other transactions than the primary under the same GTIDs.
func (c *Checks) ReusedGTIDs() []string { return c.reuse.found.Differ() }

// StalePositions names the replicas whose last transaction may be one that the primary has lost in a restart.
func (c *Checks) StalePositions() []string { return c.reuse.found.Stale() }

// ForgetPositions drops what the replicas were seen to have applied, after a recovery that may have restored them.
func (c *Checks) ForgetPositions() { c.reuse.found = evidence.Reuse{} }
