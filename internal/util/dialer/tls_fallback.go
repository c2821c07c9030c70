package dialer

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"time"
)

// retryTLSAfter is how long logins that work without TLS do not try it again. A server logs each failed handshake.
const retryTLSAfter = 10 * time.Minute

// TLSOrDefault completes a monitor's settings. Without a configuration, and unless TLS is disabled, TLS is optional and
// any certificate is accepted.
func TLSOrDefault(cfg *tls.Config, optional, disabled bool) (_ *tls.Config, isOptional bool) {
	if cfg != nil || disabled {
		return cfg, optional
	}
	return &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}, true //nolint:gosec // replaces no TLS at all
}

// MayFallBack reports whether settings allow WithFallback: they neither require TLS nor verify anything.
func MayFallBack(cfg *tls.Config, optional bool) bool {
	return cfg != nil && optional && !VerifiesPeer(cfg)
}

// WithFallback logs in with TLS, and without if the handshake fails. Any other error, such as a timeout or a reset, is
// returned at once. The process remembers the failure for the address, so that most later logins need one connection.
func WithFallback[C any](address string, logIn func(encrypt bool) (C, error)) (C, error) {
	cause := fallbacks.skipped(address)
	if cause == nil {
		c, err := logIn(true)
		if cause = handshakeFailure(err); cause == nil {
			fallbacks.noteEncrypted(address, err)
			return c, err
		}
		fallbacks.noteHandshake(address, cause)
	}
	c, err := logIn(false)
	if fallbacks.notePlain(address, err); err != nil && !notListening(err) {
		err = fmt.Errorf("%w (without TLS, because the handshake failed: %s)", err, cause.Error()) // only err is evidence
	}
	return c, err
}

// Fallbacks returns the addresses at which WithFallback has logged in without TLS, each with a warning for the operator.
// An address stays until a handshake has worked there, or the server has stopped.
func Fallbacks() map[string]string {
	fallbacks.mu.Lock()
	defer fallbacks.mu.Unlock()
	warnings := map[string]string{}
	for address, f := range fallbacks.at {
		if f.used {
			warnings[address] = fmt.Sprintf("connections to %s are not encrypted, because the TLS handshake failed (%v); "+
				`give the server a valid certificate and TLS 1.2 or later, or set tls = "disabled" for it`, address, f.cause)
		}
	}
	return warnings
}

// handshakeFailure returns the part of err in which package tls or the peer's alert rejects a handshake, or nil. Most of
// those errors have no type, but all have the prefix. Errors of the socket pass through package tls unchanged.
func handshakeFailure(err error) error {
	if _, network := errors.AsType[syscall.Errno](err); network { // includes the TLS errors of a program's own tunnel
		return nil
	}
	for ; err != nil; err = errors.Unwrap(err) {
		if strings.HasPrefix(err.Error(), "tls: ") {
			return err
		}
	}
	return nil
}

// notListening means that the server may come back with other TLS settings, and with no count of failed handshakes.
func notListening(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || errors.Is(err, syscall.ENOENT)
}

// fallback is what is known of a server whose handshake has failed.
type fallback struct {
	cause    error
	failedAt time.Time
	// strikes counts the failed handshakes since the last login, as the server does for max_connect_errors.
	strikes int
	// works is true if the last login without TLS has succeeded, and used if any has.
	works, used bool
}

// pause is the time from a failed handshake to the next one. While logins fail without TLS too, the server may have come
// to require it, but nothing resets its count. So the first retry is immediate, and a year has fewer than 30.
func (f fallback) pause() time.Duration {
	if f.works {
		return retryTLSAfter
	}
	return time.Second<<min(f.strikes, 32) - 2*time.Second
}

type fallbackMemory struct {
	mu sync.Mutex
	at map[string]fallback
}

var fallbacks = fallbackMemory{at: map[string]fallback{}}

// skipped returns why a login does not try TLS now, or nil if it does.
func (m *fallbackMemory) skipped(address string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if f, known := m.at[address]; known && time.Since(f.failedAt) < f.pause() {
		return f.cause
	}
	return nil
}

func (m *fallbackMemory) noteHandshake(address string, cause error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	before := m.at[address]
	m.at[address] = fallback{cause: cause, failedAt: time.Now(), strikes: before.strikes + 1, used: before.used}
}

func (m *fallbackMemory) noteEncrypted(address string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err == nil || notListening(err) {
		delete(m.at, address)
	}
}

func (m *fallbackMemory) notePlain(address string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f, known := m.at[address]
	if !known || notListening(err) {
		delete(m.at, address)
		return
	}
	if f.works = err == nil; f.works {
		f.strikes, f.used = 0, true
	}
	m.at[address] = f
}
