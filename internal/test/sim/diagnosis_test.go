package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// failure is a violation at the instant at which the checker reports it.
type failure struct {
	*checker
	rule, format string
	args         []any
	// servers are those that the message names, in its order.
	servers []*server
}

func (c *cluster) failure(rule, format string, args []any) failure {
	f := failure{checker: c.check, rule: rule, format: format, args: args}
	for _, arg := range args {
		if name, ok := arg.(string); ok && c.byName(name) != nil {
			f.servers = append(f.servers, c.byName(name))
		}
	}
	return f
}

// is reports whether a certain check has failed. It ignores the arguments, which can quote a monitor.
func (f failure) is(rule, part string) bool {
	return f.rule == rule && strings.Contains(f.format, part)
}

// lastOpened is the server that a monitor has made writable last.
func (k *checker) lastOpened() *server {
	return slices.MaxFunc(k.c.servers, func(a, b *server) int { return cmp.Compare(a.openedAt, b.openedAt) })
}

// causes lists those that explain the failure.
func (f failure) causes() (found []cause) {
	for _, c := range causes {
		if f.published != nil && (!c.unprepared || !f.c.opt.prepared()) && c.explains(f) {
			found = append(found, c)
		}
	}
	return found
}

// harm describes a lost write or a second writer on a prepared cluster; "" for none. A run ends at its first violation,
// so the checks that would have found these later do not run.
func (k *checker) harm() string {
	primary := k.published
	if primary == nil || !k.c.opt.prepared() {
		return ""
	}
	if s := k.lastOpened(); s.openedAt > k.publishedAt {
		primary = s
	}
	for _, w := range k.writes {
		if w.acked && w.excuse == "" && !primary.stores(w) {
			return fmt.Sprintf("%s lacks %s, which %s has confirmed", primary.name, w.gtid, w.on.name)
		}
	}
	for _, s := range k.c.servers {
		if s != primary && s.couldConfirm() && !s.opened { // an operator's doing is the exemption unmanaged-writable
			return fmt.Sprintf("%s can confirm writes beside %s", s.name, primary.name)
		}
	}
	return ""
}

// couldConfirm reports whether a server would confirm a write, at the latest when it resumes.
func (s *server) couldConfirm() bool {
	acknowledged := slices.ContainsFunc(s.c.servers, func(r *server) bool {
		return slices.ContainsFunc(r.links, func(l *source) bool { return l.from == s && l.connected && l.semi })
	})
	return s.up && !s.readOnly && (!s.semi.primary || acknowledged)
}

// diagnosis is what a sweep makes of the violations with which a run ends.
type diagnosis struct {
	first  failure
	causes []cause
	// objection is why the run fails a sweep; "" if open failures explain it.
	objection string
}

// diagnose judges each violation up to the end of the instant of the first. The final checks go on after a violation, and
// a known one on one server must not hide a new one on the next.
func (c *cluster) diagnose() *diagnosis {
	d := &diagnosis{}
	c.w.onFail = func(rule, format string, args []any) {
		if d.objection != "" || c.w.failed != nil && c.w.failed.At != c.w.now {
			return
		}
		f := c.failure(rule, format, args)
		found := f.causes()
		switch {
		case len(found) > 0:
			d.objection = c.check.harm()
		case c.w.failed == nil:
			d.objection = "its cause is unknown"
		default:
			d.objection = "the run also breaks " + rule + ": " + fmt.Sprintf(format, args...)
		}
		if c.w.failed == nil {
			d.first = f
		}
		d.causes = append(d.causes, found...)
	}
	return d
}

// names lists the causes, each once.
func (d *diagnosis) names() (names []string) {
	for _, c := range d.causes {
		names = append(names, c.name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// runDiagnosed reports a panic as a violation, so that a sweep names the seed and continues.
func runDiagnosed(s Script) (r Result, d *diagnosis) {
	defer func() {
		if p := recover(); p != nil {
			r, d = Result{Violation: &Violation{Rule: "panic", Text: fmt.Sprint(p)}}, &diagnosis{objection: "a panic has no known cause"}
		}
	}()
	c := newCluster(s.Seed, s.Options, false)
	d = c.diagnose()
	return c.play(s), d
}
