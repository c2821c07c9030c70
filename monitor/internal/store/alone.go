package store

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/allowance"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// forcedStride lets a forced claim outrank the claims that the failed primary has stored only on itself.
const forcedStride = 1000

// AloneRow reads and writes State.Alone, whose rules are in package evidence. Unlike other rows, it is never merged: each
// copy changes only by a compare-and-swap, and counts only once it has been read back.
type AloneRow struct{ st *Store }

// Applies reports whether a server may be going on alone, or may begin to.
func (r AloneRow) Applies(s *snapshot.Snapshot) bool {
	state := &r.st.state
	partner, _ := s.Partner()
	setUp := func(sv topology.Server) bool { return sv.SemiSync.PrimaryOn || sv.SemiSync.ReplicaOn }
	semiSync := state.SemiSync.Settings.PrimaryOn || slices.ContainsFunc(s.Servers, setUp)
	return r.st.Persistent() && (state.Alone.InUse() || state.Alone.NeedsEnding() || partner != nil && semiSync)
}

// outdated reports whether the last read, which is age old, may have missed a change of the row.
func (r AloneRow) outdated(s *snapshot.Snapshot, age time.Duration) bool {
	p, _ := s.Current()
	if p == nil || !r.Applies(s) {
		return false
	}
	state := &r.st.state
	if s.Election.Role != election.Secondary { // a server that returns may have gone on alone behind a partition
		return slices.ContainsFunc(s.Servers, func(sv topology.Server) bool {
			away := slices.Contains(r.st.unasked, sv.Name) || s.Previous != nil && !s.Previous[s.Index(sv.Name)].Up()
			return away && sv.Up() && sv.SameAs == ""
		})
	}
	contradicts := state.SemiSync.Settings.PrimaryOn && state.Alone.Names(p.Name) == p.SemiSync.PrimaryOn
	return p.Writable() && contradicts && age >= s.Timing.Interval/2
}

// take notes the answers to a query that includes the row.
func (r AloneRow) take(calls []planning.Call, answers []planning.Answer) (read []string) {
	var copies evidence.Alone
	for _, server := range r.st.env.Servers {
		c := r.st.state.Alone.Copy(server)
		c.Remembered = true
		if i := slices.IndexFunc(calls, func(c planning.Call) bool { return c.Server == server }); i >= 0 {
			if found, ok := aloneCopyIn(server, answers[i]); ok {
				c, read = found, append(read, server)
			}
		}
		copies = append(copies, c)
	}
	r.st.state.Alone = copies
	return read
}

func aloneCopyIn(server string, a planning.Answer) (c evidence.AloneCopy, ok bool) {
	c.On = server
	if a.Err != nil || len(a.Tables) == 0 {
		return c, a.Err == nil || statetable.Missing(a.Code)
	}
	row, found := rowNamed(&a.Tables[0], statetable.AloneName)
	if !found {
		return c, true
	}
	var value statetable.Alone
	if json.Unmarshal([]byte(row.String("value")), &value) != nil {
		value.Server = "an unknown server" // that bars every promotion until the row has been ended
	}
	version, _, err := row.Uint("version")
	c.Names, c.Version = value.Server, version
	return c, err == nil
}

// Read reads the row afresh, and names the servers on which that has succeeded.
func (r AloneRow) Read(ctx context.Context, x *executor.Executor) (read []string) {
	s := x.Snapshot
	var calls []planning.Call
	for i := range s.Servers {
		if sv := &s.Servers[i]; evidence.ShowsAlone(sv) {
			calls = append(calls, planning.Call{Server: sv.Name, SQL: r.st.table().SelectAlone(), Reads: true,
				Limit: s.Timing.Timeout, Patience: s.Timing.Timeout / 2})
		}
	}
	return r.take(calls, x.Execute(serversql.OnLockConnection(ctx, s.Timing.Timeout), calls))
}

// Quorum returns the rule for the servers of a snapshot.
func (AloneRow) Quorum(s *snapshot.Snapshot) evidence.AloneQuorum {
	return evidence.AloneQuorum{Servers: s.Servers, Mode: s.Election.Tally.Mode}
}

// Confirm reads the row afresh, and fails unless it lets server i lead.
func (r AloneRow) Confirm(ctx context.Context, x *executor.Executor, i int) error {
	if !r.Quorum(x.Snapshot).ToLead(i, r.Read(ctx, x)) {
		return errors.New("too few servers show whether another server confirms commits alone")
	}
	return r.unrivalled(x.Snapshot, i)
}

