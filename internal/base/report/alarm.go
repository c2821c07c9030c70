package report

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// The graces of concerns, other than that of an outage.
const (
	// FaultGrace lets a service manager restart a server, the monitor repair it, and an operator finish changing a password.
	FaultGrace = time.Minute
	// WorkGrace is for planned work that prevents a failover, and for a replica that is catching up.
	WorkGrace = 10 * time.Minute
	// HarmlessWorkGrace is for planned work that leaves a failover possible.
	HarmlessWorkGrace = 12 * time.Hour
	// RestartGrace is how long an announced restart may take. A physical host needs several minutes to reboot.
	RestartGrace = 10 * time.Minute
)

const (
	// SteadyAfter is how long a problem must be absent to have ended. A crash loop is therefore one incident.
	SteadyAfter = 30 * time.Second
	remindAfter = 24 * time.Hour
	// recoveryRate is how many seconds of its grace a concern regains in each second of its absence.
	recoveryRate = 10
)

// TakeoverTime is how long another monitor needs to take over and replace a silent primary, and replicas to connect.
func TakeoverTime(failoverWorstMS, silentAfterMS, settleMS int64) time.Duration {
	return time.Duration(max(failoverWorstMS, silentAfterMS)+settleMS)*time.Millisecond + 5*time.Second
}

// OutageKey is the key of the concern that no server takes writes. It comes first, and only with other concerns about that outage.
const OutageKey = "outage"

// LastMonitorKey is the key of the concern that the spare monitors are lost. It is reported once, whatever else happens meanwhile.
const LastMonitorKey = CodeLastMonitor + ":"

// codeOf returns the part of a key before its first colon, which is the code if the concern is a fault of the monitors.
func codeOf(key string) string {
	code, _, _ := strings.Cut(key, ":")
	return code
}

// Concern is something that needs an operator if it outlasts its grace.
type Concern struct {
	// Key identifies the concern while its text and its grace change. Keys are stored.
	Key   string
	Grace time.Duration
	// Follows are the keys of the concerns whose alarm covers this concern too.
	Follows []string
	// Recurs is set if short absences give none of the grace back.
	Recurs bool
}

// Incident is what operators have been told since the last all-clear. Its JSON is a row of the state table.
type Incident struct {
	// Told are the sorted keys of the reported concerns that have not ended.
	Told []string `json:"told,omitempty"`
	// The rest describes the last alarm of the highest rank.
	At       time.Time `json:"at,omitzero"`
	Outage   bool      `json:"outage,omitempty"`
	Code     string    `json:"code,omitempty"`
	Server   string    `json:"server,omitempty"`
	Happened string    `json:"happened,omitempty"`
}

// Open reports whether an all-clear is owed.
func (in Incident) Open() bool { return !in.At.IsZero() }

// toldOfMonitors returns the reported faults of the monitors, which are not reported again after an outage.
func (in Incident) toldOfMonitors() []string {
	return slices.DeleteFunc(slices.Clone(in.Told), func(key string) bool { return !Is(codeOf(key), OfMonitors) })
}

// CauseEnded reports whether an all-clear is owed, and nothing that was reported remains but other faults of the monitors.
func (in Incident) CauseEnded() bool {
	holdsBack := func(key string) bool { return !Is(codeOf(key), OfMonitors) || codeOf(key) == in.Code }
	return in.Open() && !slices.ContainsFunc(in.Told, holdsBack)
}

// rank decides which of two alarms the all-clear answers. A cause that tends to last longer must not hold back that of the other.
func (in Incident) rank() int {
	return slices.Index([]bool{!in.Open(), in.Code == CodeLastMonitor, Is(in.Code, OfMonitors), true}, true)
}

// Equal reports whether both have the same last alarm and the same concerns.
func (in Incident) Equal(other Incident) bool {
	return in.At.Equal(other.At) && slices.Equal(in.Told, other.Told)
}

// Situation is what a monitor sees in one tick.
type Situation struct {
	Concerns []Concern
	// Hides reports whether a concern that is not listed may only be out of sight. It may be nil.
	Hides func(key string) bool
}

// timer measures how long a concern has lasted.
type timer struct {
	// spent is, for each grace, the time in which that grace or a shorter one applied.
	spent  map[time.Duration]time.Duration
	absent time.Duration
	recurs bool
	// remains is set for what a reported outage has left behind.
	remains bool
}

func (t *timer) advance(grace, elapsed time.Duration) {
	if _, running := t.spent[grace]; !running {
		t.spent[grace] = -elapsed // it began in this tick
	}
	for shorter, spent := range t.spent {
		if shorter < grace {
			t.spent[grace] = max(t.spent[grace], spent)
			delete(t.spent, shorter)
		}
	}
	for g := range t.spent {
		t.spent[g] += elapsed
	}
	t.absent = 0
}

func (t *timer) rest(elapsed time.Duration) {
	t.absent += elapsed
	if t.recurs {
		return
	}
	for grace, spent := range t.spent {
		t.spent[grace] = max(min(spent, grace)-recoveryRate*elapsed, 0)
	}
}

func (t *timer) expired() bool {
	for grace, spent := range t.spent {
		if spent >= grace {
			return true
		}
	}
	return false
}

