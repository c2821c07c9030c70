package publish

import (
	"context"
	"errors"
	"net"
	"time"
)

const (
	// lookupTime bounds a lookup; with a dead name server it takes 5 s and more.
	lookupTime = 30 * time.Second
	// lookupWait is how long one call waits for it.
	lookupWait = 200 * time.Millisecond
)

// resolver looks up the primary's host without letting a slow name server delay its publication.
type resolver struct {
	// find is nil for the resolver of the system.
	find    func(ctx context.Context, host string) ([]string, error)
	pending *lookup
}

// lookup has its result once done is closed.
type lookup struct {
	host  string
	done  chan struct{}
	addrs []string
	err   error
}

// lookUp does not wait for a slow answer: the next call gets it.
func (r *resolver) lookUp(ctx context.Context, host string) ([]string, error) {
	if net.ParseIP(host) != nil {
		return []string{host}, nil
	}
	if r.pending == nil || r.pending.host != host {
		find := r.find
		if find == nil {
			find = net.DefaultResolver.LookupHost
		}
		l := &lookup{host: host, done: make(chan struct{})}
		go func() {
			defer close(l.done)
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookupTime)
			defer cancel()
			l.addrs, l.err = find(ctx, host)
		}()
		r.pending = l
	}
	select {
	case <-r.pending.done:
		l := r.pending
		r.pending = nil
		return l.addrs, l.err
	case <-time.After(lookupWait):
		return nil, errors.New("there is no answer yet")
	}
}
