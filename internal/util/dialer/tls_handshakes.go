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
// A struct that embeds it under an unexported alias is a HandshakeRecorder, and gains no exported name.
type Handshakes struct {
	mu   sync.Mutex
	last map[string]Handshake
}

// HandshakeRecorder is a pointer to a struct that embeds Handshakes, such as *backend.Fleet.
type HandshakeRecorder interface {
	update(server string, change func(*Handshake))
	get(server string) Handshake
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

func (h *Handshakes) get(server string) Handshake {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last[server]
}

// LastHandshake returns the last handshake with a server; the zero value for none.
func LastHandshake(r HandshakeRecorder, server string) Handshake { return r.get(server) }

// ForgetHandshake drops the last handshake with a server, if it took place before an instant.
func ForgetHandshake(r HandshakeRecorder, server string, before time.Time) {
	r.update(server, func(h *Handshake) {
		if h.At.Before(before) {
			*h = Handshake{}
		}
	})
}

// RecordHandshakes returns a configuration that works like cfg, which may be nil, and tells r of its handshakes.
func RecordHandshakes(r HandshakeRecorder, server string, cfg *tls.Config) *tls.Config {
	if cfg == nil {
		return nil
	}
	out := cfg.Clone()
	out.VerifyConnection = func(s tls.ConnectionState) error {
		r.update(server, func(h *Handshake) {
			h.At, h.Config, h.Server = time.Now(), cfg, s.PeerCertificates
			if cfg.GetClientCertificate == nil && len(cfg.Certificates) == 1 {
				h.Client = &cfg.Certificates[0]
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
			r.update(server, func(h *Handshake) { h.At, h.Client = time.Now(), pair })
			return pair, err
		}
	}
	return out
}
