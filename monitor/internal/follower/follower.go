package follower

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/topology"
)

// Input is one observation of all servers.
type Input struct {
	Now      time.Duration
	Timing   locks.Timing
	Servers  []topology.Server
	Rows     []locks.Row
	Tally    election.Tally
	Evidence map[string]Evidence
	// Last is the primary that the follower knew last, and LastAt is when it last named it.
	Last   string
	LastAt time.Duration
}

// Choice is the outcome of Select.
type Choice struct {
	// Server is the position of the primary, or -1. Until is how long it may be named.
	Server int
	Until  time.Duration
	// Reason is empty if no server carries a primary lock.
	Reason string
	// Ambiguous is true if several servers qualify. Idle is true if one was refused because its publisher is idle.
	Ambiguous, Idle bool
	// Verifying is true if one was refused because its publication is in doubt.
	Verifying bool
	// Releasing names a server whose publisher has given up the majority of the locks, and not yet this one.
	Releasing string
	// Again asks for an early observation; zero for none.
	Again time.Duration
}

// Select accepts the one writable server whose server lock and primary lock are held by the same connection of
// a trusted account, unless that publication could be stale.
func Select(in Input) Choice {
	c := Choice{Server: -1}
	var found []int
	var objections []string
	for i := range in.Rows {
		if in.Rows[i].PrimaryLock.State != locks.Other {
			continue
		}
		if objection := in.objection(i, &c); objection != "" {
			objections = append(objections, objection)
		} else {
			found = append(found, i)
		}
	}
	found = in.withoutSuperseded(found)
	if c.Ambiguous = len(found) > 1; c.Ambiguous {
		objections = append(objections, fmt.Sprintf("%d servers carry a primary lock", len(found)))
	}
	if len(found) != 1 {
		c.Reason = strings.Join(objections, "; ")
		return c
	}
	c.Server, c.Until = found[0], in.validUntil(found[0])
	pledged := in.Evidence[in.Servers[c.Server].Name].PledgedUntil
	c.Reason = fmt.Sprintf("published by the primary monitor (%s)", in.Rows[c.Server].PrimaryLock.Holder)
	switch left := c.Until - in.Now; {
	case c.Until == pledged:
		c.Again = min(left/2, in.verifyPause())
	case left < in.Timing.Interval+in.Timing.Timeout:
		c.Again = max(left/2, in.Timing.Interval/8) // the publisher will have used its connection by then
	}
	return c
}

// Overdue reports whether the last answer of a server is so old that its next probe must be hanging.
func Overdue(sv *topology.Server, now time.Duration, t locks.Timing) bool {
	return now-sv.SentAt > t.Interval*5/4
}

// withoutSuperseded drops the old answer of a silent server whose replicas have all left for the other candidate.
func (in *Input) withoutSuperseded(found []int) []int {
	if len(found) != 2 {
		return found
	}
	for k, i := range found {
		if other := found[1-k]; Overdue(&in.Servers[i], in.Now, in.Timing) && in.fenced(in.Servers[i].Name, other) {
			return []int{other}
		}
	}
	return found
}

// objection says why a server with a primary lock is not accepted; "" if it is.
func (in *Input) objection(i int, c *Choice) string {
	r, sv := &in.Rows[i], &in.Servers[i]
	switch e, moved := in.Evidence[sv.Name], in.Last != "" && in.Last != sv.Name; {
	case !r.Published():
		return fmt.Sprintf("the primary lock on %s is held by %s, %s", sv.Name, r.PrimaryLock.Holder, whyNotPublished(r))
	case in.Now >= sv.SentAt+in.Timing.Lease:
		return fmt.Sprintf("%s carried the primary lock, but has not answered for %v", sv.Name, human.Duration(in.Now-sv.SentAt))
	case in.majorityImpossible():
		c.Releasing = sv.Name
		return fmt.Sprintf("%s carries the primary lock of %s, which cannot have the majority: %d of %d votes are free",
			sv.Name, r.PrimaryLock.Holder, in.Tally.Free, in.Tally.Total)
	case moved && in.lastMayTakeWrites() && !in.fenced(in.Last, i):
		return fmt.Sprintf("%s carries the primary lock, but %s, which was advertised a moment ago, may still take writes", sv.Name, in.Last)
	case in.doubts(sv.Name) && in.Now >= e.PledgedUntil:
		c.Again, c.Verifying = in.verifyPause(), true
		return fmt.Sprintf("%s carries a primary lock that may be stale: its holder has been idle since the server became "+
			"reachable; it is trusted once the holder is active, or if the lock is still held in %v",
			sv.Name, human.Duration(e.Doubt))
	case in.Now >= in.validUntil(i):
		c.Idle = true
		return fmt.Sprintf("%s carries the primary lock, but its holder has sent nothing for %v: it may be about to be replaced",
			sv.Name, human.Duration(in.Now-e.Use.At))
	case sv.BinlogClosed:
		return sv.ClosedBinlog().Text
	case !acceptsWrites(sv):
		return sv.Name + " carries the primary lock but is read-only"
	}
	return ""
}

