package recovery

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

// Request is what the operator asks for.
type Request struct {
	Server string
	Force  bool
	Now    time.Time
}

// Plan is a recovery. Its exported fields are shown to the operator.
type Plan struct {
	Server string `json:"server"`
	// Done is true if an earlier command has left nothing to do.
	Done bool `json:"already_done"`
	// Waiting is true if the server is the writable primary of a pair, and its commits wait for the only silent server.
	Waiting bool `json:"commits_wait,omitempty"`
	// Position is what the server has applied, and Backlog counts the transactions that it has only received.
	Position string `json:"position"`
	Backlog  uint64 `json:"backlog"`
	// Replicas stay members. Silent do not answer, and Diverged answer but cannot follow; both are left out.
	Replicas []string `json:"replicas"`
	Silent   []string `json:"silent"`
	Diverged []string `json:"diverged"`
	// Maintenance are in maintenance. They stay members, and are not made replicas.
	Maintenance []string `json:"maintenance"`
	// Unlisted are in the configuration file, and are no members before or after.
	Unlisted []string `json:"unlisted"`
	// NotReplicating are the Replicas that Run has not seen to replicate.
	NotReplicating []string `json:"not_replicating"`
	// Losses are certain, and Unknowns are what cannot be found out from here.
	Losses   []string `json:"losses"`
	Unknowns []string `json:"unknowns"`
	// Changes describe the steps.
	Changes []string `json:"changes"`
	// Overrides are the refusals that Request.Force has overridden.
	Overrides []string `json:"overrides"`
	// Durability says what protects the commits afterwards. Run corrects it if a replica does not connect.
	Durability string `json:"durability"`
	// Next says how to get the servers back that are left out.
	Next string `json:"next,omitempty"`

	cluster Cluster
	list    members.List
	// newest is the highest version of the list that any server had.
	newest uint64
	// enlisted are the replicas on which the replica side of semi-sync is turned on.
	enlisted []string
	// receiveOnly are the replicas whose SQL thread stays stopped, and filtered those whose position the server may refuse.
	receiveOnly, filtered []string
	// events are the scheduled events to disable, by replica.
	events map[string][]dialect.Event
	// rows start the state of the new term.
	rows []statetable.Row
	// semiSync is the primary side of semi-sync as the cluster had it.
	semiSync topology.SemiSync
	// keepsFeeds is true if the server is writable already, so that its outside sources are wanted.
	keepsFeeds bool
	// tls and verification are how the replicas connected.
	tls          bool
	verification statetable.Verification
	checks       attach.Checks
}

// RefusedError is why there is no plan.
type RefusedError struct{ Reasons []string }

// Error lists all reasons.
func (e *RefusedError) Error() string {
	return "recover is refused: " + strings.Join(e.Reasons, ". Also, ")
}

// planner collects a plan and the reasons against it.
type planner struct {
	Plan
	Request Request
	sight   Sight
	target  *Server
	refused []string
	// candidates are the servers that may stay members.
	candidates members.List
	// unattached are those of Diverged that have no transaction which the new primary lacks, and no mark.
	unattached []string
}

func (p *planner) refuse(format string, args ...any) {
	p.refused = append(p.refused, fmt.Sprintf(format, args...))
}

func (p *planner) change(format string, args ...any) {
	p.Changes = append(p.Changes, fmt.Sprintf(format, args...))
}

// doubt is a refusal that --force overrides.
func (p *planner) doubt(remedy, format string, args ...any) {
	if text := fmt.Sprintf(format, args...); p.Request.Force {
		p.Overrides = append(p.Overrides, text)
	} else {
		p.refuse("%s; %s, or use --force", text, remedy)
	}
}

// NewPlan plans a recovery from a sight of all Candidates and Cluster.Unlisted. Its error is a *RefusedError.
func NewPlan(c Cluster, v Sight, r Request) (Plan, error) {
	p := &planner{Plan: Plan{Server: r.Server, cluster: c}, Request: r, sight: v.withoutAliases(r.Server)}
	p.admitUnlisted()
	p.sight.annotate(p.candidates)
	p.target = p.sight.server(r.Server)
	switch {
	case slices.Contains(p.Unlisted, r.Server):
		p.refuse("%s is in the file but not in the stored server list; if it is newer than the backup, restore it like the others, "+
			"and use --force unless a monitor has noticed the restore", r.Server)
	case p.target == nil:
		p.refuse("%s is no member; see lockstepctl server list", r.Server)
	case !p.target.Up():
		p.refuse("%s does not answer: %s", r.Server, p.target.Detail)
	case p.finished():
		return Plan{Server: r.Server, Done: true}, nil
	default:
		p.Position, p.keepsFeeds = p.target.CurrentPos.String(), p.target.Writable()
		p.checkMajority()
		p.checkTarget()
		p.sortOthers()
		p.checkChannels()
		p.checkAlone()
	}
	if len(p.refused) > 0 {
		return Plan{}, &RefusedError{p.refused}
	}
	p.list = p.candidates.Recovered(r.Server, slices.Concat(p.Replicas, p.Maintenance), r.Now)
	for i := range p.sight {
		p.newest = max(p.newest, p.sight[i].Found.List.Version)
	}
	p.planChannels()
	p.beginTerm()
	p.planEvents()
	p.describe()
	return p.Plan, nil
}

