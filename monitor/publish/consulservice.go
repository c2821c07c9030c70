package publish

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/consul/api"
)

// Tags of the entries of a service.
const (
	TagPrimary = "primary"
	TagReplica = "replica"
)

// Meta data of the entries of a service.
const (
	metaCluster  = "lockstep-cluster"
	metaServer   = "lockstep-server"
	metaMonitor  = "lockstep-monitor"
	metaInstance = "lockstep-instance"
)

// forgotten is how long an agent keeps an entry that is critical; Consul takes no less.
const forgotten = "1m"

// ConsulService are services in the catalog of Consul, one for the servers of each
// cluster. Entries belong to the agent that they are registered with, each with a check that
// becomes critical when it has not been passed for the TTL; DNS then leaves them out.
//
// An agent puts back what is removed from the catalog behind its back, so the entries
// themselves cannot be fenced. The key PREFIX/CLUSTER/service says whose turn it is.
type ConsulService struct {
	verified endpoints
	client   *api.Client
	name     func(cluster string) string
	prefix   string
	ttl      time.Duration
}

// NewConsulService returns services of which name says how they are called. It does not
// connect yet.
func NewConsulService(c ConsulConfig, name func(cluster string) string) (*ConsulService, error) {
	client, verified, err := c.client()
	if err != nil {
		return nil, err
	}
	return &ConsulService{verified: verified, client: client, name: name, prefix: c.Prefix, ttl: c.TTL}, nil
}

// turn says which run of which monitor may register servers: the value of the key
// PREFIX/CLUSTER/service, which stays.
type turn struct {
	// Epoch grows with every run of a monitor that takes over.
	Epoch    uint64    `json:"epoch"`
	Monitor  string    `json:"monitor"`
	Instance string    `json:"instance"`
	Time     time.Time `json:"time"`
}

// registered is an entry that Consul has.
type registered struct {
	listing
	id, node, server, instance string
	// up is false while its own check is critical. What the node's says is left out: an
	// agent that is back shows what it had, until it has told its checks.
	up bool
}

func taggedListing(s *api.AgentService) listing {
	l := listing{address: s.Address, port: s.Port}
	for _, tag := range []string{TagReplica, TagPrimary} {
		if slices.Contains(s.Tags, tag) {
			l.tag = tag
		}
	}
	return l
}

func (c *ConsulService) key(cluster string) string { return c.prefix + "/" + cluster + "/service" }

// now returns whose turn it is, and the version of that; 0 for nobody's so far.
func (c *ConsulService) now(ctx context.Context, cluster string) (t turn, version uint64, err error) {
	pair, _, err := c.client.KV().Get(c.key(cluster), (&api.QueryOptions{RequireConsistent: true}).WithContext(ctx))
	if err != nil || pair == nil {
		return turn{}, 0, err
	}
	_ = json.Unmarshal(pair.Value, &t) // what cannot be read is nobody's
	return t, pair.ModifyIndex, nil
}

// take writes whose turn it is if the version is still that one, and returns the next;
// that is 0 if it was not.
func (c *ConsulService) take(ctx context.Context, cluster string, t turn, version uint64) (next uint64, err error) {
	raw, err := json.Marshal(t)
	if err != nil {
		return 0, err
	}
	resp, err := txn(ctx, c.client, api.TxnOps{{KV: &api.KVTxnOp{Verb: api.KVCAS, Key: c.key(cluster), Value: raw, Index: version}}})
	if err != nil || resp == nil {
		return 0, err
	}
	for _, r := range resp.Results {
		if r.KV != nil {
			return r.KV.ModifyIndex, nil
		}
	}
	return 0, errors.New("the response from Consul does not confirm the write")
}

// catalog returns the entries of the cluster in the whole datacenter, and the others
// of the service that carry one of the two tags.
func (c *ConsulService) catalog(ctx context.Context, cluster string) (own, strange []registered, err error) {
	found, _, err := c.client.Health().Service(c.name(cluster), "", false, (&api.QueryOptions{RequireConsistent: true}).WithContext(ctx))
	if err != nil {
		return nil, nil, err
	}
	for _, e := range found {
		r := registered{taggedListing(e.Service), e.Service.ID, e.Node.Node, e.Service.Meta[metaServer], e.Service.Meta[metaInstance], true}
		for _, check := range e.Checks {
			r.up = r.up && (check.ServiceID == "" || check.Status != api.HealthCritical)
		}
		switch {
		case e.Service.Meta[metaCluster] == cluster:
			own = append(own, r)
		case r.tag != "":
			strange = append(strange, r)
		}
	}
	return own, strange, nil
}

// local returns the entries of the cluster that the agent has, by id.
func (c *ConsulService) local(ctx context.Context, cluster string) (map[string]registered, error) {
	found, err := c.client.Agent().ServicesWithFilterOpts("Service == "+strconv.Quote(c.name(cluster)), (&api.QueryOptions{}).WithContext(ctx))
	if err != nil {
		return nil, err
	}
	out := map[string]registered{}
	for id, s := range found {
		if s.Meta[metaCluster] == cluster {
			out[id] = registered{listing: taggedListing(s), id: id, server: s.Meta[metaServer], instance: s.Meta[metaInstance]}
		}
	}
	return out, nil
}

// register makes the agent have an entry.
func (c *ConsulService) register(ctx context.Context, cluster, id string, l listing, meta map[string]string) error {
	s := &api.AgentServiceRegistration{ID: id, Name: c.name(cluster), Tags: []string{l.tag}, Address: l.address, Port: l.port, Meta: meta,
		Check: &api.AgentServiceCheck{CheckID: id, Name: "maintained by the primary monitor", TTL: c.ttl.String(), Status: api.HealthPassing,
			DeregisterCriticalServiceAfter: forgotten}}
	return c.client.Agent().ServiceRegisterOpts(s, api.ServiceRegisterOpts{ReplaceExistingChecks: true}.WithContext(ctx))
}

// pass keeps up an entry of the agent for another TTL.
func (c *ConsulService) pass(ctx context.Context, id string) error {
	return c.client.Agent().UpdateTTLOpts(id, "", api.HealthPassing, (&api.QueryOptions{}).WithContext(ctx))
}

// deregister removes an entry from the agent, if it has it.
func (c *ConsulService) deregister(ctx context.Context, id string) error {
	err := c.client.Agent().ServiceDeregisterOpts(id, (&api.QueryOptions{}).WithContext(ctx))
	var status api.StatusError
	// Consul 1.8 has no code of its own for that.
	if errors.As(err, &status) && (status.Code == http.StatusNotFound || strings.HasPrefix(status.Body, "Unknown service")) {
		return nil
	}
	return err
}

// expel removes an entry of another agent from the catalog if the version of whose turn
// it is is still that one. That agent puts it back when it compares what it has with the
// catalog, in a minute or more.
func (c *ConsulService) expel(ctx context.Context, cluster string, r registered, version uint64) error {
	resp, err := txn(ctx, c.client, api.TxnOps{
		{KV: &api.KVTxnOp{Verb: api.KVCheckIndex, Key: c.key(cluster), Index: version}},
		{Service: &api.ServiceTxnOp{Verb: api.ServiceDelete, Node: r.node, Service: api.AgentService{ID: r.id, Service: c.name(cluster)}}},
	})
	if err == nil && resp == nil {
		err = errConflict
	}
	return err
}
