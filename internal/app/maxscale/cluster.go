package maxscale

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/draft"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
)

func (c *converter) cluster(m *section) {
	name := cmp.Or(c.Cluster, objectName(m.name))
	if err := config.CheckValue("name", name); err != nil {
		m.fail("name", "%v", err)
	}
	servers := c.servers(m, "servers")
	if len(servers) == 0 {
		m.fail("servers", "the monitor lists no server: add them, or use lockstepctl init --from")
		return
	}
	if !c.claim(m, servers) {
		return
	}
	t := draft.Table{Path: []string{"cluster", name}}
	c.accounts(&t, m, name, servers)
	c.timing(&t, m)
	automatic := c.automation(&t, m)
	c.quorum(&t, m, len(servers), automatic)
	c.operations(&t, m)
	c.recommend(&t, m)
	c.replicationTLS(&t, m, servers)
	c.tlsFiles(&t, servers)
	c.noteAuthorities(t, servers)
	c.proxyProtocol(&t, servers)
	shared := c.customOptions(m)
	if !slices.ContainsFunc(servers, func(s *section) bool { return s.has(customOptionsKey) }) {
		t.Keys, shared = append(t.Keys, shared...), nil
	}
	c.file.Tables = append(c.file.Tables, t)

	noPromotion, noVote := c.servers(m, "servers_no_promotion"), c.servers(m, "servers_no_cooperative_monitoring_locks")
	arbitrators := c.arbitrators(m, noVote)
	c.listUnused(m)
	for _, s := range servers {
		t := c.server(s, name, shared)
		if slices.Contains(arbitrators, s) {
			t.Add("witness", draft.Bool(true), "")
		} else if slices.Contains(noPromotion, s) {
			t.Add("promotion", draft.String(config.PromotionMustNot), "")
		}
		if slices.Contains(noVote, s) {
			t.Add("votes", draft.Int(0), "")
		}
		c.file.Tables = append(c.file.Tables, t)
		c.listUnused(s)
	}
}

// duration carries over the longest of the keys if Lockstep allows it; otherwise it returns zero.
func (c *converter) duration(t *draft.Table, name string, m *section, unit string, keys ...string) time.Duration {
	var longest time.Duration
	keys = slices.DeleteFunc(keys, func(key string) bool { return !m.has(key) })
	if len(keys) == 0 {
		return 0
	}
	for _, key := range keys {
		longest = max(longest, m.duration(key, unit))
	}
	value, comment := config.Duration(longest).String(), ""
	if err := config.CheckValue(name, value); err != nil {
		c.dropped(m, strings.Join(keys, ", "), name+" is "+err.Error())
		return 0
	}
	if len(keys) > 1 {
		comment = "The longest of " + strings.Join(keys, ", ") + "."
	}
	t.Add(name, draft.String(value), comment)
	return longest
}

// timeoutKeys returns the keys that Lockstep's one timeout replaces. If the monitor sets only some of
// the three separate timeouts, the others get MaxScale's default.
func timeoutKeys(m *section) []string {
	separate := []string{"backend_connect_timeout", "backend_read_timeout", "backend_write_timeout"}
	if !m.has("backend_timeout") && slices.ContainsFunc(separate, m.has) {
		for _, key := range separate {
			m.values[key] = cmp.Or(m.values[key], "3s")
		}
	}
	return append(separate, "backend_timeout")
}

// MaxScale's default failcount, and the longest dead_primary_delay that Lockstep allows.
const (
	defaultFailcount = 5
	longestDelay     = 5 * time.Minute
)

