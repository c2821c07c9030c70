package members

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/serversql"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// Row names.
const (
	rowList     = "list"
	rowPromise  = "promise"
	rowProposal = "proposal"
	rowRequest  = "request"
	rowStatus   = "status"
	rowStamp    = "identity"
	// rowKeyedPromise takes the place of rowPromise in a cluster with a key.
	rowKeyedPromise = "signed promise"
)

// RequestLifetime is how long a request is valid, so that one that was abandoned is not executed much later.
const RequestLifetime = time.Minute

// ReadPeriod is how often monitors and routers read the table while nothing changes.
func ReadPeriod(interval time.Duration) time.Duration { return min(5*interval, 10*time.Second) }

// Action is what a request asks for.
type Action string

// Actions.
const (
	Add    Action = "add"
	Remove Action = "remove"
	// Attach makes an added server a replica, and Seed first copies the data to one that is empty.
	Attach Action = "attach"
	Seed   Action = "seed"
	// AddWitness is Add for a witness.
	AddWitness Action = "add_witness"
	// AddDrained is Add for a replica that gets no readers. If the server is a member, it only sets that drain.
	AddDrained Action = "add_drained"
	// ChooseDonor asks which member lockstepctl should copy to a server before it adds that. It changes nothing.
	ChooseDonor Action = "choose_donor"
	// Move gives a member other addresses.
	Move Action = "move"
)

// Sighting is what lockstepctl has found at the address to which a member is to move.
type Sighting struct {
	// Instance and ServerID are those of a topology.Server.
	Instance string `json:"instance"`
	ServerID uint64 `json:"server_id"`
	// Member is the name under which the server's data was last a member; "" if it has no record of that.
	Member string `json:"member,omitempty"`
}

// Request is what lockstepctl asks of the primary monitor. The zero value withdraws an earlier one.
type Request struct {
	ID     string `json:"id"`
	Action Action `json:"action"`
	Server Member `json:"server"`
	By     string `json:"by,omitempty"`
	// Found is set for the action Move.
	Found Sighting `json:"found,omitzero"`
	// Expires is in seconds by the clock of the server, so that a signed request cannot be stored again later.
	Expires int64 `json:"expires,omitempty"`
	// Refusal is set by Reader.Believe for a request that must not be carried out.
	Refusal string `json:"-"`
}

// Forecast says why the primary monitor would refuse a request to add, move or remove a server; "" if no reason is known.
type Forecast func(Request) string

// signedAction precedes the action in a signed request of release 0.11.0.
const signedAction = "signed "

// Status is the primary monitor's answer to the last request, and what the change in progress waits for.
type Status struct {
	Request string `json:"request"`
	Refusal string `json:"refusal,omitempty"`
	// PatienceSeconds is for how long the request is worth repeating, if its refusal can end by itself.
	PatienceSeconds int `json:"patience_seconds,omitempty"`
	// Operation is the ID of the rejoin or rebuild that the request has started, while that runs.
	// Failure is why it has failed, or why the server cannot join without an operator.
	Operation string `json:"operation,omitempty"`
	Failure   string `json:"failure,omitempty"`
	Waiting   string `json:"waiting,omitempty"`
	// Donor answers ChooseDonor.
	Donor string `json:"donor,omitempty"`
	// Lingering is set while a removal waits for the connection of a server that does not answer.
	Lingering Lingering `json:"lingering,omitzero"`
}

// Lingering is the last that the primary monitor has seen of a replica's connection.
type Lingering struct {
	Server   string `json:"server"`
	ServerID uint64 `json:"server_id"`
	Primary  string `json:"primary"`
	User     string `json:"user"`
}

// Rank orders the contents of one row. A write never lowers it, so one that arrives late does no harm.
type Rank struct{ Version, Ballot uint64 }

// Above reports whether r is the later rank.
func (r Rank) Above(o Rank) bool {
	return cmp.Or(cmp.Compare(r.Version, o.Version), cmp.Compare(r.Ballot, o.Ballot)) > 0
}

// Ranked is the content of one row; the zero value is a row that is missing.
type Ranked[T any] struct {
	Rank
	Value T
}

// Copy is the table of one server at one instant, or rows that are to be written to it.
type Copy struct {
	List     Ranked[List]
	Promise  Rank
	Proposal Ranked[List]
	Request  Ranked[Request]
	Status   Ranked[Status]
}

// Used reports whether anybody has asked for a change of the list.
func (c Copy) Used() bool { return c.List.Rank != Rank{} || c.Request.Rank != Rank{} }

