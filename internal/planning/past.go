package planning

import (
	"fmt"
	"time"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// past is what a primary had at some instants, oldest first: what it has had for
// longer than MaxLoss no failover may lose.
type past struct {
	server  string
	samples []sample
	seen    time.Duration
}

type sample struct {
	at  time.Duration
	had gtid.Position
}

// pastSamples is how many samples MaxLoss spans: a limit is exceeded by an eighth at most
// before that is known.
const pastSamples = 8

func (p *past) note(primary *topology.Server, limit time.Duration) {
	if limit <= 0 {
		*p = past{}
		return
	}
	if n := len(p.samples); p.server != primary.Name || (n > 0 && (primary.CurrentPos.IsEmpty() || !reaches(primary.CurrentPos, primary.CurrentPos, p.samples[n-1].had))) {
		*p = past{server: primary.Name} // its history begins anew
	}
	p.seen = primary.SentAt
	if n := len(p.samples); n == 0 || p.seen-p.samples[n-1].at >= limit/pastSamples {
		p.samples = append(p.samples, sample{p.seen, primary.CurrentPos})
	}
	for len(p.samples) > 1 && p.seen-p.samples[1].at >= limit {
		p.samples = p.samples[1:]
	}
}

// Past is what a primary had for some time before it answered last.
type Past struct {
	Had gtid.Position
	For time.Duration
}

// Past returns what a primary had for at least a time before it answered last; nothing where
// that is not known.
func (d *Detector) Past(primary string, limit time.Duration) Past {
	p := &d.past
	if p.server != primary || len(p.samples) == 0 || limit <= 0 || p.seen-p.samples[0].at < limit {
		return Past{}
	}
	return Past{Had: p.samples[0].had, For: p.seen - p.samples[0].at}
}

// Stale says that a replica lacks what the primary had for longer than MaxLoss, "" where it does
// not or that is not known. It has not replicated for as long.
func (c Cluster) Stale(i int) string {
	link := c.linkFrom(i, c.Primary)
	if link == nil || reaches(link.Received, c.Servers[i].CurrentPos, c.Past.Had) {
		return ""
	}
	return fmt.Sprintf("%s lacks transactions that %s had committed %v before its last response, which is more than max_loss",
		c.Servers[i].Name, c.Servers[c.Primary].Name, c.Past.For.Round(time.Second))
}
