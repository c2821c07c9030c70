package prepare

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/topology"
)

// Options are the operator's choices beyond the configuration file.
type Options struct {
	// AccountHosts are the host patterns of new accounts.
	AccountHosts []string
	// AddHosts is set if the operator has chosen AccountHosts. An account that does not admit all its users then gets them too.
	AddHosts bool
	// Async leaves semi-synchronous replication as it is, but makes a pair asynchronous until a run with EndAsync.
	Async, EndAsync bool
	// KeepFlushing leaves sync_binlog and innodb_flush_log_at_trx_commit as they are.
	KeepFlushing bool
	// ReplaceIdentity allows servers that belong to another cluster.
	ReplaceIdentity bool
	// GTIDTrial is how long MySQL's workload is watched for statements that GTIDs forbid.
	GTIDTrial time.Duration
	// Restart, if set, is used for the servers that take no part in replication yet.
	Restart Restarter
}

// Plan is what a cluster lacks.
type Plan struct {
	Cluster string          `json:"cluster"`
	Primary string          `json:"primary"`
	Flavor  topology.Flavor `json:"-"`
	// StandbyOf is the source of a cluster that only replicates from elsewhere. Primary is the server that replicates from it.
	StandbyOf string `json:"standby_of,omitempty"`
	// NewReplicas do not replicate yet. With them, the plan has Stages.
	NewReplicas []string `json:"new_replicas,omitempty"`
	// Impact is what applications notice, during the steps and afterwards.
	Impact []string `json:"impact,omitempty"`
	// Steps change running servers, in this order.
	Steps []Step `json:"steps"`
	// DropIns keep the settings across restarts.
	DropIns []DropIn `json:"drop_ins"`
	// Restarts are for the operator, replicas first.
	Restarts []Restart `json:"restarts"`
	// Manual is what is needed but cannot be done safely from here.
	Manual []string `json:"manual"`
	Notes  []string `json:"notes"`
	// deferred counts the last steps, which only preview a later stage.
	deferred int
	resumes  bool
	// roles, copies and the trials are set only with NewReplicas.
	roles     roles
	copies    []seeding
	trials    []trial
	tlsTrials []tlsTrial
	// neededRows is set only in a join plan.
	neededRows []string
}

// Due are the steps that Apply carries out. The others need a new plan, after these steps or after the restarts.
func (p Plan) Due() []Step { return p.Steps[:len(p.Steps)-p.deferred] }

// Resumes reports whether the plan only starts what an interrupted run has stopped. The rest needs a new plan afterwards.
func (p Plan) Resumes() bool { return p.resumes }

// Complete reports whether nothing is left to do.
func (p Plan) Complete() bool { return len(p.Steps)+len(p.Restarts)+len(p.Manual) == 0 }

// Step is one change to one server. The cluster works after every step, so a plan may stop anywhere.
type Step struct {
	Server  string   `json:"server"`
	Purpose string   `json:"purpose"`
	Actions []Action `json:"actions"`
	// recovery runs if an action fails or is interrupted.
	recovery []string
	// restart starts the appliers that the step stops.
	restart []Action
	// stops is the channel whose receiver the step stops. It has a recovery of its own.
	stops *channel
	// checks counts the first actions, which change nothing and so need no recovery.
	checks int
}

type planner struct {
	Plan
	cfg     config.Cluster
	options Options
	facts   []Facts
	servers []topology.Server
	graph   topology.Graph
	primary *Facts
	// members are the servers that may be changed, each replica before its source, the primary last.
	members []*Facts
	// acknowledgers are the servers that get the replica side of semi-sync; none if it is left alone.
	acknowledgers []*Facts
	// partner is the only complete replica of a pair; nil in other layouts. It may be in maintenance.
	partner *Facts
	// staysAsync is set if --async is stored after this plan, and endsSemiSync if the plan turns semi-sync off for that.
	staysAsync, endsSemiSync bool
	// pauses is set if a step reconnects the partner while commits wait for it.
	pauses bool
	// sealed are the replicas that the steps so far make read-only.
	sealed []*Facts
	// unfinished is set if gtid_mode cannot be turned on yet. All other changes wait for that.
	unfinished bool
	// mayDiverge is set for a returning server without a source. The monitor refuses to attach it if it has diverged,
	// and it must be a member to be rebuilt.
	mayDiverge bool
	// joining is set for a server that is being added. No other server may be changed then.
	joining bool
	// forecast is set if the facts are those that a new cluster is going to have.
	forecast bool
	// newReplicas is set if servers are going to replicate from hosts that the primary has not seen yet.
	newReplicas bool
	// Settings that are safe for this cluster.
	strictGTID, rowFormat bool
	// installed are the plugins that the plan installs.
	installed []installation
}

