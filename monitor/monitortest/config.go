package monitortest

import (
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/election/leader"
	"github.com/lockstep-ha/lockstep/locks"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// The first election takes about two timeouts. A shorter timeout would be missed more often on a busy machine.
const (
	interval = 100 * time.Millisecond
	timeout  = 200 * time.Millisecond
)

// MonitorConfig returns the configuration of a monitor that replaces a failed primary, as often as it fails, and rejoins the
// servers that return. Its timing is far shorter than in production. Each call gives the monitor another name.
// The monitor also needs the option monitor.WithDialer(c.Dial).
func (c *Cluster) MonitorConfig() monitor.Config {
	cfg := monitor.Config{
		Name: fmt.Sprint("monitor", c.configs.Add(1)), User: "lockstep",
		Interval: interval, Timeout: timeout, WaitTimeoutFloor: locks.MinWaitTimeoutFloor,
		Policy: operation.Policy{
			ReplicationUser: "repl", AutoFailover: true, AutoRejoin: true, EnforceReadOnly: true, EnforceWritable: true,
			FailoverBlock: -1, WriteProbe: "lockstep.heartbeat",
		},
	}
	for i, address := range c.addresses() {
		cfg.Servers = append(cfg.Servers, monitor.ServerConfig{Name: c.names[i], Address: address})
	}
	return cfg
}

// LeaderConfig returns the configuration of a candidate in the named election. It includes the dialer, and its timing is far
// shorter than in production.
func (c *Cluster) LeaderConfig(election string) leader.Config {
	cfg := leader.Config{Name: election, User: "app", Interval: interval, Timeout: timeout, Dial: c.Dial}
	for i, address := range c.addresses() {
		cfg.Servers = append(cfg.Servers, leader.Server{Name: c.names[i], Address: address})
	}
	return cfg
}

// DSN returns a data source name for the driver "lockstep" of package sqldriver. Among several servers, the driver finds the
// primary only while a monitor runs: see [Cluster.StartMonitor]. Append further parameters with "&".
//
// For routing.Options, which takes no parameters of that driver, cut the name at the first "&".
func (c *Cluster) DSN() string {
	dsn := fmt.Sprintf("app@%s(%s)/app?interpolateParams=true", c.driverNetwork, strings.Join(c.addresses(), ","))
	if len(c.names) == 1 {
		return dsn + "&lockstepSingle=true"
	}
	return fmt.Sprintf("%s&lockstepInterval=%v&lockstepTimeout=%v", dsn, interval, timeout)
}
