package salvage

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/client"
	"github.com/go-mysql-org/go-mysql/mysql"

	"github.com/lockstep-ha/lockstep/monitor/backend"
	"github.com/lockstep-ha/lockstep/topology"
)

// silenceLimit bounds the connection attempt and the wait for each event.
const silenceLimit = time.Minute

const dumpVariables = "@master_binlog_checksum='NONE', @source_binlog_checksum='NONE', @mariadb_slave_capability=4"

// Flags of COM_BINLOG_DUMP.
const (
	dumpNonBlocking = 1
	dumpAnnotations = 2 // MariaDB only
)

// dump is a connection on which a server sends its binary log.
type dump struct {
	conn  *client.Conn
	close context.CancelFunc
}

// openDump requests everything from an offset in a file, or in the oldest one for "". It sets no semi-sync
// variable, so it acknowledges nothing, and it uses server ID 0, so it displaces no replica.
func openDump(ctx context.Context, srv backend.Server, file string, offset uint32, variables ...string) (*dump, error) {
	ctx, cancel := context.WithCancel(ctx)
	conn, err := Connect(ctx, srv)
	if err == nil {
		_, err = conn.Execute("SET " + strings.Join(append(variables, dumpVariables), ", "))
	}
	if err == nil {
		flags := uint16(dumpNonBlocking)
		if srv.Flavor == topology.MariaDB {
			flags |= dumpAnnotations
		}
		packet := binary.LittleEndian.AppendUint32([]byte{0, 0, 0, 0, mysql.COM_BINLOG_DUMP}, offset)
		packet = binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint16(packet, flags), 0)
		conn.ResetSequence()
		err = conn.WritePacket(append(packet, file...))
	}
	if err != nil {
		cancel()
		return nil, err
	}
	return &dump{conn, cancel}, nil
}

// Connect logs in. The connection is closed when ctx ends.
func Connect(ctx context.Context, srv backend.Server) (*client.Conn, error) {
	network, address := "tcp", srv.Address
	if path, ok := strings.CutPrefix(address, "unix:"); ok {
		network, address = "unix", path
	}
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := (&net.Dialer{Timeout: silenceLimit}).DialContext(ctx, network, address)
		if err == nil {
			context.AfterFunc(ctx, func() { _ = c.Close() })
		}
		return c, err
	}
	conn, err := client.ConnectWithDialer(ctx, network, address, srv.User, srv.Password, "", dial, func(c *client.Conn) error {
		c.ReadTimeout, c.WriteTimeout = silenceLimit, silenceLimit
		c.SetTLSConfig(srv.TLS)
		return nil
	})
	if err != nil && srv.TLSOptional && strings.Contains(err.Error(), "does not support TLS") { // the library has no error value
		srv.TLS, srv.TLSOptional = nil, false
		return Connect(ctx, srv)
	}
	return conn, err
}

// errEnd is the server's own end marker. A broken connection, which may wrap io.EOF, must not pass for it.
var errEnd = errors.New("end of the binary log")

// next returns the next event.
func (d *dump) next() (event, error) {
	packet, err := d.conn.ReadPacket()
	switch {
	case err != nil:
		return nil, err
	case len(packet) == 0:
		return nil, io.ErrUnexpectedEOF
	case packet[0] == mysql.ERR_HEADER:
		return nil, d.conn.HandleErrorPacket(packet)
	case packet[0] == mysql.EOF_HEADER:
		return nil, errEnd
	case len(packet) <= headerSize:
		return nil, fmt.Errorf("an event has only %d bytes", len(packet)-1)
	}
	return packet[1:], nil
}
