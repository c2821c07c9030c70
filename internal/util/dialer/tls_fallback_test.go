package dialer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
)

var (
	errAlert   = fmt.Errorf("connect: %w", &net.OpError{Op: "remote error", Err: tls.AlertError(70)})
	errDenied  = &mysql.MySQLError{Number: 1045, Message: "tls: a user's name"}
	errRefused = &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
)

// scriptedServer answers logins with and without TLS, and counts them.
type scriptedServer struct {
	address            string
	withTLS, without   error
	handshakes, plains int
}

func newScriptedServer(t *testing.T, withTLS, without error) *scriptedServer {
	t.Helper()
	t.Cleanup(func() { fallbacks.noteEncrypted(t.Name(), nil) })
	return &scriptedServer{address: t.Name(), withTLS: withTLS, without: without}
}

func (s *scriptedServer) logIn() (encrypted bool, err error) {
	return WithFallback(s.address, func(encrypt bool) (bool, error) {
		if encrypt {
			s.handshakes++
			return true, s.withTLS
		}
		s.plains++
		return false, s.without
	})
}

func (s *scriptedServer) requireLogin(t *testing.T, wantEncrypted bool) {
	t.Helper()
	encrypted, err := s.logIn()
	require.NoError(t, err)
	require.Equal(t, wantEncrypted, encrypted)
	require.Equal(t, wantEncrypted, Fallbacks()[s.address] == "", "a warning accompanies the fallback")
}

func TestOnlyAFailedHandshakeFallsBack(t *testing.T) {
	for _, failure := range []error{
		context.DeadlineExceeded, context.Canceled, io.EOF, io.ErrUnexpectedEOF, mysql.ErrInvalidConn, errDenied, errRefused,
		&net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}, &net.OpError{Op: "read", Err: syscall.ECONNRESET},
		unreachableError{"tls: the tunnel's certificate has expired"},
	} {
		s := newScriptedServer(t, failure, nil)
		_, err := s.logIn()
		require.Equal(t, failure, err)
		require.Zero(t, s.plains, failure)
		s.withTLS = nil
		s.requireLogin(t, true)
	}
}

func TestFallbackIsRememberedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScriptedServer(t, errAlert, nil)
		for range 3600 {
			s.requireLogin(t, false)
			time.Sleep(time.Second)
		}
		require.Equal(t, 6, s.handshakes)
		require.Contains(t, Fallbacks()[s.address], "protocol version not supported")
		s.withTLS = nil
		s.requireLogin(t, true)
	})
}

func TestFallbackEndsEarly(t *testing.T) {
	for name, without := range map[string]error{"restart": errRefused, "TLS has become required": errDenied} {
		t.Run(name, func(t *testing.T) {
			s := newScriptedServer(t, errAlert, nil)
			s.requireLogin(t, false)
			s.withTLS, s.without = nil, without
			_, err := s.logIn()
			require.ErrorIs(t, err, without)
			s.requireLogin(t, true)
		})
	}
}

func TestDyingServerIsNotDowngraded(t *testing.T) {
	s := newScriptedServer(t, tls.RecordHeaderError{Msg: "an error packet"}, mysql.ErrInvalidConn)
	_, err := s.logIn()
	require.ErrorIs(t, err, mysql.ErrInvalidConn)
	_, looksLikeTLS := errors.AsType[tls.RecordHeaderError](err)
	require.False(t, looksLikeTLS, "the evidence is that of the login without TLS")
	require.Empty(t, Fallbacks()[s.address])
	s.withTLS, s.without = nil, nil
	s.requireLogin(t, true)
}

func TestRefusedLoginsStayBelowMaxConnectErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScriptedServer(t, errAlert, errDenied)
		for pause := time.Second; pause < 24*time.Hour; pause += pause / 256 { // about nine months
			_, err := s.logIn()
			require.ErrorIs(t, err, errDenied)
			require.ErrorContains(t, err, "the handshake failed")
			time.Sleep(pause)
		}
		require.Less(t, s.handshakes, 30)
	})
}

func TestMayFallBack(t *testing.T) {
	require.True(t, MayFallBack(TLSOrDefault(nil, false, false)))
	require.False(t, MayFallBack(TLSOrDefault(nil, true, true)), "disabled")
	required, optional := TLSOrDefault(&tls.Config{InsecureSkipVerify: true}, false, true) // tls = "required"
	require.NotNil(t, required, "a configuration outweighs disabled")
	require.False(t, MayFallBack(required, optional))
	verifying := new(tls.Config)
	require.False(t, MayFallBack(verifying, true))
	VerifyPeer(verifying, "")
	require.False(t, MayFallBack(verifying, true))
}
