package dialer

import (
	"crypto/tls"
	"crypto/x509"
	"sync"
	"time"
)

// Handshake is what a client has last seen of a server, even if its own verification then failed.
type Handshake struct {
	At time.Time
	// Config is the client's, and Server the chain that the server presented.
	Config *tls.Config
	Server []*x509.Certificate
	// Client is the client's certificate; nil for none.
	Client *tls.Certificate
}

// Handshakes keeps the last one with each server, so that certificates are known without connections of their own.
type Handshakes struct {
	mu   sync.Mutex
	last map[string]Handshake
}

func (h *Handshakes) update(server string, change func(*Handshake)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.last == nil {
		h.last = map[string]Handshake{}
	}
	last := h.last[server]
	change(&last)
	h.last[server] = last
}

// Last returns the last handshake with a server; the zero value for none.
func (h *Handshakes) Last(server string) Handshake {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last[server]
}

// Forget drops the last handshake with a server, if it took place before an instant.
func (h *Handshakes) Forget(server string, before time.Time) {
	h.update(server, func(last *Handshake) {
		if last.At.Before(before) {
			*last = Handshake{}
		}
	})
}

// Record returns a configuration that works like cfg, which may be nil, and notes its handshakes.
func (h *Handshakes) Record(server string, cfg *tls.Config) *tls.Config {
	if cfg == nil {
		return nil
	}
	out := cfg.Clone()
	out.VerifyConnection = func(s tls.ConnectionState) error {
		h.update(server, func(last *Handshake) {
			last.At, last.Config, last.Server = time.Now(), cfg, s.PeerCertificates
			if cfg.GetClientCertificate == nil && len(cfg.Certificates) == 1 {
				last.Client = &cfg.Certificates[0]
			}
		})
		if cfg.VerifyConnection == nil {
			return nil
		}
		return cfg.VerifyConnection(s)
	}
	if cfg.GetClientCertificate != nil {
		out.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := cfg.GetClientCertificate(request)
			h.update(server, func(last *Handshake) { last.At, last.Client = time.Now(), pair })
			return pair, err
		}
	}
	return out
}
