package publish

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/go-zookeeper/zk"
)

// zkClient is a client of ZooKeeper with one session after another.
type zkClient struct {
	conn *zk.Conn

	login sync.Mutex
	in    bool // logged in, or there is no need to

	mu   sync.Mutex
	wire *net.TCPConn // nil for none
	gone bool
	// unresolved is the last failed lookup since a connection was made.
	unresolved error
}

var errLogin = errors.New("login")

// quiet is a logger of the client: what it has to say is in the errors.
type quiet struct{}

// Printf implements zk.Logger.
func (quiet) Printf(string, ...any) {}

func newZKClient(c ZooKeeperConfig) (*zkClient, error) {
	z := &zkClient{in: c.User == ""}
	conn, _, err := zk.Connect(c.Servers, c.TTL, zk.WithDialer(z.dial), zk.WithHostProvider(&zkHosts{}), zk.WithLogger(quiet{}))
	if err != nil {
		return nil, fmt.Errorf("zookeeper: %w", err)
	}
	z.conn = conn
	return z, nil
}

func (z *zkClient) dial(network, address string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), min(timeout, storeTime))
	defer cancel()
	conn, err := dialAny(ctx, network, address)
	z.mu.Lock()
	defer z.mu.Unlock()
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		z.unresolved = dns
	}
	if err != nil {
		return nil, err
	}
	tcp, ok := conn.(*net.TCPConn)
	if z.gone || !ok {
		return nil, errors.Join(net.ErrClosed, conn.Close())
	}
	z.wire, z.unresolved = tcp, nil
	return tcp, nil
}

// run runs requests, after the login that the client repeats with each connection.
func (z *zkClient) run(c ZooKeeperConfig, requests func(*zk.Conn) error) error {
	z.login.Lock()
	if !z.in {
		if err := z.conn.AddAuth("digest", []byte(c.User+":"+c.Password)); err != nil {
			z.login.Unlock()
			return fmt.Errorf("%w: %w", errLogin, err)
		}
		z.in = true
	}
	z.login.Unlock()
	return requests(z.conn)
}

// explain adds a failed lookup to the library's "could not connect to a server".
func (z *zkClient) explain(err error) error {
	z.mu.Lock()
	defer z.mu.Unlock()
	if errors.Is(err, zk.ErrNoServer) && z.unresolved != nil {
		return fmt.Errorf("%w: %w", err, z.unresolved)
	}
	return err
}

// cut ends the client. Nothing is sent any more: no request that still waits, nor the
// end of the session, with which the entries would end at once.
func (z *zkClient) cut() {
	z.mu.Lock()
	z.gone = true
	if z.wire != nil {
		_ = z.wire.SetLinger(0)
		_ = z.wire.Close()
	}
	z.mu.Unlock()
	go z.conn.Close()
}
