// Package discover finds the servers of a cluster from any one of them, and recommends a configuration.
package discover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/topology"
)

// Reader inspects the server at host:port.
type Reader func(ctx context.Context, address string) (inspect.Server, error)

// Cluster is what was found.
type Cluster struct {
	// Servers that replicate from each other are ordered by server ID, so that the starting point does not matter.
	Servers     []inspect.Server
	Unreachable []Unreachable
	Notes       []string
}

// Unreachable is a server that another server names but that could not be inspected.
type Unreachable struct {
	// ServerID is zero, and Address empty, if unknown.
	ServerID uint64
	Address  string
	// Relation is "a replica of HOST:PORT" or "the source of HOST:PORT".
	Relation string
	Err      error
}

type walk struct {
	Cluster
	read Reader
	// failed saves waiting twice for the same address.
	failed map[string]error
}

// Find follows replication up and down from one server. It fails only if that server cannot be read.
func Find(ctx context.Context, from string, read Reader) (Cluster, error) {
	return find(ctx, from, read, false)
}

// FindAll is Find from each address in turn, for servers that do not all replicate yet.
func FindAll(ctx context.Context, addresses []string, read Reader) (all Cluster, err error) {
	for _, address := range addresses {
		found, err := Find(ctx, address, read)
		if err != nil {
			return Cluster{}, err
		}
		all.preferGiven(found, address)
		// New servers can agree in their ID and host name, so only their addresses tell them apart.
		fresh := slices.DeleteFunc(slices.Clone(found.Servers), func(s inspect.Server) bool {
			return slices.ContainsFunc(all.Servers, func(o inspect.Server) bool {
				return o.Address == s.Address || !unconnected(s) && o.ServerID == s.ServerID && o.Instance == s.Instance
			})
		})
		if len(fresh) > 0 {
			all.Servers, all.Notes = append(all.Servers, fresh...), append(all.Notes, found.Notes...)
			all.Unreachable = append(all.Unreachable, found.Unreachable...)
		}
	}
	all.Unreachable = slices.DeleteFunc(all.Unreachable, func(u Unreachable) bool {
		s := all.byID(u.ServerID)
		return s != nil && !unconnected(*s)
	})
	return all, nil
}

// preferGiven gives a server that replication has led to before the address at which it was found now. A cluster that
// was set up from a list of addresses thus keeps them when it replicates.
func (c *Cluster) preferGiven(found Cluster, address string) {
	for _, s := range found.Servers {
		host, _, _ := net.SplitHostPort(s.Address)
		given := address == s.Address || address == host
		known := c.byID(s.ServerID)
		same := !unconnected(s) && known != nil && known.Instance == s.Instance
		if given && same && !isLoopback(s.Address) {
			known.Address, known.PrivateAddress = s.Address, s.PrivateAddress
		}
	}
}

// unconnected reports whether a server is known to have neither a source nor replicas.
func unconnected(s inspect.Server) bool {
	return len(s.Replication)+len(s.Replicas) == 0 && !s.ReplicasHidden
}

// FindStandby is Find without the source of the first server, which must be a read-only replica.
func FindStandby(ctx context.Context, from string, read Reader) (Cluster, error) {
	return find(ctx, from, read, true)
}

func find(ctx context.Context, from string, read Reader, standby bool) (Cluster, error) {
	first, err := read(ctx, from)
	if err != nil {
		return Cluster{}, fmt.Errorf("cannot inspect %s: %w; %s", from, err, inspect.Remedy(err))
	}
	if standby && (first.Writable() || !slices.ContainsFunc(first.Replication, func(r topology.Replication) bool { return r.Name == "" })) {
		return Cluster{}, fmt.Errorf("%s is not a read-only replica; name the standby's server that replicates from the other cluster "+
			"over its default channel, and run SET GLOBAL read_only=1 there", from)
	}
	w := walk{Cluster: Cluster{Servers: []inspect.Server{first}}, read: read, failed: map[string]error{}}
	for i := 0; i < len(w.Servers); i++ {
		if !standby {
			w.up(ctx, w.Servers[i])
		}
		w.down(ctx, w.Servers[i])
	}
	w.Unreachable = slices.DeleteFunc(w.Unreachable, func(u Unreachable) bool { return w.byID(u.ServerID) != nil })
	w.notePrivateAddresses()
	slices.SortStableFunc(w.Servers, func(a, b inspect.Server) int { return cmp.Compare(a.ServerID, b.ServerID) })
	return w.Cluster, ctx.Err()
}

