package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	problems "github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// verdictLine says in a sentence what would happen if the primary died now.
func verdictLine(r readiness.Verdict) string {
	switch r.State {
	case readiness.Ready:
		return "Ready: " + forecastText(r)
	case readiness.NotReady:
		return "Not ready: an automatic failover would not start, or might not end with a writable and complete primary."
	case readiness.Unknown:
		return "Unknown: it cannot be verified that an automatic failover would succeed."
	}
	return ""
}

func forecastText(r readiness.Verdict) string {
	return fmt.Sprintf("if the primary dies, %s is promoted after about %s (%s if it hangs). It can lose %s.",
		clean(r.Successor), about(r.CrashOutageMS), about(r.HangOutageMS), clean(r.LossDetail))
}

func powerLine(r readiness.Verdict) string {
	return "A power failure of all servers can lose " + clean(r.PowerLossDetail) + "."
}

// powerSummary is the part of a status line that names the servers which a power failure would harm.
func powerSummary(r readiness.Verdict) string {
	var names []string
	for _, risk := range r.PowerRisks {
		names = append(names, risk.Server)
	}
	if len(names) == 0 {
		return ""
	}
	return "; a power failure can lose commits on " + strings.Join(names, ", ") + " (see explain)"
}

func siteName(l readiness.SiteLoss) string { return "site " + cmp.Or(clean(l.Site), "(none)") }

func siteLine(l readiness.SiteLoss) string {
	return "If " + siteName(l) + " is lost, " + clean(l.Text) + "."
}

// siteSummary is the part of a status line that says what the loss of each site would do.
func siteSummary(r readiness.Verdict) string {
	var parts []string
	for _, l := range r.Sites {
		parts = append(parts, siteName(l)+": "+clean(string(l.Outcome)))
	}
	if len(parts) == 0 {
		return ""
	}
	return "; on the loss of " + strings.Join(parts, ", ")
}

// writeVerdict is the beginning of explain.
func writeVerdict(p *page, r readiness.Verdict) {
	if r.State == "" {
		return
	}
	p.prose(verdictLine(r))
	writeBlockers(p, r.Blockers)
	writePower(p, r)
	for _, advice := range r.Advice {
		p.prose(sentence("Note: %s", advice))
	}
	p.line("")
}

func writePower(p *page, r readiness.Verdict) {
	if r.PowerLoss != "" {
		p.prose(powerLine(r))
	}
	for _, l := range r.Sites {
		if p.prose(siteLine(l)); l.Remedy != "" {
			p.line("  -> %s", clean(l.Remedy))
		}
	}
	for _, risk := range r.PowerRisks {
		p.problem(p.paint(yellow, "Warning")+" ("+clean(risk.Code)+")", risk.Text, risk.Remedy)
	}
}

// writeOutage replaces the verdict, whose forecasts are about a working primary. The line is not wrapped, so that
// its command can be copied.
func writeOutage(p *page, o *monitor.OutageView, blockers []readiness.Blocker) {
	p.line("%s: %s", p.paint(red, "Outage"), clean(o.Text))
	writeBlockers(p, readiness.Blocked(blockers...).Without(readiness.CodeOutage).Blockers)
	p.line("")
}

func writeBlockers(p *page, blockers []readiness.Blocker) {
	for _, b := range blockers {
		p.problem(p.paint(red, "Blocker")+" ("+clean(b.Code)+")", b.Text, b.Remedy)
	}
}

func anyWritable(v monitor.View) bool {
	return slices.ContainsFunc(v.Servers, func(s monitor.ServerView) bool { return s.ReadOnly != nil && !*s.ReadOnly })
}

// awaitsWritable reports an outage with a primary that runs and is read-only. A failover would be refused then,
// so its blockers and their remedies would mislead.
func awaitsWritable(v monitor.View) bool {
	return v.Outage != nil && !v.Operations.Failed && !anyWritable(v) &&
		!slices.ContainsFunc(v.Readiness.Blockers, func(b readiness.Blocker) bool { return b.Code == readiness.CodeNoPrimary })
}

func restates(b readiness.Blocker, f monitor.FaultView) bool {
	return problems.Restates(problems.Subject{Code: b.Code, Server: b.Server}, problems.Subject{Code: f.Code, Server: f.Server})
}

// unhealthyBlockers says why automatic failover, if it is on, is not ready. Scripts do not wait for routine blockers.
func unhealthyBlockers(v monitor.View) (out []string) {
	if !v.Operations.AutoFailover {
		return nil
	}
	prefix := "not ready for failover: "
	if v.Readiness.State == readiness.Unknown {
		prefix = "failover readiness is unknown: "
	}
	for _, b := range v.Readiness.Blockers {
		if !problems.Is(b.Code, problems.Routine) {
			out = append(out, prefix+b.Text)
		}
	}
	return out
}

// failoverSummary ends a status line that is OK.
func failoverSummary(r readiness.Verdict) string {
	switch {
	case r.Ready:
		return fmt.Sprintf("; ready to fail over to %s in about %s", r.Successor, about(r.CrashOutageMS))
	case len(r.Blockers) > 0:
		return "; " + r.Blockers[0].Text
	}
	return ""
}

// notReady is the condition of wait ready.
func notReady(v monitor.View, _ string) string {
	var texts []string
	for _, b := range v.Readiness.Blockers {
		texts = append(texts, b.Text)
	}
	return strings.Join(texts, "; ")
}

// awaitVerdict makes --direct wait for the background checks, without which readiness is unknown.
func (a *app) awaitVerdict() {
	src, _ := a.source() // the command reports the error when it asks for its view
	if d, ok := src.(*direct); ok {
		d.thorough = true
	}
}
