package routing

import "slices"

// ownership says who may use an idle server connection. The driver cannot reset a session, so a
// session never passes from one handle to another.
//
// A conn has at most one session on each server, and its sessions end with it. The limits of
// database/sql, which count conns, therefore bound the sessions.
type ownership struct {
	// user is the conn that borrowed it last; nil while only the router itself has used it.
	user *conn
	// private is set once a statement may have left session state. As with the plain driver, the
	// session then serves only its user.
	private bool
	// serial is the session's number from Router.serials.
	serial uint64
}

// allows reports whether a conn may use the session. A nil conn is the router waiting for a token.
// A conn takes over no session that is older than itself, which could then outlive SetConnMaxLifetime.
func (o ownership) allows(c *conn) bool {
	switch {
	case o.private:
		return o.user == c
	case c == nil:
		return true
	}
	return o.serial > c.serial && (o.user == nil || o.user.connector == c.connector)
}

// orphaned reports whether the user was closed while the router had borrowed the session.
func (o ownership) orphaned() bool { return o.user != nil && o.user.closed.Load() }

// adopt makes a conn the user of a borrowed session, in place of the session that the conn kept from the server's former role.
func (c *conn) adopt(rc *realConn) {
	rc.user = c
	other := &rc.node().writes
	if rc.pool.write {
		other = &rc.node().reads
	}
	other.closeIdle(c.owns)
}

func (c *conn) owns(rc *realConn) bool { return rc.user == c }

// reusable returns the index of the idle connection that a conn should take, or -1. Its own comes
// first, for LAST_INSERT_ID() and the like; then the most recently used.
func reusable(idle []*realConn, c *conn) int {
	found := -1
	for i, rc := range slices.Backward(idle) {
		if rc.user == c {
			return i
		}
		if found < 0 && rc.allows(c) {
			found = i
		}
	}
	return found
}

// evictable returns the index of the idle connection to close when there are too many: the oldest,
// and if possible one without session state.
func evictable(idle []*realConn) int {
	return max(0, slices.IndexFunc(idle, func(rc *realConn) bool { return !rc.private }))
}

// closeIdle closes the matching idle connections on all servers.
func (r *Router) closeIdle(match func(*realConn) bool) {
	for _, n := range r.state.Load().nodes {
		n.reads.closeIdle(match)
		n.writes.closeIdle(match)
	}
}