// Recheck refuses a plan that no longer fits the servers. A site may return while the operator thinks about the question.
func (p *Plan) Recheck(v Sight, r Request) error {
	now, err := NewPlan(p.cluster, v, r)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(now.groups(), p.groups(), slices.Equal) {
		return &RefusedError{[]string{"the servers have changed since the plan was shown; repeat the command to see the new plan"}}
	}
	return nil
}

func (p *Plan) groups() [][]string {
	return [][]string{p.Replicas, p.Maintenance, p.Silent, p.Diverged, p.Unlisted, p.receiveOnly}
}

func (p *planner) closed() statetable.Closed {
	return row[statetable.Closed](p.sight, statetable.ClosedName)
}

// votes counts the votes that answer, and all of them.
func (p *planner) votes() (reached, all int) {
	for _, m := range p.cluster.List.Servers {
		if all += m.Votes; p.sight.server(m.Name).Up() {
			reached += m.Votes
		}
	}
	return reached, all
}

func (p *planner) finished() bool {
	reached, all := p.votes()
	_, member := p.cluster.List.Find(p.Server)
	return p.cluster.List.Term() > 0 && member && 2*reached > all && p.target.Writable() && p.closed() == statetable.Closed{} &&
		row[statetable.Primary](p.sight, statetable.PrimaryName).Server == p.Server && !p.waitsForPartner()
}

// standby reports whether the server is read-only, and replicates only from outside the cluster or belongs to a recorded standby.
func (p *planner) standby() bool {
	if row[statetable.Standby](p.sight, statetable.StandbyName).Server != "" {
		return !p.target.Writable()
	}
	fromMember := func(link topology.Replication) bool { return p.sight.source(p.target, link) != "" }
	return !p.target.Writable() && len(p.target.Replication) > 0 && !slices.ContainsFunc(p.target.Replication, fromMember)
}

// checkMajority refuses what the monitors can do themselves, with all their checks.
func (p *planner) checkMajority() {
	if reached, all := p.votes(); 2*reached > all && !p.standby() && p.closed() == (statetable.Closed{}) && !p.waitsForPartner() {
		p.doubt("let a monitor choose the primary (lockstepctl explain says what it waits for)",
			"%d of %d votes answer, which is a majority, and no monitor has noticed a restore", reached, all)
	}
	if isLost(p.cluster.List, p.Server) {
		p.doubt("add it again with lockstepctl server add", "an earlier recovery has left %s out, so it lacks everything since", p.Server)
	}
}

// checkTarget asks what every other way to a new primary asks. The server may be all that is left, so --force overrides it.
func (p *planner) checkTarget() {
	if p.target.Witness {
		p.refuse("%s is a witness, which has no data; recover another server", p.Server)
		return
	}
	if p.target.LogBin != topology.Yes {
		p.refuse("%s has no binary log, so no server could replicate from it; restart it with log_bin", p.Server)
		return
	}
	servers := p.sight.probes()
	former := p.sight.index(row[statetable.Primary](p.sight, statetable.PrimaryName).Server)
	for _, defect := range topology.Unfit(servers, topology.NewGraph(servers), former, p.sight.index(p.Server)) {
		p.doubt("recover another server", "%s is not fit to be the primary: %s", p.Server, defect.Text)
	}
	if p.target.Rebuilding != "" {
		p.Losses = append(p.Losses, "what the unfinished rebuild or flashback has deleted on "+p.Server+", which can be all of the data")
	}
}

