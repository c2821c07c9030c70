package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/net/dns/dnsmessage"
)

// nameServerScenarios have two name servers, of which the first is silent. Each lookup then takes 5 s.
func nameServerScenarios() []scenario {
	slow := func(name, title, fault, must string, moves [2]int, event func(*world, context.Context) error) scenario {
		return scenario{
			name: name, title: title + " with a name server down", network: true, names: true, nameServers: 2, monitors: 2, moves: moves,
			fault: "the first of two name servers drops all queries; 5 s later, " + fault, must: must,
			do: func(ctx context.Context, w *world) error {
				w.nameServers[0].silent.Store(true)
				defer w.nameServers[0].silent.Store(false)
				pause(ctx, 5*time.Second)
				if err := event(w, ctx); err != nil {
					return err
				}
				return w.writing(w.monitors...)(ctx)
			},
		}
	}
	return []scenario{
		slow("dns-kill", "Primary killed", "kill -9 of the primary, which restarts after the failover",
			"a replica is promoted, and takes writes before the name server returns", once, (*world).killUntilWritesResume),
		slow("dns-switchover", "Switchover", "lockstepctl switchover",
			"the switchover is refused", never, (*world).expectRefusedSwitchover),
		slow("dns-stop-hook", "Stop hook", "lockstepctl switchover --from s1",
			"the switchover succeeds", once, (*world).switchOverFromFirst),
	}
}

// killUntilWritesResume keeps the former primary from being the replica that ends the outage.
func (w *world) killUntilWritesResume(ctx context.Context) error {
	return sequence(ctx, w, w.kill(0), w.replaced0, w.writing(w.monitors...), w.restart(0))
}

func (w *world) expectRefusedSwitchover(ctx context.Context) error {
	_, err := w.ctl(ctx, "switchover", "--server", w.monitors[0].url)
	switch {
	case err == nil:
		return errors.New("the switchover was not refused")
	case strings.Contains(err.Error(), "resolves slowly"):
		return nil
	}
	return err
}

func (w *world) switchOverFromFirst(ctx context.Context) error {
	_, err := w.ctl(ctx, "switchover", "--from", "s1", "--wait-timeout", "45s", "--server", w.monitors[0].url)
	return err
}

// nameServer answers queries for the addresses of the servers.
type nameServer struct {
	conn      net.PacketConn
	addresses map[string]string
	silent    atomic.Bool
}

// startNameServers gives each name server a host, and makes the other hosts use them with the resolver's default options.
func (w *world) startNameServers(ctx context.Context) error {
	if err := w.net.names(nil); err != nil {
		return err
	}
	var conf strings.Builder
	for i := range w.spec.nameServers {
		h, err := w.net.host(ctx, fmt.Sprint("ns", i+1), false)
		if err != nil {
			return err
		}
		s := &nameServer{addresses: w.hostNames()}
		if s.conn, err = h.listenUDP(ctx, "53"); err != nil {
			return err
		}
		w.nameServers = append(w.nameServers, s)
		w.serving.Go(s.serve)
		fmt.Fprintln(&conf, "nameserver", h.address)
	}
	return w.net.writeEtc("resolv.conf", conf.String())
}

// serve returns when the connection is closed.
func (s *nameServer) serve() {
	query := make([]byte, 1500)
	for {
		n, peer, err := s.conn.ReadFrom(query)
		if err != nil {
			return
		}
		if reply, err := s.answer(query[:n]); err == nil && !s.silent.Load() {
			_, _ = s.conn.WriteTo(reply, peer) // the client asks again
		}
	}
}

func (s *nameServer) answer(query []byte) ([]byte, error) {
	var m dnsmessage.Message
	if err := m.Unpack(query); err != nil {
		return nil, err
	}
	m.Response, m.Authoritative, m.RecursionAvailable, m.Additionals = true, true, true, nil
	for _, q := range m.Questions {
		address, known := s.addresses[strings.TrimSuffix(q.Name.String(), ".")]
		if !known {
			m.RCode = dnsmessage.RCodeNameError
		} else if q.Type == dnsmessage.TypeA {
			m.Answers = append(m.Answers, dnsmessage.Resource{
				Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class},
				Body:   &dnsmessage.AResource{A: netip.MustParseAddr(address).As4()},
			})
		}
	}
	return m.Pack()
}
