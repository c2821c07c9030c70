package routing

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"
)

const (
	maxEventLine = 64 << 10
	// streamAgain is when a daemon that has refused a stream is asked again. A daemon has few streams for many
	// applications, and each refusal costs it a TLS handshake.
	streamAgain = time.Minute
)

// stream follows the events of the daemon in use, and hurries the poll at each.
func (s *httpSource) stream(ctx context.Context) {
	for ctx.Err() == nil {
		s.streamUntil(ctx, s.moved.wait())
	}
}

// streamUntil ends when another daemon is used, because the stream from a host that has vanished stays open.
func (s *httpSource) streamUntil(ctx context.Context, moved <-chan struct{}) {
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	base := s.cfg.URLs[s.at.Load()]
	following.Go(func() {
		for ctx.Err() == nil {
			pause := s.cfg.Poll
			if supported := s.follow(ctx, base); !supported {
				pause = streamAgain
			}
			select {
			case <-ctx.Done():
			case <-time.After(pause):
			}
		}
	})
	select {
	case <-ctx.Done():
	case <-moved:
	}
}

// follow reads one stream to its end; it returns false if the daemon refuses.
func (s *httpSource) follow(ctx context.Context, base string) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, s.path(base)+"/events", nil)
	if err != nil {
		return false
	}
	req.Header.Set("Accept", "text/event-stream")
	res, err := s.cfg.Client.Do(req)
	if err != nil {
		return true // the poll says what is wrong
	}
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode != http.StatusOK || !strings.HasPrefix(res.Header.Get("Content-Type"), "text/event-stream") {
		return false
	}
	lines := bufio.NewReaderSize(res.Body, maxEventLine)
	for {
		line, err := lines.ReadSlice('\n')
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return true
		}
		if strings.HasPrefix(string(line[:min(len(line), len(eventMark))]), eventMark) {
			s.Hurry()
		}
	}
}

// eventMark begins the line that names an event, which comes before or after its
// data: a view is asked for when it is seen, whatever it holds.
const eventMark = "event: view"
