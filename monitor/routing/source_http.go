package routing

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/topology"
)

// URLConfig says how to follow a cluster through lockstepd.
type URLConfig struct {
	// URLs are the daemons, such as http://10.0.0.1:8990. One is used for as long as it
	// answers promptly and names a primary; where none does, the one that reaches the most servers.
	URLs []string
	// Cluster is the name of the cluster; "main" when empty.
	Cluster string
	// Client is the HTTP client; one without a proxy when nil. Its Timeout must be
	// zero: the stream of events has no end.
	Client *http.Client
	// Poll is how often the view is asked for; zero for 500 ms. It is asked for at
	// once, too, when the daemon's stream of events says that it has changed.
	Poll time.Duration
	// Timeout bounds one request; zero for 2 s.
	Timeout time.Duration
	// OnError is called, if set, with what keeps the view from being got.
	OnError func(error)
}

// Limits of the HTTP source.
const (
	defaultPoll        = 500 * time.Millisecond
	minPoll            = 10 * time.Millisecond
	defaultHTTPTimeout = 2 * time.Second
	maxViewBytes       = 16 << 20
	// patienceParts divides the timeout into the time for which, at the least, only the daemon in use is asked.
	patienceParts = 8
)

// httpSource polls lockstepd, and lets its stream of events hurry it.
type httpSource struct {
	cfg  URLConfig
	wake broadcast
	// at is the index of the URL in use, and moved is signalled when that changes.
	at    atomic.Int32
	moved broadcast
	// Only the goroutine of Watch uses the rest. took is the time that the last answer in use has taken.
	took time.Duration
	// lapses is when that answer no longer describes the servers; zero before the first answer.
	lapses time.Duration
}

// FromURL takes the view from lockstepd. A view is believed for as long as the
// daemon says, counted from before it was asked for: how long an answer was under
// way does not matter. Events only make it ask again, since nobody can say how old
// an event is when it arrives. If no daemon answers for the monitors' wait_timeout,
// no replica is read from either, because its maintenance could not be seen.
func FromURL(cfg URLConfig) (Source, error) {
	if len(cfg.URLs) == 0 {
		return nil, errors.New("routing: no lockstepd URL: specify at least one, for example http://10.0.0.1:8990")
	}
	urls := make([]string, len(cfg.URLs))
	for i, text := range cfg.URLs {
		u, err := url.Parse(text)
		if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") || u.RawQuery != "" {
			return nil, fmt.Errorf("routing: URL %d is not a valid lockstepd URL: use the form http://10.0.0.1:8990", i+1)
		}
		if _, hasPassword := u.User.Password(); u.User != nil && !hasPassword { // errors hide only a password
			return nil, fmt.Errorf("routing: URL %d has a user without a password: remove the part before the @", i+1)
		}
		urls[i] = strings.TrimRight(text, "/")
	}
	cfg.URLs = urls
	if cfg.Cluster == "" {
		cfg.Cluster = "main"
	}
	if cfg.Poll == 0 {
		cfg.Poll = defaultPoll
	}
	if cfg.Timeout == 0 {
		cfg.Timeout = defaultHTTPTimeout
	}
	switch {
	case cfg.Poll < minPoll:
		return nil, fmt.Errorf("routing: Poll is %v: it must be at least %v", cfg.Poll, minPoll)
	case cfg.Timeout < 0:
		return nil, fmt.Errorf("routing: Timeout is %v: it must be greater than zero", cfg.Timeout)
	}
	if cfg.Client == nil {
		transport := &http.Transport{DialContext: dialer.Dial, TLSHandshakeTimeout: time.Minute, IdleConnTimeout: time.Minute}
		cfg.Client = &http.Client{Transport: transport}
	}
	if cfg.OnError == nil {
		cfg.OnError = func(error) {}
	}
	return &httpSource{cfg: cfg}, nil
}

// Hurry implements Hurrier.
func (s *httpSource) Hurry() { s.wake.signal() }

// Watch implements Source.
func (s *httpSource) Watch(ctx context.Context, publish func(View)) {
	var requests sync.WaitGroup
	defer requests.Wait()
	requests.Go(func() { s.stream(ctx) })
	var memory freshness
	each(ctx, &s.wake, func() time.Duration {
		v, ok := s.ask(ctx, &requests, &memory)
		if ok {
			publish(v)
		}
		if v.Primary == "" {
			return s.cfg.Poll
		}
		if !readLeaseHolds(v.readLeaseEnd, Now()) {
			return min(s.cfg.Poll, lookAgain)
		}
		end := min(v.Until, cmp.Or(v.readLeaseEnd, v.Until))
		return max(min(s.cfg.Poll, (end-Now())/3), minPoll) // in time to renew it, were the daemon slow
	})
}

// daemonAnswer is what a daemon has said to a request that was sent at an instant.
type daemonAnswer struct {
	daemon   int
	at, took time.Duration
	view     view.View
	err      error
}

// usable reports whether statements can be sent to a primary by this answer.
func (a *daemonAnswer) usable() bool { return a.view.Service().PassFor > 0 }

