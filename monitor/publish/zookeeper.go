package publish

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

// ZooKeeperConfig says how to reach ZooKeeper.
type ZooKeeperConfig struct {
	// Servers are host:port.
	Servers []string
	// User and Password log in by the scheme digest; "" for none. What is written may
	// then be changed by that user only, and read by all.
	User, Password string
	// Prefix is a path, put before the names of clusters.
	Prefix string
	// TTL is the session timeout that is asked for. A server has bounds for it: 2 and
	// 20 times its tickTime.
	TTL time.Duration
	// OrchestratorPrefix, such as "/mysql/master", has the primary written under orchestrator's keys too; "" for not.
	OrchestratorPrefix string
}

// zookeeper is a store in ZooKeeper. Entries are ephemeral nodes of one session, which
// the client keeps up.
type zookeeper struct {
	config ZooKeeperConfig
	acl    []zk.ACL
	master orchestratorKeys

	mu     sync.Mutex
	client *zkClient // nil for none
}

// NewZooKeeper returns a store in ZooKeeper. It connects when it is needed; close ends
// that, and leaves the entries to end by themselves.
func NewZooKeeper(c ZooKeeperConfig) (store Store, closeStore func() error) {
	redact.Register(c.Password)
	s := &zookeeper{config: c, acl: zk.WorldACL(zk.PermAll), master: orchestratorKeys{prefix: c.OrchestratorPrefix}}
	if c.User != "" {
		s.acl = append(zk.DigestACL(zk.PermAll, c.User, c.Password), zk.WorldACL(zk.PermRead)...)
	}
	return s, func() error { s.drop(nil); return nil }
}

// Name implements Store.
func (*zookeeper) Name() string { return "zookeeper" }

// TTL implements Store.
func (s *zookeeper) TTL() time.Duration { return s.config.TTL }

func (s *zookeeper) path(cluster, name string) string {
	return s.config.Prefix + "/" + cluster + "/" + name
}

// do runs requests with a client, and waits for them no longer than ctx. What has not
// been sent by then never is: the client is given up.
func (s *zookeeper) do(ctx context.Context, requests func(*zk.Conn) error) error {
	c, err := s.connected()
	if err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- c.explain(c.run(s.config, requests)) }()
	select {
	case err = <-done:
	case <-ctx.Done():
		s.drop(c)
		return fmt.Errorf("ZooKeeper does not answer: %w", ctx.Err())
	}
	if errors.Is(err, zk.ErrAuthFailed) || errors.Is(err, errLogin) {
		s.drop(c)
	}
	return err
}

// connected returns the client, and makes one if there is none.
func (s *zookeeper) connected() (*zkClient, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil {
		return s.client, nil
	}
	c, err := newZKClient(s.config)
	if err == nil {
		s.client = c
	}
	return c, err
}

// drop gives up the client; nil stands for the one in use.
func (s *zookeeper) drop(c *zkClient) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client == nil || c != nil && c != s.client {
		return
	}
	s.client.cut()
	s.client = nil
}

// Get implements Store.
func (s *zookeeper) Get(ctx context.Context, cluster string) (entry []byte, epoch string, version uint64, err error) {
	type result struct {
		entry, epoch []byte
		version      uint64
	}
	got := make(chan result, 1)
	err = s.do(ctx, func(c *zk.Conn) error {
		var r result
		// A server may lag behind the others. It may also know no such node yet.
		if _, err := c.Sync(s.path(cluster, "epoch")); err != nil && !errors.Is(err, zk.ErrNoNode) {
			return err
		}
		var stat *zk.Stat
		var err error
		if r.epoch, stat, err = c.Get(s.path(cluster, "epoch")); errors.Is(err, zk.ErrNoNode) {
			got <- result{}
			return nil
		} else if err != nil {
			return err
		}
		r.version = uint64(stat.Version) + 1 // the first one is 0
		if r.entry, _, err = c.Get(s.path(cluster, "primary")); err != nil && !errors.Is(err, zk.ErrNoNode) {
			return err
		}
		got <- r
		return nil
	})
	if err != nil {
		return nil, "", 0, err
	}
	r := <-got
	return r.entry, string(r.epoch), r.version, nil
}

