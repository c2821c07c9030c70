package dialer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"

	"github.com/go-sql-driver/mysql"
)

// testedDriver is the version in go.mod.
const testedDriver = "v1.11.0"

// ErrDriver matches the errors of DriverLacks.
var ErrDriver = errors.New("this version of go-sql-driver/mysql is not supported")

// DriverLacks returns the error for a part of go-sql-driver that is gone or has another type.
func DriverLacks(part string) error {
	return fmt.Errorf("%w: it lacks %s; upgrade Lockstep, or build with github.com/go-sql-driver/mysql@%s", ErrDriver, part, testedDriver)
}

// CheckDriver returns an error if Registered cannot read the version of go-sql-driver that the program is built with.
func CheckDriver() error { return checkDriver() }

var checkDriver = sync.OnceValue(func() error {
	if !sharesLock(&dialsLock) {
		return DriverLacks("the sync.RWMutex dialsLock, which guards the registered networks")
	}
	if !sharesTable(&dials) {
		return DriverLacks("the map dials, which has the DialContextFunc of each registered network")
	}
	return nil
})

// probeNetwork cannot be the network of a DSN.
const probeNetwork = "(lockstep)"

// sharesLock reports whether a change of the driver's table waits for the lock.
func sharesLock(lock *sync.RWMutex) bool {
	var change sync.WaitGroup
	defer change.Wait()
	lock.RLock()
	defer lock.RUnlock()
	var changed atomic.Bool
	change.Go(func() {
		mysql.DeregisterDialContext(probeNetwork)
		changed.Store(true)
	})
	for !changed.Load() {
		if !lock.TryRLock() { // a writer waits
			return true
		}
		lock.RUnlock()
		runtime.Gosched()
	}
	return false
}

// sharesTable reports whether registrations appear in the table. It takes two, because a map with larger values has
// its first entry in the same place.
func sharesTable(table *map[string]mysql.DialContextFunc) bool {
	const first, second = probeNetwork + "1", probeNetwork + "2"
	probe := func(context.Context, string) (net.Conn, error) { return nil, errors.ErrUnsupported }
	mysql.RegisterDialContext(first, probe)
	defer mysql.DeregisterDialContext(first)
	mysql.RegisterDialContext(second, probe)
	defer mysql.DeregisterDialContext(second)

	dialsLock.RLock()
	defer dialsLock.RUnlock()
	// Reading what is not a map faults, or yields an address as the length. A lookup in it could be fatal.
	const maxNetworks = 1 << 20
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { _ = recover() }()
	if n := len(*table); n < 2 || n > maxNetworks {
		return false
	}
	want := reflect.ValueOf(probe).Pointer()
	return reflect.ValueOf((*table)[first]).Pointer() == want && reflect.ValueOf((*table)[second]).Pointer() == want
}
