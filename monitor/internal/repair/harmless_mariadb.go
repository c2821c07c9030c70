package repair

import (
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
	"github.com/lockstep-ha/lockstep/topology/mariadb"
)

// A statement on a MariaDB replica takes the sequence number of the primary's next transaction, so the primary cannot log the
// same GTID, as it does on MySQL. RESET MASTER would remove the GTID, but also the binary logs that backups and readers need.
// These rules delete nothing:
//
//  1. An idle primary logs fillers until it has used the errant sequence numbers, so that the applier stops now.
//  2. The applier passes the collision with gtid_strict_mode off, and the mode is turned on again.
//  3. The primary logs a filler under the replica's server_id. A GTID state keeps only the last transaction of each writer,
//     so the states of all servers agree once they have applied that filler.
//
// The replica's binary log keeps the repeated numbers. A member that reads them later stops there too, and gets step 2.

// maxFillers bounds the commits of one call, each of which waits for an acknowledgement.
const maxFillers = 20

// passCollision is step 2. A monitor that has just started may advertise the primary only once a replica follows it again.
var passCollision = &Rule{Name: "pass_collision", Plan: func(in *Input) (fixes []Fix) {
	p, _ := in.livePrimary()
	recorded := p != nil && p.Writable() && p.Name == in.State.Primary
	if !in.Serving() && !recorded || !in.rejoins() || in.Operating {
		return nil
	}
	for _, sv := range in.harmlessReplicas() {
		link := &sv.Replication[0]
		collision, stopped := attach.CollisionOf(link)
		relays := len(in.Graph.Replicas(in.Index(sv.Name), false)) > 0 // its replicas would get the repeated numbers unchecked
		if !stopped || relays || sv.StrictMode != topology.Yes || awaitsOwn(sv, p) {
			continue
		}
		record := func(st *store.Store) { st.StrictMode.Record(sv.Name, sv.SlavePos.String()) }
		if at, listed := in.State.StrictModeOff[sv.Name]; !listed || at != sv.SlavePos.String() {
			fixes = append(fixes, Fix{Save: record})
			continue
		}
		if !in.StrictModeShared {
			continue
		}
		last, _ := sv.BinlogState.Last(collision.Refused.Domain)
		call := in.call(sv, attach.PassCollision(sv, link, last)...)
		call.Aside, call.Patience = true, in.Timing.Interval/4
		fixes = append(fixes, Fix{
			Call: call, Retry: in.Timing.Interval,
			Save: record, // renews the time
			Log: Log{
				Event: "collision_passed", Message: "replication that a harmless statement had stopped with error 1950 was started",
				Fields: func(e *zerolog.Event) { e.Stringer("gtids", last) },
			},
		})
	}
	return fixes
}}

// harmlessReplicas returns those of Input.HarmlessReplicas that receive from the cluster, and that nobody else is working on.
func (in *Input) harmlessReplicas() (replicas []*topology.Server) {
	_, primary := in.Current()
	for _, name := range in.HarmlessReplicas {
		sv := in.Server(name)
		if sv == nil || !in.available(sv) || sv.Writable() || sv.StoppedByHand || sv.Suspect || len(sv.Replication) != 1 {
			continue
		}
		link := &sv.Replication[0]
		if link.IO == "Yes" && link.UsesGTID && !link.Until && slices.Contains(in.Graph.Below(primary, false), in.Index(name)) {
			replicas = append(replicas, sv)
		}
	}
	return replicas
}

// withoutHarmless returns the servers with the positions that they had before their harmless errant transactions. Those do not
// show that a replica has replaced a restarted primary, which must take writes before they can be repaired.
func (in *Input) withoutHarmless(primary *topology.Server) []topology.Server {
	servers := slices.Clone(in.Servers)
	for i := range servers {
		sv := &servers[i]
		own := attach.LastWritten(sv, sv)
		if !slices.Contains(in.HarmlessReplicas, sv.Name) || primary.BinlogState.Contains(own) {
			continue
		}
		for _, position := range []*gtid.Position{&sv.CurrentPos, &sv.BinlogPos} {
			others := position.Except(func(id gtid.GTID) bool { return id == own }, gtid.Set{})
			*position = gtid.Progress{Received: others, Applied: sv.SlavePos}.Have()
		}
	}
	return servers
}

// awaitsOwn reports whether a replica has yet to receive a transaction with its own server_id, as after a restore. Without
// gtid_strict_mode, its IO thread would drop that transaction.
func awaitsOwn(sv, primary *topology.Server) bool {
	for id := range primary.BinlogState.All() {
		if received, _ := sv.Replication[0].Received.Get(id.Domain); uint64(id.Server) == sv.ServerID && received.Seq < id.Seq {
			return true
		}
	}
	return false
}

// restoreStrictMode ends step 2. It only takes back Lockstep's own change, so it also runs during a pause and in maintenance.
var restoreStrictMode = &Rule{Name: "restore_strict_mode", Plan: func(in *Input) (fixes []Fix) {
	for i := range in.Servers {
		sv := &in.Servers[i]
		if _, listed := in.State.StrictModeOff[sv.Name]; !listed || !sv.Up() || keepsStrictModeOff(in, sv) {
			continue
		}
		forget := Fix{Save: func(st *store.Store) { st.StrictMode.Forget(sv.Name) }}
		fixes = append(fixes, Fix{
			Call: in.call(sv, mariadb.StrictModeOn), RetryFailed: in.Timing.Settle,
			Then:      func(sqlrows.Row) []Fix { return []Fix{forget} },
			LogFailed: Log{Event: "collision_passed", Message: "gtid_strict_mode could not be turned on again"},
		})
	}
	return fixes
}}

