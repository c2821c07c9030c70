package evidence

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/topology"
)

func TestOnlyARecordedPartIsDiscardedWithoutAGap(t *testing.T) {
	record := func(w *world) {
		w.partials, _ = w.Partials(w.servers, Partials{})
		w.partials.At = w.now
	}
	drops := func(w *world) { stopsAndStarts(w); stops(w) }
	forgets := func(w *world) { w.Ledger = Ledger{} }
	applies := func(w *world) { w.servers[2].SlavePos = at(11) }
	for name, x := range map[string]struct {
		events []event
		gap    bool
	}{
		"recorded":                   {[]event{stops, tick, record, drops}, false},
		"new monitor":                {[]event{stops, tick, record, drops, forgets}, false},
		"rolled back":                {[]event{stops, tick, record, drops, stopsAndStarts}, false},
		"no record":                  {[]event{stops, tick, drops}, true},
		"still receiving":            {[]event{tick, record, drops}, true},
		"whole transactions":         {[]event{receives(11), stops, tick, record, drops}, true},
		"earlier loss":               {[]event{stopsAndStarts, tick, receives(10), stops, tick, record, drops}, true},
		"connected after the record": {[]event{stops, tick, record, receives(10), tick, drops}, true},
		"applied after the record":   {[]event{stops, tick, record, applies, drops}, true},
		"threads restarted unseen":   {[]event{stops, tick, record, stopsAndStarts, forgets}, true},
		"server restarted":           {[]event{stops, tick, record, restarts, stops}, true},
	} {
		w := newWorld()
		w.servers[2].SlavePos = at(10)
		w.change(2, func(r *topology.Replication) { r.UsesGTID, r.ReadAhead = true, true })
		tick(w)
		logs(12)(w)
		for _, e := range append(x.events, tick) {
			e(w)
		}
		_, gap := w.Gaps(w.servers, "s1", Epoch{})["s3"]
		require.Equal(t, x.gap, gap, name)
	}
}
