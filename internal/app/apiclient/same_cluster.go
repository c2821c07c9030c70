package apiclient

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/monitor"
)

// ErrOtherCluster marks a daemon's cluster that is not the one of --config. No command has been sent.
var ErrOtherCluster = fmt.Errorf("another cluster: %w", cmderr.ErrRefused)

// admit refuses a view of a cluster that the file of --config does not describe.
func (c *Client) admit(v monitor.View) error {
	if c.only == nil {
		return nil
	}
	why := difference(c.only, v)
	if why == "" {
		return nil
	}
	return cmderr.Mark(ErrOtherCluster, fmt.Sprintf("lockstepd at %s monitors another cluster than %s describes: %s. "+
		"Name the right daemon with --server, or leave out --config", c.base, c.only.Path, why))
}

// admitted returns the views that admit accepts, or its error if it accepts none.
func (c *Client) admitted(views []monitor.View) ([]monitor.View, error) {
	own := slices.DeleteFunc(slices.Clone(views), func(v monitor.View) bool { return c.admit(v) != nil })
	if len(own) == 0 && len(views) > 0 {
		return nil, c.admit(views[0])
	}
	return own, nil
}

// verify comes before each request whose answer has no view to admit.
func (c *Client) verify(ctx context.Context, cluster string) error {
	if c.only == nil {
		return nil
	}
	_, err := c.cluster(ctx, cluster)
	return err
}

// difference says why a view is of none of a file's clusters; "" if it is of one. Most clusters are named main, a copied file
// keeps its cluster_id, and an address such as db1:3306 can exist in several networks, so all three are compared.
func difference(f *config.File, v monitor.View) string {
	i := slices.IndexFunc(f.Clusters, func(c config.Cluster) bool { return c.Name == v.Cluster })
	if i < 0 {
		return "the file has no cluster " + v.Cluster
	}
	c := f.Clusters[i]
	if c.ID != "" && v.ClusterID != "" && c.ID != v.ClusterID {
		return "its cluster_id is " + v.ClusterID + ", and the file's is " + c.ID
	}
	seen := memberAddresses(v)
	for _, s := range c.Servers { // one is enough: the file does not follow server add and server remove
		if seen[strings.ToLower(s.Address)] || seen[strings.ToLower(s.PrivateAddress)] {
			return ""
		}
	}
	return "they have no server address in common"
}

// memberAddresses are those at which the monitor and the replicas reach the members, in lower case.
func memberAddresses(v monitor.View) map[string]bool {
	seen := map[string]bool{}
	for _, s := range v.Servers {
		seen[strings.ToLower(s.Address)] = true
		if s.Source != "" && len(s.Replication) == 1 { // any other channel may lead out of the cluster
			seen[strings.ToLower(s.Replication[0].Source)] = true
		}
	}
	delete(seen, "")
	return seen
}
