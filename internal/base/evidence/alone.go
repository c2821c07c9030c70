package evidence

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// CodeSuspended is the reason against a server while another may have confirmed commits alone, and the fault of that other server.
const CodeSuspended = "semi_sync_suspended"

// AloneCopy is one server's copy of the row "alone". A server without the row has a copy that names nobody.
type AloneCopy struct {
	// On is the server that has the copy, and Names the server that may confirm commits alone; "" for none.
	On, Names string
	Version   uint64
	// Remembered is true if the last attempt to read the row has missed the server.
	Remembered bool
}

// Own reports whether the copy names the server that has it.
func (c AloneCopy) Own() bool { return c.On == c.Names }

// Alone is what is known of the row "alone". The package comment has its rules.
type Alone []AloneCopy

// Copy returns the copy of a server. One that has never been read is Remembered.
func (a Alone) Copy(server string) AloneCopy {
	if i := slices.IndexFunc(a, func(c AloneCopy) bool { return c.On == server }); i >= 0 {
		return a[i]
	}
	return AloneCopy{On: server, Remembered: true}
}

// Version is the highest version of all copies.
func (a Alone) Version() (highest uint64) {
	for _, c := range a {
		highest = max(highest, c.Version)
	}
	return highest
}

// Names reports whether a copy names a server, which may therefore have semi-sync off.
func (a Alone) Names(server string) bool {
	return slices.ContainsFunc(a, func(c AloneCopy) bool { return c.Names == server && !a.outdated(c) })
}

// InUse reports whether a copy names any server.
func (a Alone) InUse() bool { return len(a.Rivals("")) > 0 }

// Permits reports whether a server may confirm commits without an acknowledgement.
func (a Alone) Permits(server string) bool {
	own := a.Copy(server)
	return own.Own() && !a.outdated(own) && len(a.Rivals(server)) == 0
}

// Rivals lists the other servers that may have confirmed commits alone. A server's own claim outranks older copies.
func (a Alone) Rivals(server string) (names []string) {
	own := a.Copy(server)
	for _, c := range a {
		outranked := own.Own() && own.Version > c.Version
		if c.Names != "" && c.Names != server && !outranked && !a.outdated(c) && !slices.Contains(names, c.Names) {
			names = append(names, c.Names)
		}
	}
	return names
}

// NeedsEnding reports whether a server has a copy that names somebody. That includes outdated copies, which would mislead a
// monitor that has not seen the newer ones.
func (a Alone) NeedsEnding() bool {
	return slices.ContainsFunc(a, func(c AloneCopy) bool { return c.Names != "" && !c.Remembered })
}

// outdated reports whether a copy is known to be from a claim that has ended. Every claim gets a higher version than the
// claimant's own copy has, so that copy can tell. Any other copy can tell only against a remembered one, because an interrupted
// change can have raised its version unseen.
func (a Alone) outdated(c AloneCopy) bool {
	if named := a.Copy(c.Names); !named.Own() && named.Version > c.Version {
		return true
	}
	return c.Remembered && slices.ContainsFunc(a, func(o AloneCopy) bool { return !o.Remembered && o.Version > c.Version })
}

// Unrivalled says whether server i may be promoted, reopened or left alone, as far as the row "alone" is concerned.
// An operator has given up the commits of a server that is overruled.
func (f Scene) Unrivalled(i int, a Alone) (v Verdict) {
	for _, name := range a.Rivals(f.name(i)) {
		if j := index(f.Servers, name); j < 0 || !f.Servers[j].Overruled && !f.yields(j, i) {
			v = append(v, f.rival(name, i))
		}
	}
	return v
}

// ShowsAlone reports whether a server's data and its copy of the row can be consulted. That includes a primary that has
// restarted and is replaced for that reason.
func ShowsAlone(s *topology.Server) bool {
	return s.SameAs == "" && (s.Up() || s.Evidence == topology.Outdated || backWithItsLog(s))
}

