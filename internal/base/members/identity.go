package members

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/syntax"
)

// Origin names the cluster that has written a row. Both fields are empty in the rows of Lockstep 0.3.0, and ID is
// empty if the configuration has no cluster_id.
type Origin struct {
	Name string `json:"cluster,omitempty"`
	ID   string `json:"cluster_id,omitempty"`
}

func (o Origin) String() string {
	switch {
	case o.ID != "":
		return fmt.Sprintf("the cluster %q with cluster_id %q", o.Name, o.ID)
	case o.Name != "":
		return fmt.Sprintf("the cluster %q", o.Name)
	}
	return "a cluster without a cluster_id"
}

// Identity is a cluster as one configuration describes it. docs/setup/security.md has the threat model.
type Identity struct {
	Origin
	key string
}

// NewIdentity takes the name of a cluster, its cluster_id and its cluster_key. The last two may be empty.
func NewIdentity(name, id, key string) Identity {
	return Identity{Origin{name, id}, key}
}

// String keeps the key out of messages.
func (id Identity) String() string { return id.Origin.String() }

// Keyed reports whether the cluster signs its list and requests.
func (id Identity) Keyed() bool { return id.key != "" }

// Fingerprint tells keys apart without revealing them. It is empty without a key.
func (id Identity) Fingerprint() string {
	if !id.Keyed() {
		return ""
	}
	return id.mac("fingerprint", Rank{}, nil)[:16]
}

func (id Identity) mac(row string, rank Rank, text []byte) string {
	h := hmac.New(sha256.New, []byte(id.key))
	h.Write(append(fmt.Appendf(nil, "%s %d %d ", row, rank.Version, rank.Ballot), text...))
	return hex.EncodeToString(h.Sum(nil))
}

const signatureField = `,"signature":"`

// sign adds a signature as the last field of a JSON object. It covers the bytes before it, so fields that a later
// version adds are covered too, and the name and rank of the row, so that no row can pose as another.
func (id Identity) sign(row string, rank Rank, object []byte) []byte {
	if !id.Keyed() {
		return object
	}
	open := object[:len(object)-1]
	return slices.Concat(open, []byte(signatureField+id.mac(row, rank, open)+`"}`))
}

// seal is what a stored row shows of its author.
type seal struct {
	Origin
	// signed is true for any signature, and valid for one that was made with this cluster's key.
	signed, valid bool
}

func (id Identity) sealOf(row string, rank Rank, value []byte) (s seal) {
	if json.Unmarshal(value, &s.Origin) != nil {
		s.Origin = Origin{}
	}
	if at := bytes.LastIndex(value, []byte(signatureField)); at >= 0 {
		s.signed = true
		s.valid = id.Keyed() && hmac.Equal(value[at:], []byte(signatureField+id.mac(row, rank, value[:at])+`"}`))
	}
	return s
}

// wrote reports whether a row passes as this cluster's own, as far as the configuration allows to tell.
func (id Identity) wrote(s seal) bool {
	if id.Keyed() {
		return s.valid && s.Origin == id.Origin
	}
	return !id.Excludes(s.Origin)
}

// Excludes reports whether an origin is certainly another cluster.
func (id Identity) Excludes(o Origin) bool { return id.ID != "" && o.ID != "" && o != id.Origin }

// Stamp is the row by which a server says which cluster it belongs to. A backup contains the row, but the server
// that it is restored to has another address, and so does not belong to that cluster.
type Stamp struct {
	Origin
	// Key is the fingerprint of the cluster's key.
	Key       string   `json:"key,omitempty"`
	Addresses []string `json:"addresses"`
}

// Stamp returns the stamp for the servers of this cluster.
func (id Identity) Stamp(servers ...Member) Stamp {
	s := Stamp{Origin: id.Origin, Key: id.Fingerprint()}
	for _, m := range servers {
		s.Addresses = append(s.Addresses, m.addresses()...)
	}
	return s
}

// Stamped reports whether a stamp is that of this cluster, with this key.
func (id Identity) Stamped(s Stamp) bool {
	return id.ID != "" && s.Origin == id.Origin && s.Key == id.Fingerprint()
}

// CannotSign says why a primary monitor must not change the list on a server with this stamp; "" if it may.
func (id Identity) CannotSign(s Stamp) string {
	switch {
	case s.Key == "" || s.Key == id.Fingerprint() || id.Copied(s):
		return ""
	case id.Keyed():
		return "the servers were set up with another cluster_key than the primary monitor has; give that monitor the current key, and reload it"
	}
	return lacksKey
}

const lacksKey = "the primary monitor has no cluster_key; add it to that monitor's configuration, and reload it"

// Copied reports whether a server with this stamp has data that another cluster has written.
func (id Identity) Copied(s Stamp) bool { return id.Excludes(s.Origin) }

// Alien reports whether a server belongs to another cluster, so that this one must leave it alone.
func (id Identity) Alien(s Stamp, server Member) bool {
	return id.Copied(s) && s.Covers(server)
}

// Extended returns the stamp with the addresses of further servers, and whether it lacked any.
func (s Stamp) Extended(servers ...Member) (Stamp, bool) {
	had := len(s.Addresses)
	s.Addresses = slices.Clone(s.Addresses)
	for _, m := range servers {
		if !s.Covers(m) {
			s.Addresses = append(s.Addresses, m.addresses()...)
		}
	}
	return s, len(s.Addresses) > had
}

// Covers reports whether a stamp was written for a server, and not copied to it.
func (s Stamp) Covers(server Member) bool {
	return s.ID != "" && overlap(s.Addresses, server.addresses())
}

// addresses returns those by which two entries can be recognized as one server. A socket's path is the same on many hosts.
func (m Member) addresses() (out []string) {
	for _, given := range []string{m.Address, m.PrivateAddress} {
		if address, err := syntax.TCPAddress(given); err == nil {
			out = append(out, syntax.Comparable(address))
		}
	}
	return out
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}