// timing keeps the wait before a failover. MaxScale waits failcount intervals for any failed primary, and Lockstep only for a silent one.
func (c *converter) timing(t *draft.Table, m *section) {
	interval := cmp.Or(c.duration(t, "interval", m, "ms", "monitor_interval"), monitor.DefaultInterval)
	timeout := cmp.Or(c.duration(t, "timeout", m, "s", timeoutKeys(m)...), monitor.DefaultTimeout)
	given := defaultFailcount
	if m.has("failcount") {
		n, err := strconv.ParseUint(m.line("failcount"), 10, 31)
		if err != nil {
			m.fail("failcount", "a whole number is expected")
		}
		given = max(int(n), 1) // to MaxScale, 0 means the same as 1
	}
	count := min(given, config.MaxFailcount)
	if timing, err := locks.Derive(locks.Settings{Interval: interval, Timeout: timeout}); err == nil && count < timing.SafeFailcount {
		c.note("[%s] failcount %d is unsafe with this interval and timeout, so the smallest safe value applies: "+
			"a primary that does not answer gets %d intervals.", m.name, given, timing.SafeFailcount)
	} else {
		t.Add("failcount", draft.Int(count), "")
	}
	if count < given {
		c.note("[%s] failcount %d was lowered to %d, which is the most that Lockstep allows.", m.name, given, count)
	}
	delay := longestDelay
	if given <= int(longestDelay/interval) {
		delay = time.Duration(given) * interval
	} else {
		c.note("[%s] A primary that has stopped or crashed is replaced sooner than by MaxScale: dead_primary_delay is at most %v.",
			m.name, config.Duration(delay))
	}
	t.Add("dead_primary_delay", draft.String(config.Duration(delay).String()),
		"MaxScale's failcount times its interval: how long a primary that has stopped or crashed has to come back. "+
			"Remove it to fail over sooner.")
}

// automation reports whether the monitor changes servers by itself.
func (c *converter) automation(t *draft.Table, m *section) (automatic bool) {
	simple, safe := m.flag("enforce_simple_topology"), m.word("auto_failover") == "safe"
	if simple {
		c.note("[%s] enforce_simple_topology became auto_failover and auto_rejoin. Lockstep does not remove external replication.", m.name)
	}
	if safe {
		c.note("[%s] auto_failover=safe became true. To rule out lost transactions, use semi-synchronous replication; see also max_loss.", m.name)
	}
	for _, k := range []struct {
		name string
		on   bool
	}{
		{"auto_failover", safe || m.flag("auto_failover") || simple},
		{"auto_rejoin", m.flag("auto_rejoin") || simple},
		{"enforce_read_only", m.flag("enforce_read_only_slaves", "enforce_read_only_servers")},
		{"enforce_writable", m.flag("enforce_writable_master")},
	} {
		t.Add(k.name, draft.Bool(k.on), "")
		automatic = automatic || k.on
	}
	t.Add("auto_ack_after", draft.String("2m"),
		"Unlike MaxScale, Lockstep blocks a second automatic failover for an hour (failover_block). "+
			"This ends the block once all servers have been healthy for this long.")
	return automatic
}

func (c *converter) quorum(t *draft.Table, m *section, servers int, automatic bool) {
	const key = "cooperative_monitoring_locks"
	mode, passive := cmp.Or(m.word(key), config.QuorumNone), ""
	if err := config.CheckValue("quorum", mode); err != nil {
		m.fail(key, "%v", err)
	}
	if c.passive {
		passive = "This MaxScale is passive."
	}
	if mode == config.QuorumNone {
		if mode = config.QuorumMajorityOfAll; servers < 3 {
			mode = config.QuorumMajorityOfRunning
		}
		c.dropped(m, key+"=none", "quorum is "+mode+", so that several monitors can run")
		if automatic {
			passive = "MaxScale takes no locks, so both could fail over at once. " +
				"Remove passive once MaxScale is stopped or has " + key + "=" + mode + "."
		}
	}
	t.Add("quorum", draft.String(mode), "")
	if passive != "" {
		t.Add("passive", draft.Bool(true), passive)
		c.note("[%s] starts with passive = true, so Lockstep will NOT fail over yet. %s", m.name, passive)
	}
}

func (c *converter) operations(t *draft.Table, m *section) {
	for _, key := range []string{"failover_timeout", "switchover_timeout"} {
		c.duration(t, key, m, "s", key)
	}
	if m.has("handle_events") {
		t.Add("move_events", draft.Bool(m.flag("handle_events")), "")
	}
	for _, key := range []string{"promotion_sql_file", "demotion_sql_file"} {
		if path := c.path(m, key); path != "" {
			t.Add(key, draft.Template(path), copyFile)
		}
	}
}

const copyFile = "This file must exist on every host that runs lockstepd."