// Merge returns the later of each row of two copies.
func (c Copy) Merge(o Copy) Copy {
	if o.Promise.Above(c.Promise) {
		c.Promise = o.Promise
	}
	return Copy{later(c.List, o.List), c.Promise, later(c.Proposal, o.Proposal), later(c.Request, o.Request), later(c.Status, o.Status)}
}

func later[T any](a, b Ranked[T]) Ranked[T] {
	if b.Above(a.Rank) {
		return b
	}
	return a
}

// Counts reports whether a monitor with this list may count the vote of a server whose copy it has read under the lock.
func (l List) Counts(c Copy) bool { return c.List.Version <= l.Version }

// Foreign reports whether the copy on a server that is no member yet would make monitors with this list follow
// another one. A backup of this cluster has an earlier list, or the same.
func (l List) Foreign(c Copy) bool {
	other := c.List.Version == l.Version && l.Version > 0 && !slices.Equal(c.List.Value.Servers, l.Servers)
	return other || max(c.List.Version, c.Promise.Version, c.Proposal.Version) > l.Version
}

// Table is the table of one cluster. Rows are keyed by the marker lock, which identifies an election.
type Table struct {
	Schema, Marker string
	// Identity signs the rows that are written, and verifies those that are read.
	Identity Identity
}

// ListRank is the rank of the row that holds a version of the list. A signed list replaces an unsigned one.
func (t Table) ListRank(version uint64) Rank {
	if version > 0 && t.Identity.Keyed() {
		return Rank{version, 1}
	}
	return Rank{Version: version}
}

// String is the table as SQL writes it.
func (t Table) String() string { return sqlquote.Identifier(t.Schema) + ".`members`" }

// Create makes the table if it is missing.
func (t Table) Create() []string {
	return []string{
		"SET SESSION lock_wait_timeout=1",
		"CREATE DATABASE IF NOT EXISTS " + sqlquote.Identifier(t.Schema),
		"CREATE TABLE IF NOT EXISTS " + t.String() + " (marker VARCHAR(64), name VARCHAR(32), version BIGINT UNSIGNED," +
			" ballot BIGINT UNSIGNED, value BLOB, at DATETIME(6), PRIMARY KEY (marker, name)) ENGINE=InnoDB",
	}
}

// Select reads a copy.
func (t Table) Select() string {
	return "SELECT name, version, ballot, value, TIMESTAMPDIFF(SECOND, at, UTC_TIMESTAMP(6)) AS age, UNIX_TIMESTAMP() AS clock FROM " +
		t.String() + t.where()
}

func (t Table) where() string { return " WHERE marker='" + t.Marker + "'" }

// SelectStamp reads only the stamp. It gives up soon on a locked table, because it precedes a monitor's first probe.
func (t Table) SelectStamp() string {
	return serversql.LimitReads("SELECT value FROM "+t.String()+t.where()+" AND name='"+rowStamp+"'",
		200*time.Millisecond, topology.FlavorUnknown)
}

// ParseStamp reads the rows of SelectStamp; the zero Stamp if there is none.
func ParseStamp(rows [][]*string) Stamp {
	if len(rows) == 0 || len(rows[0]) == 0 || rows[0][0] == nil {
		return Stamp{}
	}
	return decode[Stamp]([]byte(*rows[0][0]))
}

// WriteStamp returns the statements that replace a server's stamp. With a key they also store a promise that no
// monitor without a key can outbid, of whatever version it is. So a newer list that is not signed is never genuine.
func (t Table) WriteStamp(s Stamp) (statements []string) {
	if s.Key != "" {
		statements = Table{Schema: t.Schema, Marker: t.Marker}.Write(Copy{}, Copy{Promise: Rank{Version: math.MaxInt64}})
	}
	return append(statements, t.insert(rowStamp),
		fmt.Sprintf("UPDATE %s SET version=0, ballot=1, value=x'%x', at=UTC_TIMESTAMP(6)%s AND name='%s'", t, encode(s), t.where(), rowStamp))
}

func (t Table) promiseRow() string {
	if t.Identity.Keyed() {
		return rowKeyedPromise
	}
	return rowPromise
}

// Clear returns the statement that deletes all rows.
func (t Table) Clear() string { return "DELETE FROM " + t.String() + t.where() }

func (t Table) insert(name string) string {
	return fmt.Sprintf("INSERT IGNORE INTO %s (marker, name, version, ballot) VALUES ('%s', '%s', 0, 0)", t, t.Marker, name)
}

func encode[T any](value T) []byte {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // it has only strings, numbers and booleans
	}
	return text
}