// keepsStrictModeOff reports whether gtid_strict_mode could damage a replica now. A transaction that collides at its end may
// have taken effect. That would happen to the refused one, and can happen at each further harmless statement during the catch-up.
func keepsStrictModeOff(in *Input, sv *topology.Server) bool {
	const maxCatchUp = 10 * time.Minute
	elapsed := sv.SentAt - in.State.StrictModeOffAt
	switch {
	case len(sv.Replication) != 1 || sv.Replication[0].SQL == "No":
		return elapsed <= in.Timing.Settle // the start may be under way
	case sv.SlavePos.String() == in.State.StrictModeOff[sv.Name]:
		return true
	}
	p, _ := in.livePrimary()
	jobMayRun := p != nil && topology.OwnErrant(*sv, *p) != "" && !slices.Contains(in.HarmlessReplicas, sv.Name)
	return elapsed <= maxCatchUp && (jobMayRun || !caughtUpAfter(sv, attach.LastWritten(sv, sv)))
}

// coverHarmlessErrant is steps 1 and 3.
var coverHarmlessErrant = &Rule{Name: "cover_harmless_errant", Plan: func(in *Input) []Fix {
	p, _ := in.livePrimary()
	if len(in.HarmlessReplicas) == 0 || !in.Serving() || !in.adoptsErrant(p) || !fillersReachAll(in, p) {
		return nil
	}
	var behind uint64
	var writers []uint64
	var covered []string
	for _, sv := range in.harmlessReplicas() {
		errant := attach.LastWritten(sv, sv)
		if errant.Seq == 0 || p.BinlogState.Contains(errant) || sv.DomainID != p.DomainID || !acceptsOwn(in, sv) || hidesOthers(in, sv, p) {
			continue
		}
		if last, _ := p.BinlogState.Last(errant.Domain); last.Seq < errant.Seq {
			behind = max(behind, errant.Seq-last.Seq)
		} else if caughtUpAfter(sv, errant) {
			writers, covered = append(writers, sv.ServerID), append(covered, errant.String())
		}
	}
	own := []uint64{p.ServerID}
	fix := Fix{Retry: in.Timing.Interval / 2, RetryFailed: in.Timing.Settle, LogFailed: Log{
		Event: "errant_adopted", Message: "harmless errant transactions may not have been recorded on the primary",
	}}
	switch {
	case len(writers) > 0:
		// The first filler collides with whatever a replica has logged since its probe, which would otherwise go unnoticed.
		// The last one leaves the primary at a position of its own.
		writers, fix.Log = slices.Concat(own, writers, own), adoptedLog(covered...)
	case behind > 0:
		for range min(behind, maxFillers) {
			writers = append(writers, p.ServerID)
		}
	default:
		return nil
	}
	fix.Call = in.call(p, attach.LogFillers(writers)...)
	fix.Call.Aside, fix.Call.Patience = true, in.Timing.Interval/4
	return []Fix{fix}
}}

// hidesOthers reports whether a filler under a replica's server_id could make further transactions look like the primary's: those
// that the replica logs before it applies the filler, or those of its time as the primary that only a third server has.
func hidesOthers(in *Input, sv, p *topology.Server) bool {
	for i := range in.Servers {
		other := &in.Servers[i]
		hasMore := attach.LastWritten(sv, other).Seq > attach.LastWritten(sv, p).Seq
		if other.Name != sv.Name && (hasMore || other.Overruled && !other.Up()) {
			return true
		}
	}
	return sv.Replication[0].Delay > 0
}

// caughtUpAfter reports whether a replica has passed its errant transaction, and has no backlog.
func caughtUpAfter(sv *topology.Server, errant gtid.GTID) bool {
	const maxLag = 2 // seconds
	link := &sv.Replication[0]
	last, _ := sv.BinlogState.Last(errant.Domain)
	return (last != errant || errant.Seq == 0) && link.Running() && link.Seconds <= link.Delay+maxLag
}

// acceptsOwn reports whether a replica will log a filler that bears its own server_id: see attach.AcceptOwn.
func acceptsOwn(in *Input, sv *topology.Server) bool {
	_, passing := in.State.StrictModeOff[sv.Name]
	semiSync := sv.SemiSync.ReplicaOn && sv.SemiSync.ReplicaStatus != topology.No
	return sv.Version.AtLeast(10, 6, 0) && sv.StrictMode == topology.Yes && !passing && semiSync
}

// fillersReachAll reports whether every member logs a filler, and no external source needs its sequence number.
func fillersReachAll(in *Input, p *topology.Server) bool {
	drops := func(sv topology.Server) bool { return sv.Up() && !sv.Witness && !attach.PassesPlaceholders(&sv) }
	sharesDomain := func(link topology.Replication) bool {
		last, _ := link.Received.Get(attach.LastWritten(p, p).Domain)
		wrote := func(sv topology.Server) bool { return sv.ServerID == uint64(last.Server) }
		return last.Seq != 0 && !slices.ContainsFunc(in.Servers, wrote)
	}
	return !slices.ContainsFunc(in.Servers, drops) && !slices.ContainsFunc(p.Replication, sharesDomain)
}
