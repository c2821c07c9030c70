package attach

import (
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
)

// On MariaDB 11.4 and later, a failover cannot interrupt a replica's connection attempt. slave_net_timeout decides both
// when a silent connection ends and how long the next attempt lasts, but a connection keeps the value with which it was
// made. So a replica connects with LongNetTimeout, and then gets ShortNetTimeout.
//
// A replica whose source has closed the connection reconnects at once, before any monitor can act. STOP SLAVE and KILL only shut
// down an established connection, and in 11.8 they send the thread no signal (try_to_reconnect, connect_to_master and
// terminate_slave_thread in sql/slave.cc; THD::awake_no_mutex in sql/sql_class.cc). So only a short timeout ends an attempt early.
// But a silent connection must outlast the time until a failover stops the IO thread, and that includes a takeover if the primary
// monitor is lost too.
//
// A connection that the replica makes by itself, as after a network failure, has the short value until the replica is restarted or
// repointed. Losing the primary together with the primary monitor then takes three seconds longer than the forecast. A replica that
// starts while its source is silent keeps the long value, so a failover or a rejoin can wait that long for it.

// LongNetTimeout keeps a replica connected to a silent primary until another monitor has taken over. Monitors lower no other value.
const LongNetTimeout = 12 * time.Second

const shortest = 4 * time.Second

// ShortNetTimeout exceeds silent_primary_delay, because a replica that reconnects by itself does so with this value. ok is false if the
// cluster has no use for two values. Before 11.4 a source has no GTID index, and can be silent for longer while it searches
// its binary log. Any server can become the source.
func ShortNetTimeout(servers []topology.Server, silentDelay time.Duration) (timeout time.Duration, ok bool) {
	unsuited := func(s topology.Server) bool {
		return s.Flavor == topology.MySQL || s.Flavor == topology.MariaDB && !s.Version.AtLeast(11, 4, 0)
	}
	timeout = max((silentDelay+time.Second-1).Truncate(time.Second)+time.Second, shortest)
	return timeout, silentDelay > 0 && timeout < LongNetTimeout && !slices.ContainsFunc(servers, unsuited)
}

// RaiseNetTimeout returns the statements that precede a change of the source of s.
func RaiseNetTimeout(s *topology.Server, servers []topology.Server, silentDelay time.Duration) []string {
	if short, ok := ShortNetTimeout(servers, silentDelay); !ok || s.StopTakes != short {
		return nil
	}
	return set(LongNetTimeout)
}

// LowerNetTimeout returns the statements that give s its SteadyNetTimeout.
func LowerNetTimeout(s *topology.Server, servers []topology.Server, silentDelay time.Duration) []string {
	if steady := SteadyNetTimeout(s, servers, silentDelay); steady != s.StopTakes {
		return set(steady)
	}
	return nil
}

// SteadyNetTimeout is the value that a primary monitor leaves on s. It is the short one for a replica that has connected
// with LongNetTimeout, unless that would end an idle connection.
func SteadyNetTimeout(s *topology.Server, servers []topology.Server, silentDelay time.Duration) time.Duration {
	if s.StopTakes != LongNetTimeout {
		return s.StopTakes
	}
	short, ok := ShortNetTimeout(servers, silentDelay)
	connected := func(r topology.Replication) bool { return r.IO == "Yes" }
	needsLong := func(r topology.Replication) bool { return r.HeartbeatPeriod == 0 || r.HeartbeatPeriod >= short }
	if !ok || !slices.ContainsFunc(s.Replication, connected) || slices.ContainsFunc(s.Replication, needsLong) {
		return LongNetTimeout
	}
	return short
}

func set(timeout time.Duration) []string {
	return []string{fmt.Sprintf("SET GLOBAL slave_net_timeout=%.0f", timeout.Seconds())}
}