// Put implements Store.
func (s *zookeeper) Put(ctx context.Context, cluster string, v Values, version uint64) (uint64, error) {
	master := s.master.pairs(ctx, cluster, v.Address)
	err := s.do(ctx, func(c *zk.Conn) error {
		if version == 0 {
			if err := s.makePath(c, s.config.Prefix+"/"+cluster); err != nil {
				return err
			}
		}
		ops, err := s.removal(c, cluster)
		if err != nil {
			return err
		}
		if version == 0 {
			ops = append([]any{&zk.CreateRequest{Path: s.path(cluster, "epoch"), Data: []byte(v.Epoch), Acl: s.acl}}, ops...)
		} else {
			ops = append([]any{&zk.SetDataRequest{Path: s.path(cluster, "epoch"), Data: []byte(v.Epoch), Version: int32(version - 1)}}, ops...)
		}
		for name, value := range map[string][]byte{"primary": v.Entry, "address": []byte(v.Address)} {
			ops = append(ops, &zk.CreateRequest{Path: s.path(cluster, name), Data: value, Acl: s.acl, Flags: zk.FlagEphemeral})
		}
		masterOps, err := s.masterWrites(c, master)
		if err != nil {
			return err
		}
		_, err = c.Multi(append(ops, masterOps...)...)
		return err
	})
	if changed(err) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	s.master.commit(cluster)
	return version + 1, nil
}

// masterWrites returns the requests that write orchestrator's keys as persistent nodes.
func (s *zookeeper) masterWrites(c *zk.Conn, pairs []keyValue) ([]any, error) {
	var ops []any
	for i, p := range pairs {
		exists, _, err := c.Exists(p.key)
		if err == nil && !exists && i == 0 {
			err = s.makePath(c, s.master.prefix)
		}
		switch {
		case err != nil:
			return nil, err
		case exists:
			ops = append(ops, &zk.SetDataRequest{Path: p.key, Data: []byte(p.value), Version: -1})
		default:
			ops = append(ops, &zk.CreateRequest{Path: p.key, Data: []byte(p.value), Acl: s.acl})
		}
	}
	return ops, nil
}

// changed reports whether a node was not as it had been read.
func changed(err error) bool {
	return errors.Is(err, zk.ErrBadVersion) || errors.Is(err, zk.ErrNodeExists) || errors.Is(err, zk.ErrNoNode)
}

// makePath creates a node and those above it.
func (s *zookeeper) makePath(c *zk.Conn, node string) error {
	path := ""
	for name := range strings.SplitSeq(strings.Trim(node, "/"), "/") {
		path += "/" + name
		// Not those of others' making: they may not let us.
		if _, err := c.Create(path, nil, 0, s.acl); err != nil && !errors.Is(err, zk.ErrNodeExists) {
			if there, _, _ := c.Exists(path); !there {
				return fmt.Errorf("create %s: %w", path, err)
			}
		}
	}
	return nil
}

// removal returns what removes the entry and the address that there are.
func (s *zookeeper) removal(c *zk.Conn, cluster string) ([]any, error) {
	names, _, err := c.Children(s.path(cluster, "")[:len(s.path(cluster, ""))-1])
	if err != nil {
		return nil, err
	}
	var ops []any
	for _, name := range names {
		if name == "primary" || name == "address" {
			ops = append(ops, &zk.DeleteRequest{Path: s.path(cluster, name), Version: -1})
		}
	}
	return ops, nil
}

// Keep implements Store. The client keeps up its session: what is asked is whether the
// entry is of that.
func (s *zookeeper) Keep(ctx context.Context, cluster string) (bool, error) {
	kept := make(chan bool, 1)
	err := s.do(ctx, func(c *zk.Conn) error {
		there, stat, err := c.Exists(s.path(cluster, "primary"))
		kept <- err == nil && there && stat.EphemeralOwner == c.SessionID()
		return err
	})
	return err == nil && <-kept && !s.master.outdated(ctx, cluster), err
}

// Withdraw implements Store.
func (s *zookeeper) Withdraw(ctx context.Context, cluster string, version uint64) (bool, error) {
	err := s.do(ctx, func(c *zk.Conn) error {
		ops, err := s.removal(c, cluster)
		if err != nil {
			return err
		}
		_, err = c.Multi(append([]any{&zk.CheckVersionRequest{Path: s.path(cluster, "epoch"), Version: int32(version - 1)}}, ops...)...)
		return err
	})
	if changed(err) {
		return false, nil
	}
	return err == nil, err
}
