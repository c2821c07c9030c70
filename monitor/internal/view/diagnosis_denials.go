package view

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/topology"
)

// denialOf returns a server's denial, or the one that has its remedy; the zero FaultView for none.
func (v diagnoser) denialOf(server string) FaultView {
	denials := map[string]FaultView{}
	for _, f := range v.faultsWith(CodeDenied) {
		denials[f.Server] = f
	}
	if first, shared := strings.CutPrefix(denials[server].Remedy, SameAs); shared && denials[first].Code != "" {
		return denials[first]
	}
	return denials[server]
}

// followsFromDenial reports whether a fault repeats a denial, or comes from the lack of a second connection.
func (v diagnoser) followsFromDenial(f FaultView) bool {
	switch f.Code {
	case CodeDenied:
		return v.denialOf(f.Server).Server != f.Server
	case "state_not_kept", "state_not_read", codeReportUnreadable:
		return strings.Contains(f.Text, backend.ErrShut.Error()) && len(v.faultsWith(CodeDenied)) > 0
	}
	return false
}

// denialByPrimary returns the denial that hides the last primary, or the source of a replica; the zero FaultView for none.
func (v diagnoser) denialByPrimary() FaultView {
	for _, s := range v.Servers {
		isSource := slices.ContainsFunc(v.Servers, func(r ServerView) bool { return r.Source == s.Name })
		if s.Evidence == topology.AccessDenied.String() && (s.Name == v.facts.Outage.Primary || v.facts.Outage.Primary == "" && isSource) {
			return v.denialOf(s.Name)
		}
	}
	return FaultView{}
}

// lockedOut is the cause of an outage if every server denies the monitor's login. It returns no faults otherwise.
func (v diagnoser) lockedOut() (Diagnosis, []FaultView) {
	denials := v.faultsWith(CodeDenied)
	if len(denials) == 0 || !v.deniedEverywhere() {
		return Diagnosis{}, nil
	}
	first := denials[0]
	explained := slices.DeleteFunc(denials, func(f FaultView) bool { return f != first && f.Remedy != SameAs+first.Server })
	return Diagnosis{Code: CodeDenied, Happened: "Every server denies the monitor's login.", Means: v.sentence(first.Text),
		Action: v.capital(first.Remedy)}, explained
}
