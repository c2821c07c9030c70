package history

import (
	"cmp"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/elide"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

const (
	// maxEntries is the number of rows that a cluster has in the table.
	maxEntries = 100
	// maxRetries keeps an automatic operation that fails repeatedly, or a recurring outage, from displacing all others.
	maxRetries = 10
	// maxEntryBytes is the size of a BLOB.
	maxEntryBytes = 1<<16 - 1
	// maxBatchBytes keeps a statement short, and well below max_allowed_packet.
	maxBatchBytes = 256 << 10
)

// Outage is the kind of a record for a time without writes that no operation accounts for.
const Outage operation.Kind = "outage"

// digest identifies an entry by its content.
type digest uint64

// entry is an operation that has ended. It never changes, so copies are merged by union.
type entry struct {
	record operation.Record
	// stored is copied between servers as it is, which preserves the fields of newer versions.
	stored string
	digest digest
}

func decode(stored string) (e entry, ok bool) {
	h := fnv.New64a()
	_, _ = h.Write([]byte(stored))
	e = entry{stored: stored, digest: digest(h.Sum64())}
	err := json.Unmarshal([]byte(stored), &e.record)
	removeValues(&e.record)
	return e, err == nil && e.record.ID != "" && e.record.EndedAt != nil
}

// removeValues cuts the errors of copies and flashbacks, which older releases have stored with the values that they quote.
func removeValues(r *operation.Record) {
	r.Detail = elide.QuotedValues(r.Detail)
	for i := range r.Warnings {
		r.Warnings[i] = elide.QuotedValues(r.Warnings[i])
	}
	for i := range r.Steps {
		r.Steps[i].Detail = elide.QuotedValues(r.Steps[i].Detail)
	}
}

// encode shortens a record until it fits into a row.
func encode(r operation.Record) (e entry, ok bool) {
	b, err := json.Marshal(r)
	for limit := 1024; len(b) > maxEntryBytes && limit > 0; limit /= 2 {
		b, err = json.Marshal(shorten(r, limit))
	}
	if err != nil || len(b) > maxEntryBytes {
		return entry{}, false
	}
	return decode(string(b))
}

// shorten cuts each list to limit items, and each text to limit characters.
func shorten(r operation.Record, limit int) operation.Record {
	cut := func(s string) string { return fmt.Sprintf("%.*s", limit, s) }
	cutAll := func(list []string) (out []string) {
		for _, s := range list[:min(len(list), limit)] {
			out = append(out, cut(s))
		}
		return out
	}
	r.Reason, r.Detail, r.Overrides = cut(r.Reason), cut(r.Detail), cutAll(r.Overrides)
	r.Warnings = append(cutAll(r.Warnings), "this record was shortened for storage; see the log of monitor "+r.Monitor)
	r.Steps = slices.Clone(r.Steps[:min(len(r.Steps), limit)])
	for i := range r.Steps {
		r.Steps[i].Statement, r.Steps[i].Detail = cut(r.Steps[i].Statement), cut(r.Steps[i].Detail)
	}
	return r
}

func newestFirst(a, b operation.Record) int {
	return cmp.Or(b.StartedAt.Compare(a.StartedAt), strings.Compare(b.ID, a.ID))
}

// merge returns the entries to keep, newest first. The result does not depend on the order in which they were found.
func merge(lists ...[]entry) (kept []entry) {
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b entry) int { return cmp.Or(newestFirst(a.record, b.record), cmp.Compare(a.digest, b.digest)) })
	type attempt struct {
		kind     operation.Kind
		from, to string
	}
	retries, seen := map[attempt]int{}, map[string]bool{}
	for _, e := range all {
		if seen[e.record.ID] { // another monitor's stand-in for a record has an earlier start, so the two need not be neighbors
			continue
		}
		seen[e.record.ID] = true
		if r := e.record; r.Automatic && r.Outcome != operation.Done || r.Kind == Outage {
			a := attempt{r.Kind, r.From, r.To}
			if retries[a]++; retries[a] > maxRetries {
				continue
			}
		}
		kept = append(kept, e)
	}
	return kept[:min(len(kept), maxEntries)]
}

func contains(entries []entry, d digest) bool {
	return slices.ContainsFunc(entries, func(e entry) bool { return e.digest == d })
}

func records(entries []entry) []operation.Record {
	out := make([]operation.Record, len(entries))
	for i := range entries {
		out[i] = entries[i].record
	}
	return out
}

// slots says what each row of one server holds; zero for no row.
type slots [maxEntries]digest

func (s *slots) has(d digest) bool { return slices.Contains(s[:], d) }

func (s *slots) lacks(entries []entry) bool {
	return slices.ContainsFunc(entries, func(e entry) bool { return !s.has(e.digest) })
}

// placement is a row to write.
type placement struct {
	slot  int
	entry entry
}

// place assigns one batch of missing entries to rows that hold nothing to keep. Reusing rows needs no DELETE privilege.
func (s *slots) place(keep []entry) (batch []placement) {
	missing := slices.DeleteFunc(slices.Clone(keep), func(e entry) bool { return s.has(e.digest) })
	size := 0
	for slot, d := range s {
		if len(missing) == 0 || size+len(missing[0].stored) > maxBatchBytes {
			break
		}
		if !contains(keep, d) || slices.Contains(s[:slot], d) {
			batch, size, missing = append(batch, placement{slot, missing[0]}), size+len(missing[0].stored), missing[1:]
		}
	}
	return batch
}
