package leader

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/locks"
)

var exhaustive = flag.Bool("exhaustive", false, "go through the large models too (minutes)")

// The model has every behaviour of a few candidates that election.Step and the guards of handover.go allow, in whole
// units of time. Time passes whether or not a candidate acts, so any candidate can freeze anywhere.
//
// A candidate can take a vote at any instant. The holder loses it, as when its connection is killed or the server
// restarts, and never has to notice. Signals do not depend on any connection: a claim and a grant can be read at any
// later time, or never. A late answer is a prompt one that is used late, or that proves less.
//
// A mute candidate has the same election.Step, and neither claims nor grants. Ages are capped where they no longer
// make a difference, so the search ends.
const (
	maxNodes, maxServers = 4, 3

	unit        = time.Second
	leaseUnits  = 2
	settleUnits = 3
	// lifeUnits is claimLife. The model has no slack: with a unit more, two candidates lead.
	lifeUnits = settleUnits - leaseUnits
	// oldest is the age from which a proof or a claim covers only votes that have settled anyway.
	oldest   = settleUnits + lifeUnits
	modelNow = 1000 * unit
)

// modelTiming has a lease a little below whole units, so that claimLife's allowance for clock rates does not cost a unit.
var modelTiming = locks.Timing{Interval: unit, Timeout: unit, Lease: leaseUnits*unit - unit/20, Settle: settleUnits * unit}

// newClaim is what a follower makes of an offer.
var newClaim = succession{}.step(modelTiming, []board{{session: 1, offer: 2, claimLock: locks.Free}}, modelNow, true, 1).claim

// flaw removes one guard, by what the model passes to the real functions.
type flaw string

const (
	stillLeading  flaw = "the leader grants before its function has returned"
	leadsAgain    flaw = "the leader campaigns on after its grant"
	unsettled     flaw = "a majority that has not settled grants"
	oldProof      flaw = "the majority was proved before the claim was seen"
	twoHeirs      flaw = "the leader answers a second claim"
	noGrant       flaw = "a claim needs no grant"
	anyGrant      flaw = "the grant of another claim counts"
	reusedNonce   flaw = "a second claim has the nonce of the first"
	longerClaim   flaw = "a claim covers votes for a unit longer"
	unboundedLife flaw = "a claim covers votes for ever"
)

// vote is what a candidate knows of one server, in ages, and whether the lock really is its own.
type vote struct {
	held, mine, accepted bool
	since, sent          int8
}

// node is one candidate.
type node struct {
	mute  bool
	votes [maxServers]vote
	// lease is how long its function may still run.
	lease int8
	// answered is true once a leader has granted the claim, and granted once the candidate has read that.
	claims, answered, granted bool
	claimAge                  int8
	leaves                    bool
	// heir is the nonce that a leaving candidate has seen: 1 + the claimant's index, or pastNonce.
	heir, seenAge int8
}

// pastNonce stands for every claim that has been withdrawn or replaced.
const pastNonce = maxNodes + 1

type position [maxNodes]node

type model struct {
	nodes, mute, servers int
	// eager candidates prove their votes, count and read grants at the first opportunity. They claim only when a leader can
	// see the claim at once, and end only after they have left. Any other behaviour only gives a candidate fewer rights,
	// so this leaves out no overlap, and lets the search reach larger clusters.
	eager bool
	flaw  flaw
	steps map[node]stepped
}

type stepped struct {
	node
	grant nonce
}

func ago(age int8) time.Duration { return modelNow - time.Duration(age)*unit }

func age(at time.Duration) int8 { return int8((modelNow - at) / unit) }

func (v vote) capped() vote {
	if v.sent = min(v.sent, oldest); v.sent == oldest && !v.mine {
		return vote{}
	}
	if v.since >= settleUnits {
		v.since, v.accepted = settleUnits, false
	}
	return v
}

