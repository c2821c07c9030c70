package marks

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/locks"
)

var config = Config{Schema: "lockstep", Interval: time.Second}

const maintenance = `{"maintenance":true}`

func set(name, value string, version uint64) row {
	return row{cluster: "main", id: "a", name: name, value: value, version: version, timed: true}
}

// stamped is a server that has a table, and on which nothing is announced.
func stamped(member string, rows ...row) Sight {
	if member != "" {
		rows = append(rows, row{cluster: "main", id: "a", name: "stamp", value: member + "#1"})
	}
	return Sight{table: found, rows: rows}
}

func judge(m *Memory, now time.Duration, sights ...Sight) []Verdict {
	var servers []Server
	for i, s := range sights {
		servers = append(servers, Server{Name: string(rune('a'+i)) + ":3306", Sight: s})
	}
	return m.Judge(config, servers, now)
}

func TestStoredMarks(t *testing.T) {
	const m, d, r = replica.Maintenance, replica.Drained, replica.Rebuilding
	s3 := set("server s3", maintenance, 2)
	flashback := set("rebuild s3", `{"phase":"replacing"}`, 1)
	otherName, otherID := s3, s3
	otherName.cluster, otherName.at, otherID.id, otherID.at = "production", -time.Hour, "b", -time.Hour
	knowing := stamped("s3", set("unlogged", `{"s3":["rows"]}`, 1))
	knowing.status.Known = true
	for name, c := range map[string]struct {
		first, second Sight
		want          [2]replica.Problems
	}{
		"by the stamp, from any copy":   {stamped("s2", s3), stamped("s3"), [2]replica.Problems{0, m}},
		"a newer row lifts it":          {stamped("s2", set("server s3", "{}", 3)), stamped("s3", s3), [2]replica.Problems{}},
		"a drain":                       {stamped("s2", set("server s2", `{"drain":true}`, 1)), stamped("s3"), [2]replica.Problems{d, 0}},
		"a flashback":                   {stamped("s2", flashback), stamped("s3"), [2]replica.Problems{0, r}},
		"a finished rebuild":            {stamped("s2", set("rebuild s3", `{"phase":""}`, 1)), stamped("s3"), [2]replica.Problems{}},
		"a suspect":                     {stamped("s2", set("suspects", `["s3"]`, 1)), stamped("s3"), [2]replica.Problems{0, d}},
		"unlogged rows":                 {stamped("s2"), stamped("s3", set("unlogged", `{"s3":["rows"]}`, 1)), [2]replica.Problems{0, d}},
		"which a monitor has judged":    {stamped("s2"), knowing, [2]replica.Problems{}},
		"no stamp":                      {stamped("s2", s3), stamped(""), [2]replica.Problems{0, d}},
		"no stamp, and a matched mark":  {stamped("s3", s3), stamped(""), [2]replica.Problems{m, 0}},
		"a copied stamp":                {stamped("s2", s3), stamped("s2"), [2]replica.Problems{d, d}},
		"a server outside the DSN":      {stamped("s1", s3), stamped("s2"), [2]replica.Problems{}},
		"a backup of another cluster":   {stamped("s2", set("primary", "{}", 1), otherName), stamped("s3"), [2]replica.Problems{}},
		"or of one with the same name":  {stamped("s2", set("primary", "{}", 1), otherID), stamped("s3"), [2]replica.Problems{}},
		"a server that lacks the table": {stamped("s2", s3), Sight{table: missing}, [2]replica.Problems{0, d}},
	} {
		require.Equal(t, []Verdict{{Problems: c.want[0]}, {Problems: c.want[1]}}, judge(&Memory{}, 0, c.first, c.second), name)
	}
}

func TestCopiedStamp(t *testing.T) {
	const d, r = replica.Drained, replica.Rebuilding
	rebuild := set("rebuild s3", `{"phase":"copying"}`, 1)
	donor, target, copied := stamped("s2", rebuild), stamped("s3"), stamped("s2")
	drained := stamped("s2", set("server s2", `{"drain":true}`, 1))
	type look struct {
		donor, target Sight
		want          [2]replica.Problems
	}
	for name, looks := range map[string][]look{
		"a clone": {
			{donor, target, [2]replica.Problems{0, r}}, {donor, copied, [2]replica.Problems{0, d}},
			{donor, copied, [2]replica.Problems{0, d}}, {donor, target, [2]replica.Problems{0, r}},
		},
		"emptied first":          {{donor, Sight{table: missing}, [2]replica.Problems{0, d}}, {donor, copied, [2]replica.Problems{0, d}}},
		"the copy is read first": {{Sight{}, donor, [2]replica.Problems{d, 0}}, {donor, donor, [2]replica.Problems{d, d}}},
		"an address has moved":   {{drained, target, [2]replica.Problems{d, 0}}, {drained, copied, [2]replica.Problems{d, d}}},
	} {
		var m Memory
		for i, l := range looks {
			v := judge(&m, time.Duration(i), l.donor, l.target)
			require.Equal(t, l.want, [2]replica.Problems{v[0].Problems, v[1].Problems}, "%s, look %d", name, i)
		}
	}
}

// lookAt is a look that gets an error with a number, or a table if the number is zero.
func lookAt(last Sight, now time.Duration, code uint16) Sight {
	look := config.Look(last, now, true, locks.Lock{})
	if code != 0 {
		look.Take(sqlrows.Table{}, code, errors.New("a value"))
	}
	for !look.Done() {
		look.Take(sqlrows.Table{Columns: []string{"account", "announced"}, Rows: [][]*string{{new("app@%"), new("")}}}, 0, nil)
	}
	return look.Sight()
}

