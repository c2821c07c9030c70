package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/rs/zerolog"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/seam"
	"github.com/lockstep-ha/lockstep/internal/util/logsink"
	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Options are what one run is made of. A seed expands to them.
type Options struct {
	Servers    int           `json:"servers"`
	Monitors   int           `json:"monitors"`
	Mode       election.Mode `json:"mode"`
	Interval   time.Duration `json:"interval"`
	Timeout    time.Duration `json:"timeout"`
	Floor      time.Duration `json:"floor"`
	SemiSync   bool          `json:"semi_sync"`
	Everywhere bool          `json:"semi_sync_everywhere"` // the primary side is on in every my.cnf
	ReadOnly   bool          `json:"read_only"`            // in every my.cnf
	Drift      float64       `json:"drift"`
	Lag        time.Duration `json:"lag"` // longest time to apply a transaction
	NetTimeout time.Duration `json:"net_timeout"`
	WriteEvery time.Duration `json:"write_every"`
	// Pool is how many commits of a client can wait at once; zero for any number. With a pool, a replica that reconnects
	// repeats no acknowledgement, as on real servers. Without one it does, which stands in for the next commit.
	Pool int `json:"pool,omitempty"`
	// Faults happen until Length; then everything heals.
	Length     time.Duration `json:"length"`
	FaultEvery time.Duration `json:"fault_every"`
	// Forged is set where faults include resets that a server has not sent.
	Forged bool `json:"forged"`
	// State has monitors keep what all have to know on the servers.
	State bool `json:"state"`
	// Lossy servers lose the end of their binary log in a crash (sync_binlog=0).
	Lossy bool `json:"lossy"`
	// Cuts is what MariaDB does from 10.6 on where my.cnf makes a server a semi-sync
	// replica: after a crash it cuts off what it had logged and not committed.
	Cuts bool `json:"cuts"`
	// DefaultFlush is innodb_flush_log_at_trx_commit=1. With Cuts, recovery takes the latest commit for uncommitted.
	// With Lossy, the tables keep what the binary log loses. Otherwise the level is 3, or 2 with Lossy.
	DefaultFlush bool `json:"default_flush,omitempty"`
	// Heal turns on auto_rebuild, and restart_command where my.cnf has read_only.
	Heal bool `json:"heal,omitempty"`
	// KeepsReadOnly is enforce_writable = "after_restart" instead of true.
	KeepsReadOnly bool `json:"keeps_read_only,omitempty"`
	// Flashback turns on auto_flashback.
	Flashback bool `json:"flashback,omitempty"`
	// MySQL servers have the settings of prepare.
	MySQL bool `json:"mysql,omitempty"`
	// Members has people remove servers from the stored list, and add them again.
	Members bool `json:"membership,omitempty"`
	// Backups lock servers and stop their SQL threads, and the process list shows pending statements.
	Backups bool `json:"backups,omitempty"`
	// Spares has monitors log in ahead of an operation, as they do on distant servers.
	Spares bool `json:"spares,omitempty"`
	// ClosesLogs has servers turn their binary logs off, as after a disk error.
	ClosesLogs bool `json:"closes_logs,omitempty"`
	// Resets has people ask for reset-replication.
	Resets bool `json:"resets,omitempty"`
	// Newer servers do not interrupt an IO thread that tries to connect when it is to stop,
	// as MariaDB does from 11 on.
	Newer bool `json:"newer"`
	// Large transactions are on their way when a server ends: its replicas have a part of one.
	Large bool `json:"large,omitempty"`
	// Chain has all but one replica replicate from that one.
	Chain bool `json:"chain"`
	// Calm leaves out what majority_of_running gives no guarantee for.
	Calm bool `json:"calm"`
	// WriteProbe has the primary monitor write to the primary, whose storage may
	// stand still.
	WriteProbe bool `json:"write_probe"`
	// Fence is how a failed primary is turned off: FenceOften percent of the attempts
	// succeed. 0 is no fence command.
	FenceOften int `json:"fence_often"`
	// FenceMinority is fence_on_lost_majority.
	FenceMinority bool `json:"fence_minority"`
	// Rebuild has people ask for rebuilds.
	Rebuild bool `json:"rebuild"`
	// Dumps has a rebuild leave the tables of Lockstep on the target as they are. A physical copy brings those of the donor.
	Dumps bool `json:"dumps,omitempty"`
	// Strangers makes the monitors take one another for those of another program, as beside
	// MaxScale: nobody knows then what a holder of locks does when its connection is silent.
	Strangers bool `json:"strangers"`
	// Apart has monitors leave servers beside the primary as they are.
	Apart bool `json:"apart"`
	// Lax is gtid_strict_mode=0 in every my.cnf: a replica skips what it has written itself.
	Lax bool `json:"lax,omitempty"`
	// Block is failover_block, zero for none.
	Block time.Duration `json:"block,omitempty"`
	// AutoAck is auto_ack_after.
	AutoAck time.Duration `json:"auto_ack,omitempty"`
	// Checks turns on the disk check with its switchover, and the faults that only background checks find.
	Checks bool   `json:"checks,omitempty"`
	Layout Layout `json:"layout,omitzero"`
}

