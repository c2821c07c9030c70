package logins

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/topology"
)

// MariaDB 11.8 does not show the age of an IO thread, but its source shows the ages of the dump threads. It does not say whose they are,
// so the newest stands for all: a connected replica is at least that old. This is asked once for each IO thread.

// dating says that some IO threads, by replica, are at least as old as age.
type dating struct {
	threads map[string]uint64
	age     time.Duration
}

// undated returns the IO threads that were found before a probe showed them connected to a source, and that it has not dated yet.
func (c *oldLogins) undated(servers []topology.Server, graph topology.Graph, source int) map[string]uint64 {
	threads := map[string]uint64{}
	for _, i := range graph.Replicas(source, false) {
		s, ages := &servers[i], c.ages[servers[i].Name]
		connected := s.Up() && len(s.Replication) == 1 && s.Replication[0].IO == "Yes" && s.SentAt > ages.askedAt
		if connected && s.Flavor == topology.MariaDB && ages.Thread != 0 && ages.Thread != c.dated[s.Name] {
			threads[s.Name] = ages.Thread
		}
	}
	return threads
}

// askDating dates nothing after an error, so that the next round asks again.
func askDating(ctx context.Context, side executor.SideReader, source string, users []string, threads map[string]uint64) dating {
	if len(threads) == 0 {
		return dating{}
	}
	var names []string
	for _, user := range users {
		names = append(names, fmt.Sprintf("'%X'", user))
	}
	tables, err := side.Look(ctx, source, "SELECT COUNT(*) AS threads, MIN(TIME) AS age FROM information_schema.PROCESSLIST "+
		"WHERE COMMAND='Binlog Dump' AND HEX(USER) IN ("+strings.Join(names, ",")+")")
	if err != nil || len(tables) != 1 {
		return dating{}
	}
	count, _, _ := tables[0].Row(0).Uint("threads")
	seconds, _, _ := tables[0].Row(0).Uint("age")
	if count < uint64(len(threads)) { // one has disconnected, or the monitor may not see them
		seconds = 0
	}
	return dating{threads, time.Duration(seconds)*time.Second - time.Second} // the server counts whole seconds
}

func (c *oldLogins) date(d dating, now time.Duration) {
	for name, thread := range d.threads {
		if ages := c.ages[name]; ages.Thread == thread {
			ages.StartedBy = min(ages.StartedBy, now-d.age)
			c.ages[name], c.dated[name] = ages, thread
		}
	}
}
