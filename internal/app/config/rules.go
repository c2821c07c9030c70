package config

import (
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/validate"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// withRanges gives the durations among keys the bounds that the library checks too.
func withRanges(keys []key) []key {
	for _, r := range validate.Ranges {
		if k := find(keys, r.Key); k != nil {
			if k.min = r.Min; r.Max > 0 {
				k.max = r.Max
			}
		}
	}
	return keys
}

// applyRules reports the findings of the rules that the file shares with the library. The rules for single values have
// been applied with the schema, and clusterKey has seen to the key.
func (r *reader) applyRules(v *values, c Cluster) {
	quorum, _ := election.ParseMode(c.Quorum) // the schema has checked it
	in := validate.Cluster{Quorum: quorum, Passive: c.Passive, Policy: operation.Policy(c.Operations)}
	for _, s := range c.Servers {
		in.Servers = append(in.Servers, topology.Settings{Name: s.Name, Address: s.Address, PrivateAddress: s.PrivateAddress,
			Votes: s.Votes, Site: s.Site})
	}
	for _, f := range validate.Check(in) {
		tables := append([]*values{v}, v.sub("server")...)
		if f.Server != validate.NoServer {
			tables = tables[1+f.Server:][:1]
		}
		if !slices.ContainsFunc(tables, func(t *values) bool { return t.bad[f.Key] || t.anyBad(f.Reads...) }) {
			r.report(tables[0], f)
		}
	}
}

// report places a finding at its key, or at the table if the file leaves the key out.
func (r *reader) report(v *values, f validate.Finding) {
	at, printed := v.at, ""
	switch {
	case f.Key == "":
		f.Remedy = "add a table [[" + v.at + ".server]]"
	case strings.HasSuffix(f.Key, "_command"):
		at, printed = v.path(f.Key), shownCommand(v.raw[f.Key])
	case v.given(f.Key):
		at, printed = v.path(f.Key), v.printed(f.Key)
	}
	if f.Severity == validate.Advice {
		r.warn(at, printed, f.Text, f.Remedy)
	} else {
		r.problem(at, printed, f.Text, f.Remedy)
	}
}

// HostWarnings names what this process could not do for the clusters, such as write to salvage_dir. A monitor logs
// the same when it starts.
func (f *File) HostWarnings() (out []Problem) {
	for _, c := range f.Clusters {
		for _, w := range validate.Host(operation.Policy(c.Operations)) {
			out = append(out, Problem{File: f.Path, Key: "cluster." + c.Name + "." + w.Key, Text: w.Text, Remedy: w.Remedy})
		}
	}
	return out
}