func (r AloneRow) unrivalled(s *snapshot.Snapshot, i int) error {
	if v := s.Scene().Unrivalled(i, r.st.state.Alone); !v.OK() {
		return errors.New(v[0].Text)
	}
	return nil
}

// ClaimAsSuccessor names the server that a failover is about to promote.
func (r AloneRow) ClaimAsSuccessor(ctx context.Context, x *executor.Executor, i int) error {
	quorum := r.Quorum(x.Snapshot)
	targets, suffice, err := r.prepareClaim(ctx, x, i, func(servers []string) bool { return quorum.ToLead(i, servers) })
	if err != nil {
		return err
	}
	return r.claim(ctx, x, i, targets, r.st.state.Alone.Version()+1, suffice)
}

// Seize is ClaimAsSuccessor for a forced failover. It overrides another server's claim, and needs only the successor's own copy.
func (r AloneRow) Seize(ctx context.Context, x *executor.Executor, i int) error {
	name, targets := x.Snapshot.Servers[i].Name, r.writable(x.Snapshot, r.Read(ctx, x))
	if !slices.Contains(targets, name) {
		return r.notStored(x.Snapshot, name, targets)
	}
	return r.claim(ctx, x, i, targets, r.st.state.Alone.Version()+forcedStride, func([]string) bool { return true })
}

// ClaimAsPrimary names the primary, so that it can go on without its partner.
func (r AloneRow) ClaimAsPrimary(ctx context.Context, x *executor.Executor, i, partner int) error {
	quorum, name, state := r.Quorum(x.Snapshot), x.Snapshot.Servers[i].Name, &r.st.state
	targets, suffice, err := r.prepareClaim(ctx, x, i, func(servers []string) bool {
		return quorum.ToPart(i, partner, servers) || state.Alone.Permits(name) && quorum.ToLead(i, servers)
	})
	if err != nil {
		return err
	}
	// The other copies would keep a primary that cannot write from being replaced, so it first shows that it can.
	if own := state.Alone.Copy(name); !own.Own() && len(r.swap(ctx, x, []string{name}, own.Names, state.Alone.Version()+1)) == 0 {
		return r.notStored(x.Snapshot, name, slices.DeleteFunc(targets, func(server string) bool { return server == name }))
	}
	if err = r.unrivalled(x.Snapshot, i); err != nil { // the row has been read again
		return err
	}
	return r.claim(ctx, x, i, targets, state.Alone.Version()+1, suffice)
}

// prepareClaim reads the row, and returns the servers to write to. suffice adds to enough that the claim has to replace
// the own copy of a server that yields.
func (r AloneRow) prepareClaim(
	ctx context.Context, x *executor.Executor, i int, enough func(servers []string) bool,
) (targets []string, suffice func(servers []string) bool, err error) {
	name := x.Snapshot.Servers[i].Name
	targets = r.writable(x.Snapshot, r.Read(ctx, x))
	if err = r.unrivalled(x.Snapshot, i); err != nil {
		return nil, nil, err
	}
	yielding := r.st.state.Alone.Rivals(name)
	suffice = func(servers []string) bool {
		return enough(servers) && !slices.ContainsFunc(yielding, func(rival string) bool { return !slices.Contains(servers, rival) })
	}
	if !suffice(targets) {
		return nil, nil, r.notStored(x.Snapshot, name, targets)
	}
	return targets, suffice, nil
}

// claim names server i on the targets, and in its own copy last. It also rewrites copies that name the server already,
// so that a late statement of a monitor which was ending the row fails.
func (r AloneRow) claim(
	ctx context.Context, x *executor.Executor, i int, targets []string, version uint64, suffice func(servers []string) bool,
) error {
	name, state := x.Snapshot.Servers[i].Name, &r.st.state
	own, others := state.Alone.Copy(name), slices.DeleteFunc(targets, func(server string) bool { return server == name })
	stored := append(r.swap(ctx, x, others, name, version), name)
	if !suffice(stored) {
		return r.notStored(x.Snapshot, name, stored)
	}
	if state.Alone.Copy(name) != own || len(r.swap(ctx, x, []string{name}, name, version)) == 0 || !state.Alone.Permits(name) {
		return r.notStored(x.Snapshot, name, others)
	}
	return nil
}

