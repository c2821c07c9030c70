package backend

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/lockstep-ha/lockstep/locks"
)

// Resize replaces the servers and the configuration lock. A server with the same name and address keeps its
// connection and its locks. It must be called from the goroutine that calls Observe. It is for package monitor.
func (f *Fleet) Resize(servers []Server, names locks.Names) {
	f.names.Store(&names)
	before, byName := f.probers, map[string]*prober{}
	if old := f.byName.Load(); old != nil {
		byName = maps.Clone(*old) // a background query may still name a server that has left
	}
	f.probers = nil
	var voters []voter
	for _, s := range servers {
		p := byName[s.Name]
		if !slices.Contains(before, p) || p.address != s.Address {
			p = f.start(s)
		}
		f.probers, byName[s.Name] = append(f.probers, p), p
		voters = append(voters, voter{p, s.Votes})
	}
	f.voters.Store(&voters)
	f.byName.Store(&byName)
	for _, p := range before {
		if !slices.Contains(f.probers, p) {
			f.wg.Go(p.retire)
		}
	}
}

func (f *Fleet) prober(server string) *prober { return (*f.byName.Load())[server] }

func (f *Fleet) start(s Server) *prober {
	s.TLS = f.handshakes.Record(s.Name, s.TLS)
	p := newProber(f, s.changeable())
	ctx, cancel := context.WithCancel(f.ctx)
	p.address, p.cancel, p.gone = s.Address, cancel, ctx.Done()
	f.wg.Go(func() { p.run(ctx) })
	return p
}

// retire releases the locks of a server that has left, and ends its goroutine.
func (p *prober) retire() {
	ctx, cancel := context.WithTimeout(p.f.ctx, p.f.cfg.Timing.Timeout)
	defer cancel()
	p.leave(ctx)
	p.cancel()
}

// renameConfigLock gives a session the configuration lock of the current server list, and releases the pledge of the former list.
func (p *prober) renameConfigLock(ctx context.Context) error {
	names := *p.f.names.Load()
	if names == p.names {
		return nil
	}
	const swap = "DO RELEASE_LOCK('%s'), RELEASE_LOCK('%s'), IF(IS_USED_LOCK('%s')<=>CONNECTION_ID(),GET_LOCK('%s',0),0)"
	if _, err := p.sess.Query(ctx, fmt.Sprintf(swap, p.names.Pledge, p.names.Config, names.Server, names.Config)); err != nil {
		return fmt.Errorf("change the configuration lock: %w", err)
	}
	p.names = names
	return nil
}
