//go:build !linux

package main

import (
	"context"
	"errors"
	"net"
	"time"
)

// Elsewhere there are no network namespaces, and no scenario that needs them runs.
type (
	network struct {
		hosts       []*host
		wires       []*wire
		jumboFrames bool
	}
	host  struct{ name, address string }
	wire  struct{}
	group []*host
)

var errNoNetwork = errors.New(networkLack())

func networkLack() string { return "network namespaces need Linux" }

func newNetwork(context.Context) (*network, error)                        { return nil, errNoNetwork }
func (n *network) host(context.Context, string, bool) (*host, error)      { return nil, errNoNetwork }
func (n *network) names(map[string]string) error                          { return errNoNetwork }
func (n *network) readdress(context.Context, *host) error                 { return errNoNetwork }
func (n *network) setNames(map[string]string) error                       { return errNoNetwork }
func (n *network) writeEtc(string, string) error                          { return errNoNetwork }
func (n *network) cut(context.Context, group, group) error                { return errNoNetwork }
func (n *network) lose(context.Context, group, group, int) error          { return errNoNetwork }
func (n *network) part(context.Context, group, group) error               { return errNoNetwork }
func (n *network) heal(context.Context) error                             { return errNoNetwork }
func (n *network) isolate(context.Context, *host, time.Duration) error    { return errNoNetwork }
func (n *network) refuse(context.Context, *host) error                    { return errNoNetwork }
func (n *network) accept(context.Context, *host) error                    { return errNoNetwork }
func (n *network) unplug(context.Context, *host) error                    { return errNoNetwork }
func (n *network) plug(context.Context, *host) error                      { return errNoNetwork }
func (n *network) close() error                                           { return nil }
func (h *host) prefix() []string                                          { return nil }
func (h *host) dial(context.Context, string, string) (net.Conn, error)    { return nil, errNoNetwork }
func (h *host) listenUDP(context.Context, string) (net.PacketConn, error) { return nil, errNoNetwork }
func (w *wire) set(time.Duration, float64, uint64)                        {}
func (n *network) group(...string) group                                  { return nil }
