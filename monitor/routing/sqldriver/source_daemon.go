package sqldriver

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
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

func newDaemonSource(cfg routing.URLConfig, token string, start *startup) (routing.Source, error) {
	s := &daemonSource{start: start, urls: len(cfg.URLs)}
	s.client = &http.Client{
		Transport: bearer{&http.Transport{DialContext: dialer.Dial, IdleConnTimeout: time.Minute}, token},
		// The token must not follow a redirect.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	cfg.Client, cfg.OnError = s.client, s.failed
	var err error
	s.Source, err = routing.FromURL(cfg)
	return s, err
}

func (s *daemonSource) failed(err error) {
	if s.failures = append(s.failures, err); len(s.failures) == s.urls {
		s.start.report(fmt.Errorf("%w; check lockstepURL, lockstepCluster and lockstepToken", errors.Join(s.failures...)))
		s.failures = nil
	}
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

// bearer adds a token, if there is one, to each request.
type bearer struct {
	*http.Transport
	token string
}

// RoundTrip implements http.RoundTripper.
func (b bearer) RoundTrip(r *http.Request) (*http.Response, error) {
	if b.token != "" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+b.token)
	}
	return b.Transport.RoundTrip(r)
}
