package forward

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"
)

// The parts of the MySQL protocol that the ports need.
const (
	headerSize = 4 // three bytes of length and a sequence number
	// maxLoginPacket leaves room for 64 KiB of connection attributes and a Kerberos ticket.
	maxLoginPacket = 256 << 10
	maxErrorText   = 511

	markerOK      = 0x00
	markerError   = 0xff
	capabilitySSL = 0x0800

	commandQuery = 0x03

	statusInTransaction = 0x0001
	statusAutocommit    = 0x0002
	statusMoreResults   = 0x0008

	stateRejected = "08004"
)

var errNotMySQL = errors.New("the peer does not speak the MySQL protocol")

// packet is a header and its payload.
type packet []byte

func (p packet) is(marker byte) bool { return len(p) > headerSize && p[headerSize] == marker }

func (p packet) isError(code uint16) bool {
	return p.is(markerError) && len(p) >= headerSize+3 && binary.LittleEndian.Uint16(p[headerSize+1:]) == code
}

// status returns the server's status flags if p is one whole OK packet in reply to a command. A TLS record never
// looks like one, because its first bytes would announce more than a chunk can hold.
func (p packet) status() (flags uint16, ok bool) {
	const firstReply = 1 << 24 // the sequence number
	if !p.is(markerOK) || int(binary.LittleEndian.Uint32(p)) != firstReply+len(p)-headerSize {
		return 0, false
	}
	rest := skipInteger(skipInteger(p[headerSize+1:])) // the affected rows and the last insert ID
	if len(rest) < 2 {
		return 0, false
	}
	return binary.LittleEndian.Uint16(rest), true
}

// skipInteger returns what follows a length-encoded integer.
func skipInteger(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	size := 1
	switch b[0] {
	case 0xfc:
		size += 2
	case 0xfd:
		size += 3
	case 0xfe:
		size += 8
	}
	return b[min(size, len(b)):]
}

// requestsTLS applies to a handshake response.
func (p packet) requestsTLS() bool {
	return binary.LittleEndian.Uint16(p[headerSize:])&capabilitySSL != 0
}

// connectionID applies to a greeting, in which it follows the server's version. It is zero if it is missing.
func (p packet) connectionID() uint32 {
	if _, rest, _ := bytes.Cut(p[headerSize:], []byte{0}); len(rest) >= 4 {
		return binary.LittleEndian.Uint32(rest)
	}
	return 0
}

// readPacket reads one packet and nothing beyond it.
func readPacket(r io.Reader) (packet, error) { return packet(nil).complete(r) }

// complete reads the rest of a packet. After an error it returns what has arrived, so that the caller can try again.
// Memory grows with the bytes received, not the length announced.
func (p packet) complete(r io.Reader) (packet, error) {
	for {
		size := headerSize
		if len(p) >= headerSize {
			size += int(binary.LittleEndian.Uint32(p) & 0xffffff)
		}
		switch {
		case size > headerSize+maxLoginPacket:
			return nil, errNotMySQL
		case size == len(p):
			return p, nil
		}
		step := min(size-len(p), smallBuffer)
		p = slices.Grow(p, step)
		n, err := io.ReadFull(r, p[len(p):len(p)+step])
		if p = p[:len(p)+n]; err != nil {
			return p, err
		}
	}
}

func (p packet) isHandshakeResponse() bool { return len(p) >= headerSize+2 && p[headerSize-1] == 1 }

func errorPacket(code uint16, text string) packet {
	payload := binary.LittleEndian.AppendUint16([]byte{markerError}, code)
	payload = append(payload, "#"+stateRejected+strings.ToValidUTF8(text[:min(len(text), maxErrorText)], "")...)
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(payload))), payload...)
}
