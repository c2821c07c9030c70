package publish

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
)

// failingNames leaves the process with name servers that say 127.0.0.1 until down is set. Only package dialer can ask them.
func failingNames(t *testing.T) (down *atomic.Bool) {
	t.Helper()
	system, standard, down, silent := dialer.System, net.DefaultResolver, new(atomic.Bool), errors.New("no name server answers")
	t.Cleanup(func() { dialer.System, net.DefaultResolver = system, standard })
	refuse := func(context.Context, string, string) (net.Conn, error) { return nil, silent }
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: refuse}
	dialer.System = &dialer.Resolver{LookupHost: func(context.Context, string) ([]string, error) {
		if down.Load() {
			return nil, silent
		}
		return []string{"127.0.0.1"}, nil
	}}
	return down
}

func TestOnlyAVerifiedPeerIsReachedAtItsLastAddress(t *testing.T) {
	const certified, stranger = "example.com", "stranger.test" // httptest's certificate is for the first
	if verifiedEndpoint("https://"+certified, nil, http.ProxyFromEnvironment) == nil {
		t.Skip("the environment names a proxy")
	}
	down := failingNames(t)
	var requests atomic.Int32
	handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { requests.Add(1); w.WriteHeader(http.StatusNotFound) })
	plain, secure := httptest.NewServer(handler), httptest.NewUnstartedServer(handler)
	secure.EnableHTTP2 = true
	secure.StartTLS()
	defer plain.Close()
	defer secure.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	require.NoError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secure.Certificate().Raw}), 0o600))
	roots := x509.NewCertPool()
	roots.AddCert(secure.Certificate())
	defer func(before http.RoundTripper) { http.DefaultTransport = before }(http.DefaultTransport)
	http.DefaultTransport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	for _, host := range []string{certified, stranger} {
		_, err := dialer.System.Resolve(t.Context(), host)
		require.NoError(t, err)
	}
	down.Store(true)

	for client, send := range map[string]func(context.Context, string){
		"webhook": func(ctx context.Context, address string) { _ = post(ctx, Hook{URL: address}, Event{}, nil) },
		"consul": func(ctx context.Context, address string) {
			s, err := NewConsul(ConsulConfig{Address: address, CA: ca})
			require.NoError(t, err)
			_, _, _, _ = s.Get(ctx, "main")
		},
		"etcd": func(ctx context.Context, address string) {
			s, closeStore := NewEtcd(EtcdConfig{Endpoints: []string{address}, TLS: &tls.Config{RootCAs: roots}})
			_, _, _, _ = s.Get(ctx, "main")
			require.NoError(t, closeStore())
		},
	} {
		reaches := func(s *httptest.Server, host string, patience time.Duration) bool {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			send(ctx, strings.Replace(s.URL, "127.0.0.1", host, 1))
			return requests.Swap(0) > 0
		}
		require.True(t, reaches(secure, certified, time.Minute), client)
		require.False(t, reaches(secure, stranger, 200*time.Millisecond), client)
		require.False(t, reaches(plain, certified, 200*time.Millisecond), client)
	}
}

func TestEndpointsThatProveNothing(t *testing.T) {
	require.Equal(t, endpoints{"a.test:443"}, verifiedEndpoint("https://a.test/x", nil, nil))
	require.Empty(t, verifiedEndpoint("https://a.test", &tls.Config{InsecureSkipVerify: true}, nil))
	require.Empty(t, verifiedEndpoint("https://a.test", nil, http.ProxyURL(&url.URL{Host: "proxy.test"})))
	require.Empty(t, EtcdConfig{Endpoints: []string{"http://a.test:1", "https://b.test:1"}}.verified())
	t.Setenv("CONSUL_HTTP_SSL_VERIFY", "false")
	_, verified, err := ConsulConfig{Address: "https://a.test"}.client()
	require.NoError(t, err)
	require.Empty(t, verified)
}

func TestIdleWebhookKeepsItsAddress(t *testing.T) {
	defer func(before http.RoundTripper) { http.DefaultTransport = before }(http.DefaultTransport)
	http.DefaultTransport = new(http.Transport)
	synctest.Test(t, func(t *testing.T) {
		down, hooks := failingNames(t), NewHooks(zerolog.Nop(), nil)
		hooks.Set([]Hook{{Name: "chat", URL: "https://chat.test/x"}})
		time.Sleep(time.Hour)
		down.Store(true)
		time.Sleep(time.Hour)
		require.NoError(t, hooks.Close(t.Context()))
		_, err := dialer.System.Resolve(t.Context(), "chat.test")
		require.NoError(t, err)
	})
}