// NewPlan decides what to change. The facts are in the order of cfg.Servers. An error means that
// nothing should be changed.
func NewPlan(cfg config.Cluster, facts []Facts, o Options) (Plan, error) {
	if err := checkOwners(cfg, facts, o); err != nil {
		return Plan{}, err
	}
	if p := newPlanner(cfg, facts, o); p.resume() {
		return p.Plan, nil
	}
	plan, err := planReplication(cfg, slices.DeleteFunc(slices.Clone(facts), func(s Facts) bool { return s.Witness }), o)
	for i := range facts {
		if err == nil && facts[i].Witness {
			err = plan.addWitness(cfg, facts[i], serversOf(facts), o)
		}
	}
	if err != nil {
		return Plan{}, err
	}
	return plan, nil
}

// planReplication is for the servers that hold the data. It writes the IDs of new servers into the facts.
func planReplication(cfg config.Cluster, facts []Facts, o Options) (Plan, error) {
	oldNames := slices.ContainsFunc(facts, func(s Facts) bool { return s.runsOldPlugin() })
	for i := range facts {
		facts[i].amongOldNames = oldNames
	}
	recognizeCopies(facts)
	switch r, err := assignRoles(facts); {
	case err != nil:
		return Plan{}, err
	case len(r.replicas) > 0:
		return creation{roles: r, cfg: cfg, options: o, facts: facts}.plan()
	}
	p := newPlanner(cfg, facts, o)
	if err := p.plan(); err != nil {
		return Plan{}, err
	}
	p.forgetCopies()
	p.forgetStops()
	p.announceChanges()
	return p.Plan, nil
}

func newPlanner(cfg config.Cluster, facts []Facts, o Options) *planner {
	p := &planner{cfg: cfg, options: o, facts: facts, servers: serversOf(facts)}
	p.Plan = Plan{Cluster: cfg.Name, Steps: []Step{}, DropIns: []DropIn{}, Restarts: []Restart{}, Manual: []string{}, Notes: []string{}}
	p.graph = topology.NewGraph(p.servers)
	return p
}

// plannerOfOne takes a server for a primary without replicas.
func plannerOfOne(cfg config.Cluster, s Facts, o Options) *planner {
	p := newPlanner(cfg, []Facts{s}, o)
	p.primary = &p.facts[0]
	p.members = []*Facts{p.primary}
	return p
}

func serversOf(facts []Facts) (servers []topology.Server) {
	for i := range facts {
		servers = append(servers, facts[i].Server.Server)
	}
	return servers
}

// plan is for servers that replicate.
func (p *planner) plan() error {
	for _, phase := range []func() error{
		p.checkIdentities, p.findPrimary, p.checkReplication, p.accounts, p.checkLogins, p.claim, p.gtidMode,
	} {
		if err := phase(); err != nil {
			return err
		}
	}
	p.explainAccess()
	p.findPartner()
	p.chooseAsync()
	if p.unfinished {
		return nil
	}
	p.installClone()
	p.chooseAcknowledgers()
	if len(p.acknowledgers) > 0 || p.primary.waitsForReplicas() && !p.cfg.Operations.LeaveSemiSync {
		p.installPlugins()
	}
	if err := p.checkFlushing(); err != nil {
		return err
	}
	p.settings()
	p.resetPersisted()
	p.registerPlugins()
	p.unregisterPlugins()
	p.explainEncryption()
	p.explainAckHazards()
	p.explainFlushing()
	p.explainCrossSite()
	p.explainParallel()
	p.explainFlashback()
	p.explainNonTransactional()
	p.explainRestartWrites()
	p.explainScheduler()
	p.explainLocalJobs()
	p.offerLockInfo()
	p.recordStartups()
	p.endSemiSync()
	p.connections()
	p.logins()
	p.primaryWrites()
	p.dropIns()
	p.blockers()
	return nil
}

