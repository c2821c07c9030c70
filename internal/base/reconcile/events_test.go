package reconcile

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
)

const replicaSide = "SLAVESIDE_DISABLED"

func alteredEvent(name, status string, at, by, listedBy uint64) Event {
	return Event{mariadb.Event{Schema: "app", Name: name, Status: status}, at, by, listedBy, true, false}
}

func TestPastOfAnEvent(t *testing.T) {
	record := EventRecord{}.Next("s1", []Event{
		alteredEvent("on", "ENABLED", 10, 1, 1), alteredEvent("off", "DISABLED", 20, 1, 1),
		alteredEvent("left", replicaSide, 99, 3, 1), alteredEvent("moved", replicaSide, 10, 1, 1),
	})
	require.Equal(t, record, record.Next("s1", nil))
	onSuccessor := func(name string, at, by uint64) Event { return alteredEvent(name, replicaSide, at, by, 2) }
	created := onSuccessor("new", 21, 1)
	created.altered = false
	for name, tc := range map[string]struct {
		event  Event
		former string
		want   EventPast
	}{
		"enabled":                      {onSuccessor("on", 10, 1), "s1", EventRan},
		"disabled":                     {onSuccessor("off", 20, 1), "s1", EventDisabled},
		"left by an earlier promotion": {onSuccessor("left", 99, 3), "s1", EventDisabled},
		"DISABLE ON SLAVE, or renamed": {onSuccessor("moved", 10, 1), "s1", EventDisabled},
		"disabled by a later rejoin":   {onSuccessor("on", 30, 2), "s1", EventRan},
		"perhaps disabled since":       {onSuccessor("on", 21, 1), "s1", EventAltered},
		"perhaps enabled since":        {onSuccessor("off", 21, 1), "s1", EventAltered},
		"created since":                {created, "s1", EventUnknown},
		"enabled two primaries ago":    {onSuccessor("on", 10, 1), "s3", EventRan},
		"enabled, and altered there":   {onSuccessor("on", 30, 3), "s3", EventUnknown},
		"disabled two primaries ago":   {onSuccessor("off", 20, 1), "s3", EventAltered},
		"altered on the next primary":  {onSuccessor("off", 30, 3), "s3", EventAltered},
	} {
		require.Equal(t, tc.want, record.Past(tc.event, tc.former), name)
		require.Equal(t, EventUnknown, EventRecord{}.Past(tc.event, tc.former), name)
	}
}

func TestEventRecordFitsIntoItsRow(t *testing.T) {
	var events []Event
	for i := range maxDisabledEvents + 1 {
		events = append(events, alteredEvent(fmt.Sprintf("%064d", i), "DISABLED", 1, 1, 1))
	}
	require.Zero(t, EventRecord{}.Next("s1", events))
	record := EventRecord{}.Next("s1", events[1:])
	stored, err := json.Marshal(record)
	require.NoError(t, err)
	require.Less(t, len(stored), 60<<10)
	for _, e := range events[1:] {
		require.Equal(t, EventDisabled, record.Past(e, "s1"))
	}
}

func TestOnlyANewEnabledEventCanWaitForItsRecord(t *testing.T) {
	old := alteredEvent("old", "ENABLED", 10, 1, 1)
	record := EventRecord{}.Next("s1", []Event{old})
	require.False(t, record.LacksOnlyCreations("s2", []Event{old}))
	for _, status := range []string{"ENABLED", "DISABLED"} {
		e := alteredEvent("new", status, 20, 1, 1)
		require.False(t, record.LacksOnlyCreations("s1", []Event{old, e}), status)
		e.altered = false
		require.Equal(t, status == "ENABLED", record.LacksOnlyCreations("s1", []Event{old, e}), status)
	}
}

func TestEventCreatedInTheSecondOfTheRecordIsUnknown(t *testing.T) {
	seen := alteredEvent("seen", "ENABLED", 10, 1, 1)
	seen.fresh = true
	unseen := alteredEvent("unseen", replicaSide, 10, 1, 2)
	unseen.altered = false
	require.Equal(t, EventUnknown, EventRecord{}.Next("s1", []Event{seen}).Past(unseen, "s1"))
}

func TestRecordOfAnEarlierRelease(t *testing.T) {
	var record EventRecord
	require.NoError(t, json.Unmarshal([]byte(`{"primary":"s1","server_id":1,"newest":10}`), &record))
	old, created := alteredEvent("old", replicaSide, 10, 1, 2), alteredEvent("new", replicaSide, 20, 1, 2)
	require.Equal(t, EventRan, record.Past(old, "s1"))
	require.Equal(t, EventAltered, record.Past(created, "s1"))
	created.altered = false
	require.Equal(t, EventOmitted, record.Past(created, "s1"))
	require.Equal(t, EventUnknown, record.Past(created, "s3"))

	for _, events := range [][]Event{nil, {alteredEvent("old", "ENABLED", 10, 1, 1)}} {
		require.False(t, record.LacksOnlyCreations("s1", events), "the first list replaces it")
		require.Equal(t, EventUnknown, record.Next("s1", events).Past(created, "s1"))
	}
}
