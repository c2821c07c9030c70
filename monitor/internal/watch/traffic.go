package watch

import (
	"slices"
	"sync"

	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// Attach implements monitor.Monitor.Attach.
func (w *Watcher) Attach(traffic func() view.Traffic) (detach func()) {
	c := &w.drains.carriers
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = append(c.list, &traffic)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.list = slices.DeleteFunc(slices.Clone(c.list), func(f *func() view.Traffic) bool { return f == &traffic })
	}
}

// carriers are what has been attached.
type carriers struct {
	mu   sync.Mutex
	list []*func() view.Traffic
}

// total adds them up. It is drained when all of them are.
func (c *carriers) total() view.Traffic {
	c.mu.Lock()
	list := c.list
	c.mu.Unlock()
	sum := view.Traffic{Unused: true, Ports: []view.PortView{}, Connections: map[string]int{}}
	for _, traffic := range list {
		t := (*traffic)()
		sum.Faults, sum.Unheard = append(sum.Faults, t.Faults...), sum.Unheard || t.Unheard
		switch {
		case t.Unused:
			continue
		case sum.Unused:
			sum.Unused, sum.Drained = false, t.Drained
		case t.Drained != sum.Drained:
			sum.Drained = ""
		}
		sum.Ports = append(sum.Ports, t.Ports...)
		for server, n := range t.Connections {
			sum.Connections[server] += n
		}
	}
	return sum
}