// ask gets the view from the daemon in use, or from another that knows the primary. One that is
// cut off from the servers answers all the same.
func (s *httpSource) ask(ctx context.Context, requests *sync.WaitGroup, memory *freshness) (View, bool) {
	best, err := s.gather(ctx, requests, memory)
	if err != nil {
		if ctx.Err() != nil || s.lapses == 0 || Now() < s.lapses {
			return View{}, false
		}
		// A replica can be put into maintenance unseen now.
		for i := range memory.servers {
			memory.servers[i].Readable = false
		}
		return View{Reason: "no daemon can be asked: " + err.Error(), Servers: slices.Clone(memory.servers)}, true
	}
	if int(s.at.Swap(int32(best.daemon))) != best.daemon { //nolint:gosec // an index of the URLs
		s.moved.signal()
	}
	s.took, s.lapses = best.took, best.at+millis(max(best.view.ValidForMS, best.view.Monitor.Timing.WaitTimeoutMS))
	return memory.convert(best.view, best.at), true
}

// gather returns the first usable answer, or the best when every daemon has answered or failed. It asks the other daemons only
// if the one in use is slow or has no such answer. The primary's host often has a daemon, and both vanish together, so the
// others are asked again while one is silent.
func (s *httpSource) gather(ctx context.Context, requests *sync.WaitGroup, memory *freshness) (*daemonAnswer, error) {
	wanted, enough := context.WithCancel(ctx)
	defer enough()
	inUse, answers := int(s.at.Load()), make(chan daemonAnswer)
	requests.Go(func() { s.keepAsking(ctx, wanted, inUse, answers) })
	askOthers := sync.OnceFunc(func() {
		for daemon := range s.cfg.URLs {
			if daemon != inUse {
				requests.Go(func() { s.keepAsking(ctx, wanted, daemon, answers) })
			}
		}
	})
	// Asking all daemons whenever they are overloaded would add to the load.
	impatient := time.After(max(s.cfg.Timeout/patienceParts, 2*s.took))
	heard := map[int]*daemonAnswer{}
	for len(heard) < len(s.cfg.URLs) {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-impatient:
		case a := <-answers:
			if a.err == nil && memory.blank(a.view) {
				a.err = fmt.Errorf("the daemon of URL %d: %s", a.daemon+1, a.view.Reason)
			}
			if a.err == nil && a.usable() {
				return &a, nil
			}
			if a.err != nil && heard[a.daemon] == nil && ctx.Err() == nil {
				s.cfg.OnError(a.err)
			}
			heard[a.daemon] = &a
		}
		askOthers()
	}
	var best *daemonAnswer
	for i := range s.cfg.URLs {
		if a := heard[(inUse+i)%len(s.cfg.URLs)]; a.err == nil && (best == nil || knowsMore(a.view, best.view)) {
			best = a
		}
	}
	if best == nil {
		return nil, heard[inUse].err
	}
	return best, nil
}

// keepAsking sends the answers of one daemon while they are wanted. The last request may finish, because cancelling would close
// its connection, and a daemon that is slow under load would get a TLS handshake with each request.
func (s *httpSource) keepAsking(ctx, wanted context.Context, daemon int, answers chan<- daemonAnswer) {
	each(wanted, &s.wake, func() time.Duration {
		a := daemonAnswer{daemon: daemon, at: Now()}
		a.view, a.err = s.get(ctx, s.cfg.URLs[daemon])
		a.took = Now() - a.at
		select {
		case answers <- a:
		case <-wanted.Done():
		}
		return s.cfg.Poll
	})
}

// knowsMore compares two views by which no statement can be sent to a primary.
func knowsMore(a, b view.View) bool {
	if (a.Primary != nil) != (b.Primary != nil) {
		return a.Primary != nil
	}
	return answering(a) > answering(b)
}

// answering counts the servers that a monitor reaches.
func answering(v view.View) (n int) {
	for _, s := range v.Servers {
		if s.Evidence == topology.Answered.String() {
			n++
		}
	}
	return n
}

func (s *httpSource) path(base string) string {
	return base + "/v1/clusters/" + url.PathEscape(s.cfg.Cluster)
}

func (s *httpSource) get(ctx context.Context, base string) (v view.View, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.path(base), nil)
	if err != nil {
		return v, err
	}
	where := req.URL.Redacted()
	res, err := s.cfg.Client.Do(req)
	if err != nil {
		return v, err
	}
	defer func() { _ = res.Body.Close() }()
	body := io.LimitReader(res.Body, maxViewBytes)
	if res.StatusCode != http.StatusOK {
		var p struct {
			Error string `json:"error"`
		}
		// The status says enough where the body says nothing.
		_ = json.NewDecoder(body).Decode(&p)
		return v, fmt.Errorf("get %s: %s: %s", where, res.Status, p.Error)
	}
	if err := json.NewDecoder(body).Decode(&v); err != nil {
		return v, fmt.Errorf("get %s: %w", where, err)
	}
	if v.Cluster != s.cfg.Cluster {
		return v, fmt.Errorf("get %s: the answer is about cluster %q", where, v.Cluster)
	}
	return v, nil
}