func (o Options) timing() locks.Timing {
	t, err := locks.Derive(locks.Settings{Interval: o.Interval, Timeout: o.Timeout, Floor: o.Floor})
	if err != nil {
		panic(err)
	}
	return t
}

// expand draws the options of a seed.
func expand(seed uint64) Options {
	r := generator(seed, "options")
	o := Options{
		Servers: 3 + r.IntN(3), Monitors: 2 + r.IntN(3),
		Interval:   []time.Duration{500 * time.Millisecond, time.Second, 2 * time.Second, 2 * time.Second, 5 * time.Second}[r.IntN(5)],
		SemiSync:   r.IntN(5) > 0,
		Everywhere: r.IntN(2) == 0,
		ReadOnly:   r.IntN(2) == 0,
		Drift:      r.Float64() * 0.004,
		NetTimeout: time.Duration(2+r.IntN(30)) * time.Second,
		WriteEvery: time.Duration(300+r.IntN(2000)) * time.Millisecond,
		Length:     3 * time.Minute,
		FaultEvery: time.Duration(2+r.IntN(15)) * time.Second,
		Forged:     r.IntN(4) == 0,
		Lossy:      r.IntN(5) == 0,
	}
	o.Timeout = o.Interval * time.Duration(2+r.IntN(4)) / 2
	o.Floor = []time.Duration{time.Second, 5 * time.Second}[r.IntN(2)]
	o.Lag = []time.Duration{2 * time.Millisecond, 20 * time.Millisecond, 300 * time.Millisecond}[r.IntN(3)]
	if r.IntN(4) == 0 {
		o.Mode, o.Calm, o.Forged = election.MajorityOfRunning, true, false
	}
	if o.Servers == 4 && r.IntN(2) == 0 {
		o.Servers = 2
		o.Mode, o.Calm, o.Forged = election.MajorityOfRunning, true, false
	}
	o.Lax = generator(seed, "strict mode").IntN(3) == 0
	o.State = r.IntN(2) == 0
	o.Chain = r.IntN(6) == 0
	o.Cuts = o.SemiSync && r.IntN(2) == 0
	o.WriteProbe = r.IntN(3) == 0
	o.FenceOften = []int{0, 0, 50, 100}[r.IntN(4)]
	o.FenceMinority = r.IntN(3) == 0 && o.Mode == election.MajorityOfAll
	o.Rebuild = r.IntN(2) == 0 && o.State
	o.Newer = generator(seed, "version").IntN(3) == 0
	o.Large = generator(seed, "large").IntN(3) == 0
	o.Strangers = generator(seed, "strangers").IntN(4) == 0
	o.Checks = generator(seed, "background checks").IntN(5) == 0
	if b := generator(seed, "block"); b.IntN(4) == 0 {
		o.Block = time.Duration(10+b.IntN(110)) * time.Second
	}
	o.Layout = drawLayout(seed, o)
	return o
}