func (w *walk) up(ctx context.Context, s inspect.Server) {
	for _, r := range s.Replication {
		if len(s.Replication) > 1 { // following them all would merge separate clusters
			if w.byID(r.SourceServerID) == nil {
				w.Notes = append(w.Notes, fmt.Sprintf("%s has several sources, so %s was not followed. "+
					"If that is the cluster you mean, give it to --from.", s.Address, r.Address()))
			}
			continue
		}
		id := r.SourceServerID
		if r.IO != "Yes" {
			id = 0 // it may be that of an earlier source
		}
		w.visit(ctx, id, "the source of "+s.Address, []string{seenFrom(s, r.Host, strconv.Itoa(r.Port))})
	}
}

func (w *walk) down(ctx context.Context, s inspect.Server) {
	if s.ReplicasHidden {
		w.Notes = append(w.Notes, fmt.Sprintf("The account may not list the replicas of %s, so servers may be missing. "+
			"Run init again with an administrator's account.", s.Address))
	}
	for _, r := range s.Replicas {
		var addresses []string
		for _, host := range append([]string{r.Host}, s.ReaderHosts...) { // report_host is often unset or wrong
			if address := seenFrom(s, host, r.Port); host != "" && !slices.Contains(addresses, address) {
				addresses = append(addresses, address)
			}
		}
		w.visit(ctx, r.ServerID, "a replica of "+s.Address, addresses)
	}
}

// visit looks for the server with an ID (zero for any) at each address in turn.
func (w *walk) visit(ctx context.Context, id uint64, relation string, addresses []string) {
	if known := w.byID(id); known != nil && !isLoopback(known.Address) {
		return
	}
	missing := Unreachable{ServerID: id, Relation: relation, Err: errors.New("its address is unknown; set report_host on it")}
	for _, address := range addresses {
		s, err := w.at(ctx, address)
		if err == nil && (id == 0 || s.ServerID == id) {
			w.add(s)
			return
		}
		claimed := slices.ContainsFunc(w.Unreachable, func(u Unreachable) bool { return u.Address == address && u.ServerID != id })
		if err != nil && missing.Address == "" && !claimed {
			missing.Address, missing.Err = address, fmt.Errorf("%w; %s", err, inspect.Remedy(err))
		}
	}
	if !slices.ContainsFunc(w.Unreachable, func(u Unreachable) bool { return u.ServerID == id && u.Address == missing.Address }) {
		w.Unreachable = append(w.Unreachable, missing)
	}
}

func (w *walk) at(ctx context.Context, address string) (inspect.Server, error) {
	if i := slices.IndexFunc(w.Servers, func(s inspect.Server) bool { return s.Address == address }); i >= 0 {
		return w.Servers[i], nil
	}
	if err := w.failed[address]; err != nil {
		return inspect.Server{}, err
	}
	s, err := w.read(ctx, address)
	w.failed[address] = err
	return s, err
}

func (w *walk) add(s inspect.Server) {
	switch known := w.byID(s.ServerID); {
	case known == nil || known.Instance != s.Instance:
		if !slices.ContainsFunc(w.Servers, func(o inspect.Server) bool { return o.Address == s.Address }) {
			w.Servers = append(w.Servers, s)
		}
	case isLoopback(known.Address): // --from 127.0.0.1 is of no use to other hosts
		known.Address = s.Address
	}
}

// notePrivateAddresses keeps replication on the network that it uses today.
func (w *walk) notePrivateAddresses() {
	for _, s := range w.Servers {
		for _, r := range s.Replication {
			source := w.byID(r.SourceServerID)
			if source != nil && r.IO == "Yes" && !topology.Loopback(r.Host) && r.Address() != source.Address {
				source.PrivateAddress = r.Address()
			}
		}
	}
}

func (c *Cluster) byID(id uint64) *inspect.Server {
	if i := slices.IndexFunc(c.Servers, func(s inspect.Server) bool { return s.ServerID == id }); i >= 0 {
		return &c.Servers[i]
	}
	return nil
}

// seenFrom translates an address that a server reports: its "localhost" is not ours.
func seenFrom(s inspect.Server, host, port string) string {
	if own, _, _ := net.SplitHostPort(s.Address); host == "localhost" || topology.Loopback(host) && !topology.Loopback(own) {
		host = own
	}
	return net.JoinHostPort(host, port)
}

func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return topology.Loopback(host)
}
