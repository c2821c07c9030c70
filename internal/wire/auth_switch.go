package wire

import (
	"bytes"
	"io"
	"net"

	"github.com/go-mysql-org/go-mysql/mysql"
)

const (
	headerBytes = 4
	nonceBytes  = 20
)

// nonceTrimmer is a socket without TLS that removes the NUL after the nonce of an authentication switch. go-mysql 1.17.1
// takes that byte for a part of the nonce, and so masks a password of 20 or more bytes wrongly.
type nonceTrimmer struct {
	net.Conn
	packets int
	unread  bytes.Buffer
}

func (s *nonceTrimmer) Read(p []byte) (int, error) {
	const switchPacket = 2 // it follows the greeting
	if s.unread.Len() == 0 && s.packets < switchPacket {
		if err := s.readPacket(); err != nil {
			return 0, err
		}
	}
	if s.unread.Len() > 0 {
		return s.unread.Read(p)
	}
	return s.Conn.Read(p)
}

func (s *nonceTrimmer) readPacket() error {
	var header [headerBytes]byte
	if _, err := io.ReadFull(s.Conn, header[:]); err != nil {
		return err
	}
	payload := make([]byte, mysql.FixedLengthInt(header[:3]))
	if _, err := io.ReadFull(s.Conn, payload); err != nil {
		return err
	}
	if hasTerminatedNonce(payload) {
		payload = payload[:len(payload)-1]
		header[0]-- // the length of such a packet fits its first byte
	}
	s.packets++
	s.unread.Write(header[:])
	s.unread.Write(payload)
	return nil
}

func hasTerminatedNonce(payload []byte) bool {
	request, isSwitch := bytes.CutPrefix(payload, []byte{mysql.EOF_HEADER})
	plugin, nonce, _ := bytes.Cut(request, []byte{0})
	masksPassword := string(plugin) == mysql.AUTH_SHA256_PASSWORD || string(plugin) == mysql.AUTH_CACHING_SHA2_PASSWORD
	return isSwitch && masksPassword && len(nonce) == nonceBytes+1
}
