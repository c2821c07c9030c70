package watch

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// addServers adds the servers, and the faults that their probes show.
func (b *Builder) addServers(v *view.View, s *snapshot.Snapshot, primary int, took time.Duration) {
	faults := topology.ClusterFaults(s.Servers, s.Graph, primary)
	if b.Disrupted(s) {
		for i := range faults {
			faults[i] = slices.DeleteFunc(faults[i], func(f topology.Fault) bool {
				return f.Code == topology.CodeNotReplicating || f.Code == topology.CodeCommitsWait
			})
		}
	}
	for i := range s.Servers {
		sv, lag := &s.Servers[i], topology.Lag{}
		if i != primary && len(sv.Replication) > 0 {
			lag = b.lag.Measure(*sv, took)
		}
		v.Servers[i] = b.serverView(s, i, primary, lag)
		b.addExpected(&v.Servers[i], s, i, primary, took)
		for _, list := range [...][]topology.Fault{sv.Faults, faults[i]} {
			for _, f := range list {
				v.Faults = append(v.Faults, view.FaultView{Code: f.Code, Server: sv.Name, Text: f.Text, Remedy: f.Remedy})
			}
		}
		if !b.Members.MayLag() {
			addPeer(v, s.Rows[i], sv.Name)
		}
		v.Monitor.PrimaryLockHeld = v.Monitor.PrimaryLockHeld || s.Rows[i].PrimaryLock.State == locks.Self
	}
	view.AvoidErrant(v, b.Views.Load())
}

// addPeer reports a holder of the server lock that runs with other settings, or
// that is no Lockstep monitor.
func addPeer(v *view.View, r locks.Row, server string) {
	holder := r.ServerLock.Holder
	if !holder.Trusted {
		return
	}
	switch r.Peer {
	case locks.PeerDisagrees:
		v.Faults = append(v.Faults, view.FaultView{Code: "other_configuration", Server: server,
			Text:   fmt.Sprintf("server %s: the server lock is held by a Lockstep monitor with other settings (%s)", server, holder),
			Remedy: "give all monitors of the cluster the same servers, votes, quorum, interval, timeout and failcount"})
	case locks.PeerNoLockstep:
		v.Notes = append(v.Notes, fmt.Sprintf("server %s: the server lock is held by a program other than Lockstep (%s)", server, holder))
	case locks.PeerUnknown, locks.PeerAgrees:
	}
}

