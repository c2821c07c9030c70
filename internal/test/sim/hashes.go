package sim

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/readiness"
)

// Hashes summarize what the monitors did in a run. They leave out prose, so a refactoring or a reworded
// message must not change them.
type Hashes struct {
	Actions uint64 // everything sent to a server, with time and monitor
	Views   uint64 // the facts and fault codes of every view
	Events  uint64 // level, name and server of every log event
	// Verdicts covers what operators are told: the readiness, the health, the codes of the diagnoses, and the alarms.
	Verdicts uint64
}

// Hash runs a script and hashes its behavior. It copies the hashed lines to lines.
func Hash(s Script, lines io.Writer) Hashes {
	actions, views, events, verdicts := fnv.New64a(), fnv.New64a(), fnv.New64a(), fnv.New64a()
	c := newCluster(s.Seed, s.Options, false)
	c.recorder = &recorder{w: c.w, ticks: map[*instance]uint64{},
		actions: io.MultiWriter(actions, lines), views: io.MultiWriter(views, lines),
		events: io.MultiWriter(events, lines), verdicts: io.MultiWriter(verdicts, lines)}
	c.log = zerolog.New(c.recorder)
	c.play(s)
	return Hashes{actions.Sum64(), views.Sum64(), events.Sum64(), verdicts.Sum64()}
}

// recorder writes the lines that are hashed. A nil recorder writes nothing.
type recorder struct {
	w                                *world
	actions, views, events, verdicts io.Writer
	ticks                            map[*instance]uint64 // of the last recorded view
}

var (
	// ballotNumber matches the ballot of a change of the server list, which differs between two runs of one seed.
	ballotNumber = regexp.MustCompile(`\b\d{10,}\b`)
	// storedProse matches a message in the JSON of a stored row. The SQL literal has doubled each backslash.
	storedProse = regexp.MustCompile(`"(happened|reason|text|unrecorded|refusal|failure|waiting)":"(?:\\{4}|\\{2}"|[^"])+"`)
	// reportSize matches the two parts of a query for the primary monitor's report that grow with the text of that report.
	reportSize = regexp.MustCompile(`FROM \(SELECT 0 n[^)]*\) a,|<\d+ GROUP BY`)
)

// normalizeAction removes from a statement what depends on chance or on the wording of a message.
func normalizeAction(text string) string {
	if strings.Contains(text, "ballot") {
		text = ballotNumber.ReplaceAllString(text, "N")
	}
	if strings.Contains(text, " AS report_word ") {
		text = reportSize.ReplaceAllString(text, "...")
	}
	if strings.Contains(text, `":"`) {
		text = storedProse.ReplaceAllString(text, `"$1":"..."`)
	}
	return text
}

func (r *recorder) action(m *instance, fields ...any) {
	if r == nil {
		return
	}
	fmt.Fprintln(r.actions, r.w.now, "action", m.name, normalizeAction(fmt.Sprintf("%v", fields)))
}

func (r *recorder) view(m *instance) {
	if r == nil {
		return
	}
	v := m.View()
	if r.ticks[m] == v.Tick {
		return
	}
	r.ticks[m] = v.Tick
	var servers, faults []string
	for _, s := range v.Servers {
		servers = append(append(servers, s.Name+":", s.Evidence, s.Promotion, s.Source), s.State...)
	}
	for _, f := range v.Faults {
		faults = append(faults, f.Code+":"+f.Server)
	}
	slices.Sort(faults)
	o, running := v.Operations, ""
	if o.Running != nil {
		running = string(o.Running.Kind) + ":" + o.Running.To
	}
	fmt.Fprintf(r.views, "%v view %s %v primary=%v valid=%d %v faults=%v notes=%d", r.w.now, m.name, v.Monitor.Role, v.Primary,
		v.ValidForMS, servers, faults, len(v.Notes))
	fmt.Fprintf(r.views, " running=%s joining=%v rebuilding=%d paused=%t blocked=%t failed=%t next=%s rejected=%v\n", running,
		o.Joining, len(o.Rebuilding), o.Paused != "", o.Blocked != "", o.Failed, o.Next, slices.Sorted(maps.Keys(o.Rejected)))
	fmt.Fprintln(r.verdicts, r.w.now, "verdict", m.name, describeVerdict(&v))
	if shown := v.WithReport(); shown.Report != nil {
		known, shortened := shown.Report.Known, shown.Report.Known && shown.Report.Reason != ""
		fmt.Fprintf(r.verdicts, "%v verdict %s report=%t shortened=%t %s\n", r.w.now, m.name, known, shortened, describeVerdict(&shown))
	}
}

// describeVerdict gives the conclusions of a view without their prose.
func describeVerdict(v *monitor.View) string {
	var text strings.Builder
	r := &v.Readiness
	fmt.Fprintf(&text, "health=%s ready=%t state=%s successor=%s crash=%d hang=%d loss=%s power=%s blockers=%v risks=%v",
		v.Health, r.Ready, r.State, r.Successor, r.CrashOutageMS, r.HangOutageMS, r.Loss, r.PowerLoss,
		blockerCodes(r.Blockers), blockerCodes(r.PowerRisks))
	for _, site := range r.Sites {
		fmt.Fprintf(&text, " site=%s:%s:%s", site.Site, site.Outcome, site.Successor)
	}
	for _, d := range v.Diagnoses { // in their order, because status shows only the first
		fmt.Fprintf(&text, " diagnosis=%s:%s", d.Code, d.Server)
	}
	if o := v.Outage; o != nil {
		fmt.Fprintf(&text, " outage=%d needs_operator=%t unconfirmed=%t", o.Since.UnixMilli(), o.Remedy != "", o.Unconfirmed)
	}
	a := &v.Alarm
	fmt.Fprintf(&text, " alarm=%d:%s:%s all_clear=%t open=%t", a.Number, a.Code, a.Server, a.AllClear, a.Open)
	return text.String()
}

func blockerCodes(blockers []readiness.Blocker) (codes []string) {
	for _, b := range blockers {
		codes = append(codes, b.Code+":"+b.Server)
	}
	return codes
}

// Write takes one line of the monitors' log.
func (r *recorder) Write(line []byte) (int, error) {
	var e struct{ Level, Event, Server string }
	if err := json.Unmarshal(line, &e); err != nil {
		return 0, err
	}
	fmt.Fprintln(r.events, r.w.now, "event", e.Level, e.Event, e.Server)
	return len(line), nil
}
