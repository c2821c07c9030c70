package act

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
)

// Adviser owns the rule that a remedy names a command only if the planner accepts it. It is valid for one snapshot.
// It sends no query, and plans only the commands that a remedy names, so a healthy cluster costs nothing.
type Adviser struct {
	servers []topology.Server
	// foresee returns the planner's refusals, and nil if it has none or cannot be asked.
	foresee func(command) error
	answers map[command]operation.Refusal
}

// command is an operation as an operator types it. server is "" if the planner chooses one.
type command struct {
	kind   operation.Kind
	server string
	force  bool
}

var commandLine = regexp.MustCompile(`lockstepctl (flashback|rejoin|rebuild|switchover|failover)(?: (\w(?:[\w.-]*\w)?))?( --force)?`)

// Adviser returns the adviser for a snapshot.
func (l *Leader) Adviser(s *snapshot.Snapshot) Adviser {
	return Adviser{servers: s.Servers, answers: map[command]operation.Refusal{}, foresee: func(c command) error { return l.foresee(s, c) }}
}

// OffersFailover reports whether failover --force would replace a primary that answers.
func (a Adviser) OffersFailover() bool {
	return a.refusal(command{kind: operation.Failover, force: true}).Code == ""
}

// Vet returns a remedy without the commands that would be refused. Each gives way to the reason and its remedy,
// and the other steps stay, because they may remove that reason. The commands of the kinds in except are left alone.
func (a Adviser) Vet(remedy string, except ...operation.Kind) string {
	return a.vet(remedy, except, true)
}

func (a Adviser) vet(remedy string, except []operation.Kind, withRemedies bool) string {
	if !strings.Contains(remedy, "lockstepctl ") {
		return remedy
	}
	if first, second, found := strings.Cut(remedy, evidence.IfRefused); found {
		if _, r := a.judge(commandLine.FindString(first), except); r.Code != "" {
			remedy = second
		}
	}
	return commandLine.ReplaceAllStringFunc(remedy, func(line string) string {
		c, r := a.judge(line, except)
		if r.Code == "" {
			return line
		}
		why := r.Text
		if withRemedies && r.Remedy != "" {
			why += "; " + a.vet(r.Remedy, except, false)
		}
		if line == remedy {
			return c.noun() + " is refused at present: " + why
		}
		return c.noun() + " (refused at present: " + why + ")"
	})
}

// judge returns no refusal for a command that is incomplete, or that has a placeholder for the server.
func (a Adviser) judge(line string, except []operation.Kind) (command, operation.Refusal) {
	m := commandLine.FindStringSubmatch(line)
	if m == nil {
		return command{}, operation.Refusal{}
	}
	c := command{kind: operation.Kind(m[1]), server: m[2], force: m[3] != ""}
	complete := snapshot.Index(a.servers, c.server) >= 0 || c.server == "" && !joins(c.kind)
	if !complete || slices.Contains(except, c.kind) {
		return c, operation.Refusal{}
	}
	return c, a.refusal(c)
}

func (a Adviser) refusal(c command) operation.Refusal {
	r, asked := a.answers[c]
	if asked {
		return r
	}
	if refused, ok := errors.AsType[*operation.RefusedError](a.foresee(c)); ok {
		if i := slices.IndexFunc(refused.Refusals, func(r operation.Refusal) bool { return !report.Is(r.Code, report.Inconclusive) }); i >= 0 {
			r = refused.Refusals[i]
		}
	}
	a.answers[c] = r
	return r
}

func (c command) noun() string {
	text := "a " + string(c.kind)
	if c.force {
		text = "a forced " + string(c.kind)
	}
	switch {
	case c.server == "":
		return text
	case joins(c.kind):
		return text + " of " + c.server
	}
	return text + " to " + c.server
}

// foresee plans a command from what is known already.
func (l *Leader) foresee(s *snapshot.Snapshot, c command) error {
	p, _ := s.Current()
	if !Linked || l.env.Policy.ReplicationUser == "" || p == nil && s.Election.Role != election.Primary {
		return nil // the monitor that would run it has another configuration, or knows more
	}
	r := operation.Request{Kind: c.kind, To: c.server, Force: c.force}
	switch {
	case c.kind == operation.Flashback && l.term == nil:
		return nil // only the primary monitor advises one
	case c.kind == operation.Flashback:
		return l.term.healer.ForeseeFlashback(s, r)
	case c.kind == operation.Failover && p != nil && p.Up():
		s, r.Force = withFailedPrimary(s), r.Force && !protectsCommits(p)
	}
	cluster := l.planner.Known(s, r)
	l.vouch(&cluster, r)
	return l.planner.Foresee(s, cluster, r)
}

// vetRefusals applies the adviser's rule to the answer to a request. Its own planner has just said whether force would help.
func (l *Leader) vetRefusals(s *snapshot.Snapshot, err error) {
	if refused, ok := errors.AsType[*operation.RefusedError](err); ok {
		a := l.Adviser(s)
		for i := range refused.Refusals {
			refused.Refusals[i].Remedy = a.Vet(refused.Refusals[i].Remedy, refused.Kind)
		}
	}
}
