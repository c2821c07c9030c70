package testdb

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"
)

// The range lies below the ephemeral ports, so that no client takes the port of a
// server that is restarting.
const firstPort, portCount = 15000, 15000

// claims holds the lock files of the reserved ports until the process ends.
var claims struct {
	sync.Mutex
	files []*os.File
}

// FreePort returns a port of 127.0.0.1 for a program that a test starts: no
// other test gets it until this process ends.
func FreePort(tb testing.TB) int {
	tb.Helper()
	port, err := ReservePorts(1)
	if err != nil {
		tb.Fatal(err)
	}
	return port
}

// FreeAddr is [FreePort] in the form "127.0.0.1:15001".
func FreeAddr(tb testing.TB) string {
	tb.Helper()
	return "127.0.0.1:" + strconv.Itoa(FreePort(tb))
}

// ReservePorts reserves n consecutive free ports until this process ends. It returns
// the first, which is a multiple of n.
func ReservePorts(n int) (int, error) {
	var err error
	for range 200 {
		first := (firstPort + rand.IntN(portCount)) / n * n
		err = nil
		for port := first; port < first+n && err == nil; port++ {
			err = reserve(port)
		}
		if err == nil {
			return first, nil
		}
	}
	return 0, fmt.Errorf("find a free port: %w", err)
}

// reserve takes a file lock on the port, because test binaries run side by side.
func reserve(port int) error {
	dir, err := cacheDir()
	if err != nil {
		return err
	}
	lock, err := tryLock(filepath.Join(dir, "port-"+strconv.Itoa(port)))
	if err != nil {
		return err
	}
	if err := probePort(port); err != nil {
		return errors.Join(err, lock.Close())
	}
	claims.Lock()
	defer claims.Unlock()
	claims.files = append(claims.files, lock)
	return nil
}

// probePort returns an error if something listens on a port. It binds but never listens:
// a child forked meanwhile holds a copy of the socket until it executes its program, and
// a listening copy would keep the port busy after probePort has returned.
func probePort(port int) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return err
	}
	err = syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
	if err == nil {
		err = syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port})
	}
	return errors.Join(err, syscall.Close(fd))
}