// withDurability draws how durable the servers are and how they are repaired. Two runs in five are set up as prepare does.
func (o Options) withDurability(seed uint64) Options {
	r := generator(seed, "durability")
	if r.IntN(5) < 2 {
		o = o.afterPrepare()
	} else {
		o.DefaultFlush = r.IntN(2) == 0
	}
	o.Heal = o.State && r.IntN(2) == 0
	o.Resets = r.IntN(10) == 0
	return o
}

// afterPrepare gives the servers the settings of prepare.
func (o Options) afterPrepare() Options {
	o.SemiSync = true
	o.ReadOnly = true
	o.State = true
	o.Cuts = true
	o.Lossy = false
	o.Lax = false
	o.DefaultFlush = false
	o.Layout.Asynchronous = nil
	return o
}

// prepared reports whether the settings are those of prepare, or as safe: no crash takes a confirmed write from its primary.
func (o Options) prepared() bool {
	return o.SemiSync && o.ReadOnly && o.State && !o.Lax && o.durability().KeepsCommits()
}

// apply is how long a server takes for one transaction.
func (o Options) apply(s *server) time.Duration {
	d := 100*time.Microsecond + time.Duration(s.rng.Int64N(int64(o.Lag)))
	if s.c.slowApply[s.name] > s.c.w.now {
		d += 3 * time.Second
	}
	return d
}

// cluster is the whole world of a run.
type cluster struct {
	w         *world
	opt       Options
	seed      uint64
	net       *network
	servers   []*server
	monitors  []*instance
	check     *checker
	recorder  *recorder
	tasks     []*background
	slowApply map[string]time.Duration
	retry     time.Duration // see reconnect
	writes    *rand.Rand
	checksums *rand.Rand
	skews     *rand.Rand
	started   []*instance // every monitor of the run, including those that were replaced
	stats     Stats
	log       zerolog.Logger
	thaw      *server // goes on when another is published
	jammed    *server // its storage goes on when another is published
	fences    *rand.Rand
	busy      []func() // end what commands are waiting
	told      []*told
	copies    map[*server]*copyJob
	reads     map[string]time.Duration // when a monitor read last what all have to know
	copying   *rand.Rand
	meddled   bool // a person has changed settings
	// acknowledged is when a person has acknowledged a failover last.
	acknowledged time.Duration
	// lists are the stored server lists by version; nil in a run that does not change the list.
	lists       map[uint64]string
	onListWrite func()
	// onAloneWrite is called when a server's copy of the row "alone" has changed.
	onAloneWrite func()
	// onStatement is called when a server carries out a statement that a monitor has sent as a part of its work.
	onStatement func(m *instance, s *server, sql string)
	// configure lets a test change the configuration of each monitor that starts.
	configure func(m *instance, cfg *monitor.Config) []monitor.Option
}

// told is what a person has heard of a command: what comes of one that is accepted is
// seen in the views.
type told struct {
	at               time.Duration
	command, refusal string
	// done is closed once refusal is set. That happens on another goroutine, outside virtual time.
	done <-chan struct{}
}

// Stats count what happened in a run.
type Stats struct {
	Ticks, Writes, Acked, Published int
	// Fenced counts the attempts to turn a server off, Stalled the write probes that
	// took too long, Minority the servers that were set read-only without a majority.
	Fenced, Stalled, Minority int
	Faults                    map[string]int
	Operations                map[string]int
	// Exempt counts the runs that needed each exemption.
	Exempt map[string]int
	// Lost counts the confirmed writes that the last primary lacks, by their exemption.
	Lost map[string]int
	// Unhealed counts the runs of installed clusters in which a flashback was ruled out, by the reason.
	Unhealed map[string]int
	// Outages are how long no primary was published after a published one had ended.
	Outages []Outage
}

func newStats() Stats {
	return Stats{
		Faults: map[string]int{}, Operations: map[string]int{},
		Exempt: map[string]int{}, Lost: map[string]int{}, Unhealed: map[string]int{},
	}
}

