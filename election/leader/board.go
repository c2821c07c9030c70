package leader

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
)

// Candidates signal to one another with further locks on the connection that holds the vote. A server cannot list lock
// names, so a value is spelled in binary, with one lock for each bit that is set. Candidates of different releases
// read these names, which must therefore stay as they are. Those of a handover begin with the configuration lock's
// name, so that only candidates with the same servers and timing take part.
//
//	MARKER_pID     connection ID is a candidate that has given signals, which it does not on a slow connection
//	MARKER_lID     connection ID leads
//	MARKER_iID_N   bit N of its identity
//	CONFIG_sN      one of a few slots, which show that there are other candidates
//	CONFIG_o       the offer of a departing leader
//	CONFIG_c       the claim of a follower
//	CONFIG_nN      bit N of the claim's nonce. Bit 0 is always set, and is written last
//	CONFIG_gNONCE  the leader's grant
//
// presence.CandidateLock keeps a monitor from taking the connection for that of a pool.

const (
	slotCount = 8
	nonceBits = 64
	// identityPart is how many bytes one exchange reads, so that it stays small. It divides maxIdentity.
	identityPart = 8
)

// signals are what a candidate shows on every server.
type signals struct {
	leads, leaves bool
	// slow gives up the slot, so that a leader does not wait for this candidate.
	slow         bool
	claim, grant nonce
}

// board is what one server has shown of the candidates' signals. The zero value is no answer.
type board struct {
	// session is the connection that asked, and holder the one that has had the vote since the probe before.
	session, holder uint64
	// holderSignals is false if the holder cannot say whether it leads, or who it is.
	holderSignals, holderLeads bool
	// identity is that of another holder, once it has been read. spelled is the part that has been read so far.
	identity, spelled string
	// others is true if another candidate could take part in a handover.
	others bool
	// offer is the connection of another candidate that is leaving.
	offer     uint64
	claimLock locks.State
	// claim is read only by a candidate that is leaving, and granted only by one that has a claim.
	claim, granted nonce
}

func (b board) answered() bool { return b.session != 0 }

// showsLeading reports whether the connection holds the vote, and has the signals of a leader and no claim.
func (b board) showsLeading(session uint64) bool {
	return b.session == session && b.holder == session && b.holderLeads && b.claimLock != locks.Self
}

// unread reports whether another candidate leads whose identity has yet to be read.
func (b board) unread() bool { return b.holderLeads && b.holder != b.session && b.identity == "" }

// exchange is one round trip that writes a candidate's signals and reads the board. It can be repeated, and the next
// one makes up for it if it is lost.
type exchange struct {
	names    locks.Names
	identity string
	own      signals
	// last is the previous board, as far as it describes the present connections.
	last board
}

func newExchange(names locks.Names, identity string, own signals, row locks.Row, last board) exchange {
	if holder := row.ServerLock.Holder.ConnectionID; last.session != row.Session || last.holder != holder {
		last = board{session: row.Session, holder: holder, claimLock: last.claimLock}
	}
	return exchange{names: names, identity: identity, own: own, last: last}
}

func (x exchange) statements() string {
	return "DO " + strings.Join(x.writes(), ",") + ";SELECT " + strings.Join(x.reads(), ",")
}

func (x exchange) writes() []string {
	calls := []string{takeOnce(x.ofSelf("p", "")), takeOnce(presence.CandidateLock), x.slotWrite()}
	switch leading := x.ofSelf("l", ""); {
	case !x.own.leads:
		calls = append(calls, "RELEASE_LOCK("+leading+")")
	case x.last.holder == x.last.session && !x.last.holderLeads:
		bits := spell([]byte(x.identity), func(n int) string { return x.ofSelf("i", "_"+strconv.Itoa(n)) })
		calls = append(calls, "IF(IS_FREE_LOCK("+leading+"),CONCAT("+bits+",GET_LOCK("+leading+",0)),0)")
	}
	switch lock := x.shared("c"); {
	case x.own.claim != 0:
		bits := spell(binary.LittleEndian.AppendUint64(nil, uint64(x.own.claim)), x.nonceBit)
		calls = append(calls, "IF("+takeOnce(lock)+",CONCAT("+bits+"),0)")
	case x.last.claimLock == locks.Self:
		for n := range nonceBits {
			calls = append(calls, "RELEASE_LOCK("+x.nonceBit(n)+")")
		}
		calls = append(calls, "RELEASE_LOCK("+lock+")")
	}
	if x.own.leaves {
		calls = append(calls, takeOnce(x.shared("o")))
	}
	if x.own.grant != 0 {
		calls = append(calls, takeOnce(x.grant(x.own.grant)))
	}
	return calls
}

func (x exchange) slotWrite() string {
	var mine, free, release []string
	for n := range slotCount {
		mine = append(mine, " WHEN IS_USED_LOCK("+x.slot(n)+")<=>CONNECTION_ID() THEN 1")
		free = append(free, " WHEN GET_LOCK("+x.slot(n)+",0) THEN 1")
		release = append(release, "RELEASE_LOCK("+x.slot(n)+")")
	}
	if x.own.slow {
		return strings.Join(release, ",")
	}
	return "CASE" + strings.Join(slices.Concat(mine, free), "") + " END"
}

