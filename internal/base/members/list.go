package members

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// State is the phase of a member that is being added or removed.
type State string

// States. A member in either has no vote and is not promoted.
const (
	Joining State = "joining"
	Leaving State = "leaving"
)

// Member is one server of a list. It holds no secret.
type Member struct {
	Name           string `json:"name"`
	Address        string `json:"address"`
	PrivateAddress string `json:"private_address,omitempty"`
	Votes          int    `json:"votes"`
	Promotion      string `json:"promotion,omitempty"`
	Site           string `json:"site,omitempty"`
	State          State  `json:"state,omitempty"`
	// Added is false for the servers of the file from which the first list was made, until one is moved.
	Added bool `json:"added,omitempty"`
	// Witness is true for a server that only votes. Its Promotion is must_not.
	Witness bool `json:"witness,omitempty"`
}

// Matches reports whether the entry of this name in a configuration file means this server. Sites may have
// addresses of their own, but an added server may have taken over the name of a removed one.
func (m Member) Matches(address, privateAddress string) bool {
	return !m.Added || address == m.Address || cmp.Or(privateAddress, address) == cmp.Or(m.PrivateAddress, m.Address)
}

// List is one version of the membership. Version 0 is a configuration file, which is not stored.
type List struct {
	Version uint64 `json:"version"`
	// Servers are sorted by name.
	Servers []Member `json:"servers"`
	// Former is stored by releases up to 0.11.0, and kept when their list is copied. Nothing uses it.
	Former []string `json:"former,omitempty"`
	// Lost are the former members that lockstepctl recover has left out. Monitors fence them until they are added again.
	Lost []Member `json:"lost,omitempty"`
}

// Find returns a member by name.
func (l List) Find(name string) (Member, bool) {
	if i := slices.IndexFunc(l.Servers, func(m Member) bool { return m.Name == name }); i >= 0 {
		return l.Servers[i], true
	}
	return Member{}, false
}

// Voters names the members that have a vote.
func (l List) Voters() (names []string) {
	for _, m := range l.Servers {
		if m.Votes > 0 {
			names = append(names, m.Name)
		}
	}
	return names
}

// Changing reports whether a member is joining or leaving.
func (l List) Changing() bool {
	return slices.ContainsFunc(l.Servers, func(m Member) bool { return m.State != "" })
}

// With returns the next version, in which one member is added or replaced.
func (l List) With(m Member) List {
	next := l.Without(m.Name)
	next.Servers, next.Lost = append(next.Servers, m), slices.DeleteFunc(next.Lost, m.replaces)
	slices.SortFunc(next.Servers, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	return next
}

// Without returns the next version, which lacks one member. A voter must lose its vote in an earlier version.
func (l List) Without(name string) List {
	named := func(m Member) bool { return m.Name == name }
	return List{Version: l.Version + 1, Servers: slices.DeleteFunc(slices.Clone(l.Servers), named),
		Lost: slices.DeleteFunc(slices.Clone(l.Lost), named)}
}

// Digest is equal for monitors that have the same version, names and votes.
func (l List) Digest() string {
	text := fmt.Appendf(nil, "%d", l.Version)
	for _, m := range l.Servers {
		text = fmt.Appendf(text, ",%s=%d", strings.ToLower(m.Name), m.Votes)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:4])
}

// FullDigest covers the addresses too, and is too long to be forged. Routers compare it with what the monitors announce.
func (l List) FullDigest() string {
	text := fmt.Appendf(nil, "%d", l.Version)
	for _, m := range l.Servers {
		text = fmt.Appendf(text, ",%q %q %q %q %q %d %t", m.Name, m.Address, m.PrivateAddress, m.Site, m.State, m.Votes, m.Added)
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:10])
}

// Differences says how a configuration file differs from the list.
func (l List) Differences(file List) (out []string) {
	for _, m := range l.Servers {
		switch own, ok := file.Find(m.Name); {
		case !ok:
			out = append(out, "it lacks "+m.Name)
		case !m.Matches(own.Address, own.PrivateAddress):
			out = append(out, fmt.Sprintf("%s is at %s, not %s (edit the file; only if the server has moved to %[3]s, run lockstepctl server add)",
				m.Name, m.Address, own.Address))
		case own.Votes != m.Votes:
			out = append(out, fmt.Sprintf("%s has votes = %d, not %d", m.Name, m.Votes, own.Votes))
		}
	}
	for _, own := range file.Servers {
		if _, ok := l.Find(own.Name); !ok {
			out = append(out, own.Name+" is no member")
		}
	}
	return out
}

// Adjacent reports whether the voters of two lists differ in at most one server. Then their majorities overlap.
func Adjacent(a, b List) bool {
	x, y, common := a.Voters(), b.Voters(), 0
	for _, name := range x {
		if slices.Contains(y, name) {
			common++
		}
	}
	return len(x)+len(y)-2*common <= 1
}
