package planning

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// stopsBeforePromotion reports whether stopAcknowledgers covers a replica. An asynchronous one counts on MySQL, where
// it would follow the successor with whatever the old primary sends it until then.
func (f *failoverPlanner) stopsBeforePromotion(s, source topology.Server) bool {
	return stopIsSlow(s, source) || s.Flavor == topology.MySQL && s.Up() && source.Name == f.from.Name && f.mayConfirm()
}

// stopAcknowledgers stops the semi-sync replicas that could not be stopped earlier, because they did not answer or
// their SQL thread was stopped: what they acknowledge after the promotion is lost.
//
// With auto_rejoin that includes the replicas of any other silent server, which may have been promoted unseen. They rejoin later.
func (f *failoverPlanner) stopAcknowledgers(successor string) []Step {
	if !f.semiSync.PrimaryOn {
		return nil
	}
	var stops []nudge
	limit := asyncLimit
	for i, source := range f.c.Servers {
		silent := i != f.c.Primary && !source.Up() && !source.Evidence.Reachable()
		if i != f.c.Primary && (!silent || !f.pl.p.AutoRejoin) {
			continue
		}
		for _, j := range f.c.Graph.Replicas(i, false) {
			s, l := f.c.Servers[j], f.c.linkFrom(j, i)
			exempt := s.Name == successor || s.SameAs != "" || (silent && (!s.Up() || s.Maintenance))
			if l != nil && !exempt && f.stopsBeforePromotion(s, source) {
				stop := stopIO(s, l.Name)
				stop.tookEffect = notReceiving(l.Name)
				onlyReceives := pausedByOperator(l) && l.IO != "No"
				if i == f.c.Primary && onlyReceives {
					stop.undo = []string{dialect.Of(s).StartReceiving(l.Name)} // no repair starts it beside a stopped SQL thread
				}
				n := stopIONudge(s.Name, asyncLimit, "", stop)
				if f.mayConfirm() && evidence.MayAcknowledge(&s) {
					limit, n.awaitsLookup = max(limit, asyncLimit+s.StopTakes), i == f.c.Primary && mayLookUp(l)
				}
				n.unless = f.keepsRelayLog(s.Name, source, successor)
				stops = append(stops, n)
			}
		}
	}
	if len(stops) == 0 {
		return nil
	}
	w := allStopped("the IO thread is stopped on each of "+serversOf(stops)+" that answers and can acknowledge", stops)
	return []Step{newStep("stop remaining semi-sync replicas", f.from.Name, limit,
		"no replica acknowledges commits of "+f.from.Name, w).asOptional()}
}

// notReceiving tests whether the IO thread of a channel is stopped, as far as can be known.
func notReceiving(channel string) func(topology.Server) bool {
	return func(s topology.Server) bool {
		return !s.Up() || !slices.ContainsFunc(s.Replication, func(r topology.Replication) bool { return r.Name == channel && r.IO != "No" })
	}
}

// keepsRelayLog tests whether the IO thread of a replica must go on running. If its SQL thread is stopped, as some
// backups do, stopping the IO thread too would discard the relay log.
func (f *failoverPlanner) keepsRelayLog(replica string, source topology.Server, successor string) func(Cluster) bool {
	return func(c Cluster) bool {
		c = c.withPrimary(source.Name)
		i := c.Index(replica)
		switch link := c.linkFrom(i, c.Primary); {
		case link == nil || !pausedByOperator(link):
			return false
		case !evidence.MayAcknowledge(&c.Servers[i]):
			return true
		case f.c.PrimaryDead && c.purgedFor(i, c.Servers[c.Index(successor)]) != "":
			return true // it could not follow the successor without it
		case f.k.lossy || slices.Contains(f.abandoned, replica):
			return false
		}
		return c.Facts().Behind(c.Index(successor), i) // the last check then ends the failover
	}
}

// acknowledgesTo reports whether server i is a semi-sync replica whose IO thread for a source runs or is connecting.
func (c Cluster) acknowledgesTo(i int, source string) bool {
	link := c.linkFrom(i, c.Index(source))
	return evidence.MayAcknowledge(&c.Servers[i]) && link != nil && link.IO != "No"
}

// mayConfirm reports whether the old primary could go on to confirm commits that a replica acknowledges.
func (f *failoverPlanner) mayConfirm() bool {
	return f.semiSync.PrimaryOn && !f.from.Up() && !f.c.PrimaryDead
}

// noAcknowledger holds unless a replica that answers could still let the old primary confirm a commit. The steps that
// stop replicas may have timed out, and they know only the replicas that the plan has seen.
func (f *failoverPlanner) noAcknowledger(c Cluster, _ time.Duration) (bool, string) {
	if !f.mayConfirm() || c.PrimaryDead || f.r.Force {
		return true, ""
	}
	for i := range c.Servers {
		if s := &c.Servers[i]; s.Up() && s.ReplicationKnown && s.SameAs == "" && c.acknowledgesTo(i, f.from.Name) {
			return false, s.Name + " can still acknowledge commits of " + f.from.Name + ": stop its IO thread"
		}
	}
	return true, ""
}
