package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// writeAt and readAt return transactions that take one second.
func writeAt(second int64, o outcome, steps ...step) transaction {
	return transaction{Kind: write, Outcome: o, Call: time.Unix(second, 0), Return: time.Unix(second+1, 0), Steps: steps}
}

func readAt(second int64, k kind, lists ...[]int) transaction {
	t := writeAt(second, confirmed, step{List: 0}, step{List: 1}, step{List: 2}, step{List: 3})
	t.Kind, t.MaxAge = k, 5*time.Second
	for i, list := range lists {
		t.Steps[i].Read = list
	}
	return t
}

func endWith(lists ...[]int) transaction { return readAt(100, finalRead, lists...) }

func encode(t *testing.T, history ...transaction) string {
	t.Helper()
	var text bytes.Buffer
	require.NoError(t, json.NewEncoder(&text).Encode(history))
	return text.String()
}

func TestAnomalies(t *testing.T) {
	type history = []transaction
	add1, add2, add3 := step{Append: 1}, step{Append: 2}, step{List: 1, Append: 3}
	one, both, three := []int{1}, []int{1, 2}, []int{3}
	first := writeAt(0, confirmed, add1)
	for name, c := range map[string]struct {
		want    anomaly
		history history
	}{
		"serial":                 {"", history{first, writeAt(2, confirmed, step{Read: one}, add2), endWith(both)}},
		"concurrent":             {"", history{first, writeAt(0, confirmed, add2), endWith([]int{2, 1})}},
		"unknown, not committed": {"", history{first, writeAt(2, unknown, add2), endWith(one)}},
		"unknown, late commit":   {"", history{first, writeAt(2, unknown, add2), readAt(20, primaryRead, one), endWith(both)}},
		"stale within the limit": {"", history{first, readAt(6, replicaRead), endWith(one)}},
		"replica ahead": {"", history{
			first, writeAt(2, unknown, add2), readAt(4, replicaRead, both), readAt(20, primaryRead, one), endWith(both)}},

		"lost":            {lostWrite, history{first, endWith()}},
		"twice":           {duplicateWrite, history{first, endWith([]int{1, 1})}},
		"failed":          {failedWrite, history{first, writeAt(2, failed, add2), endWith(both)}},
		"undone":          {dirtyRead, history{first, writeAt(2, unknown, add2), readAt(4, replicaRead, both), endWith(one)}},
		"half committed":  {fracturedRead, history{first, writeAt(2, unknown, add2, add3), endWith(both)}},
		"stale primary":   {staleRead, history{first, readAt(7, primaryRead), endWith(one)}},
		"stale replica":   {staleRead, history{first, readAt(7, replicaRead), endWith(one)}},
		"no allowance":    {staleRead, history{first, readAt(2, primaryRead), endWith(one)}},
		"from the future": {futureRead, history{readAt(0, replicaRead, one), writeAt(5, confirmed, add1), endWith(one)}},
		"own write":       {missedOwnWrite, history{first, readAt(2, sessionRead), endWith(one)}},
		"reordered":       {notSerializable, history{first, writeAt(2, confirmed, add2), endWith([]int{2, 1})}},
		"nobody's number": {notSerializable, history{first, endWith(both)}},
		"write skew": {notSerializable, history{
			writeAt(0, confirmed, step{List: 1}, add1), writeAt(0, confirmed, step{List: 0}, add3), endWith(one, three)}},
		"long fork": {notSerializable, history{
			first, writeAt(0, confirmed, add3), readAt(0, primaryRead, one), readAt(0, primaryRead, nil, three), endWith(one, three)}},
	} {
		t.Run(name, func(t *testing.T) {
			report, code := check(strings.NewReader(encode(t, c.history...)))
			if c.want == "" {
				require.Zero(t, code, report)
				return
			}
			require.Equal(t, 1, code, report)
			require.Contains(t, report, "\n"+string(c.want)+": 1\n")
		})
	}
}

func TestIncompleteHistoryIsRefused(t *testing.T) {
	first := writeAt(0, confirmed, step{Append: 1})
	whole := encode(t, first, endWith([]int{1}))
	for cause, text := range map[string]string{
		"EOF":                    whole[:len(whole)/2],
		"text follows":           whole + whole,
		"no write was confirmed": encode(t, endWith()),
		"final read":             encode(t, first),
		"invalid step":           encode(t, writeAt(0, confirmed, step{List: groupSize})),
		"unknown outcome":        encode(t, first, writeAt(0, "ok")),
		"unknown field":          strings.ReplaceAll(whole, "MaxAge", "Limit"),
	} {
		report, code := check(strings.NewReader(text))
		require.Equal(t, 2, code, cause)
		require.Contains(t, report, cause)
	}
}