func TestLastingError(t *testing.T) {
	const second = time.Second
	for name, s := range map[string]Sight{"never read": {}, "read before": stamped("s2")} {
		s = lookAt(s, 2*second, sqlcode.StatementTimeout)
		require.False(t, config.Due(s, 2*second+second/2, true), name)
		require.True(t, config.Due(s, 3*second, true), name)
		require.Equal(t, []Verdict{{Unseen: true}}, judge(&Memory{}, 2*second, s), "%s: the server may only be busy", name)

		s = lookAt(s, 3*second, sqlcode.StatementTimeout)
		v := judge(&Memory{}, 3*second, s)[0]
		require.True(t, v.Unseen, name)
		require.Contains(t, v.Advice, "error 1969", name)
		require.NotContains(t, v.Advice, "a value", name)

		s = lookAt(s, 4*second, 0)
		require.Equal(t, []Verdict{{}}, judge(&Memory{}, 4*second, s), name)
		require.Empty(t, judge(&Memory{}, 6*second, lookAt(s, 6*second, sqlcode.StatementTimeout))[0].Advice, name)
	}
	require.Contains(t, judge(&Memory{}, 0, lookAt(Sight{}, 0, sqlcode.ColumnAccessDenied))[0].Advice, "GRANT SELECT")
}

// Ticks come at most an interval apart, and sooner whenever something wakes the loop.
func TestOneFailedLookMovesNoReads(t *testing.T) {
	for gap := config.Interval / 100; gap <= config.Interval; gap += config.Interval / 100 {
		s, looks := lookAt(Sight{}, 0, 0), 0
		for now := gap; now < 10*config.Interval; now += gap {
			if config.Due(s, now, true) {
				s = lookAt(s, now, []uint16{sqlcode.StatementTimeout, 0}[looks%2])
				looks++
			}
			require.False(t, judge(&Memory{}, now, s)[0].Unseen, "at %v, with a tick every %v", now, gap)
		}
	}
}

func TestUnseenMarks(t *testing.T) {
	one := func(now time.Duration, s Sight) Verdict { return judge(&Memory{}, now, s)[0] }
	require.Equal(t, Verdict{Unseen: true}, one(0, Sight{}))
	require.Equal(t, Verdict{}, one(1750*time.Millisecond, stamped("s2")))
	require.Equal(t, Verdict{Unseen: true}, one(2*time.Second-time.Millisecond, stamped("s2")), "the second tick can be early")

	noTable := Sight{table: missing, status: presence.Status{Known: true}, operates: true}
	require.Contains(t, one(0, noTable).Advice, "lockstepURL", "a flashback may be stored in another schema")
	noSchema := Config{Schema: NoTable, Interval: time.Second}
	require.Equal(t, []Verdict{{}}, new(Memory).Judge(noSchema, []Server{{Sight: noTable}}, 0))
	noTable.operates = false
	require.Equal(t, Verdict{}, one(0, noTable))
	require.True(t, one(0, Sight{table: missing}).Unseen)
}

func TestAnnouncementOutlastsItsMonitor(t *testing.T) {
	var m Memory
	look := func(at time.Duration, holder uint64, marked bool) replica.Problems {
		s := stamped("s2")
		s.at, s.holder, s.status = at, holder, presence.Status{Known: holder != 0, Maintenance: marked}
		return judge(&m, at, s)[0].Problems
	}
	require.Equal(t, replica.Maintenance, look(1, 7, true))
	require.Equal(t, replica.Maintenance, look(2, 0, false))
	require.Equal(t, replica.Maintenance, look(3, 8, false), "the next monitor may not have announced the mark yet")
	require.Zero(t, look(4, 8, false))
}

func TestLook(t *testing.T) {
	held := locks.Lock{State: locks.Other, Holder: locks.Holder{ConnectionID: 7}}
	require.NotContains(t, config.Look(Sight{}, 0, true, held).Next(), "_c7_", "any account can take locks")
	held.Holder.Trusted = true
	look := config.Look(Sight{}, 0, true, held)
	require.Contains(t, look.Next(), "_c7_")

	look.Take(sqlrows.Table{}, sqlcode.TableAccessDenied, context.Canceled)
	require.NotContains(t, look.Next(), "FROM")
	look.Take(sqlrows.Table{Columns: []string{"account", "announced"}, Rows: [][]*string{{new("a@b`c@10.%"), new("")}}}, 0, nil)
	require.True(t, look.Done())
	refused := look.Sight()
	require.Contains(t, judge(&Memory{}, 0, refused)[0].Advice, "GRANT SELECT ON `lockstep`.* TO `a@b``c`@`10.%`")

	look = config.Look(refused, time.Second, true, held)
	look.Take(sqlrows.Table{}, 0, context.DeadlineExceeded)
	require.Equal(t, refused.at, look.Sight().at, "a lost answer renews nothing")
	require.Equal(t, 2*config.Limit(), config.Look(look.Sight(), 2*time.Second, true, held).Patience(0), "the table may be locked")

	require.False(t, config.Due(stamped("s2"), time.Millisecond, false))
	require.True(t, config.Due(stamped("s2"), time.Millisecond, true), "it has begun to replicate")
}
