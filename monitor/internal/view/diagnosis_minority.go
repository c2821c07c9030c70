package view

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

// lostMajority names the servers that do not answer, the primary first. Unless the primary is among them, a fault
// that keeps the monitor out of a running server is the cause.
func (v diagnoser) lostMajority(tooFew FaultView) (Diagnosis, []FaultView) {
	t := v.Monitor.Majority
	d := Diagnosis{Code: tooFew.Code, Action: v.capital(tooFew.Remedy),
		Means: fmt.Sprintf("This monitor reaches %d of %d votes, and a majority needs %d. "+
			"If the other servers run, another monitor may still serve a primary.", t.Running, t.Total, t.Needed)}
	var primary string
	var others []string
	var lockouts []FaultView
	for _, s := range v.Servers {
		switch f, _ := v.faultOf(s.Name); {
		case !s.silent() || s.Votes == 0:
		case f.Remedy != "" && !slices.Contains(s.State, topology.LabelDown):
			lockouts = append(lockouts, f)
		case s.Name == v.facts.Outage.Primary:
			primary = "The primary " + s.silence() + "."
		default:
			others = append(others, s.Name)
		}
	}
	if primary == "" && len(lockouts) > 0 {
		cause := cmp.Or(v.denialOf(lockouts[0].Server), lockouts[0])
		d.Happened, d.Action = sentences(v.sentence(cause.Text), v.silenceOf(others)), v.capital(cause.Remedy)
		return d, []FaultView{cause}
	}
	d.Happened = sentences(primary, v.silenceOf(others))
	for _, f := range lockouts {
		d.Happened = sentences(d.Happened, v.silenceOf([]string{f.Server}))
	}
	d.Happened = cmp.Or(d.Happened, "Most servers do not answer.")
	if lone, found := v.findLonePrimary(); found {
		d.Happened, d.Means = sentences(d.Happened, lone.effect()), sentences(lone.data(), d.Means)
	}
	return d, nil
}

// silenceOf is a sentence on some silent servers; "" for none.
func (v diagnoser) silenceOf(servers []string) string {
	switch len(servers) {
	case 0:
		return ""
	case 1:
		return v.server(servers[0]).silence() + "."
	}
	if !slices.ContainsFunc(servers, func(name string) bool { return !v.server(name).unresolved() }) {
		return "The names of " + human.List(servers, "and") + " do not resolve on this monitor's host."
	}
	if slices.ContainsFunc(servers, func(name string) bool { return v.server(name).outOfReach() }) {
		return human.List(servers, "and") + " do not answer this monitor."
	}
	return human.List(servers, "and") + " do not answer."
}
