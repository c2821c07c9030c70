package presence

import (
	"slices"
	"strconv"
)

// A monitor says where it runs, and to which servers its host cannot connect. Older versions neither hold nor read these locks.
//
//	MARKER_cID_x   one of its paths is broken
//	MARKER_cID_xN  bit N%4 of the Path to the server at position N/4 of its list
//
// The second kind is read only while some monitor holds the first.

// Path is what a monitor knows about the way from its host to one server. The zero value claims nothing.
type Path uint8

// The bits of a Path.
const (
	SameHost       Path = 1 << iota // the server runs on the monitor's host
	MonitorFails                    // the monitor cannot make a new connection
	ReplicaFails                    // a replica on the monitor's host could not
	BadCertificate                  // the cause is TLS

	pathBits = iota
)

// Has reports whether all bits of want are set.
func (p Path) Has(want Path) bool { return p&want == want }

// Broken reports whether the monitor or a replica cannot connect.
func (p Path) Broken() bool { return p&(MonitorFails|ReplicaFails) != 0 }

// Reach has a Path for each server of the list. It is a string so that an Announcement stays comparable.
type Reach string

// To returns the path to the server at a position.
func (r Reach) To(server int) Path {
	if server >= len(r) {
		return 0
	}
	return Path(r[server])
}

// Broken reports whether any path is.
func (r Reach) Broken() bool { return slices.ContainsFunc([]Path(r), Path.Broken) }

// bit numbers the locks as reachLock does.
func (r Reach) bit(n int) bool {
	if n == 0 {
		return r.Broken()
	}
	return r.To((n-1)/pathBits)>>((n-1)%pathBits)&1 == 1
}

// reachLock is the first kind of lock for zero, and then each of the second kind.
func (d *Directory) reachLock(connection uint64, n int) string {
	if n == 0 {
		return d.bitLockPrefix(connection) + "x'"
	}
	return d.bitLockPrefix(connection) + "x" + strconv.Itoa(n-1) + "'"
}

// writeReach returns the calls that change this monitor's locks.
func (d *Directory) writeReach(r Reach) (calls []string) {
	for n := pathBits * max(len(r), len(d.reach)); n >= 0 && r != d.reach; n-- {
		switch want, held := r.bit(n), d.reach.bit(n); {
		case want && !held:
			calls = append(calls, "GET_LOCK("+d.reachLock(d.session, n)+",0)")
		case held && !want:
			calls = append(calls, "RELEASE_LOCK("+d.reachLock(d.session, n)+")")
		}
	}
	d.reach = r
	return calls
}

// wantedReachDigits is how many of these locks to read for each peer. In a crowd only the leader reads any, because a server
// that is down breaks a path of every monitor.
func (d *Directory) wantedReachDigits() int {
	switch {
	case d.reach == "", len(d.entries) > turnPeers && !d.leads():
		return 0
	case d.reach.Broken(), slices.ContainsFunc(d.entries, func(e *entry) bool { return e.broken }):
		return 1 + pathBits*len(d.reach)
	}
	return 1
}

// readReach ignores a peer with another list, whose positions may mean other servers.
func (e *entry) readReach(digits string) {
	if e.broken, e.reach = false, ""; digits == "" || e.otherList {
		return
	}
	paths := make([]Path, len(digits)/pathBits)
	for n, digit := range digits[1:] {
		if digit == '1' {
			paths[n/pathBits] |= 1 << (n % pathBits)
		}
	}
	e.broken, e.reach = digits[0] == '1', Reach(paths)
}

// Rounds is how many searches it can take until every peer has been read again.
func (r Roster) Rounds() int { return 1 + r.Size()/turnPeers }