func (p *planner) checkIdentities() error {
	for i, s := range p.servers {
		for _, o := range p.servers[:i] {
			switch {
			case !s.Up() || !o.Up():
			case s.ServerID == o.ServerID:
				return fmt.Errorf("%s and %s both have server_id %d; list each server once and give each its own server_id%s",
					o.Name, s.Name, s.ServerID, p.ifReinstalled())
			case s.Flavor != o.Flavor:
				return fmt.Errorf("%s is %s and %s is %s; a cluster must be of one flavour", o.Name, o.Flavor, s.Name, s.Flavor)
			}
		}
	}
	return nil
}

// findPrimary is stricter than a monitor: every other server is about to be made read-only.
func (p *planner) findPrimary() error {
	var tops []string
	top := -1
	for i, s := range p.servers {
		isRoot := len(p.graph.Sources(i)) == 0 && (!s.Maintenance || len(p.graph.Replicas(i, false)) > 0)
		if isRoot || p.graph.InCycle(i) && s.Writable() {
			tops, top = append(tops, s.Name), i
		}
	}
	switch {
	case len(tops) == 0:
		return errors.New("no server is the primary; make one writable with SET GLOBAL read_only=0")
	case len(tops) > 1:
		return fmt.Errorf("each of %s could be the primary; make all but one read-only replicas, or add their source to the configuration%s",
			strings.Join(tops, ", "), p.ifReinstalled())
	case p.servers[top].Maintenance:
		return fmt.Errorf("the primary %s is in maintenance; remove that from the configuration", tops[0])
	case p.servers[top].LogBin != topology.Yes && !p.forecast:
		return fmt.Errorf("the primary %s has no binary log; set log_bin, restart it, and set up its replicas", tops[0])
	}
	inUse := slices.IndexFunc(p.servers, func(s topology.Server) bool { return s.Writable() && !s.Maintenance })
	if !p.servers[top].Writable() {
		p.StandbyOf = cmp.Or(topology.FollowsOutside(p.servers, p.graph, top), p.recordedStandby())
	}
	if inUse >= 0 && p.StandbyOf != "" {
		return fmt.Errorf("the cluster is a standby of %s, but %s is writable, so applications may be writing there; "+
			"run SET GLOBAL read_only=1 on %[2]s first", p.StandbyOf, p.servers[inUse].Name)
	}
	if inUse >= 0 && !p.servers[top].Writable() {
		return fmt.Errorf("%s is read-only and its replica %s is writable, so applications may be writing there; "+
			"make %[1]s writable, or complete the move to %[2]s, first", tops[0], p.servers[inUse].Name)
	}
	p.primary, p.Primary, p.Flavor = &p.facts[top], tops[0], p.servers[top].Flavor
	order := []int{top}
	for k := 0; k < len(order); k++ {
		for _, i := range slices.Backward(p.graph.Replicas(order[k], false)) {
			if !slices.Contains(order, i) {
				order = append(order, i)
			}
		}
	}
	for _, i := range slices.Backward(order) {
		if !p.servers[i].Maintenance {
			p.members = append(p.members, &p.facts[i])
		}
	}
	return nil
}

// ifReinstalled is the remedy for a server that has neither a source nor replicas, and is empty or beside one that has replicas.
func (p *planner) ifReinstalled() string {
	for i := range p.facts {
		s := &p.facts[i]
		outsider := len(p.graph.Links) > 0 || s.Contents.empty()
		if outsider && len(s.Replication) == 0 && len(p.graph.Replicas(i, false)) == 0 && !s.Maintenance {
			return "; " + members.IfReinstalled(s.Name, s.Address)
		}
	}
	return ""
}

