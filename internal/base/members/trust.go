package members

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/syntax"
)

// maxServers is the limit that a configuration file has.
const maxServers = 1_000

// Check gives a member the checks of a configuration file. Its text reaches SQL, file names and printed commands.
func (m Member) Check() error {
	for _, field := range []struct {
		key, value string
		optional   bool
		check      func(string) (string, *syntax.Error)
	}{
		{"name", m.Name, false, syntax.Name}, {"address", m.Address, false, syntax.Address},
		{"private_address", m.PrivateAddress, true, syntax.TCPAddress}, {"site", m.Site, true, syntax.Label},
	} {
		if _, err := field.check(field.value); err != nil && (field.value != "" || !field.optional) {
			return fmt.Errorf("%s = %.80q: %w", field.key, field.value, err)
		}
	}
	if m.Votes < 0 || m.Votes > 1 || !slices.Contains([]string{"", "prefer", "neutral", "must_not"}, m.Promotion) {
		return fmt.Errorf("%s has votes = %d and promotion = %.80q", m.Name, m.Votes, m.Promotion)
	}
	return nil
}

// lacking returns the members of a stored list for which a file with these servers has no entry.
func (l List) lacking(stored List) []Member {
	return slices.DeleteFunc(slices.Clone(stored.Servers), func(m Member) bool {
		own, ok := l.Find(m.Name)
		return ok && m.Matches(own.Address, own.PrivateAddress)
	})
}

// CheckStored checks all that a reader with these servers would take from a stored list.
func (l List) CheckStored(stored List) error {
	if len(stored.Servers)+len(stored.Lost) > maxServers {
		return fmt.Errorf("it has more than %d servers", maxServers)
	}
	for _, m := range slices.Concat(l.lacking(stored), l.lacking(List{Servers: stored.Lost})) {
		if err := m.Check(); err != nil {
			return err
		}
	}
	return nil
}

// Objection says why the list on a server is not followed.
type Objection struct {
	Text, Remedy string
	// Doubt is true if the list may be genuine. The reader's own list may then be out of date, so the server's vote must not count.
	Doubt bool
}

func (o *Objection) Error() string { return o.Text + "; " + o.Remedy }

// Reading is what is believed of one server's table.
type Reading struct {
	Copy
	// Objection is nil unless a list or proposal was left out that is at least as new as the reader's list.
	Objection *Objection
}

// Reader is a monitor or a command that reads the table.
type Reader struct {
	Table
	// File has the servers of the reader's configuration. Own has the version of the list that the reader works with,
	// and its servers at the addresses that the reader uses.
	File, Own List
	// Witnessed reports whether the monitor that holds a server's lock announces a list. Neither a backup nor an
	// application can imitate that.
	Witnessed func(server string, l List) bool
	// NeedsWitness is true for a reader that has no key, and no use for a list while no monitor runs.
	NeedsWitness bool
}

// Strangers returns the members of a list at whose addresses the reader would log in for the first time.
func (r Reader) Strangers(l List) []Member {
	return slices.DeleteFunc(r.File.lacking(l), func(m Member) bool {
		own, _ := r.Own.Find(m.Name)
		return own.Address == m.Address && own.PrivateAddress == m.PrivateAddress
	})
}

// Believe decides which rows of a server count. found has the tables of all servers that were read, by name.
func (r Reader) Believe(server string, found map[string]Found) Reading {
	f := found[server]
	out := Reading{Copy: f.Copy}
	if asked := &out.Request.Value; asked.ID != "" {
		asked.Refusal = r.refusal(f)
	}
	if o := cmp.Or(r.unsound(server, f.List, f.list, f.Stamp), r.misplaced(server, found)); o != nil {
		// A lower rank does no harm: the primary monitor overwrites it.
		if out.List = (Ranked[List]{}); !r.ListRank(r.Own.Version).Above(f.List.Rank) {
			out.Objection, out.Proposal = o, Ranked[List]{}
			return out
		}
	}
	if o := r.unsound(server, f.Proposal, f.proposal, f.Stamp); o != nil {
		// The proposal of a list that is stored is history. lockstepctl secure does not sign it.
		if out.Proposal = (Ranked[List]{}); f.Proposal.Version > max(r.Own.Version, out.List.Version) {
			out.Objection = o
		}
	}
	return out
}

func (r Reader) object(server string, row Ranked[List], doubt bool, reason, remedy string) *Objection {
	return &Objection{Doubt: doubt && row.Version > r.Own.Version, Remedy: remedy,
		Text: fmt.Sprintf("%s has a server list (version %d) that is not followed, because %s", server, row.Version, reason)}
}