// inputs turns what a candidate knows into the arguments of the real functions.
func (m *model) inputs(n node) (election.State, election.Observation, claim) {
	s := election.State{Tenures: map[string]locks.Tenure{}, Accepted: map[string]time.Duration{}}
	o := election.Observation{Now: modelNow}
	for i, v := range n.votes[:m.servers] {
		row := locks.Row{Server: serverNames[i], Session: 1, Answered: true}
		if v.held {
			row.ServerLock.State, row.SentAt, row.DoneAt = locks.Self, ago(v.sent), ago(v.since)
			if v.accepted {
				s.Accepted[row.Server] = ago(v.since)
			}
		}
		o.Servers = append(o.Servers, election.Server{Name: row.Server, Votes: 1, Row: row})
	}
	c := claim{at: ago(n.claimAge), granted: n.granted || n.claims && m.flaw == noGrant}
	switch m.flaw {
	case longerClaim:
		c.at += unit
	case unboundedLife:
		c.at = modelNow
	default:
	}
	return s, o, c
}

// step lets a candidate count its votes, and then lead or grant.
func (m *model) step(n node) stepped {
	if out, ok := m.steps[n]; ok {
		return out
	}
	s, o, c := m.inputs(n)
	s, d := election.Step(election.Config{Timing: modelTiming}, c.inherit(modelTiming, s, o), o, rand.New(rand.NewPCG(1, 2)))
	out := stepped{node: n}
	for i := range m.servers {
		_, out.votes[i].accepted = s.Accepted[serverNames[i]]
		out.votes[i] = out.votes[i].capped()
	}
	if d.Role == election.Primary && (!n.leaves || m.flaw == leadsAgain) {
		out.lease = max(n.lease, -age(d.Lease+unit-1)) // a deposed function may run until its last lease ends
	}
	leaving := departure{heir: nonce(n.heir), seenAt: ago(n.seenAge)}
	if m.flaw == oldProof {
		leaving.seenAt = 0
	}
	if m.flaw == unsettled && d.Role == election.Settling {
		d.Role = election.Primary
	}
	out.grant = leaving.grant(modelTiming, d)
	m.steps[n] = out
	return out
}

// move is one event, for the trace.
type move struct {
	node   int
	what   string
	object int
}

func (v move) String() string {
	if v.node < 0 {
		return v.what
	}
	return strings.TrimSuffix(fmt.Sprintf("candidate %d %s %d", v.node+1, v.what, v.object), " 0")
}

func (m *model) start() (p position) {
	for a := range m.mute {
		p[a].mute = true
	}
	return p
}

func (m *model) later(p position) position {
	for a := range m.nodes {
		n := &p[a]
		for i, v := range n.votes {
			if v.held {
				v.since, v.sent = v.since+1, v.sent+1
				n.votes[i] = v.capped()
			}
		}
		n.lease = max(0, n.lease-1)
		if n.claims {
			n.claimAge = min(n.claimAge+1, oldest)
		}
		if n.heir != 0 {
			n.seenAge = min(n.seenAge+1, leaseUnits)
		}
		if m.eager && !n.answered && !slices.ContainsFunc(p[:], func(l node) bool { return int(l.heir) == 1+a }) {
			p.withdraw(a)
		}
	}
	return p
}

// withdraw ends a candidate's claim. A leader that has seen the nonce can still grant it.
func (p *position) withdraw(a int) {
	p[a].claims, p[a].answered, p[a].granted, p[a].claimAge = false, false, false, 0
	for b := range p {
		if int(p[b].heir) == 1+a {
			p[b].heir = pastNonce
		}
	}
}

// following calls f with every position that can come next.
func (m *model) following(p position, f func(position, move)) {
	if visit := f; m.eager {
		f = func(q position, v move) {
			if q != p {
				visit(m.hurry(q), v)
			}
		}
	}
	f(m.later(p), move{node: -1, what: "a unit of time passes"})
	for a := range m.nodes {
		m.voting(p, a, f)
		if !p[a].mute {
			m.signaling(p, a, f)
		}
	}
}

func (m *model) count(p position, a int) position {
	done := m.step(p[a])
	p[a] = done.node
	for b := range m.nodes {
		if done.grant != 0 && p[b].claims && (done.grant == nonce(1+b) || m.flaw == anyGrant) {
			p[b].answered = true
		}
	}
	return p
}

func (n node) readGrant() node {
	seen := board{granted: pastNonce}
	if n.answered {
		seen.granted = 1
	}
	n.granted = n.claims && claim{nonce: 1, granted: n.granted}.read([]board{seen}).granted
	return n
}

