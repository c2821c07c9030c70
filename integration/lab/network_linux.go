package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// nsPrefix begins the names of network namespaces of tests, followed by the id of
// the process that made them.
const nsPrefix = "lockstep-"

// networks counts the networks of this process.
var networks atomic.Int64

// network is a switch, to which hosts are connected that have a network namespace
// each. Nothing leads from them to the outside.
type network struct {
	id, hub string
	hosts   []*host
	made    []string // namespaces
	etc     []string // directories below /etc/netns
	wires   []*wire
	spare   int // how many hosts have been given another address
	// jumboFrames applies to the hosts that are added afterwards.
	jumboFrames bool
}

// host is a network namespace with one interface, eth0.
type host struct {
	name, ns, address string
	file              *os.File // of the namespace
}

// networkLack says why this machine cannot have a network, or "".
func networkLack() string {
	if os.Geteuid() != 0 {
		return "network namespaces need root"
	}
	for _, p := range []string{"ip", "nft"} {
		if _, err := exec.LookPath(p); err != nil {
			return "cannot find " + p + ": install iproute2 and nftables, or run 'make programs'"
		}
	}
	return ""
}

func newNetwork(ctx context.Context) (*network, error) {
	if lack := networkLack(); lack != "" {
		return nil, errors.New(lack)
	}
	if err := sweepNetworks(ctx); err != nil {
		return nil, err
	}
	n := &network{id: fmt.Sprintf("%d-lab%d", os.Getpid(), networks.Add(1))}
	var err error
	if n.hub, err = n.namespace(ctx, "hub"); err != nil {
		return nil, errors.Join(err, n.close())
	}
	if err = ip(ctx, "-n", n.hub, "link", "add", "name", "br", "type", "bridge"); err == nil {
		err = ip(ctx, "-n", n.hub, "link", "set", "dev", "br", "up")
	}
	if err != nil {
		return nil, errors.Join(err, n.close())
	}
	return n, nil
}

// sweeping keeps parallel runs from deleting the same namespace.
var sweeping sync.Mutex

// sweepNetworks removes what runs that were killed have left.
func sweepNetworks(ctx context.Context) error {
	sweeping.Lock()
	defer sweeping.Unlock()
	found, err := filepath.Glob("/run/netns/" + nsPrefix + "*-lab*")
	if err != nil {
		return err
	}
	for _, path := range found {
		ns := filepath.Base(path)
		owner, _, _ := strings.Cut(strings.TrimPrefix(ns, nsPrefix), "-")
		if _, err := strconv.Atoi(owner); err != nil {
			continue
		}
		if _, err := os.Stat("/proc/" + owner); !errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err := errors.Join(ip(ctx, "netns", "del", ns), os.RemoveAll("/etc/netns/"+ns)); err != nil {
			return err
		}
	}
	return nil
}

