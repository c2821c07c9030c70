package monitor

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor/operation"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/dialect"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// What all monitors of a cluster have to know, and what has to outlive each of
// them, is kept in one table on each server: which server was made the primary, the
// last failover and whether a person has acknowledged it, a pause of automatic
// operations, and settings of servers made at run time. The primary monitor writes
// it on every server whose lock it holds, outside of the binary log: so it needs no
// primary, waits for no acknowledgement, leaves no transaction behind, and does not
// depend on who replicates from whom. Every monitor reads it on all servers; of
// each row the newest version counts.

// Names of rows.
const (
	rowFailover = "failover"
	rowPause    = "pause"
	rowMove     = "switchover"
	rowPrimary  = "primary"
	rowEvents   = "events"
	rowWriters  = "writers"
	rowServer   = "server " // followed by the server's name
)

// stateInterval is how often the table is read.
const stateInterval = 10 * time.Second

// Error codes that mean that there is no table, or that it may not be read.
const (
	codeNoDatabase   = 1049
	codeNoTable      = 1146
	codeDeniedTable  = 1142
	codeDeniedSchema = 1044
	codeDenied       = 1045
)

// shared is what was read, and what has yet to be written.
type shared struct {
	readAt time.Duration
	read   bool
	// loadedAt is when enough servers last answered a read to rule out a newer row; zero for never.
	loadedAt time.Duration
	// failover is the last one, with its instant on this monitor's clock; at is
	// zero for none.
	failover   failoverRow
	failoverAt time.Duration
	// moving is a switchover or reset-replication that was begun and not ended by
	// anybody.
	moving  moveRow
	paused  string
	servers map[string]serverRow
	// events is the server that a failover has made the primary, and on which scheduled events
	// have yet to be enabled; "" for none.
	events string
	// rebuilds are the rebuilds of servers, by name; those that are over too.
	rebuilds map[string]rebuildRow
	// primary is the server that was made the primary last, primaryAt when this
	// monitor learned of it.
	primary   string
	primaryAt time.Duration
	// overruled are the servers that had more when a person chose the primary, or did not
	// answer.
	overruled []string
	// tls is whether replicas connected over TLS when one was connected last: see noteTLS.
	tls bool
	// writers are the MySQL servers that were the primary: the server_id by server_uuid.
	writers map[string]uint64
	// semiSync is what the primary side of semi-sync is to be set to.
	semiSync primarySide
	// rows are the newest rows by name, as read or as this monitor set them; stale
	// are the servers that lack one of them, and without those where there was no table.
	rows    map[string]row
	stale   map[string]bool
	without map[string]bool
	writeAt time.Duration
	// wroteAt is when servers were last told to write, zero for never.
	wroteAt time.Duration
	problem string
}

// row is one row of the table. Its version is one more than that of the row before:
// only the primary monitor writes, and it has read before.
type row struct {
	value   string
	version uint64
	// at is when it was set, on the clock of this monitor; witnesses is how many servers have said so.
	at        time.Duration
	witnesses int
}

// ownRow is the number of witnesses of a row that this monitor has set itself.
const ownRow = math.MaxInt

// supersedes reports whether a row that was read counts instead of the one known. Of the same row only
// more servers than before know better when it was set: the clock of one can have been set since.
func (r row) supersedes(known row) bool {
	switch {
	case r.version != known.version:
		return r.version > known.version
	case r.value != known.value:
		return r.at > known.at
	}
	return r.witnesses > known.witnesses
}

// whenSet is when a row was set, by what servers say. They can disagree: one that stood still was late,
// and the clock of another one was set. The median counts, so that no single server ends the block after
// a failover or makes it last; of two the later one, since a block that is too long loses nothing. Where
// the row tells whether a server was started since, the earliest counts, so that none passes for one that was not.
func whenSet(name string, at []time.Duration) time.Duration {
	slices.Sort(at)
	if name == rowSemiSync || strings.HasPrefix(name, rowRebuild) {
		return at[0]
	}
	return at[len(at)/2]
}