// hurry takes the steps of eager candidates.
func (m *model) hurry(p position) position {
	for a := range m.nodes {
		for i, v := range p[a].votes {
			if v.mine {
				p[a].votes[i].sent = 0
			}
		}
		p = m.count(p, a)
	}
	for a, n := range p[:m.nodes] {
		if p[a] = n.readGrant(); p[a] != n {
			p = m.count(p, a)
		}
	}
	return p
}

func (m *model) voting(p position, a int, f func(position, move)) {
	for i, v := range p[a].votes[:m.servers] {
		q := p
		if v.mine {
			q[a].votes[i].sent = 0
			f(q, move{a, "proves vote", i + 1})
			continue
		}
		for b := range q {
			q[b].votes[i].mine = false
			q[b].votes[i] = q[b].votes[i].capped()
		}
		q[a].votes[i] = vote{held: true, mine: true}
		f(q, move{a, "takes vote", i + 1})
	}
	if !m.eager {
		f(m.count(p, a), move{a, "counts", 0})
	}
	if !m.eager || p[a].leaves {
		p.withdraw(a)
		p[a] = node{mute: p[a].mute}
		f(p, move{a, "is replaced by a new process", 0})
	}
}

func (m *model) signaling(p position, a int, f func(position, move)) {
	if p[a].leaves {
		for b := range m.nodes {
			d := departure{heir: nonce(p[a].heir), seenAt: ago(p[a].seenAge)}
			if m.flaw == twoHeirs {
				d = departure{}
			}
			seen := board{claim: pastNonce}
			if p[b].claims {
				seen.claim = nonce(1 + b)
			} else if m.eager {
				continue
			}
			q := p
			d = d.notice([]board{seen}, modelNow)
			q[a].heir, q[a].seenAge = int8(d.heir), age(d.seenAt)
			f(q, move{a, "looks for the claim of candidate", b + 1})
		}
		return
	}
	q := p
	if p[a].lease > 0 || m.flaw == unsettled {
		q.withdraw(a)
		if q[a].leaves = true; m.flaw != stillLeading {
			q[a].lease = 0
		}
		f(q, move{a, "begins to leave", 0})
	}

	if !m.eager || slices.ContainsFunc(p[:], func(n node) bool { return n.leaves }) {
		if q = p; m.flaw != reusedNonce {
			q.withdraw(a)
		}
		q[a].claims, q[a].granted, q[a].claimAge = newClaim.nonce != 0, newClaim.granted, age(newClaim.at)
		f(q, move{a, "claims", 0})
	}
	q = p
	q[a] = q[a].readGrant()
	f(q, move{a, "looks for its grant", 0})
}

func (p position) leaders() (count int, early bool) {
	for _, n := range p {
		if n.lease > 0 {
			count++
			early = early || !slices.ContainsFunc(n.votes[:], func(v vote) bool { return v.since == settleUnits })
		}
	}
	return count, early
}

// key is a position in which candidates and servers have been sorted, so that it stands for most that differ only by names.
type key [maxNodes][maxServers + 3]byte

func flags(bits ...bool) (packed byte) {
	for _, b := range bits {
		if packed *= 2; b {
			packed++
		}
	}
	return packed
}

func (m *model) key(p position) (k key) {
	order := []int{0, 1, 2, 3}[:m.nodes]
	for a, n := range p[:m.nodes] {
		k[a][0] = flags(n.mute, n.claims, n.answered, n.granted, n.leaves)<<2 | byte(n.lease)
		k[a][1] = byte(n.claimAge<<2 | n.seenAge)
		for i, v := range n.votes {
			k[a][2+i] = flags(v.held, v.mine, v.accepted)<<5 | byte(v.since<<3|v.sent)
		}
	}
	unsorted := k
	slices.SortFunc(order, func(a, b int) int { return bytes.Compare(unsorted[a][:], unsorted[b][:]) })
	var columns [maxServers]uint32
	for _, a := range order {
		for i := range columns {
			columns[i] = columns[i]<<8 | uint32(unsorted[a][2+i])
		}
	}
	slices.Sort(columns[:m.servers])
	for to, a := range order {
		k[to] = unsorted[a]
		for i, column := range columns {
			k[to][2+i] = byte(column >> (8 * (m.nodes - 1 - to)))
		}
		heir := int(p[a].heir)
		if heir != 0 && heir != pastNonce {
			heir = 1 + slices.Index(order, heir-1)
		}
		k[to][2+maxServers] = byte(heir)
	}
	return k
}

