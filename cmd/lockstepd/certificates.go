package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"sync/atomic"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/wiring"
	"github.com/lockstep-ha/lockstep/internal/util/dialer"
	"github.com/lockstep-ha/lockstep/monitor"
)

const certificateInterval = 5 * time.Second

// ownCertificates are those of the daemon that belong to no cluster. Every cluster shows their faults.
type ownCertificates struct {
	uses atomic.Pointer[[]dialer.Certificate]
}

// watchCertificates rereads them until the context ends, so that no tick waits for a file. https is nil without TLS.
func watchCertificates(ctx context.Context, f *config.File, https *tls.Config) *ownCertificates {
	c, fixed := &ownCertificates{}, wiring.FixedCertificates(f)
	read := func() { c.uses.Store(new(slices.Concat(fixed, wiring.ReloadedCertificates(f, servedChain(https))))) }
	read()
	go func() {
		for {
			select {
			case <-time.After(certificateInterval):
				read()
			case <-ctx.Done():
				return
			}
		}
	}()
	return c
}

// servedChain is what a client would get now. That differs from the file while its key does not match.
func servedChain(https *tls.Config) []*x509.Certificate {
	if https == nil {
		return nil
	}
	current, err := https.GetConfigForClient(&tls.ClientHelloInfo{})
	if err != nil {
		return nil
	}
	return dialer.PresentedChain(&current.Certificates[0])
}

// reportTo adds the faults to the views of a monitor.
func (c *ownCertificates) reportTo(m *monitor.Monitor) {
	name := m.View().Monitor.Name
	m.Attach(func() monitor.Traffic {
		return monitor.Traffic{Unused: true, Faults: wiring.CertificateFaults(*c.uses.Load(), name, time.Now())}
	})
}