type primaryRow struct {
	Server string `json:"server"`
	// Former are the servers that were the primary before: what still replicates from one of
	// them could acknowledge there what nobody else has.
	Former []string `json:"former,omitempty"`
	// Overruled are the servers that had more, or did not answer, when a person chose this one.
	Overruled []string `json:"overruled,omitempty"`
	// TLS is true where replicas connected over TLS. A failover of two servers leaves no connection
	// that shows it.
	TLS bool `json:"tls,omitempty"`
}

type failoverRow struct {
	From         string `json:"from"`
	To           string `json:"to"`
	Acknowledged bool   `json:"acknowledged"`
}

// moveRow is written before a switchover or reset-replication sets the primary
// read-only, so that whoever comes after a monitor that dies in the middle can take
// that back.
type moveRow struct {
	From  string `json:"from"`
	To    string `json:"to"`
	Ended bool   `json:"ended"`
}

// eventsRow is written when a failover has promoted a server, and again when it has ended.
type eventsRow struct {
	Pending string `json:"pending,omitempty"`
}

type serverRow struct {
	Maintenance *bool  `json:"maintenance,omitempty"`
	Drain       *bool  `json:"drain,omitempty"`
	Promotion   string `json:"promotion,omitempty"`
}

type pauseRow struct {
	Paused bool `json:"paused"`
}

func (m *Monitor) stateTable() string {
	if s := m.d.cfg.Policy.StateSchema; s != "-" && m.d.cfg.Policy.ReplicationUser != "" {
		return "`" + s + "`.`state`"
	}
	return ""
}

