package presence

// After a server has stalled or restarted, every monitor returns on a new connection. The first bytes of a record are
// enough to recognize it.

// maxRemembered bounds the records of monitors that never return.
const maxRemembered = 2 * MaxMonitors

// header is the revision and the instance of a record.
type header [textStart]byte

func (r *record) header() header {
	h := header(r[:textStart])
	h[0] &^= flagMask
	return h
}

// Inherit takes over what the directory of the previous connection remembers. That directory may be nil.
func (d *Directory) Inherit(previous *Directory) {
	if previous != nil {
		d.remembered, d.latest = previous.remembered, previous.latest
	}
}

// Remember keeps the record of a peer. The caller has checked its account, because any account can copy a header.
func (d *Directory) Remember(connection uint64) {
	if d.remembered == nil || len(d.remembered) > maxRemembered {
		d.remembered = map[header]record{}
	}
	for _, e := range d.entries {
		if e.connection == connection && e.wanted == 0 {
			d.remembered[e.record.header()] = e.record
		}
	}
}

// expectReturns has only the headers of new entries read, if remembered peers are missing and one probe cannot read them all.
func (d *Directory) expectReturns(added []*entry) {
	missing := len(d.remembered) - (len(d.entries) - len(added))
	if min(missing, len(added))*shortRead <= readBudget {
		return
	}
	for _, e := range added {
		e.wanted = textStart
	}
}
