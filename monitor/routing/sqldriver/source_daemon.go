package sqldriver

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"

	"github.com/lockstep-ha/lockstep/monitor/routing"
)

// daemonSource reads the view of lockstepd.
type daemonSource struct {
	routing.Source
	start  *startup
	client *http.Client
	urls   int
	// failures are those since the last view. The source reports from one goroutine.
	failures []error
}

func newDaemonSource(cfg routing.URLConfig, a access, start *startup) (routing.Source, error) {
	client, err := a.client(cfg.URLs)
	if err != nil {
		return nil, err
	}
	s := &daemonSource{start: start, client: client, urls: len(cfg.URLs)}
	cfg.Client, cfg.OnError = client, s.failed
	s.Source, err = routing.FromURL(cfg)
	return s, err
}

func (s *daemonSource) failed(err error) {
	if s.failures = append(s.failures, err); len(s.failures) == s.urls {
		failures := errors.Join(s.failures...)
		s.start.report(fmt.Errorf("%w; %s", failures, remedyFor(failures)))
		s.failures = nil
	}
}

func remedyFor(failures error) string {
	switch _, untrusted := errors.AsType[x509.UnknownAuthorityError](failures); {
	case untrusted:
		return "set lockstepCA to the file of the daemons' certificate authority, which lockstepctl init names ca.pem"
	case errors.Is(failures, http.ErrSchemeMismatch):
		return "write http:// in lockstepURL, or give the daemons a certificate"
	}
	return "check lockstepURL, lockstepCluster, and lockstepTokenFile or lockstepToken"
}

// Watch implements routing.Source.
func (s *daemonSource) Watch(ctx context.Context, publish func(routing.View)) {
	defer s.client.CloseIdleConnections()
	s.Source.Watch(ctx, func(v routing.View) {
		publish(v)
		s.failures = nil
		s.start.observe(v)
		s.start.report(nil)
	})
}

// Hurry implements routing.Hurrier.
func (s *daemonSource) Hurry() {
	if h, ok := s.Source.(routing.Hurrier); ok {
		h.Hurry()
	}
}