var quoting = strings.NewReplacer(`\`, `\\`, `'`, `''`)

// text makes a string of SQL for sessions with sql_mode = ”.
func text(s string) string { return "'" + quoting.Replace(s) + "'" }

// readState reads the table now and then, on every server that answers: the
// newest row of each name counts.
func (m *Monitor) readState(ctx context.Context, h *hands) time.Duration {
	table, now := m.stateTable(), h.Now()
	if table == "" || (m.shared.read && now-m.shared.readAt < stateInterval && !m.stateUnknown(h.s)) {
		return 0
	}
	patience := m.timing.Interval / 4
	if m.stateUnknown(h.s) && m.shared.readAt > h.s.d.Since {
		patience = m.timing.Timeout // the quick attempt failed, and nothing can be done without the table
	}
	m.shared.readAt = now
	var calls []operation.Call
	for _, s := range h.s.servers {
		if s.Up() && s.SameAs == "" {
			calls = append(calls, operation.Call{Server: s.Name, Reads: true, Limit: m.timing.Timeout, Patience: patience,
				SQL: "SELECT name, value, version, TIMESTAMPDIFF(MICROSECOND, at, UTC_TIMESTAMP(6)) AS age FROM " + table + " WHERE cluster=" + text(m.cluster)})
		}
	}
	if len(calls) == 0 {
		return 0
	}
	found := make(map[string]map[string]row, len(calls))
	problem, unanswered := "", 0
	m.shared.without = map[string]bool{}
	for i, a := range h.Execute(ctx, calls) {
		switch {
		case a.Code == codeNoDatabase || a.Code == codeNoTable:
			found[calls[i].Server] = map[string]row{}
			m.shared.without[calls[i].Server] = true
		case a.Code == codeDeniedTable || a.Code == codeDeniedSchema || a.Code == codeDenied:
			problem = fmt.Sprintf("the table %s on %s may not be read: a failover by another monitor does not block this one's", table, calls[i].Server)
			found[calls[i].Server] = map[string]row{}
		case a.Code != 0:
		case a.Err != nil:
			unanswered++
		case len(a.Tables) == 0:
			found[calls[i].Server] = map[string]row{}
		default:
			found[calls[i].Server] = readRows(&a.Tables[0], now)
		}
	}
	m.shared.read = len(found) > 0
	if m.shared.read && (unanswered == 0 || 2*len(found) > len(h.s.servers)) {
		m.shared.loadedAt = max(now, 1)
	}
	m.shared.problem = problem
	m.take(found)
	return 0
}

// stateUnknown reports whether this monitor has the majority and has not read the table since it gained it.
func (m *Monitor) stateUnknown(s scene) bool {
	return s.d.Role != election.Secondary && m.shared.loadedAt < max(s.d.Since, 1) && m.stateTable() != ""
}

// stateFaults reports a primary monitor that has tried to read the table and failed.
func (m *Monitor) stateFaults(s scene) []FaultView {
	if !m.ops.acting || !m.stateUnknown(s) {
		return nil
	}
	return []FaultView{{Code: "state_not_read",
		Text:   "the table " + m.stateTable() + " cannot be read on enough servers: no automatic operation runs until it is",
		Remedy: "look for a session that locks it (SHOW PROCESSLIST) and run CHECK TABLE; lockstepctl call failover still works"}}
}

// readRows are the rows that one server has.
func readRows(t *sqlrows.Table, now time.Duration) map[string]row {
	out := map[string]row{}
	for k := range t.Rows {
		r := t.Row(k)
		version, _, err := r.Uint("version")
		if age, bad := strconv.ParseInt(r.String("age"), 10, 64); bad == nil && err == nil {
			// Where the clock was set back the row seems to be of the future.
			out[r.String("name")] = row{value: r.String("value"), version: version, at: now - time.Duration(max(age, 0))*time.Microsecond}
		}
	}
	return out
}

// take puts the newest rows into force, and notes which servers lack them.
func (m *Monitor) take(found map[string]map[string]row) {
	type content struct {
		name, value string
		version     uint64
	}
	set := map[content][]time.Duration{}
	for _, rows := range found {
		for name, r := range rows {
			c := content{name, r.value, r.version}
			set[c] = append(set[c], r.at)
		}
	}
	// In one order, since of two that are as new the first one counts.
	for _, c := range slices.SortedFunc(maps.Keys(set), func(a, b content) int {
		return cmp.Or(strings.Compare(a.name, b.name), cmp.Compare(a.version, b.version), strings.Compare(a.value, b.value))
	}) {
		at := set[c]
		r := row{c.value, c.version, whenSet(c.name, at), len(at)}
		if was, ok := m.shared.rows[c.name]; ok && !r.supersedes(was) {
			continue
		}
		m.enforceRow(c.name, r)
		m.shared.rows[c.name] = r
	}
	for server, rows := range found {
		delete(m.shared.stale, server)
		for name, r := range m.shared.rows {
			if rows[name].version < r.version {
				m.shared.stale[server] = true
			}
		}
	}
}

// enforceRow puts one row into force.
func (m *Monitor) enforceRow(name string, r row) {
	var err error
	rebuilt, isRebuild := strings.CutPrefix(name, rowRebuild)
	switch server, isServer := strings.CutPrefix(name, rowServer); {
	case name == rowFailover:
		var f failoverRow
		if err = json.Unmarshal([]byte(r.value), &f); err == nil {
			m.shared.failover, m.shared.failoverAt = f, r.at
		}
	case name == rowPrimary:
		var p primaryRow
		if err = json.Unmarshal([]byte(r.value), &p); err == nil {
			m.shared.overruled, m.shared.tls = p.Overruled, m.shared.tls || p.TLS
		}
		if err == nil && m.shared.primary != p.Server {
			m.shared.primary, m.shared.primaryAt = p.Server, m.clock.Now()
			for _, name := range p.Former {
				m.ops.replaced[name] = true
			}
			delete(m.ops.replaced, p.Server)
		}
	case name == rowWriters:
		var w map[string]uint64
		if err = json.Unmarshal([]byte(r.value), &w); err == nil {
			m.shared.writers = w
		}
	case name == rowSemiSync:
		var s semiSyncRow
		if err = json.Unmarshal([]byte(r.value), &s); err == nil {
			m.shared.semiSync = s.side(r.at)
		}
	case name == rowMove:
		var mv moveRow
		if err = json.Unmarshal([]byte(r.value), &mv); err == nil && m.ops.current == nil {
			m.shared.moving = mv
		}
	case name == rowEvents:
		var e eventsRow
		if err = json.Unmarshal([]byte(r.value), &e); err == nil && m.ops.current == nil {
			m.shared.events = e.Pending
		}
	case name == rowConnections:
		var was raised
		if err = json.Unmarshal([]byte(r.value), &was); err == nil {
			if m.ops.raised, was.Earlier = was.Earlier, nil; was.Was != 0 {
				m.ops.raised = append(m.ops.raised, was)
			}
		}
	case name == rowPause:
		var p pauseRow
		if err = json.Unmarshal([]byte(r.value), &p); err == nil {
			m.pause(p.Paused)
		}
	case isRebuild:
		var b rebuildRow
		if err = json.Unmarshal([]byte(r.value), &b); err == nil {
			m.shared.rebuilds[rebuilt] = b
		}
	case isServer:
		var s serverRow
		if err = json.Unmarshal([]byte(r.value), &s); err == nil {
			m.shared.servers[server] = s
		}
	}
	if err != nil {
		m.log.Warn().Str("event", "state_unreadable").Str("row", name).AnErr("error", err).Msg("a row of the state table is not understood and has no effect")
	}
}

func (m *Monitor) pause(on bool) {
	m.shared.paused = ""
	if on {
		m.shared.paused = "automatic operations are paused: resume them with lockstepctl call resume"
	}
}

// keep sets a row, which is to be written to every server.
func (m *Monitor) keep(name string, value any) {
	b, err := json.Marshal(value)
	if err != nil {
		panic(err) // of fixed types that can be marshalled
	}
	m.shared.rows[name] = row{string(b), m.shared.rows[name].version + 1, m.clock.Now(), ownRow}
	for _, s := range m.d.servers {
		m.shared.stale[s.Name] = true
	}
	m.shared.writeAt = 0
}

// writeState writes the rows to the servers that lack one, as far as their locks
// are this monitor's.
func (m *Monitor) writeState(ctx context.Context, h *hands) {
	m.writeStateWithin(ctx, h, m.timing.Interval/4)
}

// writeStateWithin is writeState that waits for each of up to three answers no longer than patience.
func (m *Monitor) writeStateWithin(ctx context.Context, h *hands, patience time.Duration) {
	table, now := m.stateTable(), h.Now()
	if table == "" || len(m.shared.stale) == 0 || len(m.shared.rows) == 0 || now < m.shared.writeAt || m.foreground() || m.stateUnknown(h.s) {
		return
	}
	var servers []string
	for i, s := range h.s.servers {
		// What is written where data is being replaced is lost, or in the way.
		if m.shared.stale[s.Name] && s.Up() && s.SameAs == "" && s.Rebuilding == "" && (h.s.d.Tally.Mode == election.None || h.s.rows[i].ServerLock.State == locks.Self) {
			servers = append(servers, s.Name)
		}
	}
	if len(servers) == 0 || h.Verify(ctx) != nil {
		return
	}
	m.shared.writeAt, m.shared.wroteAt = now+m.timing.Settle, now
	create := []string{
		"CREATE DATABASE IF NOT EXISTS " + strings.TrimSuffix(table, ".`state`"),
		"CREATE TABLE IF NOT EXISTS " + table + " (cluster VARCHAR(64), name VARCHAR(128), value TEXT, version BIGINT UNSIGNED, monitor VARCHAR(255), at DATETIME(6), PRIMARY KEY (cluster, name)) ENGINE=InnoDB",
	}
	var statements []string
	for _, name := range slices.Sorted(maps.Keys(m.shared.rows)) {
		r := m.shared.rows[name]
		statements = append(statements, fmt.Sprintf("INSERT INTO %s (cluster, name, value, version, monitor, at) VALUES (%s, %s, %s, %d, %s, UTC_TIMESTAMP(6) - INTERVAL %d MICROSECOND)"+
			" ON DUPLICATE KEY UPDATE value=VALUES(value), version=VALUES(version), monitor=VALUES(monitor), at=VALUES(at)",
			table, text(m.cluster), text(name), text(r.value), r.version, text(m.d.cfg.Name), max(now-r.at, 0).Microseconds()))
	}
	// On connections of their own, in which sql_log_bin can be off.
	dialectOf := func(server string) dialect.Dialect { return dialect.Of(h.s.servers[indexOf(h.s.servers, server)]) }
	write := func(server string, statements ...string) operation.Call {
		return operation.Call{Server: server, SQL: dialectOf(server).Unlogged(statements...), Limit: m.timing.Timeout, Aside: true, Patience: patience}
	}
	var calls []operation.Call
	for _, s := range servers {
		if m.shared.without[s] {
			calls = append(calls, write(s, append(create, statements...)...))
			continue
		}
		calls = append(calls, write(s, statements...))
	}
	answers := h.Execute(ctx, calls)
	var reseal []operation.Call // where a statement failed, super_read_only is off still
	for i, a := range answers {
		sql := dialectOf(servers[i]).Reseal()
		if a.Code != 0 && sql != "" && h.s.servers[indexOf(h.s.servers, servers[i])].Sealed() {
			reseal = append(reseal, operation.Call{Server: servers[i], SQL: sql, Limit: m.timing.Timeout, Aside: true, Patience: patience})
		}
	}
	var missing []operation.Call
	var at []int
	for i, a := range answers {
		if a.Code == codeNoDatabase || a.Code == codeNoTable {
			missing, at = append(missing, write(servers[i], append(create, statements...)...)), append(at, i)
		}
	}
	if len(missing) > 0 {
		for k, a := range h.Execute(ctx, missing) {
			answers[at[k]] = a
		}
	}
	if len(reseal) > 0 {
		h.Execute(ctx, reseal)
	}
	m.shared.problem = ""
	for i, a := range answers {
		switch {
		case a.Err == nil:
			delete(m.shared.stale, servers[i])
		case a.Code != 0:
			m.shared.problem = fmt.Sprintf("what other monitors have to know could not be written to %s on %s: %v", table, servers[i], a.Err)
		}
		// What was not answered in time is seen to be there, or not, when the table is read.
	}
}

// noteFailover remembers a failover, which blocks the next automatic one.
func (m *Monitor) noteFailover(now time.Duration, p operation.Plan) {
	m.shared.failover, m.shared.failoverAt = failoverRow{From: p.From, To: p.To}, now
	m.keep(rowFailover, m.shared.failover)
}

// notePrimary remembers which server was made the primary, or was found to be it.
func (m *Monitor) notePrimary(server string) {
	if m.shared.primary != server {
		m.shared.primary, m.shared.primaryAt = server, m.clock.Now()
		m.keepPrimary()
	}
}

// noteWriter remembers under which UUID a server_id writes as the primary: the UUID is another one
// when the data of the server was replaced by that of a backup, and a replica skips what bears its
// own server_id.
func (m *Monitor) noteWriter(p topology.Server) {
	if id, ok := m.shared.writers[p.UUID.String()]; p.Flavor != topology.MySQL || !p.Up() || (ok && id == p.ServerID) {
		return
	}
	writers := map[string]uint64{}
	maps.Copy(writers, m.shared.writers)
	writers[p.UUID.String()] = p.ServerID
	m.shared.writers = writers
	m.keep(rowWriters, writers)
}

// wroteAs are the other UUIDs under which the server_id of a server has written as the primary.
func (m *Monitor) wroteAs(s topology.Server) []gtid.UUID {
	var out []gtid.UUID
	for _, text := range slices.Sorted(maps.Keys(m.shared.writers)) {
		if uuid, err := gtid.ParseUUID(text); err == nil && uuid != s.UUID && m.shared.writers[text] == s.ServerID {
			out = append(out, uuid)
		}
	}
	return out
}

func (m *Monitor) keepPrimary() {
	m.keep(rowPrimary, primaryRow{m.shared.primary, slices.Sorted(maps.Keys(m.ops.replaced)), m.shared.overruled, m.shared.tls})
}

// noteMove remembers that an operation that sets the primary read-only has begun or
// ended.
func (m *Monitor) noteMove(p operation.Plan, ended bool) {
	m.shared.moving = moveRow{From: p.From, To: p.To, Ended: ended}
	m.keep(rowMove, m.shared.moving)
}

// noteEvents remembers on which server events have yet to be enabled, "" for none.
func (m *Monitor) noteEvents(server string) {
	if m.shared.events != server {
		m.shared.events = server
		m.keep(rowEvents, eventsRow{server})
	}
}

// interrupted reports whether a server was left read-only by a switchover whose
// monitor did not end it.
func (m *Monitor) interrupted(server string) bool {
	return m.shared.moving.From == server && !m.shared.moving.Ended
}

// blocked says why no automatic failover may start because of the last one.
func (m *Monitor) blocked(now time.Duration) string {
	f, block := m.shared.failover, m.d.cfg.Policy.FailoverBlock
	if m.shared.failoverAt == 0 || f.Acknowledged || block < 0 || now >= m.shared.failoverAt+block {
		return ""
	}
	return fmt.Sprintf("there was a failover from %s to %s %v ago; automatic failover is blocked for another %v: acknowledge it with lockstepctl call ack",
		f.From, f.To, (now - m.shared.failoverAt).Round(time.Second), (m.shared.failoverAt + block - now).Round(time.Second))
}

// setShared changes what all monitors have to know.
func (m *Monitor) setShared(h *hands, c Command) (Reply, error) {
	if m.stateUnknown(h.s) {
		return Reply{}, fmt.Errorf("%w: the state table has not been read yet, so this setting could be lost; try again", ErrBusy)
	}
	switch c.Action {
	case ActAcknowledge:
		m.brake.release(m.cluster)
		if m.shared.failoverAt == 0 || m.shared.failover.Acknowledged {
			return Reply{Text: "there is no failover to acknowledge"}, nil
		}
		m.shared.failover.Acknowledged = true
		m.keep(rowFailover, m.shared.failover)
		return Reply{Text: fmt.Sprintf("the failover from %s to %s is acknowledged; automatic failover is not blocked by it any more", m.shared.failover.From, m.shared.failover.To)}, nil
	case ActPause, ActResume:
		on := c.Action == ActPause
		m.pause(on)
		m.keep(rowPause, pauseRow{on})
		return Reply{Text: map[bool]string{true: "automatic operations are paused", false: "automatic operations go on"}[on]}, nil
	}
	i := indexOf(h.s.servers, c.Server)
	if i < 0 {
		return Reply{}, fmt.Errorf("%w: there is no server %q", ErrInvalid, c.Server)
	}
	row := m.shared.servers[c.Server]
	flag := func() (*bool, error) {
		switch c.Value {
		case "":
			return nil, nil
		case "on", "off":
			on := c.Value == "on"
			return &on, nil
		}
		return nil, fmt.Errorf("%w: %s %q: it must be on, off or empty", ErrInvalid, c.Action, c.Value)
	}
	var err error
	switch c.Action {
	case ActMaintenance:
		if i == indexOf(h.s.servers, m.mem.chosen) && c.Value == "on" && !c.Force {
			return Reply{}, &operation.RefusedError{Kind: "maintenance", Refusals: []operation.Refusal{{Code: "is_primary", Force: true,
				Text: c.Server + " is the primary: in maintenance it would not be replaced when it fails", Remedy: "switch over first"}}}
		}
		row.Maintenance, err = flag()
	case ActDrain:
		row.Drain, err = flag()
	default:
		switch p := topology.Promotion(c.Value); p {
		case "", topology.Prefer, topology.Neutral, topology.MustNot:
			row.Promotion = c.Value
		default:
			err = fmt.Errorf("%w: promotion %q: it must be prefer, neutral, must_not or empty", ErrInvalid, c.Value)
		}
	}
	if err != nil {
		return Reply{}, err
	}
	m.shared.servers[c.Server] = row
	m.keep(rowServer+c.Server, row)
	value := c.Value
	if value == "" {
		value = "as configured"
	}
	return Reply{Text: fmt.Sprintf("%s of %s is %s", c.Action, c.Server, value)}, nil
}

// apply puts what was set at run time over the configuration of a server.
func (r serverRow) apply(s *topology.Settings) {
	if r.Maintenance != nil {
		s.Maintenance = *r.Maintenance
	}
	if r.Drain != nil {
		s.Drain = *r.Drain
	}
	if r.Promotion != "" {
		s.Promotion = topology.Promotion(r.Promotion)
	}
}
