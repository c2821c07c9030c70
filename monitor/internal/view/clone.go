package view

import (
	"maps"
	"slices"
)

// The functions of this file copy all that a caller can reach through exported fields. What unexported fields
// point to is never changed. clone_test.go finds a field that is left out.

func (v View) clone() View {
	v.Primary, v.Report, v.Standby = ClonePointer(v.Primary), ClonePointer(v.Report), ClonePointer(v.Standby)
	v.Outage, v.Drain, v.ReadLeaseMS = ClonePointer(v.Outage), ClonePointer(v.Drain), ClonePointer(v.ReadLeaseMS)
	v.Servers = CloneEach(v.Servers, (*ServerView).unshare)
	v.Monitors, v.Diagnoses, v.Faults = slices.Clone(v.Monitors), slices.Clone(v.Diagnoses), slices.Clone(v.Faults)
	v.Notes, v.Ports = slices.Clone(v.Notes), slices.Clone(v.Ports)

	r := &v.Readiness
	r.Blockers, r.PowerRisks = slices.Clone(r.Blockers), slices.Clone(r.PowerRisks)
	r.Sites, r.Advice = slices.Clone(r.Sites), slices.Clone(r.Advice)

	o := &v.Operations
	o.Running, o.Pause = ClonePointer(o.Running), ClonePointer(o.Pause)
	o.Joining, o.Rejected = slices.Clone(o.Joining), maps.Clone(o.Rejected)
	o.Rebuilding = CloneEach(o.Rebuilding, func(b *RebuildView) { b.Percent = ClonePointer(b.Percent) })
	return v
}

func (s *ServerView) unshare() {
	s.State, s.Uncounted, s.NotFollowing = slices.Clone(s.State), slices.Clone(s.Uncounted), slices.Clone(s.NotFollowing)
	s.Expected = slices.Clone(s.Expected)
	s.LockHeld, s.LockOwner = ClonePointer(s.LockHeld), ClonePointer(s.LockOwner)
	s.PrimaryLockHeld, s.PrimaryLockOwner = ClonePointer(s.PrimaryLockHeld), ClonePointer(s.PrimaryLockOwner)
	s.ReadOnly, s.LagMS, s.UptimeMS = ClonePointer(s.ReadOnly), ClonePointer(s.LagMS), ClonePointer(s.UptimeMS)
	s.Maintenance, s.SemiSync = ClonePointer(s.Maintenance), ClonePointer(s.SemiSync)
	s.Replication = CloneEach(s.Replication, func(r *ReplicationView) { r.SecondsBehind = ClonePointer(r.SecondsBehind) })
}

// ClonePointer returns a pointer to a copy, or nil for nil.
func ClonePointer[T any](p *T) *T {
	if p == nil {
		return nil
	}
	return new(*p)
}

// CloneEach copies a list, and lets unshare copy what each element refers to.
func CloneEach[T any](list []T, unshare func(*T)) []T {
	list = slices.Clone(list)
	for i := range list {
		unshare(&list[i])
	}
	return list
}
