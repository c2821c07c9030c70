package routing

import "slices"

// ownership says who may use an idle server connection. The driver cannot reset a session, so a
// session never passes from one handle to another.
type ownership struct {
	// user is the conn that borrowed it last; nil while only the router itself has used it.
	user *conn
	// private is set once a statement may have left session state. As with the plain driver, the
	// session then serves only its user and ends with it.
	private bool
}

// allows reports whether a conn may use the session. A nil conn is the router waiting for a token.
func (o ownership) allows(c *conn) bool {
	if o.private {
		return o.user == c
	}
	return c == nil || o.user == nil || o.user.connector == c.connector
}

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