func whyNotPublished(r *locks.Row) string {
	switch {
	case r.PrimaryLock.Forged():
		return "which is not trusted"
	case r.ServerLock.State != locks.Other:
		return "but the server lock is free"
	case r.PrimaryLock.Holder.Checked && r.PrimaryLock.Holder.User == "":
		return "whose account is not shown: grant PROCESS"
	}
	return "the server lock by " + r.ServerLock.Holder.String()
}

// doubts reports whether the publication on a server may be stale, as far as its holder's activity shows.
func (in *Input) doubts(server string) bool {
	e, moved := in.Evidence[server], in.Last != "" && in.Last != server
	return e.Doubt > 0 && (e.LongAbsence || moved)
}

// verifyPause is how soon to look for the publisher's activity. It is no divisor of the interval, because the publisher may be busy
// at the same time in each.
func (in *Input) verifyPause() time.Duration { return in.Timing.Interval * 2 / 9 }

// validUntil is a lease after the probe, but no later than the publisher may replace the server.
func (in *Input) validUntil(i int) time.Duration {
	sv := &in.Servers[i]
	switch e := in.Evidence[sv.Name]; {
	case in.doubts(sv.Name):
		return e.PledgedUntil
	case e.UseKnown:
		return max(in.Timing.Followed(sv.SentAt, e.Use), e.PledgedUntil)
	}
	return sv.SentAt + in.Timing.Lease
}

// lastMayTakeWrites reports whether the last primary was named less than a wait_timeout ago and is neither
// read-only nor refuses connections. No monitor replaces a primary that soon, so a lock elsewhere is stale.
func (in *Input) lastMayTakeWrites() bool {
	i := slices.IndexFunc(in.Servers, func(s topology.Server) bool { return s.Name == in.Last })
	if i < 0 || in.LastAt == 0 || in.Now-in.LastAt >= in.Timing.WaitTimeout {
		return false
	}
	sv := &in.Servers[i]
	return sv.Writable() || (!sv.Up() && sv.Evidence != topology.Refused)
}

// fenced reports whether a former primary can confirm no commit, because it waits for acknowledgements
// and its replicas have all left for server i. Such a primary may be replaced before its locks expire.
func (in *Input) fenced(former string, i int) bool {
	last := slices.IndexFunc(in.Servers, func(s topology.Server) bool { return s.Name == former })
	for k := range in.Servers {
		if sv := &in.Servers[k]; k != last && (!sv.Up() || !sv.ReplicationKnown) {
			return false
		}
	}
	g := topology.NewGraph(in.Servers)
	return in.Servers[last].SemiSync.Weakness() == "" && len(g.Replicas(last, false)) == 0 && len(g.Replicas(i, false)) > 0
}

// majorityImpossible reports whether too many votes are free for anyone else to hold a majority. A primary lock
// is then left over, as on a server that was frozen while its holder was replaced.
func (in *Input) majorityImpossible() bool {
	t := in.Tally
	return t.Mode == election.MajorityOfAll && t.Free+t.Held > t.Total-t.Needed
}

// acceptsWrites reports whether a published server is writable. Whether it may be the primary although it
// lacks transactions is for the primary monitor to decide.
func acceptsWrites(sv *topology.Server) bool {
	return sv.Writable() || sv.StillWritable || (sv.Evidence == topology.Outdated && sv.ReadOnly == topology.No)
}
