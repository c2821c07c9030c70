package repair

import (
	"fmt"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/store"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	raiseRule = "raise_max_connections"
	roomRule  = "make_room_for_healing"
	// maxRaises is how often max_connections is doubled at most.
	maxRaises = 4
)

// raiseMaxConnections lets replicas connect to a primary whose connections are all in use. If its commits wait
// for a replica, as after a promotion under load, no connection would ever become free.
var raiseMaxConnections = &Rule{Name: raiseRule, Plan: planRaise, Resolved: allAdmitted}

// makeRoomForHealing lets the monitor connect to a former primary whose stuck commits have used up its connections.
var makeRoomForHealing = &Rule{
	Name: roomRule, Plan: planRoom, Resolved: func(in *Input, sv *topology.Server) bool { return !awaitsHealing(in, sv) },
}

// RestoreMaxConnections undoes a raise, unless an operator has changed the value since. The original value is
// kept until the server has answered. The rule also runs when the monitor stops.
var RestoreMaxConnections = &Rule{Name: "restore_max_connections", Plan: planRestore}

func admitsReplicas(in *Input) bool { return in.Policy.AutoRejoin || in.Operating }

func mayRaise(in *Input, sv *topology.Server) bool {
	return sv.Name == in.Primary.Current && sv.Writable() && admitsReplicas(in) && !in.State.Paused
}

// lockedOut returns a reconnect for each replica that got "too many connections", and whether any replica
// may still get that error.
func lockedOut(in *Input) (reconnects []Fix, connecting bool) {
	_, primary := in.Current()
	for i := range in.Servers {
		sv, link := &in.Servers[i], topology.LinkTo(in.Servers, in.Graph, primary, i)
		switch {
		case !sv.Up() || sv.Maintenance || link == nil:
		case link.IO == "No" || link.IO == "Yes":
		case link.NoConnectionLeft():
			reconnects, connecting = append(reconnects, restartIOThread(in, sv, link)), true
		case link.IOErrno == 0:
			connecting = true
		}
	}
	return reconnects, connecting
}

func allAdmitted(in *Input, sv *topology.Server) bool {
	if !mayRaise(in, sv) {
		return false
	}
	_, connecting := lockedOut(in)
	return !connecting && !awaitsPermission(in)
}

// awaitsPermission reports whether the primary of a pair could go on alone once the monitor has a connection for its state table.
func awaitsPermission(in *Input) bool {
	return in.CannotPart && in.UnheardPartner(in.Index(in.Primary.Current)) == ""
}

func planRaise(in *Input) []Fix {
	p, _ := in.Current()
	if p == nil || !mayRaise(in, p) || in.Attempts.of(raiseRule, p.Name).Count >= maxRaises {
		return nil
	}
	if p.Full && awaitsPermission(in) {
		return []Fix{double(in, p, "all connections of the primary are in use, and it cannot store that it goes on alone")}
	}
	reconnects, _ := lockedOut(in)
	if len(reconnects) == 0 {
		return nil
	}
	return []Fix{double(in, p, "all connections of the primary are in use, and replicas cannot connect", reconnects...)}
}

func awaitsHealing(in *Input, sv *topology.Server) bool {
	_, deposed := in.State.Deposed[sv.Name]
	return deposed && sv.Name != in.Primary.Current || in.State.Rebuilds[sv.Name].Resumable()
}

func planRoom(in *Input) (fixes []Fix) {
	for i := range in.Servers {
		sv := &in.Servers[i]
		if sv.Full && awaitsHealing(in, sv) && in.available(sv) && in.rejoins() && in.Attempts.of(roomRule, sv.Name).Count < maxRaises {
			fixes = append(fixes, double(in, sv, "all connections of the former primary are in use, and its transactions cannot be saved"))
		}
	}
	return fixes
}

func double(in *Input, sv *topology.Server, why string, then ...Fix) Fix {
	fix := readLimit(in, sv, func(current uint64) Fix {
		limit := store.RaisedLimit{Server: sv.Name, Was: current, Set: 2 * current}
		for _, earlier := range in.State.Raised {
			if earlier.Server == sv.Name && earlier.Set == current { // otherwise an operator has changed it
				limit.Was = earlier.Was
			}
		}
		// The server itself had no free connection for the state table before.
		set := setLimit(in, sv, limit.Set, why, append(then, Fix{Save: (*store.Store).RetryWrite})...)
		set.Save = func(st *store.Store) { st.Raised.Set(limit) }
		return set
	})
	fix.Retry = in.Timing.Settle
	return fix
}

func planRestore(in *Input) (fixes []Fix) {
	for _, limit := range in.State.Raised {
		sv := in.Server(limit.Server)
		if sv == nil || !sv.Up() {
			continue
		}
		forReplicas := sv.Name == in.Primary.Current && admitsReplicas(in) && !allAdmitted(in, sv)
		if (forReplicas || awaitsHealing(in, sv)) && !in.Stopping {
			continue
		}
		forget := Fix{Save: func(st *store.Store) { st.Raised.Set(store.RaisedLimit{Server: sv.Name}) }}
		fixes = append(fixes, readLimit(in, sv, func(current uint64) Fix {
			if current != limit.Set {
				return forget
			}
			return setLimit(in, sv, limit.Was, "max_connections is restored", forget)
		}))
	}
	return fixes
}

func readLimit(in *Input, sv *topology.Server, then func(current uint64) Fix) Fix {
	call := in.call(sv, "SELECT @@global.max_connections AS n")
	call.Reads = true
	return Fix{Call: call, Then: func(row sqlrows.Row) []Fix {
		if n, _, _ := row.Uint("n"); n != 0 {
			return []Fix{then(n)}
		}
		return nil
	}}
}

func setLimit(in *Input, sv *topology.Server, n uint64, why string, then ...Fix) Fix {
	sql := fmt.Sprintf("SET GLOBAL max_connections=%d", n)
	return Fix{
		Call: in.call(sv, sql), Then: func(sqlrows.Row) []Fix { return then },
		Log: Log{Event: "max_connections_set", Message: why, Fields: func(e *zerolog.Event) { e.Str("statement", sql) }},
	}
}
