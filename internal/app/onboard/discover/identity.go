package discover

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

// Identify returns the cluster_id for the servers. If they have been set up with the name and the key of the options, and at
// these addresses, they keep that cluster_id and their names, to which the stored marks refer. All other servers get a new
// cluster_id, so a restored backup does not pass for its original even with a copy of the key.
func (c *Cluster) Identify(o Options) (string, error) {
	key, keyErr := o.key()
	owner := slices.IndexFunc(c.Servers, func(s inspect.Server) bool { return s.Records.Stamp.Covers(member(s)) })
	if owner < 0 {
		return NewID(), nil
	}
	stamp := c.Servers[owner].Records.Stamp
	id := members.NewIdentity(o.Name, stamp.ID, key.Reveal())
	earlier, err := c.setUpBy(id)
	if err != nil {
		return "", err
	}
	var obstacle string
	switch stranger := slices.IndexFunc(c.Servers, earlier.excludes); {
	case config.CheckValue("cluster_id", stamp.ID) != nil:
		obstacle = "that is no valid cluster_id"
	case stamp.Name != o.Name:
		obstacle = "--cluster gives another name"
	case keyErr != nil || !id.Stamped(stamp):
		obstacle = "--secrets does not name the directory with its key"
	case stranger >= 0:
		obstacle = c.Servers[stranger].Address + " is not the address of one of its members"
	default:
		c.resume(earlier)
		return stamp.ID, nil
	}
	c.Notes = append(c.Notes, fmt.Sprintf("%s belongs to %s, but %s. This configuration therefore has a new cluster_id, and prepare "+
		"will refuse it. To go on with that cluster, use the configuration of its monitors, or repeat init with its name, "+
		"--secrets directory and addresses.", c.Servers[owner].Address, stamp.Origin, obstacle))
	return NewID(), nil
}

// key returns the cluster_key, which is empty without a KeyFile. It fails if that file has yet to be created.
func (o Options) key() (config.Secret, error) {
	if o.KeyFile == "" {
		return "", nil
	}
	return config.ReadPassword(o.KeyFile)
}

func member(s inspect.Server) members.Member {
	return members.Member{Address: s.Address, PrivateAddress: s.PrivateAddress}
}

// earlierSetUp is what the servers have stored under one identity.
type earlierSetUp struct {
	id members.Identity
	// stamp has the addresses of all its stamps.
	stamp members.Stamp
	// list is its newest server list. The version is zero if the servers have never changed.
	list members.List
}

func (c *Cluster) setUpBy(id members.Identity) (earlierSetUp, error) {
	e, table := earlierSetUp{id: id, stamp: id.Stamp()}, members.Table{Identity: id}
	for _, s := range c.Servers {
		if !id.Stamped(s.Records.Stamp) {
			continue
		}
		found, err := table.Parse(s.Records.Members)
		if err != nil {
			return e, fmt.Errorf("cannot read the server list on %s: %w", s.Address, err)
		}
		for _, address := range found.Stamp.Addresses {
			e.stamp, _ = e.stamp.Extended(members.Member{Address: address})
		}
		if found.List.Value.Version > e.list.Version && !table.Forged(found) {
			e.list = found.List.Value
		}
	}
	return e, nil
}

// excludes reports whether a server is a copy, has been removed, or has another identity. A server without a stamp is none
// of those: it is new, or prepare has not reached it.
func (e earlierSetUp) excludes(s inspect.Server) bool {
	own := s.Records.Stamp
	if own.ID == "" {
		return false
	}
	m, listed := e.listed(s)
	removed := e.list.Version > 0 && (!listed || m.State == members.Leaving) // a stamp keeps the addresses of former members
	return !e.id.Stamped(own) || !e.stamp.Covers(member(s)) || removed
}

func (e earlierSetUp) listed(s inspect.Server) (members.Member, bool) {
	for _, m := range e.list.Servers {
		if e.id.Stamp(m).Covers(member(s)) {
			return m, true
		}
	}
	return members.Member{}, false
}

// position is the place of a server in the configuration with which the cluster was set up. New servers come last.
func (e earlierSetUp) position(s inspect.Server) int {
	own := e.id.Stamp(member(s))
	if i := slices.IndexFunc(e.stamp.Addresses, func(address string) bool { return slices.Contains(own.Addresses, address) }); i >= 0 {
		return i
	}
	return len(e.stamp.Addresses)
}

// resume gives the servers the order and the names that they have had, and notes the members that were not found.
func (c *Cluster) resume(e earlierSetUp) {
	slices.SortStableFunc(c.Servers, func(a, b inspect.Server) int { return cmp.Compare(e.position(a), e.position(b)) })
	claims, found := map[string]int{}, e.id.Stamp()
	for _, s := range c.Servers {
		claims[s.Records.Member]++
		found.Addresses = append(found.Addresses, e.id.Stamp(member(s)).Addresses...)
	}
	for i := range c.Servers {
		s := &c.Servers[i]
		m, _ := e.listed(*s)
		// Until a monitor has seen it, a copy has the name of its donor.
		if m.Name == "" && e.list.Version == 0 && claims[s.Records.Member] == 1 {
			m.Name = s.Records.Member
		}
		if config.CheckValue("name", m.Name) == nil {
			s.Name = m.Name
		}
	}
	if missing := e.missing(found); len(missing) > 0 {
		c.Notes = append(c.Notes, "The cluster was also set up with "+strings.Join(missing, ", ")+", which this configuration lacks. "+
			"Unless you have removed those servers or addresses, add them, with the names that they have had.")
	}
}

// missing returns the addresses of the members that are not among those found. Nobody logs in there, because a stamp is not signed.
func (e earlierSetUp) missing(found members.Stamp) (addresses []string) {
	expected := slices.Clone(e.list.Servers)
	if e.list.Version == 0 {
		for _, address := range e.stamp.Addresses {
			expected = append(expected, members.Member{Address: address})
		}
	}
	for _, m := range expected {
		if !found.Covers(m) {
			addresses = append(addresses, m.Address)
		}
	}
	return addresses
}