// Outage is the time from the end of a primary's process to the publication of
// another server.
type Outage struct {
	Took time.Duration
	// Backlog is how many transactions the new primary had received and not applied
	// when the old one ended.
	Backlog int
}

func (c *cluster) byName(name string) *server {
	for _, s := range c.servers {
		if s.name == name {
			return s
		}
	}
	return nil
}

func uintText(n uint64) string { return strconv.FormatUint(n, 10) }

// preparedSemiSync is the row that lockstepctl prepare writes.
const preparedSemiSync = `{"server":"s1","on":true,"timeout_ms":31536000000,"wait_point":"AFTER_SYNC","wait_no_replica":true}`

func newCluster(seed uint64, o Options, keep bool) *cluster {
	c := &cluster{w: newWorld(keep), opt: o, seed: seed, slowApply: map[string]time.Duration{}, log: zerolog.Nop(),
		writes: generator(seed, "writes"), checksums: generator(seed, "rows"), skews: generator(seed, "clocks"), fences: generator(seed, "fences"), copying: generator(seed, "copies"), copies: map[*server]*copyJob{}, reads: map[string]time.Duration{}, stats: newStats()}
	c.net = newNetwork(c, generator(seed, "network"))
	c.check = &checker{c: c, known: map[*instance]bool{}, carried: map[*server]time.Duration{}, numbered: map[gtid.GTID]*write{}, truncated: map[gtid.GTID]bool{}, unheard: map[*server]bool{}}
	for i := range o.Servers {
		s := &server{node: node{name: fmt.Sprintf("s%d", i+1)}, c: c, index: i, id: uint32(i + 1), up: true, boots: 1,
			rate: c.drift(), sessions: map[uint64]*session{}, locks: map[string]*session{}, place: map[gtid.GTID]int{}, blank: map[gtid.GTID]bool{}, threw: map[gtid.GTID]time.Duration{}, forgot: map[gtid.GTID]bool{}, got: map[gtid.GTID]time.Duration{}, arrived: map[gtid.GTID]*write{}, highest: make([]gtid.GTID, o.Servers), killConn: 5,
			rng: generator(seed, fmt.Sprintf("server %d", i))}
		s.cnf.readOnly = o.ReadOnly
		s.cnf.semi = semiSync{primary: o.SemiSync && (i == 0 || o.Everywhere), replica: o.SemiSync && o.Layout.startsAcknowledging(i)}
		s.semi, s.readOnly, s.strict = s.cnf.semi, i != 0, !o.Lax
		if i != 0 {
			s.semi.primary = false
		}
		if o.prepared() {
			s.state = map[string]stateRow{"semi-sync": {value: preparedSemiSync, version: "1"}}
		}
		c.servers = append(c.servers, s)
	}
	for i, s := range c.servers[1:] {
		if s.witness() {
			continue
		}
		from := c.servers[0]
		if o.Chain && i > 0 {
			from = c.servers[1]
		}
		l := &source{s: s, host: from.name, from: from, io: true, sql: true}
		if s.index == o.Servers-1 {
			l.delay = o.Layout.Delay
		}
		s.links = append(s.links, l)
		l.startReceiver()
	}
	if o.Members {
		c.lists = map[uint64]string{}
	}
	for i := range o.Monitors {
		c.monitors = append(c.monitors, nil)
		c.w.at(time.Duration(i)*100*time.Millisecond, func() { c.start(i) })
		c.client(i)
		c.reader(i)
	}
	c.check.compare()
	return c
}

func (c *cluster) drift() float64 { return 1 + c.opt.Drift*(2*c.skews.Float64()-1) }