func (r AloneRow) notStored(s *snapshot.Snapshot, name string, stored []string) error {
	missing := slices.DeleteFunc(slices.Clone(r.st.env.Servers), func(server string) bool { return slices.Contains(stored, server) })
	for k, server := range missing {
		if sv := s.Server(server); sv != nil && sv.Rescue.RefusesWrites {
			missing[k] += " (" + sv.Rescue.String() + ")"
		}
	}
	return fmt.Errorf("the permission for %s to confirm commits alone cannot be stored on %s", name, strings.Join(missing, " or "))
}

// writable returns those of some servers whose copy this monitor may write.
func (r AloneRow) writable(s *snapshot.Snapshot, servers []string) []string {
	return slices.DeleteFunc(slices.Clone(servers), func(name string) bool {
		i := s.Index(name)
		return !r.st.acceptsRows(s, i) || !evidence.ShowsAlone(&s.Servers[i]) || r.st.restores.loading(name)
	})
}

// Spread gives the primary's claim to the servers of the last read that lack it.
func (r AloneRow) Spread(ctx context.Context, x *executor.Executor) error {
	return r.copyTo(ctx, x, r.writable(x.Snapshot, r.st.env.Servers))
}

// Give is Spread for a server that is about to replicate from the primary. The row is read afresh, as a rebuild may have replaced it.
func (r AloneRow) Give(ctx context.Context, x *executor.Executor, server string) error {
	if read := r.Read(ctx, x); !slices.Contains(read, server) || !slices.Contains(read, x.Snapshot.Primary.Current) {
		return r.notStored(x.Snapshot, x.Snapshot.Primary.Current, read)
	}
	return r.copyTo(ctx, x, []string{server})
}

func (r AloneRow) copyTo(ctx context.Context, x *executor.Executor, servers []string) error {
	alone, primary := r.st.state.Alone, x.Snapshot.Primary.Current
	own := alone.Copy(primary)
	lacking := slices.DeleteFunc(servers, func(server string) bool {
		return alone.Copy(server).Remembered || alone.Copy(server).Names == primary
	})
	if !own.Own() || own.Remembered || len(lacking) == 0 {
		return nil
	}
	if !alone.Permits(primary) {
		return errors.New(alone.Rivals(primary)[0] + " has been allowed to confirm commits alone too")
	}
	if stored := r.swap(ctx, x, lacking, primary, alone.Version()+1); len(stored) < len(lacking) {
		return fmt.Errorf("%s could not store that %s confirms commits alone", strings.Join(lacking, " or "), primary)
	}
	return nil
}

// End clears the row, beginning with the copies that permit their servers to go on alone. It follows a Read.
func (r AloneRow) End(ctx context.Context, x *executor.Executor) error {
	s, state := x.Snapshot, &r.st.state
	version := state.Alone.Version() + 1
	var first, rest []string
	for _, c := range state.Alone {
		switch {
		case c.Remembered && state.Alone.Names(c.On) && s.Server(c.On).Up():
			return errors.New("the table of " + c.On + " cannot be read")
		case c.Remembered:
		case c.Own():
			first = append(first, c.On)
		default:
			rest = append(rest, c.On)
		}
	}
	namesSomebody := func(server string) bool { return state.Alone.Copy(server).Names != "" }
	if !state.Alone.InUse() && !slices.ContainsFunc(r.writable(s, slices.Concat(first, rest)), namesSomebody) {
		return errors.New("the only copies that are left are outdated, and cannot be written")
	}
	for _, servers := range [][]string{first, rest} {
		if len(r.swap(ctx, x, r.writable(s, servers), "", version)) < len(servers) {
			return errors.New("the table could not be written on every server")
		}
	}
	return nil
}

// swap changes the copies of some servers unless they have changed since they were read. It reads the row back, and names the
// servers that have the new value.
func (r AloneRow) swap(ctx context.Context, x *executor.Executor, servers []string, names string, version uint64) (stored []string) {
	if len(servers) == 0 || x.Verify(ctx) != nil {
		return nil
	}
	st, s := r.st, x.Snapshot
	var targets []*topology.Server
	for _, server := range servers {
		targets = append(targets, s.Server(server))
	}
	st.state.WroteAt = x.Now()
	st.send(ctx, x, targets, s.Timing.Timeout/2, func(server string) ([]string, allowance.Urgency) {
		read := st.state.Alone.Copy(server).Version
		return []string{st.table().SwapAlone(statetable.Alone{Server: names}, read, version, st.env.Monitor)}, allowance.Critical
	})
	r.Read(ctx, x)
	return slices.DeleteFunc(slices.Clone(servers), func(server string) bool {
		return st.state.Alone.Copy(server) != evidence.AloneCopy{On: server, Names: names, Version: version}
	})
}