// finding is the result of a search.
type finding struct {
	positions, handovers int
	// overlap is a way to a position with two leaders.
	overlap []move
}

// search visits every position that can be reached, the nearest first.
func (m *model) search() (found finding) {
	type visit struct {
		position
		parent int
	}
	visits, seen := []visit{{position: m.start()}}, map[key]bool{m.key(m.start()): true}
	bad := 0
	for at := 0; at < len(visits) && bad == 0; at++ {
		p := visits[at].position
		m.following(p, func(q position, _ move) {
			if q == p {
				return
			}
			if k := m.key(q); !seen[k] {
				seen[k], visits = true, append(visits, visit{q, at})
				if count, early := q.leaders(); count > 1 {
					bad = len(visits) - 1
				} else if early {
					found.handovers++
				}
			}
		})
	}
	for at := bad; at > 0; at = visits[at].parent {
		var how move
		m.following(visits[visits[at].parent].position, func(q position, v move) {
			if q == visits[at].position {
				how = v
			}
		})
		found.overlap = slices.Insert(found.overlap, 0, how)
	}
	found.positions = len(visits)
	return found
}

// walk visits the positions along seeded paths, for clusters that are too large to search. A move is chosen by its kind
// first, or votes would change hands so often that nobody led.
func (m *model) walk(paths int) (found finding) {
	type option struct {
		position
		move
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for range paths {
		p, way := m.start(), []move(nil)
		for range 60 {
			var kinds []string
			options := map[string][]option{}
			m.following(p, func(q position, v move) {
				if options[v.what] = append(options[v.what], option{q, v}); len(options[v.what]) == 1 {
					kinds = append(kinds, v.what)
				}
				if count, _ := q.leaders(); count > 1 {
					found.overlap = append(slices.Clone(way), v)
				}
			})
			if found.overlap != nil {
				return found
			}
			ofKind := options[kinds[rng.IntN(len(kinds))]]
			next := ofKind[rng.IntN(len(ofKind))]
			p, way = next.position, append(way, next.move)
			found.positions++
			if _, early := p.leaders(); early {
				found.handovers++
			}
		}
	}
	return found
}

func TestHandoverModel(t *testing.T) {
	for _, c := range []struct {
		model
		// paths is zero for a complete search.
		paths int
		large bool
	}{
		{model: model{nodes: 3, mute: 1, servers: 1}},
		{model: model{nodes: 3, servers: 1, eager: true}},
		{model: model{nodes: 2, servers: 2, eager: true}},
		{model: model{nodes: 4, mute: 1, servers: 3, eager: true}, paths: 1000},
		{model: model{nodes: 3, servers: 1}, large: true},
		{model: model{nodes: 4, mute: 1, servers: 1, eager: true}, large: true},
		{model: model{nodes: 2, servers: 3, eager: true}, large: true},
		{model: model{nodes: 3, mute: 1, servers: 2, eager: true}, large: true},
		{model: model{nodes: 4, mute: 1, servers: 3, eager: true}, paths: 100_000, large: true},
	} {
		name := fmt.Sprintf("%d candidates, %d mute, %d servers, eager %v, %d paths", c.nodes, c.mute, c.servers, c.eager, c.paths)
		t.Run(name, func(t *testing.T) {
			if c.large && !*exhaustive {
				t.Skip("large: make sim-model")
			}
			c.steps = map[node]stepped{}
			explore := c.search
			if c.paths > 0 {
				explore = func() finding { return c.walk(c.paths) }
			}
			found := explore()
			t.Logf("%d positions, in %d of which a candidate leads without a settled vote", found.positions, found.handovers)
			require.Empty(t, found.overlap, "two candidates lead at once")
			require.Positive(t, found.handovers)
		})
	}
}

func TestHandoverModelNeedsEveryGuard(t *testing.T) {
	for _, f := range []flaw{
		stillLeading, leadsAgain, unsettled, oldProof, twoHeirs, noGrant, anyGrant, reusedNonce, longerClaim, unboundedLife,
	} {
		t.Run(string(f), func(t *testing.T) {
			m := model{nodes: 3, servers: 1, eager: true, flaw: f, steps: map[node]stepped{}}
			found := m.search()
			require.NotEmpty(t, found.overlap)
			t.Log(found.overlap)
		})
	}
}
