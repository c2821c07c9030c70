package routing

import (
	"database/sql"
	"slices"
	"sync"
	"sync/atomic"
)

// handleIdle is how many conns a handle keeps. Options.MaxIdle bounds their sessions.
const handleIdle = 256

// handle is a *sql.DB that the router opened, and its connector.
type handle struct {
	connector
	db     *sql.DB
	closed atomic.Bool
}

// openHandle opens a database handle that the router closes.
func (r *Router) openHandle(c connector) *handle {
	h := &handle{connector: c}
	h.db = sql.OpenDB(h)
	h.db.SetMaxIdleConns(handleIdle)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.handles = append(r.handles, h.db)
	return h
}

// Close implements io.Closer for database/sql.
func (h *handle) Close() error {
	h.closed.Store(true)
	h.r.mu.Lock()
	h.r.handles = slices.DeleteFunc(h.r.handles, func(db *sql.DB) bool { return db == h.db })
	h.r.mu.Unlock()
	return h.connector.Close()
}

// sharedHandle returns a function that gives all callers the same handle. Libraries such as
// golang-migrate close the handle that they are given, so a closed one is replaced.
func (r *Router) sharedHandle(c connector) func() *sql.DB {
	var mu sync.Mutex
	var h *handle
	return func() *sql.DB {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case h == nil:
			h = r.openHandle(c)
		case h.closed.Load() && !r.closed.Load():
			limit := h.db.Stats().MaxOpenConnections
			h = r.openHandle(c)
			h.db.SetMaxOpenConns(limit)
		}
		return h.db
	}
}