// start starts a monitor, a new process.
func (c *cluster) start(i int) {
	o := c.opt
	m := &instance{node: node{name: fmt.Sprintf("m%d", i+1)}, c: c, index: i, rate: c.drift(), timing: o.timing(),
		skew: time.Duration(c.skews.Int64N(int64(time.Hour))) + time.Hour,
		rng:  generator(c.seed, fmt.Sprintf("monitor %d", len(c.started)+1))}
	cfg := monitor.Config{Cluster: "sim", Name: m.name, Version: "sim", Quorum: o.Mode, Interval: o.Interval, Timeout: o.Timeout, WaitTimeoutFloor: o.Floor,
		Policy: operation.Policy{ReplicationUser: "repl", ReplicationPassword: "secret", AutoFailover: true, AutoRejoin: true, EnforceReadOnly: true, EnforceWritable: true,
			FailoverBlock: -1, StateSchema: "-"}}
	if o.State {
		cfg.Policy.StateSchema = ""
	}
	if o.WriteProbe {
		cfg.Policy.WriteProbe = "lockstep.heartbeat"
	}
	if o.Strangers {
		cfg.TrustedLockUsers = []string{"maxscale"}
	}
	if o.Apart {
		cfg.Policy.AutoRejoin, cfg.Policy.EnforceReadOnly = false, false
	}
	if o.Checks {
		cfg.Policy.MinFreeDisk, cfg.Policy.SwitchoverOnLowDisk, cfg.Policy.DrainOnLowDisk = 10, true, true
	}
	if o.Block > 0 {
		cfg.Policy.FailoverBlock, cfg.Policy.AutoAckAfter = o.Block, o.AutoAck
	}
	if o.Heal {
		cfg.Policy.AutoRebuild, cfg.Policy.SalvageDir, cfg.Policy.HealInterval = true, "/salvage", 30*time.Second
	}
	if o.Flashback {
		cfg.Policy.AutoFlashback, cfg.Policy.SalvageDir = true, "/salvage"
	}
	if o.Heal && o.ReadOnly {
		cfg.Policy.RestartCommand = []string{"restart"}
	}
	cfg.Policy.FenceOnLostMajority = o.FenceMinority && o.Mode == election.MajorityOfAll
	cfg.KeepManualReadOnly = o.KeepsReadOnly
	cfg.Policy.RebuildTimeout = 2 * time.Minute
	options := []monitor.Option{
		seam.Option[monitor.Monitor](seam.StandIns{Fleet: m, Clock: m, Rand: m.rng}), monitor.WithLogger(logsink.Direct(c.log)),
	}
	if o.Members {
		options = append(options, withFleet(&resizable{m, c.names()}))
	}
	if o.FenceOften > 0 {
		options = append(options, monitor.WithFencer(m.fence))
	}
	if o.Rebuild || o.Heal || o.Flashback {
		options = append(options, monitor.WithRebuilder(m.rebuild))
	}
	m.forced = map[string]bool{}
	m.heldUntil = make([]time.Duration, len(c.servers))
	for i := range m.heldUntil {
		m.heldUntil[i] = -time.Hour
	}
	for _, s := range c.servers {
		cfg.Servers = append(cfg.Servers, monitor.ServerConfig{Name: s.name, Address: s.name + ":3306"})
		m.conns = append(m.conns, newConn(&conn{m: m, s: s, former: map[uint64]bool{},
			server: topology.Server{Settings: topology.Settings{Name: s.name, Address: s.name + ":3306", Votes: 1, Promotion: topology.Neutral}},
			row:    locks.Row{Server: s.name}}))
	}
	o.Layout.apply(i, &cfg)
	if c.configure != nil {
		options = append(options, c.configure(m, &cfg)...)
	}
	var err error
	m.Monitor, err = monitor.New(cfg, options...)
	if err != nil {
		panic(err)
	}
	c.monitors[i], m.began = m, c.w.now
	ctx, cancel := context.WithCancel(task.WithScheduler(context.Background(), m))
	m.cancel = cancel
	m.ticked = m.Now()
	c.w.logf("%s starts", m.name)
	m.p = spawn(func(*proc) {
		if err := m.Run(ctx); err != nil {
			panic(err)
		}
		c.w.logf("%s has stopped", m.name)
	})
	c.started = append(c.started, m)
	for _, cn := range m.conns {
		cn.arm()
	}
	m.goOn()
}