func (p *planner) checkReplication() error {
	for i := range p.facts {
		s := &p.facts[i]
		if s.Maintenance {
			p.note("%s is in maintenance and was left out.", s.Name)
			continue
		}
		if _, r := p.link(s); s != p.primary && (!slices.Contains(p.members, s) || !r.Running()) {
			return fmt.Errorf("%s is not replicating from the primary; %s, or set maintenance = true for it", s.Name, startRemedy(s))
		}
		for _, r := range serversql.UnconfiguredReplicas(s.Replicas, p.servers) {
			p.note("%s has a replica that is not in the configuration: %s. It will not follow a failover.", s.Name, r)
		}
	}
	if len(p.members) == 1 {
		p.manual("%s has no replica to fail over to. Set one up and add it to the configuration.", p.Primary)
	}
	return nil
}

// link returns a server's source within the cluster and its connection to it, or nil twice.
func (p *planner) link(s *Facts) (*Facts, *topology.Replication) {
	i := p.index(s)
	if sources := p.graph.Sources(i); len(sources) > 0 {
		return &p.facts[sources[0]], topology.LinkTo(p.servers, p.graph, sources[0], i)
	}
	return nil, nil
}

func (p *planner) index(s *Facts) int {
	return slices.IndexFunc(p.servers, func(o topology.Server) bool { return o.Name == s.Name })
}

func (p *planner) replicas() []*Facts { return p.members[:len(p.members)-1] }

func (p *planner) step(s *Facts, purpose string, actions []Action, recovery ...string) {
	if len(actions) > 0 {
		p.Steps = append(p.Steps, Step{Server: s.Name, Purpose: purpose, Actions: actions, recovery: recovery})
	}
}

// stoppingStep stops appliers, and restarts them even after a failure. It never starts a thread that was stopped before.
func (p *planner) stoppingStep(s *Facts, purpose string, actions []Action) {
	var checks, stop, restart, forget []Action
	record := StopRecord{Sources: map[string][]string{s.Name: sourcesOf(s)}}
	for _, r := range s.Replication {
		if r.SQL == "Yes" {
			stop, restart = append(stop, ownStop(s.dialect().StopApplying(r.Name))), append(restart, restartApplier(s, r.Name))
			record.Appliers = append(record.Appliers, r.Name)
		}
	}
	if len(restart) > 0 {
		checks, forget = p.recordStop(s, record)
		checks = append(checks, verifyNotStopped())
	}
	p.Steps = append(p.Steps, Step{
		Server: s.Name, Purpose: purpose, Actions: slices.Concat(checks, stop, actions, restart, forget),
		restart: restart, checks: len(checks),
	})
}

// localStep writes on one server without a transaction in its binary log.
func (p *planner) localStep(s *Facts, purpose string, actions []Action) {
	if len(actions) == 0 {
		return
	}
	before, recovery := unlogged(s, p.needsUnsealing(s))
	_, after := unlogged(s, false)
	actions = slices.Concat(statements(before...), actions, statements(after...))
	if p.needsUnsealing(s) {
		actions = append(actions, reseal())
	}
	p.step(s, purpose, actions, recovery...)
}

func (p *planner) needsUnsealing(s *Facts) bool {
	return s.SuperReadOnly == topology.Yes || s.mySQL() && slices.Contains(p.sealed, s)
}

// unlogged returns the statements around a local write.
func unlogged(s *Facts, unseal bool) (before, after []string) {
	before, after = []string{"SET SESSION sql_log_bin=0"}, []string{"SET SESSION sql_log_bin=1"}
	if unseal { // read_only stays on
		return append(before, "SET GLOBAL super_read_only=0"), append(after, s.dialect().Reseal())
	}
	return before, after
}

func (p *planner) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

func (p *planner) manual(format string, args ...any) {
	p.Manual = append(p.Manual, fmt.Sprintf(format, args...))
}
