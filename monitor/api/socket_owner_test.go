package api

import (
	"encoding/binary"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/test/suite"
)

// The ends of a connection, and their form in the tables of a little-endian host.
var clientEnd, serverEnd = netip.MustParseAddrPort("127.0.0.1:40000"), netip.MustParseAddrPort("127.0.0.1:8990")

const clientText, serverText = "0100007F:9C40", "0100007F:231E"

func socketRow(local, remote, state string, uid, inode int) string {
	return fmt.Sprintf("   7: %s %s %s 00000000:00000000 00:00000000 00000000 %5d        0 %d 1 0000000000000000 20 0 0 10 -1\n",
		local, remote, state, uid, inode)
}

func needLittleEndian(t *testing.T) {
	t.Helper()
	if binary.NativeEndian.Uint16([]byte{1, 0}) != 1 {
		t.Skip("SKIPPED: the rows are those of a little-endian host")
	}
}

// changingTable has another text each time that net/tcp is opened. It has no net/tcp6, like a kernel without IPv6.
type changingTable struct{ texts []string }

func (c *changingTable) Open(name string) (fs.File, error) {
	proc := fstest.MapFS{"net/tcp": {Data: []byte(c.texts[0])}}
	if name == "net/tcp" && len(c.texts) > 1 {
		c.texts = c.texts[1:]
	}
	return proc.Open(name)
}

func TestSocketOwnerInTables(t *testing.T) {
	needLittleEndian(t)
	row := func(state string, uid, inode int) string { return socketRow(clientText, serverText, state, uid, inode) }
	others := socketRow(serverText, clientText, "01", 0, 5) + // the daemon's end
		socketRow(clientText, "0100007F:0CEA", "01", 0, 6) + // the same port, to another server
		socketRow("0200007F:9C40", serverText, "01", 0, 7)
	for name, c := range map[string]struct {
		readings []string
		uid      uint32
		err      error
	}{
		"established":         {[]string{others + row("01", 1000, 9)}, 1000, nil},
		"root":                {[]string{row("01", 0, 9)}, 0, nil},
		"only similar rows":   {[]string{others}, 0, errNoSocket},
		"omitted once":        {[]string{others, row("01", 1000, 9)}, 1000, nil},
		"half-closed":         {[]string{row("05", 1000, 9)}, 0, errClosed},
		"closed":              {[]string{row("06", 0, 0)}, 0, errClosed},
		"closed, multipath":   {[]string{row("01", 0, 0)}, 0, errClosed},
		"closed during a row": {[]string{row("01", 0, 9), row("05", 0, 0)}, 0, errClosed},
	} {
		uid, err := socketOwner(&changingTable{c.readings}, clientEnd, serverEnd)
		require.ErrorIs(t, err, c.err, name)
		require.Equal(t, c.uid, uid, name)
	}
	_, err := socketOwner(&changingTable{[]string{"0: " + clientText + " " + serverText + " 01\n"}}, clientEnd, serverEnd)
	require.ErrorContains(t, err, "too few columns")
}

func TestSocketOwnerOfRealConnections(t *testing.T) {
	suite.Linux(t, "/proc/self/net/tcp")
	for name, c := range map[string]struct {
		listen, dial string
		multipath    bool
	}{
		"IPv4":            {listen: "127.0.0.1:0", dial: "127.0.0.1"},
		"IPv6":            {listen: "[::1]:0", dial: "::1"},
		"IPv4 to IPv6":    {listen: ":0", dial: "127.0.0.1"},
		"another address": {listen: "127.1.2.3:0", dial: "127.1.2.3"},
		"multipath":       {listen: "127.0.0.1:0", dial: "127.0.0.1", multipath: true},
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", c.listen)
			if err != nil && name == "IPv6" {
				t.Skipf("SKIPPED: this host has no IPv6: %v", err)
			}
			require.NoError(t, err)
			defer l.Close()
			_, port, err := net.SplitHostPort(l.Addr().String())
			require.NoError(t, err)
			var dialer net.Dialer
			dialer.SetMultipathTCP(c.multipath)
			client, err := dialer.Dial("tcp", net.JoinHostPort(c.dial, port))
			require.NoError(t, err)
			defer client.Close()
			server, err := l.Accept()
			require.NoError(t, err)
			defer server.Close()
			at, ok := server.LocalAddr().(*net.TCPAddr)
			require.True(t, ok)
			owner := func() (uint32, error) {
				return sender(os.DirFS("/proc/self"), server.RemoteAddr().String(), at.AddrPort())
			}

			uid, err := owner()
			require.NoError(t, err)
			require.Equal(t, os.Geteuid(), int(uid))
			require.NoError(t, client.Close())
			_, err = owner()
			require.Error(t, err)
		})
	}
}

func TestSocketOwnerWithMappedAddresses(t *testing.T) {
	needLittleEndian(t)
	const mapped = "0000000000000000FFFF0000"
	proc := fstest.MapFS{"net/tcp": {}, "net/tcp6": {Data: []byte(socketRow(mapped+clientText, mapped+serverText, "01", 1000, 9))}}
	uid, err := socketOwner(proc, clientEnd, serverEnd)
	require.NoError(t, err)
	require.Equal(t, uint32(1000), uid)
}
