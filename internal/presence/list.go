package presence

import "strconv"

// Beside its record, a monitor holds up to five locks about its server list.
//
//	MARKER_cID_l        it announces a list
//	MARKER_cID_lDIGEST  which list that is
//	MARKER_cID_f        it follows the list that is stored on the servers
//	MARKER_cID_v        it announces the addresses too, which only release 0.11.0 reads
//	MARKER_cID_vDIGEST  the full digest of the list
//
// A passive monitor holds them too, without a slot, so that lockstepctl can tell it from another program, and a rebuild
// from a client. A monitor's lasting side connection holds only the third.

// FollowsLock is an SQL expression for the name of the third of them, given one for the connection ID.
func FollowsLock(marker, id string) string { return "CONCAT('" + marker + "_c'," + id + ",'_f')" }

// Watches is an SQL condition on the process list: a monitor keeps this connection to look at the server. That includes the
// passive monitor of the Go driver, but no connection that carries an application's statements.
func Watches(marker string) string {
	return "(IS_USED_LOCK(CONCAT('" + marker + "_c',ID,'_l'))<=>ID OR IS_USED_LOCK(" + FollowsLock(marker, "ID") + ")<=>ID)"
}

// WorksWith is an SQL condition: the connection with an ID, which is an SQL expression, announces the list with this full digest.
func WorksWith(marker, id, fullDigest string) string {
	return "(IS_USED_LOCK(CONCAT('" + marker + "_c'," + id + ",'_v" + fullDigest + "'))<=>" + id + ")"
}

// listBits is how many digits of a peer's answer are about its list.
const listBits = 3

func (d *Directory) listLocks(connection uint64, digest, fullDigest string) [listBits + 2]string {
	prefix := "'" + d.marker + "_c" + strconv.FormatUint(connection, 10)
	return [...]string{prefix + "_l'", prefix + "_l" + digest + "'", prefix + "_f'", prefix + "_v'", prefix + "_v" + fullDigest + "'"}
}

// writeList returns the calls that change this monitor's locks. It takes before it releases.
func (d *Directory) writeList(a Announcement) (calls []string) {
	before, after := d.listLocks(d.session, d.list, d.fullList), d.listLocks(d.session, a.List, a.FullList)
	held := [...]bool{d.list != "", d.list != "", d.follows, d.fullList != "", d.fullList != ""}
	wanted := [...]bool{a.List != "", a.List != "", a.Follows, a.FullList != "", a.FullList != ""}
	for n := range wanted {
		renamed := before[n] != after[n]
		if wanted[n] && (!held[n] || renamed) {
			calls = append(calls, "GET_LOCK("+after[n]+",0)")
		}
		if held[n] && (!wanted[n] || renamed) {
			calls = append(calls, "RELEASE_LOCK("+before[n]+")")
		}
	}
	d.list, d.fullList, d.follows = a.List, a.FullList, a.Follows
	return calls
}

// listDigits is how many digits are read about each peer's list: none unless this monitor has one to compare it with.
func (d *Directory) listDigits() int {
	if d.list == "" {
		return 0
	}
	return listBits
}

func (e *entry) readList(digits string) {
	if len(digits) == listBits {
		e.otherList, e.follows = digits[:2] == "10", digits[2] == '1'
	}
}