// checkChannels refuses a relay log that cannot simply be applied, and a source that still sends.
func (p *planner) checkChannels() {
	t := p.target
	for _, link := range p.dropped(p.sight, t) {
		if source := p.sight.server(p.sight.source(t, link)); link.IO == "Yes" && (source == nil || !source.Up()) {
			p.doubt("stop that server and wait until the replica has noticed", "%s is still connected to %s, which may be a live primary",
				p.Server, link.Address())
		}
		const giveUp = "to go on without those transactions, run STOP REPLICA and RESET REPLICA ALL there"
		switch n := backlog(t, link); {
		case n == 0:
		case link.Delay > 0 || link.Until:
			p.refuse("%s holds back %d transactions on purpose; let it apply them, or, %s", p.Server, n, giveUp)
		case link.SQL != "Yes" && link.SQLErrno != 0:
			p.refuse("%s cannot apply its relay log: %s; fix that and start the SQL thread, or, %s", p.Server, link.SQLError, giveUp)
		case link.SQL != "Yes" && link.IO == "No" && link.UsesGTID && t.Flavor == topology.MariaDB:
			p.doubt("save them from its relay log with mariadb-binlog first", "both replication threads of %s are stopped, "+
				"so MariaDB discards the %d transactions that it has not applied", p.Server, n)
			p.Losses = append(p.Losses, fmt.Sprintf("%d transactions in the relay log of %s", n, p.Server))
		default:
			p.Backlog += n
		}
	}
}

// dropped returns the channels that a server gives up: all but those from the new primary, and the feeds that stay.
func (p *Plan) dropped(v Sight, s *Server) []topology.Replication {
	return slices.DeleteFunc(slices.Clone(s.Replication), func(link topology.Replication) bool {
		source := v.source(s, link)
		return source == "" && p.keepsFeeds || source == p.Server && s.Name != p.Server
	})
}

// describe fills in what the operator is told.
func (p *planner) describe() {
	p.Waiting = len(p.Silent) == 1 && p.waitsForPartner()
	switch silent := strings.Join(p.Silent, ", "); {
	case p.Waiting:
		p.Unknowns = append(p.Unknowns, "whether "+silent+" is down or only cut off",
			"whether "+silent+" has been promoted since the commits began to wait, as the log of a monitor on its side would show; "+
				"if so, the commits that it has confirmed since are lost, even if it is down now")
	case len(p.Silent) == 1:
		p.Unknowns = append(p.Unknowns, "whether "+silent+" is down or only cut off; if it runs, it may be a primary that takes writes",
			"which commits only "+silent+" has; those are lost, even if clients saw them succeed")
	case silent != "":
		p.Unknowns = append(p.Unknowns, "whether "+silent+" are down or only cut off; if they run, they may have a primary that takes writes",
			"which commits only "+silent+" have; those are lost, even if clients saw them succeed")
	}
	for _, link := range p.dropped(p.sight, p.target) {
		if p.sight.source(p.target, link) == "" {
			p.Unknowns = append(p.Unknowns, "what "+link.Address()+" has not sent to "+p.Server+", and whether it still takes writes")
		}
		p.change("%s applies its relay log and stops replicating from %s", p.Server, link.Address())
	}
	if p.closed().Restored != "" {
		p.Unknowns = append(p.Unknowns, "whether you have replayed all the binary logs that you want on "+p.Server)
	}
	if out := slices.Concat(p.Silent, p.Diverged); len(out) > 0 {
		p.change("the server list loses %s, which the monitors keep read-only from then on", strings.Join(out, ", "))
	}
	if len(p.Replicas) > 0 {
		p.change("%s will replicate from %s", strings.Join(p.Replicas, ", "), p.Server)
	}
	for _, name := range p.receiveOnly {
		p.change("the SQL thread of %s stays stopped until you start it", name)
	}
	if row[statetable.Pause](p.sight, statetable.PauseName).Paused {
		p.change("the pause ends")
	}
	if p.waitsForPartner() && !p.cluster.Policy.LeaveSemiSync {
		p.change("%s stays the primary, and confirms the commits that wait", p.Server)
	} else {
		p.change("%s becomes the writable primary", p.Server)
	}
	p.Durability, p.Next = p.durability(p.acknowledgers(p.sight, false)), p.wayBack()
}

func (p *planner) wayBack() string {
	out, partner := slices.Concat(p.Silent, p.Diverged), p.partner()
	switch {
	case len(out) == 0:
		return ""
	case len(out) > 1 || partner == nil || partner.Name != out[0]:
		return "To restore redundancy, add servers with lockstepctl server add, and then run lockstepctl prepare --apply."
	}
	text := fmt.Sprintf("When %s runs again, run lockstepctl server add %s --address %s -u ADMIN -p.",
		partner.Name, human.ShellWord(partner.Name), human.ShellWord(partner.Address))
	if p.semiSync.PrimaryOn && !p.cluster.Policy.LeaveSemiSync {
		text += " The monitors turn semi-sync on again when it has caught up."
	}
	return text
}
