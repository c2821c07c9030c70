package store

import "slices"

// The rows in this file are written before a temporary change, so that the next primary monitor can undo or
// complete it if this one dies.

// Move is a switchover or reset-replication, which sets the primary read-only.
type Move struct {
	From  string `json:"from"`
	To    string `json:"to"`
	Ended bool   `json:"ended"`
}

// Unfinished reports whether the move has begun and no monitor has ended it.
func (m Move) Unfinished() bool { return m.From != "" && !m.Ended }

// SetMove records the beginning or the end of a move.
func (st *Store) SetMove(m Move) {
	st.state.Move = m
	st.set(rowMove, m)
}

type eventsRow struct {
	Pending string `json:"pending,omitempty"`
}

// SetEventsPending records where scheduled events have yet to be enabled; "" for nowhere.
func (st *Store) SetEventsPending(server string) {
	if st.state.EventsPending != server {
		st.state.EventsPending = server
		st.set(rowEvents, eventsRow{server})
	}
}

// RaisedLimit is a server whose max_connections has been raised for a while.
type RaisedLimit struct {
	Server string `json:"server,omitempty"`
	Was    uint64 `json:"was,omitempty"`
	Set    uint64 `json:"set,omitempty"`
}

// connectionsRow has the latest limit at the top level, where older versions read it.
type connectionsRow struct {
	RaisedLimit
	Earlier []RaisedLimit `json:"earlier,omitempty"`
}

func (r connectionsRow) limits() []RaisedLimit {
	if r.Was == 0 {
		return r.Earlier
	}
	return append(r.Earlier, r.RaisedLimit)
}

// SetRaised replaces the entry of a server. A limit without an original value removes it.
func (st *Store) SetRaised(l RaisedLimit) {
	list := slices.DeleteFunc(slices.Clone(st.state.Raised), func(o RaisedLimit) bool { return o.Server == l.Server })
	if l.Was != 0 {
		list = append(list, l)
	}
	var r connectionsRow
	if n := len(list); n > 0 {
		r = connectionsRow{list[n-1], list[:n-1]}
	}
	st.state.Raised = list
	st.set(rowConnections, r)
}
