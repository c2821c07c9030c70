package checks

import (
	"cmp"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// overlookedAfter outlasts a semi-sync status that was read while the replica reconnected.
const overlookedAfter = 2 * acksInterval

// supply reports the replicas that could acknowledge commits and do not.
type supply struct {
	// since is when each overlooked replica was first found.
	since map[string]time.Duration
}

func (u *supply) report(e *env.Env, s *snapshot.Snapshot, primary int, r *Report) {
	before := u.since
	u.since = nil
	if primary < 0 || r.Transient || !s.Servers[primary].Writable() {
		return
	}
	if s.Servers[primary].Offline == topology.Yes { // no replica can connect
		return
	}
	r.Supply = e.Policy.Acknowledgers(s.Servers).Supply(s.Servers, s.Graph, primary)
	r.Supply.Unheard = s.UnheardPartner(primary)
	for i, f := range r.Faults {
		if f.Code == topology.CodeCommitsWait {
			r.Faults[i] = snapshot.Fault{Code: topology.CodeCommitsWait, Server: f.Server, Text: f.Text + whyNotAlone(r),
				Remedy: cmp.Or(r.Supply.Remedy(s.Servers, primary), f.Remedy)}
		}
	}
	if e.Policy.LeaveSemiSync || len(r.Supply.Off) == 0 {
		return
	}
	u.since = map[string]time.Duration{}
	for i := range s.Servers {
		if !r.Supply.Overlooked(s.Servers, s.Graph, primary, i) {
			continue
		}
		sv := &s.Servers[i]
		u.since[sv.Name] = cmp.Or(before[sv.Name], s.Now)
		if s.Now-u.since[sv.Name] >= overlookedAfter {
			r.fault("not_acknowledging", sv.Name, sv.Name+" replicates without semi-sync, so "+r.Supply.Risk(), sv.AcknowledgeRemedy(true))
		}
	}
}

// whyNotAlone ends the text of the fault commits_wait in a pair; "" in any other cluster.
func whyNotAlone(r *Report) string {
	switch {
	case r.Supply.Unheard != "":
		return "; " + r.Supply.Unheard + " does not answer, and may be the primary now"
	case r.NotAlone != "":
		return "; it cannot go on alone, because " + r.NotAlone
	}
	return ""
}