func ip(ctx context.Context, args ...string) error {
	out, err := exec.CommandContext(ctx, "ip", args...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("ip %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}

func (n *network) namespace(ctx context.Context, name string) (string, error) {
	ns := nsPrefix + n.id + "-" + name
	if err := ip(ctx, "netns", "add", ns); err != nil {
		return "", err
	}
	n.made = append(n.made, ns)
	return ns, ip(ctx, "-n", ns, "link", "set", "lo", "up")
}

// host adds a host. With a wire its packets pass through this process, which can
// delay and lose them.
func (n *network) host(ctx context.Context, name string, throughWire bool) (*host, error) {
	ns, err := n.namespace(ctx, name)
	if err != nil {
		return nil, err
	}
	h := &host{name: name, ns: ns, address: fmt.Sprintf("10.213.0.%d", len(n.hosts)+1)}
	if h.file, err = os.Open("/run/netns/" + ns); err != nil {
		return nil, err
	}
	n.hosts = append(n.hosts, h)
	if throughWire {
		err = n.wire(ctx, h)
	} else {
		err = ip(ctx, "-n", n.hub, "link", "add", h.port(), "type", "veth", "peer", "name", "eth0", "netns", ns)
	}
	if err != nil {
		return nil, err
	}
	mtu := "1500"
	if n.jumboFrames {
		mtu = "9000"
	}
	for _, args := range [][]string{
		{"-n", n.hub, "link", "set", h.port(), "master", "br"},
		{"-n", n.hub, "link", "set", h.port(), "mtu", mtu, "up"},
		{"-n", ns, "addr", "add", h.address + "/24", "dev", "eth0"},
		{"-n", ns, "link", "set", "eth0", "mtu", mtu, "up"},
	} {
		if err := ip(ctx, args...); err != nil {
			return nil, err
		}
	}
	return h, nil
}

// readdress gives a host another address; nothing answers at the old one any more.
func (n *network) readdress(ctx context.Context, h *host) error {
	n.spare++
	old := h.address
	h.address = fmt.Sprintf("10.213.0.%d", 100+n.spare)
	return errors.Join(ip(ctx, "-n", h.ns, "addr", "del", old+"/24", "dev", "eth0"), ip(ctx, "-n", h.ns, "addr", "add", h.address+"/24", "dev", "eth0"))
}

// port is the host's interface at the switch.
func (h *host) port() string { return "p" + h.name }

// prefix makes a command run at the host.
func (h *host) prefix() []string {
	if h == nil {
		return nil
	}
	return []string{"ip", "netns", "exec", h.ns}
}

// dial connects from the host.
func (h *host) dial(ctx context.Context, proto, addr string) (net.Conn, error) {
	return openAt(h, func() (net.Conn, error) { return new(net.Dialer).DialContext(ctx, proto, addr) })
}

func (h *host) listenUDP(ctx context.Context, port string) (net.PacketConn, error) {
	return openAt(h, func() (net.PacketConn, error) {
		return new(net.ListenConfig).ListenPacket(ctx, "udp", net.JoinHostPort(h.address, port))
	})
}

// openAt opens a socket at a host. A socket belongs to the namespace of the thread that
// makes it; the thread is used for nothing else and ends with the goroutine.
func openAt[T any](h *host, open func() (T, error)) (socket T, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // and never unlocked
		if err = unix.Setns(int(h.file.Fd()), unix.CLONE_NEWNET); err != nil {
			err = fmt.Errorf("enter %s: %w", h.ns, err)
			return
		}
		socket, err = open()
	}()
	<-done
	return socket, err
}

// names gives the programs that are started at the hosts an /etc/hosts of their own.
func (n *network) names(addresses map[string]string) error {
	for _, h := range n.hosts {
		dir := "/etc/netns/" + h.ns
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
		n.etc = append(n.etc, dir)
	}
	// No name server answers at the unused address.
	if err := n.writeEtc("resolv.conf", "nameserver 10.213.0.250\noptions timeout:1 attempts:1\n"); err != nil {
		return err
	}
	return n.setNames(addresses)
}

// setNames changes what names there are.
func (n *network) setNames(addresses map[string]string) error {
	var b strings.Builder
	b.WriteString("127.0.0.1 localhost\n")
	for name, address := range addresses {
		fmt.Fprintf(&b, "%s %s\n", address, name)
	}
	return n.writeEtc("hosts", b.String())
}

func (n *network) writeEtc(file, text string) error {
	for _, dir := range n.etc {
		// In place: the file is mounted over the one of the machine.
		if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// group is some hosts.
type group []*host

func (g group) ports() string {
	var names []string
	for _, h := range g {
		names = append(names, h.port())
	}
	return "{ " + strings.Join(names, ", ") + " }"
}

// cut drops what the one hosts send to the others, until heal.
func (n *network) cut(ctx context.Context, from, to group) error {
	return n.nft(ctx, n.hub, fmt.Sprintf("table bridge cut { chain f { type filter hook forward priority 0; iifname %s oifname %s ether type ip drop; }; }", from.ports(), to.ports()))
}

// lose drops a share of the packets between two groups at random, in both directions, until heal.
func (n *network) lose(ctx context.Context, a, b group, percent int) error {
	rule := func(from, to group) string {
		return fmt.Sprintf("iifname %s oifname %s ether type ip numgen random mod 100 < %d drop;", from.ports(), to.ports(), percent)
	}
	return n.nft(ctx, n.hub, "table bridge cut { chain f { type filter hook forward priority 0; "+rule(a, b)+rule(b, a)+" }; }")
}

// part cuts two groups off from each other.
func (n *network) part(ctx context.Context, a, b group) error {
	return errors.Join(n.cut(ctx, a, b), n.cut(ctx, b, a))
}

// isolate cuts a host off for a time. The kernel ends the cut: on a busy machine, starting nft again can take seconds.
func (n *network) isolate(ctx context.Context, h *host, d time.Duration) error {
	return n.nft(ctx, n.hub, fmt.Sprintf("table bridge cut { set off { type ifname; flags timeout; elements = { %q timeout %dms }; }; "+
		"chain f { type filter hook forward priority 0; iifname @off ether type ip drop; oifname @off ether type ip drop; }; }",
		h.port(), d.Milliseconds()))
}

// heal ends all cuts.
func (n *network) heal(ctx context.Context) error {
	return n.nft(ctx, n.hub, "table bridge cut; delete table bridge cut;")
}

// refuse answers with resets what arrives at a host, as some firewalls do, and lets
// nothing else out.
func (n *network) refuse(ctx context.Context, h *host) error {
	return n.nft(ctx, h.ns, "table inet refuse { chain i { type filter hook input priority 0; iifname eth0 meta l4proto tcp reject with tcp reset; }; }")
}

func (n *network) accept(ctx context.Context, h *host) error {
	return n.nft(ctx, h.ns, "delete table inet refuse")
}

// unplug and plug are the host's cable.
func (n *network) unplug(ctx context.Context, h *host) error {
	return ip(ctx, "-n", n.hub, "link", "set", h.port(), "down")
}

func (n *network) plug(ctx context.Context, h *host) error {
	return ip(ctx, "-n", n.hub, "link", "set", h.port(), "up")
}

func (n *network) nft(ctx context.Context, ns, rules string) error {
	cmd := exec.CommandContext(ctx, "ip", "netns", "exec", ns, "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(rules)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("nft %s: %w: %s", rules, err, strings.TrimSpace(string(out)))
	}
	return nil
}

func (n *network) close() error {
	ctx := context.Background() // also after an interrupt
	var problems []error
	for _, w := range n.wires {
		problems = append(problems, w.close())
	}
	for _, h := range n.hosts {
		problems = append(problems, h.file.Close())
	}
	for _, ns := range n.made {
		problems = append(problems, ip(ctx, "netns", "del", ns))
	}
	for _, dir := range n.etc {
		problems = append(problems, os.RemoveAll(dir))
	}
	return errors.Join(problems...)
}

// group returns hosts by their names.
func (n *network) group(names ...string) group {
	var g group
	for _, h := range n.hosts {
		if slices.Contains(names, h.name) {
			g = append(g, h)
		}
	}
	return g
}