func (b *Builder) serverView(s *snapshot.Snapshot, i, primary int, lag topology.Lag) view.ServerView {
	sv, r := &s.Servers[i], &s.Rows[i]
	v := view.ServerView{
		Name: sv.Name, Address: sv.Address, Evidence: sv.Evidence.String(), Detail: sv.Detail,
		State:    topology.Labels(s.Servers, s.Graph, i, primary, lag, b.Config.LagLimit),
		LockHeld: held(r.ServerLock), LockOwner: owner(r.ServerLock, r.Peer),
		PrimaryLockHeld: held(r.PrimaryLock), PrimaryLockOwner: owner(r.PrimaryLock, locks.PeerUnknown),
		Votes: sv.Votes, Promotion: string(sv.Promotion), Site: sv.Site, Replication: []view.ReplicationView{},
	}
	facts := view.FactsOfServer(&v)
	*facts = view.ServerFacts{
		StartedAt: sv.StartedAt, SeenAt: sv.SeenAt, EverSeen: sv.EverSeen, Stalled: sv.Activity.Applying >= topology.LongStatement,
		Barred: sv.Barred, ReachedBy: b.ReachedBy(sv.Name), Unconfirmed: sv.Unconfirmed,
	}
	b.addMaintenance(&v, sv, b.Servers[i].Settings)
	if b.Rosters != nil {
		nameOwners(b.Rosters[i], v.LockOwner, v.PrimaryLockOwner)
	}
	if src := s.Graph.Sources(i); len(src) > 0 {
		v.Source = s.Servers[src[0]].Name
		facts.BeyondSource = sv.Evidence != topology.Answered && hasMore(sv, &s.Servers[src[0]])
	}
	v.Restarting, v.Checked = b.Store.Restarts.Announced(s, sv.Name), b.Checks.Checked(sv)
	if !sv.EverSeen {
		return v
	}
	var reference *topology.Server
	if primary >= 0 {
		reference = &s.Servers[primary]
	}
	if unfit := evidence.MayServe(sv, reference, evidence.Reads); !unfit.OK() {
		v.Unfit = unfit[0].Text
	}
	facts.ChangedRows = b.Store.ErrantChanges.Get()[sv.Name].Lasts(sv, reference)
	facts.Filter = drainingFilter(evidence.Scene{Servers: s.Servers, Graph: s.Graph, Primary: primary}, i, &b.Env.Policy)
	v.Flavor, v.Version, v.ServerID = sv.Flavor.String(), sv.Version.Text, sv.ServerID
	v.CurrentPos, v.BinlogPos = sv.CurrentPos.String(), sv.BinlogPos.String()
	if sv.Up() && sv.ReadOnly != topology.Unknown {
		ro := sv.ReadOnly == topology.Yes
		v.ReadOnly = &ro
	}
	if sv.Up() && sv.SemiSync.Known {
		v.SemiSync = &view.SemiSyncView{Primary: sv.SemiSync.PrimaryOn, Replica: sv.SemiSync.ReplicaOn,
			Acknowledgements: sv.SemiSync.Acknowledgements(), Lossless: sv.SemiSync.Weakness() == ""}
		if src := s.Graph.Sources(i); len(src) > 0 {
			v.SemiSync.Acknowledges = evidence.Acknowledges(s.Servers, s.Graph, src[0], i)
		}
	}
	if lag.Known {
		ms := lag.Behind.Milliseconds()
		v.LagMS, v.LagSource, v.LagAtLeast = &ms, lag.Source, lag.Least
	}
	v.Replication = make([]view.ReplicationView, len(sv.Replication))
	for k := range sv.Replication {
		c := &sv.Replication[k]
		delay := int64(c.Delay) //nolint:gosec // a server accepts no delay above 2^31-1 seconds
		rv := view.ReplicationView{Name: c.Name, Source: c.Address(), SourceID: c.SourceServerID, IO: c.IO, SQL: c.SQL,
			Received: c.Received.String(), DelaySeconds: delay, IOError: c.IOError, SQLError: c.SQLError}
		if sv.Up() && c.SecondsBehind == topology.Yes {
			n := int64(min(c.Seconds, 1<<62))
			rv.SecondsBehind = &n
		}
		v.Replication[k] = rv
	}
	return v
}

// hasMore compares the last answers of two servers. It is conclusive only if the source has answered later than the replica.
func hasMore(replica, source *topology.Server) bool {
	for id := range replica.BinlogState.All() {
		if !source.BinlogState.Contains(id) && !source.Inherited.Contains(id) {
			return true
		}
	}
	logged := source.BinlogState.Set().Union(source.Committing)
	return !logged.Contains(replica.BinlogState.Set()) || replica.Suspect || replica.UnloggedBeyond(source) != ""
}

// addMaintenance shows the maintenance that an operator has begun. That of a witness's role is not shown.
func (b *Builder) addMaintenance(v *view.ServerView, sv *topology.Server, configured topology.Settings) {
	o := b.Store.State().Overrides[sv.Name]
	view.FactsOfServer(v).FalseWitness = configured.Witness && !sv.Witness
	if sv.Witness && !o.OperatorsMaintenance() {
		return
	}
	if v.Maintenance = b.TermsView(o.Terms); sv.Witness {
		v.State = slices.Insert(v.State, slices.Index(v.State, topology.LabelWitness)+1, topology.LabelMaintenance)
	}
}

// nameOwners names the other monitors that hold locks on the roster's server.
func nameOwners(roster presence.Roster, owners ...*view.OwnerView) {
	for _, o := range owners {
		if o != nil && !o.Self {
			peer, _ := roster.On(o.ConnectionID)
			o.Monitor = peer.Name
		}
	}
}

func held(l locks.Lock) *bool {
	if l.State == locks.Unknown {
		return nil
	}
	h := l.State == locks.Self
	return &h
}

func owner(l locks.Lock, p locks.Peer) *view.OwnerView {
	if l.State != locks.Self && l.State != locks.Other {
		return nil
	}
	h := l.Holder
	o := &view.OwnerView{ConnectionID: h.ConnectionID, User: h.User, Host: h.Host, Self: l.State == locks.Self, Trusted: h.Trusted}
	switch {
	case o.Self:
		o.Kind = "this monitor"
	case p == locks.PeerAgrees:
		o.Kind = "lockstep"
	case p == locks.PeerDisagrees:
		o.Kind = "lockstep, other configuration"
	case p == locks.PeerNoLockstep:
		o.Kind = "other program"
	}
	return o
}
