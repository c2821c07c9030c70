package members

import (
	"fmt"
	"math/bits"
	"testing"

	"github.com/stretchr/testify/require"
)

// The model: two monitors try different changes of three servers, with the real Proposer. In each step a monitor
// holds the locks of any servers, and writes to any one, which covers lost locks, partitions and late writes.
// It may stop for ever at any point, or adopt a list that it reads. Voters are bit sets.
const (
	modelServers  = 3
	modelVersions = 2
	modelRounds   = 2
	allVoters     = 1<<modelServers - 1
)

type modelList struct {
	version, voters uint8
}

type modelCopy struct {
	list, proposal    modelList
	promise, accepted Rank
}

type modelMonitor struct {
	list, proposed   modelList
	ballot, accepted Rank
}

type position struct {
	copies   [modelServers]modelCopy
	monitors [2]modelMonitor
	chosen   [modelVersions + 1]modelList
}

func serverName(i int) string { return string(rune('a' + i)) }

var expanded = map[modelList]List{}

func (l modelList) expand() List {
	out, ok := expanded[l]
	if ok || l.voters == 0 {
		return out
	}
	out.Version = uint64(l.version)
	for i := range modelServers {
		out.Servers = append(out.Servers, Member{Name: serverName(i), Votes: int(l.voters >> i & 1)})
	}
	expanded[l] = out
	return out
}

func compact(l List) modelList {
	out := modelList{version: uint8(l.Version)}
	for i, m := range l.Servers {
		out.voters |= uint8(m.Votes) << i
	}
	return out
}

func (c modelCopy) expand() Copy {
	return Copy{List: Ranked[List]{Rank{Version: uint64(c.list.version)}, c.list.expand()}, Promise: c.promise,
		Proposal: Ranked[List]{c.accepted, c.proposal.expand()}}
}

// following calls f with every position after one step of a monitor that holds some locks.
func (p position) following(who int, held uint8, f func(position)) error {
	m, cs := p.monitors[who], Copies{ByServer: map[string]Copy{}}
	for i, c := range p.copies {
		if held>>i&1 == 1 {
			cs.ByServer[serverName(i)] = c.expand()
		}
	}
	if newest := compact(cs.Newest().List.Value); newest.version > m.list.version {
		p.monitors[who] = modelMonitor{list: newest}
		f(p)
		return nil
	}
	want := modelList{m.list.version + 1, m.list.voters ^ 1<<((2*who+int(m.list.version))%modelServers)}
	if want.version > modelVersions {
		want = modelList{}
	}
	proposer := Proposer{ID: uint32(who + 1), ballot: m.ballot, proposed: Ranked[List]{m.accepted, m.proposed.expand()}}
	write, chosen := proposer.Step(m.list.expand(), cs, want.expand())
	if proposer.ballot.Ballot>>32 > modelRounds {
		return nil
	}
	if l := compact(chosen); l.version > 0 {
		if before := p.chosen[l.version]; before.version > 0 && before != l {
			return fmt.Errorf("version %d is both %03b and %03b", l.version, before.voters, l.voters)
		}
		p.chosen[l.version], p.monitors[who] = l, modelMonitor{list: l}
		f(p)
		return nil
	}
	p.monitors[who] = modelMonitor{m.list, compact(proposer.proposed.Value), proposer.ballot, proposer.proposed.Rank}
	f(p)
	for i, c := range p.copies {
		q, merged := p, c.expand().Merge(write)
		q.copies[i] = modelCopy{compact(merged.List.Value), compact(merged.Proposal.Value), merged.Promise, merged.Proposal.Rank}
		f(q)
	}
	return nil
}

// split reports two lists with which monitors could each count a majority of different servers.
func (p position) split() error {
	counts := func(l modelList, held uint8) bool {
		for i, c := range p.copies {
			if !l.expand().Counts(c.expand()) {
				held &^= 1 << i
			}
		}
		return 2*bits.OnesCount8(held&l.voters) > bits.OnesCount8(l.voters)
	}
	for held := range uint8(allVoters + 1) {
		for i, a := range p.chosen {
			for _, b := range p.chosen[:i] {
				if counts(a, held) && counts(b, allVoters&^held) {
					return fmt.Errorf("versions %d and %d have disjoint majorities: %+v", a.version, b.version, p)
				}
			}
		}
	}
	return nil
}

// From two voters, the second change can be made without a majority of the file.
func TestModel(t *testing.T) {
	for _, voters := range []uint8{allVoters, allVoters >> 1} {
		explore(t, modelList{voters: voters})
	}
}

func explore(t *testing.T, file modelList) {
	t.Helper()
	first := position{monitors: [2]modelMonitor{{list: file}, {list: file}}, chosen: [modelVersions + 1]modelList{file}}
	seen, complete := map[position]bool{first: true}, 0
	for queue := []position{first}; len(queue) > 0; queue = queue[1:] {
		p := queue[0]
		require.NoError(t, p.split())
		if p.chosen[modelVersions].version > 0 {
			complete++
		}
		for who := range p.monitors {
			for held := uint8(1); held <= allVoters; held++ {
				require.NoError(t, p.following(who, held, func(q position) {
					if !seen[q] {
						seen[q], queue = true, append(queue, q)
					}
				}))
			}
		}
	}
	t.Logf("%d positions; both changes are made in %d", len(seen), complete)
	require.Positive(t, complete)
}
