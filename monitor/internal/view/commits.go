package view

import (
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/commits"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// ReplicationOf is for Lockstep's own write port and router, and may change in any release. The view was taken at now or just
// after. What a silent primary does not say stays as before, which may be nil.
func (v View) ReplicationOf(primary ServerView, now time.Time, before *commits.Replication) *commits.Replication {
	r := &commits.Replication{}
	if s := primary.SemiSync; s != nil {
		r.SemiSync, r.Lossless = s.Primary, s.Lossless
		r.Alone = primary.Flavor == topology.MySQL.String() && v.acknowledgers(primary.Name) < s.Acknowledgements
	} else if before != nil {
		r.SemiSync, r.Alone = before.SemiSync, before.Alone
		r.Lossless = before.Lossless && primary.Evidence != topology.Answered.String() // MySQL may have lost its plugin
	}
	if logged, err := parsePosition(primary.BinlogPos); err == nil && primary.ProbeAgeMS >= 0 {
		r.Logged, r.LoggedAt = logged, now.Add(-time.Duration(primary.ProbeAgeMS+1)*time.Millisecond)
	}
	// An application's account may lack the privilege to see any channel.
	mayBeReplica := func(s ServerView) bool { return s.Name != primary.Name && s.ReadOnly != nil && *s.ReadOnly }
	blind := slices.ContainsFunc(v.Servers, mayBeReplica) &&
		!slices.ContainsFunc(v.Servers, func(s ServerView) bool { return len(s.Replication) > 0 })
	for _, s := range v.Servers {
		if s.SemiSync != nil && !s.SemiSync.Replica && !s.SemiSync.Acknowledges { // as evidence.MayAcknowledge
			continue // a failover may give up what only an asynchronous replica has
		}
		if blind && mayBeReplica(s) {
			if applied, err := parsePosition(s.CurrentPos); err == nil {
				r.AddApplied(applied, s.ServerID)
			}
		}
		executed, _ := gtid.ParseSet(s.BinlogPos) // MySQL lists as received only what came since the relay log was reset
		for _, channel := range s.Replication {
			if received, err := parsePosition(channel.Received); err == nil && channel.SourceID == primary.ServerID {
				r.Received = append(r.Received, gtid.Progress{Received: received, Applied: gtid.PositionOfSet(executed)}.Have())
			}
		}
	}
	mayAcknowledgeUnseen := func(s ServerView) bool {
		return s.Evidence != topology.Answered.String() && s.Evidence != topology.Refused.String()
	}
	if !blind && !slices.ContainsFunc(v.Servers, mayAcknowledgeUnseen) {
		r.NoteStall(before)
	}
	return r
}

func (v View) acknowledgers(primary string) (n int) {
	for _, s := range v.Servers {
		if s.Source == primary && s.SemiSync != nil && s.SemiSync.Acknowledges {
			n++
		}
	}
	return n
}

// parsePosition accepts both flavors.
func parsePosition(text string) (gtid.Position, error) {
	if set, err := gtid.ParseSet(text); err == nil {
		return gtid.PositionOfSet(set), nil
	}
	return gtid.ParsePosition(text)
}