func (x exchange) reads() []string {
	slots := digits(slotCount, func(n int) string { return "CONCAT_WS('',IS_USED_LOCK(" + x.slot(n) + "),' ')" })
	columns := []string{
		x.byHolder("p", "") + " AS signals", x.byHolder("l", "") + " AS leads", slots + " AS slots",
		"IS_USED_LOCK(" + x.shared("o") + ") AS offer", "IS_USED_LOCK(" + x.shared("c") + ") AS claimant",
		"IS_USED_LOCK('" + x.names.Server + "') AS holder",
	}
	if x.last.unread() {
		// The last column shows that the holder was still there after its bits had been read.
		bits := digits(8*identityPart, func(n int) string { return x.byHolder("i", "_"+strconv.Itoa(8*len(x.last.spelled)+n)) })
		columns = append(columns, bits+" AS spelled", x.byHolder("l", "")+" AS whole")
	}
	if x.own.leaves {
		columns = append(columns, digits(nonceBits, func(n int) string { return "IS_FREE_LOCK(" + x.nonceBit(n) + ")=0" })+" AS nonce")
	}
	if x.own.claim != 0 {
		columns = append(columns, "IS_FREE_LOCK("+x.grant(x.own.claim)+") AS ungranted")
	}
	return columns
}

// read parses the answer to statements, which the connection session has sent.
func (x exchange) read(session uint64, row sqlrows.Row) board {
	b := board{
		session: session, holder: x.last.holder, identity: x.last.identity, spelled: x.last.spelled, claimLock: locks.Other,
		holderSignals: row.String("signals") == "1", holderLeads: row.String("leads") == "1",
	}
	if row.String("holder") != strconv.FormatUint(b.holder, 10) {
		b.holder, b.holderLeads = 0, false // it has gone since the probe, and must not pass for a holder without signals
	}
	self := strconv.FormatUint(session, 10)
	b.others = slices.ContainsFunc(strings.Fields(row.String("slots")), func(id string) bool { return id != self })
	if offer, _, err := row.Uint("offer"); err == nil && offer != session {
		b.offer = offer
	}
	switch row.String("claimant") {
	case "":
		b.claimLock = locks.Free
	case self:
		b.claimLock = locks.Self
	}
	if row.String("whole") == "1" {
		b.spelled += string(unspell(row.String("spelled"), identityPart))
		if strings.HasSuffix(b.spelled, "\x00") || len(b.spelled) >= maxIdentity {
			b.identity = printable(b.spelled)
		}
	}
	if n := nonce(binary.LittleEndian.Uint64(unspell(row.String("nonce"), nonceBits/8))); n&1 == 1 && b.claimLock == locks.Other {
		b.claim = n
	}
	if row.String("ungranted") == "0" {
		b.granted = x.own.claim
	}
	return b
}

func (x exchange) shared(suffix string) string { return "'" + x.names.Config + "_" + suffix + "'" }
func (x exchange) slot(n int) string           { return x.shared("s" + strconv.Itoa(n)) }
func (x exchange) nonceBit(n int) string       { return x.shared("n" + strconv.Itoa(n)) }
func (x exchange) grant(n nonce) string        { return x.shared(fmt.Sprintf("g%016x", uint64(n))) }

// ofSelf is the name of a lock of the connection that sends it.
func (x exchange) ofSelf(kind, suffix string) string {
	return "CONCAT('" + x.names.Marker + "_" + kind + "',CONNECTION_ID(),'" + suffix + "')"
}

// byHolder is 1 if the holder of the vote has its lock of that kind.
func (x exchange) byHolder(kind, suffix string) string {
	return fmt.Sprintf("IS_USED_LOCK('%s_%s%d%s')<=>%[3]d", x.names.Marker, kind, x.last.holder, suffix)
}

// takeOnce is 1 if it takes the lock. A lock that was taken twice would have to be released twice.
func takeOnce(lock string) string { return "IF(IS_FREE_LOCK(" + lock + "),GET_LOCK(" + lock + ",0),0)" }

// spell returns the calls that take a lock for each bit that is set, bit 0 last.
func spell(value []byte, lock func(bit int) string) string {
	var calls []string
	for n := 8*len(value) - 1; n >= 0; n-- {
		if value[n/8]>>(n%8)&1 == 1 {
			calls = append(calls, "GET_LOCK("+lock(n)+",0)")
		}
	}
	return strings.Join(calls, ",")
}

// digits joins the values of count expressions.
func digits(count int, digit func(n int) string) string {
	all := make([]string, count)
	for n := range all {
		all[n] = digit(n)
	}
	return "CONCAT(" + strings.Join(all, ",") + ")"
}

// unspell turns one digit for each bit into size bytes.
func unspell(bits string, size int) []byte {
	value := make([]byte, size)
	for n := range min(len(bits), 8*size) {
		if bits[n] == '1' {
			value[n/8] |= 1 << (n % 8)
		}
	}
	return value
}
