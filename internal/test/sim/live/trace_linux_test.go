package live

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/internal/test/memnet"
)

// trace records logins, statements and log messages.
type trace struct {
	connections atomic.Int64

	mu      sync.Mutex
	entries []entry
}

type entry struct {
	at        time.Time
	who, what string
}

func (t *trace) add(who, what string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.entries = append(t.entries, entry{time.Now(), who, what})
}

// since lists what the primary monitor and the client did. Each line starts with the number of round trips since from.
func (t *trace) since(from time.Time) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	var out strings.Builder
	for _, e := range t.entries {
		shown := strings.HasPrefix(e.who, "m1") || strings.HasPrefix(e.who, "app")
		if shown && !e.at.Before(from) {
			fmt.Fprintf(&out, "%5.1f  %-12s %.200s\n", roundTrips(e.at.Sub(from)), e.who, e.what)
		}
	}
	return out.String()
}

func roundTrips(d time.Duration) float64 { return float64(d) / float64(roundTrip) }

var routine = regexp.MustCompile(`^(SET SESSION|SET @lockstep_|SELECT IF\(|SET GLOBAL rpl_semi_sync_slave_kill|SHOW ALL SLAVES)`)

// summary shortens a batch to the beginnings of its statements, without the guards and session settings.
func summary(batch string) string {
	statements := strings.Split(strings.ReplaceAll(batch, "\n", " "), ";")
	shown := slices.DeleteFunc(slices.Clone(statements), routine.MatchString)
	if len(shown) == 0 {
		shown = statements
	}
	for i, s := range shown {
		if shown[i] = fmt.Sprintf("%.60s", s); strings.Contains(s, "read_only AS") && strings.Contains(s, "IS_USED_LOCK") {
			shown[i] = "probe"
		}
	}
	return strings.Join(shown, "; ")
}

type tracedConn struct {
	*memnet.Conn
	trace *trace
	name  string
}

func (c tracedConn) Write(packet []byte) (int, error) {
	const query = 0x03
	switch sequence, command := packet[3], packet[4]; {
	case sequence > 0:
		c.trace.add(c.name, "log in")
	case command == query:
		c.trace.add(c.name, summary(string(packet[5:])))
	}
	return c.Conn.Write(packet)
}