// kill ends a monitor's process at once. Where its host goes too, the servers do
// not learn of it.
func (c *cluster) kill(m *instance, host bool) {
	if m == nil || m.gone {
		return
	}
	c.w.logf("%s is killed (with its host: %v)", m.name, host)
	c.count(m)
	m.gone = true
	for _, cn := range m.conns {
		if cn.ses == nil {
			continue
		}
		cn.ses.onEnd = nil
		if !host && c.net.open(&m.node, &cn.s.node) {
			ses, s := cn.ses, cn.s
			c.w.after(c.net.delay(m.name), func() { s.awake(func() { s.end(ses, "its monitor was killed") }) })
		}
	}
	m.cancel()
	m.p.stop()
}

// halt stops a monitor cleanly.
func (c *cluster) halt(m *instance) {
	if m == nil || m.gone {
		return
	}
	c.w.logf("%s is told to stop", m.name)
	c.count(m)
	m.stopping = true
	m.cancel()
	m.Wake()
}

func (c *cluster) count(m *instance) {
	c.stats.Ticks += int(m.View().Tick)
	for _, r := range m.Operations() {
		kind := string(r.Kind)
		switch {
		case r.Kind == operation.Failover && hasStep(r, "catch up"):
			kind = "two-step failover"
		case hasStep(r, "confirm old primary is fenced"):
			kind = "revoking failover"
		case r.Kind == operation.Rebuild && r.Automatic:
			kind = "automatic rebuild"
		}
		c.stats.Operations[kind+" "+r.Outcome]++
	}
}

func hasStep(r operation.Record, name string) bool {
	return slices.ContainsFunc(r.Steps, func(s operation.StepRecord) bool { return s.Name == name })
}

// leader is the monitor with the primary role, nil for none.
func (c *cluster) leader() *instance {
	for _, m := range c.monitors {
		if m != nil && !m.gone {
			if role, _ := m.Role(); role == election.Primary {
				return m
			}
		}
	}
	return nil
}

// primary is the server that the views offer, or the writable one.
func (c *cluster) primary() *server {
	for _, m := range c.monitors {
		if m != nil && !m.gone {
			if p, _, ok := m.Primary(); ok {
				return c.byName(p.Name)
			}
		}
	}
	for _, s := range c.servers {
		if s.up && !s.readOnly {
			return s
		}
	}
	return c.servers[0]
}

// command gives a command to a monitor, as a person does.
func (c *cluster) command(m *instance, cmd monitor.Command) {
	if m == nil || m.gone || m.frozen > c.w.now || m.stopping {
		return
	}
	c.w.logf("%s is asked for %s %s %s", m.name, cmd.Action, cmd.Server, cmd.Value)
	if cmd.Action == monitor.ActAcknowledge {
		c.acknowledged = c.w.now
	}
	if cmd.Force && cmd.Action == monitor.ActSwitchover {
		c.check.unlogged = nil // the operator gives those rows up
	}
	if cmd.Force && cmd.Action == monitor.ActFailover && c.check.published != nil {
		c.check.giveUp(c.check.published)
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.asked = make(chan struct{}, 1)
	done := make(chan struct{})
	told := &told{at: c.w.now, command: string(cmd.Action) + " " + cmd.Server, done: done}
	c.told = append(c.told, told)
	go func() {
		defer close(done)
		if _, err := m.Command(ctx, cmd); err != nil {
			told.refusal = err.Error()
		}
	}()
	select {
	case <-m.asked: // it is in the inbox
	case <-done: // one was there already
	}
	m.asked = nil
	c.busy = append(c.busy, func() { cancel(); <-done })
	m.Wake()
}

// end ends every coroutine and goroutine of the run. One that stayed parked would keep the whole cluster in memory.
func (c *cluster) end() {
	// A monitor is gone once its connections are closed, but its loop may still be waiting for a task.
	for _, m := range c.started {
		m.gone = true
		m.cancel()
		m.p.stop()
	}
	for len(c.tasks) > 0 { // a task's deferred calls may start further tasks
		t := c.tasks[0]
		c.tasks = c.tasks[1:]
		t.p.stop()
	}
	for _, f := range c.busy {
		f()
	}
}
