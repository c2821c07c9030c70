package publish

import (
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/lockstep-ha/lockstep/internal/base/replica"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
)

// listing is where an entry leads, and under which tag.
type listing struct {
	tag, address string
	port         int
}

// leads reports whether two listings lead to the same place.
func (l listing) leads(o listing) bool { return l.address == o.address && l.port == o.port }

// listingOf is the listing of a server at host:port; a socket is of no use to others.
func listingOf(tag, address string) (listing, error) {
	host, port, err := net.SplitHostPort(address)
	n, bad := strconv.Atoi(port)
	if err != nil || bad != nil || host == "" {
		return listing{}, fmt.Errorf("a server has no address that Consul could publish: %s", address)
	}
	return listing{tag, host, n}, nil
}

// listings are the entries that a view asks for, by server. A server whose address is
// of no use is left out, and the error names it.
func listings(v view.View) (map[string]listing, error) {
	out := map[string]listing{}
	var problems []error
	add := func(tag, server, address string) {
		l, err := listingOf(tag, address)
		if err != nil {
			problems = append(problems, err)
			return
		}
		out[server] = l
	}
	for _, s := range v.Servers {
		if (v.Primary == nil || s.Name != v.Primary.Name) && problemsOf(v, s).Healthy() {
			add(TagReplica, s.Name, s.Address)
		}
	}
	if v.Primary != nil {
		add(TagPrimary, v.Primary.Name, v.Primary.Address)
	}
	return out, errors.Join(problems...)
}

func problemsOf(v view.View, s view.ServerView) replica.Problems {
	return replica.Check(s.State, s.ProbeAgeMS, v.Monitor.Timing.LeaseMS).ForReaders(s.LastResort)
}

// primaryOf is the listing of the primary, and the zero one if there is none.
func primaryOf(want map[string]listing) listing {
	for _, l := range want {
		if l.tag == TagPrimary {
			return l
		}
	}
	return listing{}
}
