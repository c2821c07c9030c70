package api

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

var (
	errNoSocket = errors.New("the client's socket is not in /proc/self/net/tcp or tcp6")
	errClosed   = errors.New("the client has closed its side of the connection")
)

// socketOwner returns the user ID that owns the client's end of a TCP connection within this network namespace.
//
// It reads Linux's tables of all sockets, which takes long on a busy host. Netlink could look up a single socket, but the
// systemd unit does not allow that address family.
func socketOwner(proc fs.FS, client, server netip.AddrPort) (uint32, error) {
	// A table is no snapshot: it can omit a row while other sockets close.
	const attempts = 3
	find := func() (uid uint32, err error) {
		for range attempts {
			if uid, err = searchTables(proc, client, server); !errors.Is(err, errNoSocket) {
				break
			}
		}
		return uid, err
	}
	uid, err := find()
	if err == nil && uid == 0 {
		// Nor is a row: a socket that closes while the kernel prints it can look open and already have the ID 0.
		return find()
	}
	return uid, err
}

// searchTables reads each table once. An IPv6 socket can have an IPv4 connection, with mapped addresses.
func searchTables(proc fs.FS, client, server netip.AddrPort) (uint32, error) {
	from, to := client.Addr().Unmap(), server.Addr().Unmap()
	if from.Is4() {
		uid, err := searchTable(proc, "net/tcp", endpoint(from.AsSlice(), client.Port())+" "+endpoint(to.AsSlice(), server.Port()))
		if !errors.Is(err, errNoSocket) {
			return uid, err
		}
	}
	from6, to6 := from.As16(), to.As16()
	uid, err := searchTable(proc, "net/tcp6", endpoint(from6[:], client.Port())+" "+endpoint(to6[:], server.Port()))
	if from.Is4() && errors.Is(err, fs.ErrNotExist) { // a kernel without IPv6
		return 0, errNoSocket
	}
	return uid, err
}

// endpoint formats an address as the tables do: in words of 32 bits, each in the host's byte order.
func endpoint(address []byte, port uint16) string {
	var text []byte
	for word := range slices.Chunk(address, 4) {
		text = fmt.Appendf(text, "%08X", binary.NativeEndian.Uint32(word))
	}
	return fmt.Sprintf("%s:%04X", text, port)
}

// searchTable returns the owner in the row whose local and remote address are ends.
func searchTable(proc fs.FS, name, ends string) (uint32, error) {
	table, err := proc.Open(name)
	if err != nil {
		return 0, err
	}
	defer table.Close()
	key := []byte(": " + ends + " ")
	rows := bufio.NewScanner(table)
	for rows.Scan() {
		if _, columns, found := bytes.Cut(rows.Bytes(), key); found {
			return ownerInRow(string(columns))
		}
	}
	return 0, cmp.Or(rows.Err(), errNoSocket)
}

// ownerInRow parses the columns that follow the addresses.
func ownerInRow(columns string) (uint32, error) {
	const (
		state, owner, inode = 0, 4, 6
		established         = "01"
	)
	fields := strings.Fields(columns)
	if len(fields) <= inode {
		return 0, fmt.Errorf("the row of the client's socket has too few columns: %q", columns)
	}
	// A closed socket shows the ID of root. With Multipath TCP it can stay established, but it has no inode.
	if fields[state] != established || fields[inode] == "0" {
		return 0, errClosed
	}
	uid, err := strconv.ParseUint(fields[owner], 10, 32)
	return uint32(uid), err
}
