package publish

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

// EtcdConfig says how to reach etcd.
type EtcdConfig struct {
	Endpoints      []string
	User, Password string
	// TLS is nil for connections in the clear.
	TLS *tls.Config
	// Prefix is put before the names of clusters.
	Prefix string
	// TTL is how long entries stand that are not kept up, in whole seconds.
	TTL time.Duration
}

// verified is empty unless all endpoints qualify: the client has one dialer, and takes its encryption from the first.
func (c EtcdConfig) verified() (all endpoints) {
	for _, address := range c.Endpoints {
		one := verifiedEndpoint(address, c.TLS, http.ProxyFromEnvironment)
		if len(one) == 0 {
			return nil
		}
		all = append(all, one...)
	}
	return all
}

// etcd is a store in etcd, by its API of version 3. Entries hang on leases, one a
// cluster.
type etcd struct {
	endpoints
	config EtcdConfig

	mu     sync.Mutex
	client *clientv3.Client // nil for none
	leases map[string]clientv3.LeaseID
}

// NewEtcd returns a store in etcd. It connects when it is needed; close ends that.
func NewEtcd(c EtcdConfig) (store Store, closeStore func() error) {
	redact.Register(c.Password)
	s := &etcd{endpoints: c.verified(), config: c, leases: map[string]clientv3.LeaseID{}}
	return s, func() error { return s.drop(nil) }
}

// do runs requests with a client. One that has logged in is given up when they fail:
// etcd 3.4 does not let it log in again once it has forgotten it, as it does after five
// minutes without a request.
func (s *etcd) do(requests func(*clientv3.Client) error) error {
	c, err := s.connected()
	if err != nil {
		return err
	}
	if err = requests(c); err != nil && s.config.User != "" {
		_ = s.drop(c) // nothing is left to end that matters
	}
	return err
}

// connected returns the client, and makes one if there is none, which takes an answer of
// etcd where there is a user.
func (s *etcd) connected() (*clientv3.Client, error) {
	s.mu.Lock()
	c := s.client
	s.mu.Unlock()
	if c != nil {
		return c, nil
	}
	var options []grpc.DialOption
	if len(s.endpoints) > 0 {
		options = append(options, grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			return s.through(nil)(ctx, "tcp", address)
		}))
	}
	c, err := clientv3.New(clientv3.Config{Endpoints: s.config.Endpoints, Username: s.config.User, Password: s.config.Password, TLS: s.config.TLS,
		DialTimeout: storeTime, DialKeepAliveTime: recheck, DialKeepAliveTimeout: storeTime, Logger: zap.NewNop(), DialOptions: options})
	if err != nil {
		return nil, fmt.Errorf("log in to etcd: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil { // another cluster was faster
		return s.client, c.Close()
	}
	s.client = c
	return c, nil
}

// drop gives up the client; nil stands for the one in use.
func (s *etcd) drop(c *clientv3.Client) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client == nil || c != nil && c != s.client {
		return nil
	}
	c, s.client = s.client, nil
	return c.Close()
}

// Name implements Store.
func (*etcd) Name() string { return "etcd" }

// TTL implements Store.
func (s *etcd) TTL() time.Duration { return s.config.TTL }

func (s *etcd) key(cluster, name string) string { return s.config.Prefix + "/" + cluster + "/" + name }

// Get implements Store.
func (s *etcd) Get(ctx context.Context, cluster string) (entry []byte, epoch string, version uint64, err error) {
	var resp *clientv3.TxnResponse
	err = s.do(func(c *clientv3.Client) (err error) {
		resp, err = c.Txn(ctx).Then(clientv3.OpGet(s.key(cluster, "primary")), clientv3.OpGet(s.key(cluster, "epoch"))).Commit()
		return err
	})
	if err != nil {
		return nil, "", 0, err
	}
	if kvs := resp.Responses[0].GetResponseRange().Kvs; len(kvs) > 0 {
		entry = kvs[0].Value
	}
	if kvs := resp.Responses[1].GetResponseRange().Kvs; len(kvs) > 0 {
		epoch, version = string(kvs[0].Value), uint64(max(kvs[0].ModRevision, 0))
	}
	return entry, epoch, version, nil
}

// unchanged is true while the epoch has a version.
func (s *etcd) unchanged(cluster string, version uint64) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(s.key(cluster, "epoch")), "=", int64(version&(1<<63-1)))
}

// Put implements Store.
func (s *etcd) Put(ctx context.Context, cluster string, v Values, version uint64) (next uint64, err error) {
	err = s.do(func(c *clientv3.Client) error {
		lease, err := c.Grant(ctx, int64(s.config.TTL/time.Second))
		if err != nil {
			return err
		}
		resp, err := c.Txn(ctx).If(s.unchanged(cluster, version)).Then(
			clientv3.OpPut(s.key(cluster, "epoch"), v.Epoch),
			clientv3.OpPut(s.key(cluster, "primary"), string(v.Entry), clientv3.WithLease(lease.ID)),
			clientv3.OpPut(s.key(cluster, "address"), v.Address, clientv3.WithLease(lease.ID)),
		).Commit()
		if err != nil {
			return err
		}
		// Nothing hangs on this one any more; it ends by itself if that fails.
		unused := lease.ID
		if resp.Succeeded {
			unused = s.swap(cluster, lease.ID)
			next = uint64(max(resp.Header.Revision, 0))
		}
		if unused != 0 {
			_, _ = c.Revoke(ctx, unused)
		}
		return nil
	})
	return next, err
}

func (s *etcd) swap(cluster string, lease clientv3.LeaseID) (before clientv3.LeaseID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before = s.leases[cluster]
	s.leases[cluster] = lease
	return before
}

// Keep implements Store.
func (s *etcd) Keep(ctx context.Context, cluster string) (bool, error) {
	s.mu.Lock()
	lease := s.leases[cluster]
	s.mu.Unlock()
	kept := false
	err := s.do(func(c *clientv3.Client) error {
		_, err := c.KeepAliveOnce(ctx, lease)
		if errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return nil
		}
		kept = err == nil
		return err
	})
	return kept, err
}

// Withdraw implements Store.
func (s *etcd) Withdraw(ctx context.Context, cluster string, version uint64) (bool, error) {
	removed := false
	err := s.do(func(c *clientv3.Client) error {
		resp, err := c.Txn(ctx).If(s.unchanged(cluster, version)).
			Then(clientv3.OpDelete(s.key(cluster, "primary")), clientv3.OpDelete(s.key(cluster, "address"))).Commit()
		removed = err == nil && resp.Succeeded
		return err
	})
	return removed, err
}