// yields reports whether server j can confirm nothing, and has written nothing that server i lacks.
func (f Scene) yields(j, i int) bool {
	s := &f.Servers[j]
	return ShowsAlone(s) && s.ReadOnly == topology.Yes && ownSurplus(f.Servers[i:i+1], s).IsEmpty()
}

func (f Scene) rival(name string, i int) Reason {
	return Reason{Code: CodeSuspended, Server: name, Overridable: true,
		Text:   name + " has been allowed to confirm commits alone, and " + f.name(i) + " may lack some of them",
		Remedy: "bring " + name + " back, and let " + f.name(i) + " catch up with it"}
}

// UnlessRecovered turns a reason of Unrivalled into one that only lockstepctl recover overrides, for a server that no failover can promote.
func (r Reason) UnlessRecovered(s *topology.Server) Reason {
	r.Overridable = false
	r.Remedy = "bring " + r.Server + " back. If it is lost for good, "
	if s.Rebuilding != "" {
		r.Remedy += "restore a backup (docs/special/point-in-time.md). Recover " + s.Name + " only if you have checked its data, " +
			"which an unfinished rebuild or flashback may have deleted"
	} else {
		r.Remedy += "go on without those commits: lockstepctl recover " + human.ShellWord(s.Name) + " --config FILE --force"
	}
	return r
}

// UnheardRemedy says how the primary of a pair without a third vote takes writes again while its partner does not answer.
func UnheardRemedy(partner, primary string) string {
	return "find out whether " + partner + " runs. If it does, repair the network; if not, start it. " +
		"Only if you are sure that it is down, and that no monitor has promoted it since the writes stopped, " +
		"let " + primary + " go on alone: lockstepctl recover " + human.ShellWord(primary) + " --config FILE"
}

// Reunion finds out when the row "alone" may end: once a replica has all that the primary had logged when semi-sync was on again.
// The zero value is ready.
type Reunion struct {
	primary string
	// session is the connection that has held the primary's server lock since upTo was read. No other monitor
	// can have turned semi-sync off in that time.
	session uint64
	upTo    gtid.Position
	ticks   int
}

// Observe takes in a tick in which the primary has the semi-sync settings that it is meant to have. Any other tick needs a new Reunion.
func (r *Reunion) Observe(p *topology.Server, session uint64) {
	if r.primary != p.Name || r.session != session {
		*r = Reunion{primary: p.Name, session: session}
	}
	// The second probe counts, because the first can have read the position before the settings.
	if r.ticks++; r.ticks > 2 {
		return
	}
	if r.upTo = p.BinlogPos; p.Flavor == topology.MySQL {
		r.upTo = gtid.PositionOfSet(logged(p).Set())
	}
}

// Complete reports whether no server has the only copy of a commit that it has confirmed alone.
func (r *Reunion) Complete(f Facts, a Alone) bool {
	p, replicas := &f.Servers[f.Primary], topology.Acknowledgers(f.Servers, f.Graph, f.Primary)
	if !p.SemiSync.PrimaryOn { // the cluster is asynchronous by choice
		replicas = slices.DeleteFunc(slices.Clone(f.Graph.Replicas(f.Primary, false)), func(i int) bool { return !f.Connected(i) })
	}
	level := slices.DeleteFunc(replicas, func(i int) bool { return f.Lacking(i, r.upTo) != "" })
	// If a third server acknowledges, the cluster has gone on without a rival that is down. A restored backup can bring such a copy.
	gone := func(reason Reason) bool {
		j := index(f.Servers, reason.Server)
		return j < 0 || !f.Servers[j].Up() && p.SemiSync.PrimaryOn
	}
	return r.ticks >= 2 && len(level) >= max(p.SemiSync.Acknowledgements(), 1) && slices.DeleteFunc(f.Unrivalled(f.Primary, a), gone).OK()
}