func (r Reader) drop(server string) string {
	return fmt.Sprintf("run SET sql_log_bin=0; DROP TABLE %s on %s (MySQL: with super_read_only off)", r.Table, server)
}

// unsound objects to a list or proposal that this cluster has not written, or that has invalid text.
func (r Reader) unsound(server string, row Ranked[List], s seal, stamp Stamp) *Objection {
	const findWriter = "find the account that wrote it with lockstepctl check, "
	switch id := r.Identity; {
	case row.Rank == Rank{}:
		return nil
	case id.Excludes(s.Origin):
		return r.object(server, row, false, "it is that of "+s.String(),
			"if the server was restored from that cluster's backup, run lockstepctl prepare --apply")
	case !id.wrote(s) && id.Stamped(stamp):
		return r.object(server, row, false, "it is not signed with cluster_key",
			findWriter+r.drop(server)+", and then lockstepctl prepare --apply")
	case !id.wrote(s):
		return r.object(server, row, true, "it is not signed with this cluster_key", "compare cluster_key with that of the other monitors; "+
			"if the key is new, run lockstepctl secure; if the server is a copy, "+r.drop(server))
	}
	if err := r.File.CheckStored(row.Value); err != nil {
		return r.object(server, row, s.valid, "it is invalid: "+err.Error(), findWriter+"and "+r.drop(server))
	}
	return nil
}

// misplaced objects to a newer list that may describe other servers than the reader's, as that in a restored backup does.
func (r Reader) misplaced(server string, found map[string]Found) *Objection {
	row, s := found[server].List, found[server].list
	if row.Version <= r.Own.Version {
		return nil
	}
	if r.NeedsWitness && !r.Witnessed(server, row.Value) {
		return r.object(server, row, true, "no monitor on this server works with it", "start a monitor; if one runs, see its faults")
	}
	strangers := r.Strangers(row.Value)
	if len(strangers) == 0 {
		return nil
	}
	if rival := r.rival(row.Value, found); rival != "" {
		return r.object(server, row, false, "it has no server in common with the list on "+rival,
			"if "+server+" has moved to another cluster, remove it from the configuration")
	}
	if !r.anchors(server, row.Value, s) && !r.Witnessed(server, row.Value) {
		reason := fmt.Sprintf("it seems to be a copy: it was written by %s and names %s at %s, but not this server as the configuration has it",
			s.Origin, strangers[0].Name, strangers[0].Address)
		return r.object(server, row, true, reason,
			"if the server is a copy, "+r.drop(server)+"; if it is a member of that cluster, add "+strangers[0].Name+" to the configuration")
	}
	return nil
}

// anchors reports whether a list has the server on which it was found, under the names and at an address that the reader has.
func (r Reader) anchors(server string, l List, s seal) bool {
	own, _ := r.Own.Find(server)
	listed, _ := l.Find(server)
	return cmp.Or(s.Name, r.Identity.Name) == r.Identity.Name && overlap(own.addresses(), listed.addresses())
}

// rival names a server whose list fits the reader better and has no member in common with this one. Without a
// cluster_id, that is the only sign that a removed server has been given to another cluster.
func (r Reader) rival(l List, found map[string]Found) string {
	known := func(l List) int { return len(l.Servers) - len(r.Strangers(l)) }
	for _, own := range r.Own.Servers {
		other := found[own.Name]
		if m, listed := other.List.Value.Find(own.Name); r.Identity.ID == "" && listed && m.State == "" &&
			known(other.List.Value) > known(l) && !overlap(l.addresses(), other.List.Value.addresses()) {
			return own.Name
		}
	}
	return ""
}

func (l List) addresses() []string { return Identity{}.Stamp(l.Servers...).Addresses }

// refusal says why the primary monitor must not carry out a request; "" if it may.
func (r Reader) refusal(f Found) string {
	id, asked := r.Identity, f.Request.Value
	switch {
	case id.CannotSign(f.Stamp) != "":
		return id.CannotSign(f.Stamp)
	case id.Keyed() && !id.wrote(f.request):
		return "the request is not signed with the primary monitor's cluster_key; give lockstepctl the configuration of the monitors"
	case id.Keyed() && f.expired:
		return "the request has expired; repeat the command"
	case !id.Keyed() && f.request.signed:
		return lacksKey
	case !id.wrote(f.request):
		return "the request is for " + f.request.String()
	}
	if err := asked.Server.Check(); slices.Contains([]Action{Add, AddWitness, AddDrained, Move}, asked.Action) && err != nil {
		return "the server is invalid: " + err.Error()
	}
	return ""
}