// Alarm decides when operators get an alarm or an all-clear. Its zero value has seen nothing.
type Alarm struct {
	Incident Incident
	timers   map[string]*timer
	// present are the keys of the last situation, in its order.
	present []string
}

func (a *Alarm) timerOf(key string) *timer {
	if a.timers == nil {
		a.timers = map[string]*timer{}
	}
	if a.timers[key] == nil {
		a.timers[key] = &timer{spent: map[time.Duration]time.Duration{}}
	}
	return a.timers[key]
}

func (a *Alarm) hasTold(key string) bool { return slices.Contains(a.Incident.Told, key) }

// Observe advances the timers by the time since the last situation, and forgets the concerns that have ended.
func (a *Alarm) Observe(s Situation, elapsed time.Duration) {
	a.present = a.present[:0]
	for _, c := range s.Concerns {
		if i := slices.IndexFunc(c.Follows, a.hasTold); i >= 0 && !a.hasTold(c.Key) {
			c.Key = c.Follows[i]
		}
		if !slices.Contains(a.present, c.Key) {
			t := a.timerOf(c.Key)
			t.remains = t.remains || a.hasTold(OutageKey) && s.Concerns[0].Key != OutageKey
			if t.remains && a.Incident.Outage { // an operator has been called, and learns later what remains
				c.Grace = min(2*c.Grace, WorkGrace)
			}
			t.advance(c.Grace, elapsed)
			t.recurs = c.Recurs
		}
		a.present = append(a.present, c.Key)
	}
	for key, t := range a.timers {
		if slices.Contains(a.present, key) || s.Hides != nil && s.Hides(key) {
			continue
		}
		if t.rest(elapsed); t.absent >= SteadyAfter {
			delete(a.timers, key)
			a.Incident.Told = slices.DeleteFunc(slices.Clone(a.Incident.Told), func(told string) bool { return told == key })
		}
	}
}

// News returns the index of the first concern that has outlasted its grace and has not been reported; -1 for none.
func (a *Alarm) News() int {
	return slices.IndexFunc(a.present, func(key string) bool { return !a.hasTold(key) && a.timers[key].expired() })
}

// Reminder returns the index of the first concern that was last reported a day ago; -1 for none.
func (a *Alarm) Reminder(now time.Time) int {
	if now.Sub(a.Incident.At).Abs() < remindAfter {
		return -1
	}
	return slices.IndexFunc(a.present, func(key string) bool { return a.hasTold(key) && key != LastMonitorKey })
}

// Raise notes an alarm that names all present concerns.
func (a *Alarm) Raise(now time.Time, cause Problem) {
	if Is(cause.Code, OfMonitors) {
		a.raiseForMonitors(now, cause)
		return
	}
	outage := slices.Contains(a.present, OutageKey)
	told := union(a.Incident.Told, a.present)
	if outage { // otherwise nothing would follow this alarm if an earlier problem outlasts the outage
		told = union(a.present, a.Incident.toldOfMonitors())
		maps.DeleteFunc(a.timers, func(key string, _ *timer) bool { return !slices.Contains(told, key) })
	}
	a.Incident = Incident{Told: told, At: now, Outage: outage, Code: cause.Code, Server: cause.Server, Happened: cause.Text}
}

// raiseForMonitors covers the same fault of all daemons, and leaves the other concerns their graces.
func (a *Alarm) raiseForMonitors(now time.Time, cause Problem) {
	same := slices.DeleteFunc(slices.Clone(a.present), func(key string) bool { return codeOf(key) != cause.Code })
	told := union(a.Incident.Told, same)
	if in := (Incident{At: now, Code: cause.Code, Happened: cause.Text}); in.rank() >= a.Incident.rank() {
		a.Incident = in
	} else if a.Reminder(now) >= 0 { // this alarm serves as the reminder
		a.Incident.At = now
	}
	a.Incident.Told = told
}

// Over reports whether an all-clear is owed, and all that was reported has ended.
func (a *Alarm) Over() bool { return a.Incident.Open() && len(a.Incident.Told) == 0 }

// Adopt continues an incident of another monitor. Its concerns get time to show in this monitor's own checks.
func (a *Alarm) Adopt(in Incident) {
	a.Incident = in
	for _, key := range in.Told {
		a.timerOf(key).absent = -SteadyAfter
	}
}

// TakeOver moves the incident of another Alarm into this one.
func (a *Alarm) TakeOver(other *Alarm) {
	in := a.Incident
	if cmp.Or(cmp.Compare(other.Incident.rank(), in.rank()), other.Incident.At.Compare(in.At)) > 0 {
		in = other.Incident
	}
	if !in.Outage {
		in.Told = union(a.Incident.Told, other.Incident.Told)
	}
	in.Told = union(in.Told, slices.Concat(a.Incident.toldOfMonitors(), other.Incident.toldOfMonitors()))
	a.Adopt(in)
	other.Incident = Incident{}
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// Message is a monitor's last alarm or all-clear.
type Message struct {
	// Number counts the monitor's messages. It is zero before the first.
	Number             int
	AllClear           bool
	Code, Server, Text string
	// Summary gives the gravity and the cause, for a subject line.
	Summary string
	// Open is true while the monitor owes an all-clear, which may be for the alarm of another monitor.
	Open bool
	// OnlyMonitors is true if that all-clear is for nothing but faults of the monitors, and may therefore be months away.
	OnlyMonitors bool
}