// Write returns the statements that bring a copy up to the wanted rows. The list comes first: the promise and
// proposal for one version may only replace those of the previous version on a server that has its outcome.
func (t Table) Write(have, want Copy) (statements []string) {
	add := func(name string, old, rank Rank, text []byte) {
		if rank.Above(old) {
			statements = append(statements, t.insert(name),
				fmt.Sprintf("UPDATE %s SET version=%d, ballot=%d, value=x'%x', at=UTC_TIMESTAMP(6) WHERE marker='%s' AND name='%s'"+
					" AND (version, ballot)<(%[2]d, %[3]d)", t, rank.Version, rank.Ballot, text, t.Marker, name))
		}
	}
	id, request := t.Identity, want.Request.Value
	addList := func(name string, old, rank Rank, l List) {
		add(name, old, rank, id.sign(name, rank, encode(struct {
			List
			Origin
		}{l, id.Origin})))
	}
	listRank := want.List.Rank
	if least := t.ListRank(listRank.Version); least.Above(listRank) {
		listRank = least
	}
	addList(rowList, have.List.Rank, listRank, want.List.Value)
	add(t.promiseRow(), have.Promise, want.Promise, []byte("null"))
	addList(rowProposal, have.Proposal.Rank, want.Proposal.Rank, want.Proposal.Value)
	add(rowRequest, have.Request.Rank, want.Request.Rank, id.sign(rowRequest, want.Request.Rank, encode(struct {
		Request
		Origin
	}{request, id.Origin})))
	add(rowStatus, have.Status.Rank, want.Status.Rank, encode(want.Status.Value))
	return statements
}

// Found is the table of one server as it was read. Any account that may write there can have written it: only
// Reader.Believe says which rows count.
type Found struct {
	Copy
	Stamp                   Stamp
	list, proposal, request seal
	expired                 bool
}

// Forged reports whether a server that has this cluster's key holds a list which is not signed with that key.
func (t Table) Forged(f Found) bool {
	return t.Identity.Keyed() && f.List.Rank != Rank{} && t.Identity.Stamped(f.Stamp) && !t.Identity.wrote(f.list)
}

// Author is the cluster that has written the table, as far as the rows say.
func (f Found) Author() Origin { return cmp.Or(f.Stamp.Origin, f.list.Origin) }

// Parse reads the result of Select. A request that is too old or is unreadable is returned as withdrawn.
func (t Table) Parse(rows *sqlrows.Table) (f Found, err error) {
	for i := range rows.Rows {
		r := rows.Row(i)
		version, _, badVersion := r.Uint("version")
		ballot, _, badBallot := r.Uint("ballot")
		name, rank, value := r.String("name"), Rank{version, ballot}, []byte(r.String("value"))
		switch {
		case badVersion != nil, badBallot != nil, rank == Rank{}: // Lockstep writes no such row
		case name == rowList:
			f.List, f.list, err = t.parseList(name, rank, value)
		case name == t.promiseRow():
			f.Promise = rank
		case name == rowProposal:
			f.Proposal, f.proposal, err = t.parseList(name, rank, value)
		case name == rowStatus:
			f.Status = Ranked[Status]{rank, decode[Status](value)}
		case name == rowStamp:
			f.Stamp = decode[Stamp](value)
		case name == rowRequest:
			f.Request.Rank, f.request = rank, t.Identity.sealOf(name, rank, value)
			if age, bad := strconv.Atoi(r.String("age")); bad == nil && max(age, -age) < int(RequestLifetime.Seconds()) {
				f.Request.Value = decode[Request](value)
			}
			f.Request.Value.Action = Action(strings.TrimPrefix(string(f.Request.Value.Action), signedAction))
			clock, _ := strconv.ParseInt(r.String("clock"), 10, 64)
			f.expired = clock > f.Request.Value.Expires
		}
		if err != nil {
			return Found{}, fmt.Errorf("row %q is invalid: %w", name, err)
		}
	}
	return f, nil
}

// decode returns the zero value for text that is no T.
func decode[T any](text []byte) (zero T) {
	var value T
	if json.Unmarshal(text, &value) != nil {
		return zero
	}
	return value
}

// parseList fails for a damaged list, unless the lack of a signature keeps it from being believed anyway.
func (t Table) parseList(name string, rank Rank, value []byte) (Ranked[List], seal, error) {
	l, s := decode[List](value), t.Identity.sealOf(name, rank, value)
	switch {
	case l.Version == rank.Version && len(l.Servers) > 0:
		return Ranked[List]{rank, l}, s, nil
	case t.Identity.Keyed() && !s.valid:
		return Ranked[List]{Rank: rank}, s, nil
	}
	return Ranked[List]{}, s, fmt.Errorf("it is no list of version %d", rank.Version)
}
