package monitor

import (
	"slices"
	"sync"
)

// Attach makes the switchovers of all monitors wait for something that follows this monitor's view, and adds its
// connections to that view. Each tick calls traffic, which must not block.
func (m *Monitor) Attach(traffic func() Traffic) (detach func()) {
	c := &m.drains.carriers
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = append(c.list, &traffic)
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.list = slices.DeleteFunc(slices.Clone(c.list), func(f *func() Traffic) bool { return f == &traffic })
	}
}

// carriers are what has been attached.
type carriers struct {
	mu   sync.Mutex
	list []*func() Traffic
}

// total adds them up. It is drained when all of them are.
func (c *carriers) total() Traffic {
	c.mu.Lock()
	list := c.list
	c.mu.Unlock()
	sum := Traffic{Unused: true, Ports: []PortView{}, Connections: map[string]int{}}
	for _, traffic := range list {
		t := (*traffic)()
		sum.Faults = append(sum.Faults, t.Faults...)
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
