package reconcile

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

// ListEvents is mariadb.EventsStatement with the last change of each event. Replication gives every event the same status,
// but it keeps the time and the server of that change.
var ListEvents = strings.Replace(mariadb.EventsStatement, " FROM ", ", ORIGINATOR, @@server_id AS OWN_ID,"+
	" FLOOR(UNIX_TIMESTAMP(LAST_ALTERED)) AS CHANGED_AT, UNIX_TIMESTAMP() AS LISTED_AT, LAST_ALTERED<>CREATED AS ALTERED FROM ", 1)

// CountEventChanges shows counters that rise with each statement that can set an event's status. Unlike ListEvents, it needs no
// temporary table on disk.
const CountEventChanges = "SHOW GLOBAL STATUS WHERE Variable_name IN ('Com_create_event', 'Com_alter_event')"

// maxDisabledEvents is how many digests fit into a row of the state table.
const maxDisabledEvents = 5000

// Event is a scheduled event with its last change.
type Event struct {
	mariadb.Event
	// changedAt is a Unix time on the clock of the server changedBy. listedBy is the ID of the server that was asked.
	changedAt, changedBy, listedBy uint64
	// altered is false if that change has created the event.
	altered bool
	// fresh is set if that change was made in the second of the listing, so that a later change can bear the same time.
	fresh bool
}

// ParseEvents reads the result of ListEvents.
func ParseEvents(t *sqlrows.Table) ([]Event, error) {
	plain, err := mariadb.ParseEvents(t)
	events := make([]Event, len(plain))
	for i := range plain {
		e, row := &events[i], t.Row(i)
		e.Event, e.altered = plain[i], row.String("ALTERED") == "1"
		e.changedAt, _, _ = row.Uint("CHANGED_AT")
		e.changedBy, _, _ = row.Uint("ORIGINATOR")
		e.listedBy, _, _ = row.Uint("OWN_ID")
		listedAt, _, _ := row.Uint("LISTED_AT")
		e.fresh = e.changedAt == listedAt
	}
	return events, err
}

func (e Event) changedLocally() bool { return e.changedBy == e.listedBy }

func (e Event) digest() string {
	sum := sha256.Sum256([]byte(e.Schema + "\x00" + e.Name))
	return base64.RawURLEncoding.EncodeToString(sum[:6])
}

// EventRecord says which scheduled events did not run on a primary, for when it cannot be asked. The zero value knows nothing.
type EventRecord struct {
	Primary  string `json:"primary,omitempty"`
	ServerID uint64 `json:"server_id,omitempty"`
	// Newest is the time of the last change on that server which the record includes.
	Newest uint64 `json:"newest,omitempty"`
	// Disabled has the sorted digests of the events' names.
	Disabled []string `json:"disabled,omitempty"`
	// Prompt is false in a record of 0.10.0 or earlier, which leaves out the enabled events of up to ten minutes.
	Prompt bool `json:"prompt,omitempty"`
}

// Next returns the record of a primary on which no events are left to enable.
func (r EventRecord) Next(primary string, events []Event) (next EventRecord) {
	if len(events) == 0 {
		r.Prompt = r.Primary != ""
		return r // an account that has lost the privilege EVENT sees none either
	}
	for _, e := range events {
		next.Primary, next.ServerID, next.Prompt = primary, e.listedBy, true
		if e.changedLocally() && !e.fresh {
			next.Newest = max(next.Newest, e.changedAt)
		}
		if e.Status != "ENABLED" {
			next.Disabled = append(next.Disabled, e.digest())
		}
	}
	if len(next.Disabled) > maxDisabledEvents {
		return EventRecord{}
	}
	slices.Sort(next.Disabled)
	return next
}

// LacksOnlyCreations reports whether a record lacks at most the creation of enabled events.
func (r EventRecord) LacksOnlyCreations(primary string, events []Event) bool {
	alteredSince := func(e Event) bool { return e.altered && e.changedLocally() && e.changedAt > r.Newest }
	return r.Agrees(r.Next(primary, events)) && !slices.ContainsFunc(events, alteredSince)
}

// Agrees reports whether two records differ at most in Newest.
func (r EventRecord) Agrees(other EventRecord) bool {
	return r.Primary == other.Primary && r.ServerID == other.ServerID && r.Prompt == other.Prompt &&
		slices.Equal(r.Disabled, other.Disabled)
}

func (r EventRecord) lists(e Event) bool {
	_, found := slices.BinarySearch(r.Disabled, e.digest())
	return found
}

// EventPast is what is known about an event's status on the former primary.
type EventPast uint8

const (
	// EventUnknown means that no monitor has seen the event there.
	EventUnknown EventPast = iota
	// EventRan means that it was enabled.
	EventRan
	// EventDisabled means that it was not.
	EventDisabled
	// EventAltered means that a statement after the record may have enabled or disabled it.
	EventAltered
	// EventOmitted means that it is newer than a record that would list it within seconds if it were disabled, but not otherwise.
	EventOmitted
)

// Past judges an event of a new primary. former is the primary that it has replaced.
func (r EventRecord) Past(e Event, former string) EventPast {
	later := !e.changedLocally() && e.changedAt > r.Newest
	newer := later && e.changedBy == r.ServerID
	// A change from another server is a later primary's, or Lockstep's own on the donor of a copy.
	doubtful := newer || later && r.Primary != former
	switch listed := r.lists(e); {
	case r.Primary == "":
		return EventUnknown
	// An earlier release keeps no record, so the event may have been enabled before the primary moved.
	case newer && e.altered, listed && (newer || r.Primary != former):
		return EventAltered
	case listed:
		return EventDisabled
	case newer && !r.Prompt && r.Primary == former:
		return EventOmitted
	case doubtful:
		return EventUnknown
	}
	return EventRan
}
