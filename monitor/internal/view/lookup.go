package view

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
	"github.com/lockstep-ha/lockstep/topology"
)

// The methods in this file look facts up for the diagnoser and the alarm. They change nothing.

// server is nil for an unknown name.
func (v *View) server(name string) *ServerView {
	if i := slices.IndexFunc(v.Servers, func(s ServerView) bool { return s.Name == name }); i >= 0 {
		return &v.Servers[i]
	}
	return nil
}

func (v *View) isPrimary(s *ServerView) bool { return v.Primary != nil && s.Name == v.Primary.Name }

func (v *View) hasFault(server string, codes ...string) bool {
	return slices.ContainsFunc(v.Faults, func(f FaultView) bool { return f.Server == server && slices.Contains(codes, f.Code) })
}

// faultOf returns the first fault of a server.
func (v *View) faultOf(server string) (FaultView, bool) {
	if i := slices.IndexFunc(v.Faults, func(f FaultView) bool { return f.Server == server }); i >= 0 {
		return v.Faults[i], true
	}
	return FaultView{}, false
}

func (v *View) faultsWith(code string) []FaultView {
	return slices.DeleteFunc(slices.Clone(v.Faults), func(f FaultView) bool { return f.Code != code })
}

// keptOut reports whether a fault keeps a server from being a usable replica.
func (v *View) keptOut(server string) bool {
	return slices.ContainsFunc(v.Faults, func(f FaultView) bool { return f.Server == server && f.effect() == report.KeepsOut })
}

// NeedsRebuild reports whether only a rebuild ends a fault of a server.
func NeedsRebuild(v *View, server string) bool {
	return slices.ContainsFunc(v.Faults, func(f FaultView) bool { return f.Server == server && report.Is(f.Code, report.NeedsRebuild) })
}

// Obstacle returns the first fault that obstructs a primary; the zero value for none.
func Obstacle(v *View, primary string) FaultView {
	if i := slices.IndexFunc(v.Faults, func(f FaultView) bool { return f.obstructs(primary) }); i >= 0 {
		return v.Faults[i]
	}
	return FaultView{}
}

func (v *View) blockersWhere(matches func(readiness.Blocker) bool) []readiness.Blocker {
	return slices.DeleteFunc(slices.Clone(v.Readiness.Blockers), func(b readiness.Blocker) bool { return !matches(b) })
}

// holderName is the name of the primary monitor, "" if it is unknown.
func (v *View) holderName() string {
	if i := slices.IndexFunc(v.Monitors, func(p PeerView) bool { return p.Primary }); i >= 0 {
		return v.Monitors[i].Name
	}
	return ""
}

// silentVoters names the servers whose votes this monitor cannot see.
func (v *View) silentVoters() (names []string) {
	for i := range v.Servers {
		if s := &v.Servers[i]; s.silent() && s.Votes > 0 {
			names = append(names, s.Name)
		}
	}
	return names
}

// unverifiedHolder names the announced monitor that holds the primary lock, if silent servers hide its majority; "" otherwise.
// A monitor releases that lock when it loses the majority, and the lock of a frozen monitor expires.
func (v *View) unverifiedHolder() string {
	if v.Holder != HolderNone || v.Primary == nil || len(v.silentVoters()) == 0 {
		return ""
	}
	if p := v.server(v.Primary.Name); p != nil && p.PrimaryLockOwner != nil && p.PrimaryLockOwner.Trusted {
		return p.PrimaryLockOwner.Monitor
	}
	return ""
}

// where names the monitor that accepts commands, if that is another one.
func (v *View) where() string { return v.referToHolder("on") }

// referToHolder is a remark that ends with the primary monitor; "" if that is this monitor, or unknown.
func (v *View) referToHolder(lead string) string {
	i := slices.IndexFunc(v.Monitors, func(p PeerView) bool { return p.Primary })
	if i < 0 || v.Monitors[i].Name == "" || v.Monitor.Primary {
		return ""
	}
	holder := v.Monitors[i]
	if holder.Host == "" || holder.Host == holder.Name {
		return " (" + lead + " the primary monitor " + holder.Name + ")"
	}
	return " (" + lead + " the primary monitor " + holder.Name + ", host " + holder.Host + ")"
}

// outdated names the primary if it lacks transactions that a replica has; "" otherwise.
func (v *View) outdated() string {
	if i := slices.IndexFunc(v.Servers, func(s ServerView) bool { return s.Evidence == topology.Outdated.String() }); i >= 0 {
		return v.Servers[i].Name
	}
	return ""
}

func (v *View) deniedEverywhere() bool {
	other := func(s ServerView) bool { return s.Evidence != topology.AccessDenied.String() }
	return len(v.Servers) > 0 && !slices.ContainsFunc(v.Servers, other)
}
