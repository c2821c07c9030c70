package planning

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/reconcile"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// journal writes the Record of a run.
type journal struct {
	record    *operation.Record
	startedAt time.Duration
	// index finds the newest record of a step by its key.
	index map[string]int
	// byTask finds the newest record of a step that fulfils a duty.
	byTask map[reconcile.Task]int
	// waits has what each step lacked when it was last polled, by the index of its record.
	waits map[int]string
	// notes end the details of steps when those finish, by the same index.
	notes map[int]string
}

func newJournal(record *operation.Record, s Servers) *journal {
	return &journal{record: record, startedAt: s.Now(), index: map[string]int{}, byTask: map[reconcile.Task]int{},
		waits: map[int]string{}, notes: map[int]string{}}
}

func key(st Step) string { return st.Server + "\x00" + st.Name }

// date is the time of day as if nobody had set the clock since the run began, so that differences are durations.
func (j *journal) date(s Servers) time.Time { return j.record.StartedAt.Add(s.Now() - j.startedAt) }

func (j *journal) begin(s Servers, st Step) {
	j.index[key(st)] = len(j.record.Steps)
	if st.fulfils != nil {
		j.byTask[st.fulfils.Task] = len(j.record.Steps)
	}
	j.record.Steps = append(j.record.Steps,
		operation.StepRecord{Name: st.Name, Server: st.Server, Statement: st.Statement, StartedAt: j.date(s), Outcome: operation.Running})
}

func (j *journal) finish(s Servers, st Step, outcome, detail string) {
	i, ok := j.index[key(st)]
	if !ok {
		return
	}
	rec := &j.record.Steps[i]
	rec.TookMS, rec.Outcome = float64(j.date(s).Sub(rec.StartedAt).Microseconds())/1000, outcome
	if detail != "" {
		rec.Detail = detail
	}
	if note := j.notes[i]; note != "" {
		rec.Detail = strings.TrimPrefix(also(rec.Detail, "note: "+note), "; ")
	}
}

// note adds a remark to a step, whatever its outcome will be.
func (j *journal) note(st Step, text string) {
	if i, ok := j.index[key(st)]; ok {
		j.notes[i] = text
	}
}

func (j *journal) detail(st Step, text string) {
	if i, ok := j.index[key(st)]; ok {
		j.record.Steps[i].Detail = text
	}
}

func (j *journal) wait(st Step, why string) {
	if i, ok := j.index[key(st)]; ok {
		j.waits[i] = why
	}
}

// WaitReason says what holds up the running step at an index of Record.Steps; "" if nothing is known to.
func (r *Run) WaitReason(step int) string {
	why, detail := r.journal.waits[step], r.Record.Steps[step].Detail
	switch {
	case why == "":
		return detail
	case strings.Contains(why, detail):
		return why
	}
	return also(why, detail)
}

// DutyRecord returns the record of the step that fulfils a task of the stored intent, if the run has begun it.
func (r *Run) DutyRecord(task reconcile.Task) (rec operation.StepRecord, begun bool) {
	i, begun := r.journal.byTask[task]
	if !begun {
		return operation.StepRecord{}, false
	}
	return r.Record.Steps[i], true
}

// warned reports whether an optional step was not carried out.
func (j *journal) warned(st Step) bool {
	i, ok := j.index[key(st)]
	return ok && j.record.Steps[i].Outcome == operation.Warned
}

func (j *journal) warn(text string) { j.record.Warnings = append(j.record.Warnings, text) }

// warnSome warns of the first entries of a list.
func (j *journal) warnSome(prefix string, list []string) {
	for i, text := range list[:min(len(list), most)] {
		if i == most-1 {
			text += andMore(len(list) - most)
		}
		j.warn(prefix + text)
	}
}

// most is how many of a long list are named.
const most = 20

// some joins a list, of a long one the first.
func some(list []string, separator string) string {
	n := min(len(list), most)
	return strings.Join(list[:n], separator) + andMore(len(list)-n)
}

func andMore(n int) string {
	if n <= 0 {
		return ""
	}
	return fmt.Sprintf(", and %d more", n)
}

func also(why, more string) string {
	if more == "" {
		return why
	}
	return strings.TrimSpace(why) + "; " + more
}
