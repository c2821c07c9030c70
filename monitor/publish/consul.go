package publish

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/consul/api"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// ConsulConfig says how to reach Consul.
type ConsulConfig struct {
	// Address is the URL of an agent. Token is an ACL token, "" for none. CA is a PEM
	// file with authorities, "" for those of the system.
	Address, Token, CA string
	// Prefix is put before the names of clusters.
	Prefix string
	// TTL is the time to live of sessions. Consul lets entries that are not kept up
	// stand for up to twice as long.
	TTL time.Duration
	// OrchestratorPrefix, such as "mysql/master", has the primary written under orchestrator's keys too; "" for not.
	OrchestratorPrefix string
}

func (c ConsulConfig) client() (*api.Client, endpoints, error) {
	redact.Register(c.Token)
	cfg := api.DefaultNonPooledConfig()
	cfg.Address, cfg.Token = c.Address, c.Token
	if c.CA != "" {
		roots, err := textfile.CertPool(c.CA)
		if err == nil {
			cfg.TLSConfig.CAFile, cfg.TLSConfig.CAPath = "", "" // c.CA overrides the environment
			cfg.Transport.TLSClientConfig, err = api.SetupTLSConfig(&cfg.TLSConfig)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("consul: %w", err)
		}
		cfg.Transport.TLSClientConfig.RootCAs = roots
	}
	client, err := api.NewClient(cfg)
	if err != nil {
		return nil, nil, fmt.Errorf("consul: %w", err)
	}
	// NewClient has completed cfg from the address and the environment.
	verified := verifiedEndpoint(cfg.Scheme+"://"+cfg.Address, cfg.Transport.TLSClientConfig, cfg.Transport.Proxy)
	cfg.Transport.DialContext = verified.through(cfg.Transport.DialContext)
	return client, verified, nil
}

// consul is the key-value store of Consul. Entries hang on sessions, one a cluster.
type consul struct {
	endpoints
	client *api.Client
	prefix string
	ttl    time.Duration
	master orchestratorKeys

	mu       sync.Mutex
	sessions map[string]string
}

// NewConsul returns the key-value store of Consul. It does not connect yet.
func NewConsul(c ConsulConfig) (Store, error) {
	client, verified, err := c.client()
	if err != nil {
		return nil, err
	}
	return &consul{endpoints: verified, client: client, prefix: c.Prefix, ttl: c.TTL, sessions: map[string]string{},
		master: orchestratorKeys{prefix: c.OrchestratorPrefix}}, nil
}

// Name implements Store.
func (*consul) Name() string { return "consul" }

// TTL implements Store.
func (s *consul) TTL() time.Duration { return s.ttl }

func (s *consul) key(cluster, name string) string { return s.prefix + "/" + cluster + "/" + name }

// Get implements Store.
func (s *consul) Get(ctx context.Context, cluster string) (entry []byte, epoch string, version uint64, err error) {
	opts := (&api.QueryOptions{RequireConsistent: true}).WithContext(ctx)
	pairs, _, err := s.client.KV().List(s.key(cluster, ""), opts)
	if err != nil {
		return nil, "", 0, err
	}
	for _, p := range pairs {
		switch p.Key {
		case s.key(cluster, "primary"):
			entry = p.Value
		case s.key(cluster, "epoch"):
			epoch, version = string(p.Value), p.ModifyIndex
		}
	}
	return entry, epoch, version, nil
}

// session returns the session of a cluster, and makes one if there is none.
func (s *consul) session(ctx context.Context, cluster string) (string, error) {
	s.mu.Lock()
	id := s.sessions[cluster]
	s.mu.Unlock()
	if id != "" {
		return id, nil
	}
	// The keys are not locks: whoever comes next need not wait.
	id, _, err := s.client.Session().CreateNoChecks(&api.SessionEntry{Name: "lockstep " + cluster, TTL: s.ttl.String(),
		Behavior: api.SessionBehaviorDelete, LockDelay: time.Millisecond}, (&api.WriteOptions{}).WithContext(ctx))
	if err != nil {
		return "", fmt.Errorf("session: %w", err)
	}
	s.setSession(cluster, id)
	return id, nil
}

func (s *consul) setSession(cluster, id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sessions[cluster] = id
}

// Put implements Store.
func (s *consul) Put(ctx context.Context, cluster string, v Values, version uint64) (uint64, error) {
	session, err := s.session(ctx, cluster)
	if err != nil {
		return 0, err
	}
	ops := api.TxnOps{{KV: &api.KVTxnOp{Verb: api.KVCAS, Key: s.key(cluster, "epoch"), Value: []byte(v.Epoch), Index: version}}}
	for name, value := range map[string][]byte{"primary": v.Entry, "address": []byte(v.Address)} {
		// What another session holds cannot be taken from it, but deleted.
		ops = append(ops, &api.TxnOp{KV: &api.KVTxnOp{Verb: api.KVDelete, Key: s.key(cluster, name)}},
			&api.TxnOp{KV: &api.KVTxnOp{Verb: api.KVLock, Key: s.key(cluster, name), Value: value, Session: session}})
	}
	for _, p := range s.master.pairs(ctx, cluster, v.Address) {
		ops = append(ops, &api.TxnOp{KV: &api.KVTxnOp{Verb: api.KVSet, Key: p.key, Value: []byte(p.value)}})
	}
	resp, err := txn(ctx, s.client, ops)
	switch {
	case err != nil && strings.Contains(err.Error(), "session"):
		s.setSession(cluster, "") // it has ended: the next write makes another
		return 0, err
	case err != nil || resp == nil:
		return 0, err
	}
	s.master.commit(cluster)
	for _, r := range resp.Results {
		if r.KV != nil && r.KV.Key == s.key(cluster, "epoch") {
			return r.KV.ModifyIndex, nil
		}
	}
	return 0, errors.New("the response from Consul does not confirm the write")
}

// txn runs a transaction whose first operation is the condition; it returns nil if
// that is not met.
func txn(ctx context.Context, client *api.Client, ops api.TxnOps) (*api.TxnResponse, error) {
	ok, resp, _, err := client.Txn().Txn(ops, (&api.QueryOptions{}).WithContext(ctx))
	if err != nil || ok {
		return resp, err
	}
	for _, e := range resp.Errors {
		if e.OpIndex != 0 {
			return nil, errors.New(e.What) // no permission for the address, say
		}
	}
	return nil, nil //nolint:nilnil // the condition is not met
}

// Keep implements Store.
func (s *consul) Keep(ctx context.Context, cluster string) (bool, error) {
	s.mu.Lock()
	id := s.sessions[cluster]
	s.mu.Unlock()
	if id == "" {
		return false, nil
	}
	entry, _, err := s.client.Session().Renew(id, (&api.WriteOptions{}).WithContext(ctx))
	if err == nil && entry == nil {
		s.setSession(cluster, "")
	}
	return entry != nil && !s.master.outdated(ctx, cluster), err
}

// Withdraw implements Store.
func (s *consul) Withdraw(ctx context.Context, cluster string, version uint64) (bool, error) {
	resp, err := txn(ctx, s.client, api.TxnOps{
		{KV: &api.KVTxnOp{Verb: api.KVCheckIndex, Key: s.key(cluster, "epoch"), Index: version}},
		{KV: &api.KVTxnOp{Verb: api.KVDelete, Key: s.key(cluster, "primary")}},
		{KV: &api.KVTxnOp{Verb: api.KVDelete, Key: s.key(cluster, "address")}},
	})
	return resp != nil, err
}
