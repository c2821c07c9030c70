package publish

import (
	"context"
	"net/netip"
	"slices"
	"strconv"
	"sync"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// masterEntry is a primary as orchestrator publishes it. The zero value stands for none.
type masterEntry struct{ address, hostname, port, ipv4, ipv6 string }

type keyValue struct{ key, value string }

// orchestratorKeys computes orchestrator's keys for a store, which writes them in the transaction of its own
// entry. Like orchestrator's they never expire, and keep the last primary while there is none.
type orchestratorKeys struct {
	// prefix is "" if the keys are not wanted.
	prefix string

	mu       sync.Mutex
	clusters map[string]*masterState
}

// masterState is what a store knows about the keys of one cluster.
type masterState struct {
	mu    sync.Mutex
	names *dialer.Resolver
	// resolved is the newest entry, written the one in the store.
	resolved, written masterEntry
}

// lock returns the locked state of a cluster; a slow lookup delays no other cluster.
func (o *orchestratorKeys) lock(cluster string) *masterState {
	o.mu.Lock()
	if o.clusters == nil {
		o.clusters = map[string]*masterState{}
	}
	if o.clusters[cluster] == nil {
		o.clusters[cluster] = &masterState{}
	}
	s := o.clusters[cluster]
	o.mu.Unlock()
	s.mu.Lock()
	return s
}

// pairs returns the keys for the primary at address, the parent first. Call commit once they are written.
func (o *orchestratorKeys) pairs(ctx context.Context, cluster, address string) []keyValue {
	if o.prefix == "" {
		return nil
	}
	s := o.lock(cluster)
	defer s.mu.Unlock()
	s.resolve(ctx, address)
	e, key := s.resolved, o.prefix+"/"+cluster
	if e == (masterEntry{}) {
		return nil
	}
	return []keyValue{{key, e.address}, {key + "/hostname", e.hostname}, {key + "/port", e.port}, {key + "/ipv4", e.ipv4}, {key + "/ipv6", e.ipv6}}
}

func (o *orchestratorKeys) commit(cluster string) {
	s := o.lock(cluster)
	defer s.mu.Unlock()
	s.written = s.resolved
}

// outdated reports whether the primary's name resolves to other addresses than were written.
func (o *orchestratorKeys) outdated(ctx context.Context, cluster string) bool {
	s := o.lock(cluster)
	defer s.mu.Unlock()
	s.resolve(ctx, s.written.address)
	return s.resolved != s.written
}

// resolve keeps the IP addresses of the same primary if the lookup fails, and never those of another.
func (s *masterState) resolve(ctx context.Context, address string) {
	b, err := backendOf(address)
	if err != nil { // no primary, or a socket
		s.resolved = masterEntry{}
		return
	}
	e := &s.resolved
	if e.address != address {
		*e = masterEntry{address: address, hostname: b.Host, port: strconv.Itoa(b.Port)}
	}
	if ips, err := lookUpHost(ctx, s.names, b.Host); err == nil {
		e.ipv4, e.ipv6 = pickIP(ips, e.ipv4, netip.Addr.Is4), pickIP(ips, e.ipv6, netip.Addr.Is6)
	}
}

// pickIP prefers the current address, so that round-robin DNS does not change the key.
func pickIP(ips []string, current string, family func(netip.Addr) bool) string {
	if slices.Contains(ips, current) {
		return current
	}
	for _, ip := range ips {
		if a, err := netip.ParseAddr(ip); err == nil && family(a) {
			return ip
		}
	}
	return ""
}
