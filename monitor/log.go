package monitor

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/election"
)

// changeLog remembers what was logged last, so that each change is logged once.
type changeLog struct {
	log     zerolog.Logger
	started bool
	role    election.Role
	primary string
	none    string
	servers map[string][]string // labels
	faults  []FaultView
	notes   []string
}

// record logs what differs from the view before, one event a line.
func (l *changeLog) record(v *View) {
	if !l.started || l.role != v.Monitor.Role {
		l.log.Info().Str("event", "role_changed").Stringer("role", v.Monitor.Role).Str("reason", v.Monitor.Reason).
			Msg(roleSentences[v.Monitor.Role])
		l.role = v.Monitor.Role
	}
	l.recordPrimary(v)
	if l.servers == nil {
		l.servers = map[string][]string{}
	}
	for i := range v.Servers {
		s := &v.Servers[i]
		if slices.Equal(l.servers[s.Name], s.State) {
			continue
		}
		e := l.log.Info()
		if s.Detail != "" {
			e = l.log.Warn()
		}
		e.Str("event", "server_changed").Str("server", s.Name).Str("state", strings.Join(s.State, ", ")).Str("was", strings.Join(l.servers[s.Name], ", ")).
			Str("evidence", s.Evidence).Str("reason", s.Detail).Msg(serverSentence(s, l.servers[s.Name]))
		l.servers[s.Name] = s.State
	}
	for i, f := range v.Faults {
		same := func(o FaultView) bool { return sameFault(o, f) }
		if !slices.ContainsFunc(l.faults, same) && !slices.ContainsFunc(v.Faults[:i], same) {
			l.log.Warn().Str("event", "fault").Str("code", f.Code).Str("server", f.Server).Str("remedy", f.Remedy).Msg(f.Text)
		}
	}
	for i, n := range v.Notes {
		if !slices.Contains(l.notes, n) && !slices.Contains(v.Notes[:i], n) {
			l.log.Info().Str("event", "note").Msg(n)
		}
	}
	l.faults, l.notes, l.started = v.Faults, v.Notes, true
}

func (l *changeLog) recordPrimary(v *View) {
	switch {
	case v.Primary != nil && l.primary != v.Primary.Name:
		l.log.Info().Str("event", "primary").Str("server", v.Primary.Name).Str("address", v.Primary.Address).Str("was", l.primary).
			Stringer("role", v.Monitor.Role).Str("reason", v.Reason).Msgf("the primary is %s at %s", v.Primary.Name, v.Primary.Address)
		l.primary, l.none = v.Primary.Name, ""
	case v.Primary == nil && (l.primary != "" || !sameButForTimes(l.none, v.Reason)):
		level := zerolog.WarnLevel
		if v.Drain != nil || (l.primary == "" && (l.started || v.Monitor.Role == election.Settling)) {
			level = zerolog.InfoLevel
		}
		l.log.WithLevel(level).Str("event", "no_primary").Str("was", l.primary).Stringer("role", v.Monitor.Role).Str("reason", v.Reason).
			Msg(noPrimarySentence(v))
		l.primary, l.none = "", v.Reason
	}
}

// sameButForTimes reports whether two reasons differ at most in how long something takes or took.
func sameButForTimes(a, b string) bool {
	if a == b {
		return true
	}
	x, y := strings.Fields(a), strings.Fields(b)
	return slices.EqualFunc(x, y, func(a, b string) bool { return a == b || (isTime(a) && isTime(b)) })
}

func isTime(word string) bool {
	_, err := time.ParseDuration(strings.TrimRight(word, ";:,)"))
	return err == nil
}

// attemptNumber is the part of MySQL's connection errors that changes with every retry.
var attemptNumber = regexp.MustCompile(`This was attempt \d+`)

func sameFault(a, b FaultView) bool {
	return a.Server == b.Server &&
		(a.Text == b.Text || attemptNumber.ReplaceAllString(a.Text, "") == attemptNumber.ReplaceAllString(b.Text, ""))
}
