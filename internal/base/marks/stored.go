package marks

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
)

// stored is what the copies of the state table say together.
type stored struct {
	// set and damaged are by the monitors' name of a server.
	set     map[string]replica.Problems
	damaged map[string]bool
	// stamps has the name in the stamp of each of the reader's servers; "" for none.
	stamps []string
}

func merge(servers []Server) stored {
	last, newest := lastWritten(servers), map[string]row{}
	stamps := make([]string, len(servers))
	for i, s := range servers {
		for _, r := range s.Sight.rows {
			switch known, has := newest[r.name]; {
			case r.cluster != last.cluster || r.id != "" && last.id != "" && r.id != last.id:
			case r.name == statetable.StampName:
				stamps[i] = statetable.StampedMember(r.value)
			case !has || r.version > known.version || r.version == known.version && r.at > known.at:
				newest[r.name] = r
			}
		}
	}
	t := stored{set: map[string]replica.Problems{}, damaged: map[string]bool{}, stamps: stamps}
	for _, r := range newest {
		t.add(r)
	}
	return t
}

func lastWritten(servers []Server) (last row) {
	for _, s := range servers {
		for _, r := range s.Sight.rows {
			if r.timed && (!last.timed || r.at > last.at) {
				last = r
			}
		}
	}
	return last
}

// add notes the marks of a row. An invalid row has none, as for the monitors.
func (t stored) add(r row) {
	if server, ok := strings.CutPrefix(r.name, statetable.OverridePrefix); ok {
		o := decode[statetable.Override](r)
		t.set[server] |= problemsOf(o.Maintenance != nil && *o.Maintenance, o.Drain != nil && *o.Drain)
	}
	if server, ok := strings.CutPrefix(r.name, statetable.RebuildPrefix); ok && decode[rebuild](r).Phase != "" {
		t.set[server] |= replica.Rebuilding
	}
	switch r.name {
	case statetable.SuspectsName:
		for _, server := range decode[[]string](r) {
			t.damaged[server] = true
		}
	case statetable.UnloggedName:
		for server, rows := range decode[map[string][]string](r) {
			if len(rows) > 0 {
				t.damaged[server] = true
			}
		}
	}
}

// rebuild is a part of the row of a rebuild or a flashback, which has a phase until it has ended well.
type rebuild struct {
	Phase string `json:"phase"`
}

func decode[T any](r row) T {
	var v, none T
	if json.Unmarshal([]byte(r.value), &v) != nil {
		return none
	}
	return v
}

// marksOf returns the marks of server i, which the reader may know by the monitors' name. A mark that may be another server's
// counts as a drain, which cuts no session.
func (t stored) marksOf(ids []identity, i int, ownName string) (set replica.Problems, damaged bool) {
	id := ids[i]
	is := func(name string) bool { return name == ownName || id.certain && name == id.member }
	mayBe := func(name string) bool {
		return is(name) || !id.certain && (name == id.member || !slices.Contains(ids, identity{member: name, certain: true}))
	}
	for name, p := range t.set {
		switch {
		case is(name):
			set |= p
		case p != 0 && mayBe(name):
			set |= replica.Drained
		}
	}
	for name := range t.damaged {
		damaged = damaged || mayBe(name)
	}
	return set, damaged
}
