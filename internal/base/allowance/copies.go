package allowance

import (
	"slices"
	"sync"
	"time"
)

// Copies remembers the connections to one server whose batches have not been answered. A server goes on with a statement
// after its client has given up, so a repetition would only queue behind it. The zero value is ready for use.
type Copies struct {
	mu   sync.Mutex
	list []Copy
}

// Copy is one such connection.
type Copy struct {
	// Key is equal for batches that do the same.
	Key        string
	Connection uint64
	// Boot is when the server started, in seconds. A restarted server uses the IDs again.
	Boot int64
	// SeenAt is when the batch was sent, or was last seen to run.
	SeenAt time.Duration
}

// Add notes a copy, and forgets those that nobody has asked about for a long time.
func (c *Copies) Add(added Copy) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = append(slices.DeleteFunc(c.list, func(old Copy) bool { return added.SeenAt-old.SeenAt > Long }), added)
}

// Remove forgets the copy on a connection.
func (c *Copies) Remove(connection uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.list = slices.DeleteFunc(c.list, func(old Copy) bool { return old.Connection == connection })
}

// Of returns the connections that may still be executing a batch on a server that started at boot, to within a second.
func (c *Copies) Of(key string, boot int64) (connections []uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, old := range c.list {
		if old.Key == key && max(old.Boot-boot, boot-old.Boot) <= 1 {
			connections = append(connections, old.Connection)
		}
	}
	return connections
}
