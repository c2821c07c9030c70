package members

import (
	"encoding/hex"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

var (
	keyless    = NewIdentity("main", "", "")
	production = NewIdentity("main", "prod", "the key of production")
	staging    = NewIdentity("main", "staging", "the key of staging")
)

// servers makes a list from words of the form name@host. A + before the name marks an added server.
func servers(version uint64, words string) List {
	l := List{Version: version}
	for _, word := range strings.Fields(words) {
		name, host, _ := strings.Cut(word, "@")
		l.Servers = append(l.Servers, Member{Name: strings.TrimPrefix(name, "+"), Address: host + ":3306", Votes: 1, Added: name[0] == '+'})
	}
	return l
}

// stored is the table of one server, by row name: version, ballot and value.
type stored map[string][3]string

var update = regexp.MustCompile(`version=(\d+), ballot=(\d+), value=x'(\w+)'.* name='([\w ]+)'`)

func (s stored) run(statements []string) stored {
	for _, sql := range statements {
		if m := update.FindStringSubmatch(sql); m != nil {
			value, _ := hex.DecodeString(m[3])
			s[m[4]] = [3]string{m[1], m[2], string(value)}
		}
	}
	return s
}

func (s stored) list(by Identity, l List) stored {
	return s.run(Table{Identity: by}.Write(Copy{}, Copy{List: Ranked[List]{Rank{Version: l.Version}, l}}))
}

func (s stored) stamp(by Identity, l List) stored {
	return s.run(Table{}.WriteStamp(by.Stamp(l.Servers...)))
}

func (s stored) replace(row, old, text string) stored {
	r := s[row]
	s[row] = [3]string{r[0], r[1], strings.Replace(r[2], old, text, 1)}
	return s
}

const clock = 1_800_000_000

func (s stored) found(t *testing.T, as Identity) Found {
	t.Helper()
	rows := &sqlrows.Table{Columns: []string{"name", "version", "ballot", "value", "age", "clock"}}
	for name, r := range s {
		rows.Rows = append(rows.Rows, []*string{&name, &r[0], &r[1], &r[2], new("0"), new(fmt.Sprint(clock))})
	}
	f, err := Table{Identity: as}.Parse(rows)
	require.NoError(t, err)
	return f
}

func readerOf(id Identity, file List, witnessed bool) Reader {
	return Reader{Table: Table{Identity: id}, File: file, Own: file, Witnessed: func(string, List) bool { return witnessed }}
}

func TestWhichListIsFollowed(t *testing.T) {
	const followed, ignored, doubted = "followed", "ignored", "doubted"
	file, grown := servers(0, "s1@a s2@b s3@c"), servers(4, "s1@a s2@b s3@c +s4@d")
	elsewhere, released := servers(0, "s1@x s2@y s3@z"), Identity{}
	withSQL := servers(4, "s1@a s2@b +s4@d")
	withSQL.Servers[2].PrivateAddress = "d:3306; SET GLOBAL read_only=0"
	stamped := func() stored { return stored{}.stamp(production, file) }
	for name, c := range map[string]struct {
		reader    Identity
		file      List
		table     stored
		witnessed bool
		want      string
	}{
		"its own":                         {production, file, stamped().list(production, grown), false, followed},
		"its own, on a restored member":   {production, file, stored{}.list(production, grown), false, followed},
		"its own, without the key":        {keyless, file, stamped().list(production, grown), false, followed},
		"that of 0.3.0, unchanged files":  {keyless, file, stored{}.list(released, grown), false, followed},
		"that of 0.3.0, with a new key":   {production, file, stored{}.list(released, grown), false, doubted},
		"written by an application":       {production, file, stamped().list(NewIdentity("main", "prod", ""), grown), true, ignored},
		"changed by an application":       {production, file, stamped().list(production, grown).replace("list", "d:3306", "evil:3306"), true, ignored},
		"damaged by an application":       {production, file, stamped().list(production, grown).replace("list", "{", "\xff"), false, ignored},
		"a field added by an application": {production, file, stamped().list(production, grown).replace("list", `}]`, `}],"former":["s9"]`), false, ignored},
		"read with a mistyped key":        {NewIdentity("main", "prod", "another key"), file, stamped().list(production, grown), false, doubted},
		"a backup in staging":             {staging, elsewhere, stamped().list(production, grown), false, ignored},
		"the file and key, renamed":       {NewIdentity("staging", "prod", "the key of production"), file, stamped().list(production, grown), false, ignored},
		"the file and key, other hosts":   {production, elsewhere, stamped().list(production, grown), false, doubted},
		"no identity, other hosts":        {keyless, elsewhere, stored{}.list(released, grown), false, doubted},
		"no identity, another name":       {NewIdentity("staging", "", ""), file, stored{}.list(keyless, grown), false, doubted},
		"no identity, server renamed":     {keyless, servers(0, "s1@c"), stored{}.list(released, grown), false, doubted},
		"a site with its own addresses":   {keyless, elsewhere, stored{}.list(released, grown), true, followed},
		"renumbered, and the file knows":  {keyless, servers(0, "s1@x s2@y s3@z s4@d"), stored{}.list(released, grown), false, followed},
		"SQL in an address":               {keyless, file, stored{}.list(released, withSQL), true, ignored},
		"a path in a name":                {keyless, file, stored{}.list(released, servers(4, "s1@a +../x@d")), true, ignored},
		"a bad address for a lacking one": {keyless, servers(0, "s1@a"), stored{}.list(released, servers(4, "s1@a s2@$(id)")), true, ignored},
	} {
		t.Run(name, func(t *testing.T) {
			r := readerOf(c.reader, c.file, c.witnessed).Believe("s1", map[string]Found{"s1": c.table.found(t, c.reader)})
			if c.want == followed {
				require.Nil(t, r.Objection)
				require.Equal(t, grown, r.List.Value)
				return
			}
			require.Zero(t, r.List)
			require.NotNil(t, r.Objection)
			require.Equal(t, c.want == doubted, r.Objection.Doubt, r.Objection)
		})
	}
}

func TestRemovedServerInAnotherClusterWithoutIdentities(t *testing.T) {
	found := map[string]Found{
		"s1": stored{}.list(keyless, servers(2, "s1@a s2@b")).found(t, keyless),
		"s3": stored{}.list(keyless, servers(7, "s3@c +n1@x +n2@y")).found(t, keyless),
	}
	r := readerOf(keyless, servers(0, "s1@a s2@b s3@c"), true)
	require.Equal(t, uint64(2), r.Believe("s1", found).List.Version)
	require.ErrorContains(t, r.Believe("s3", found).Objection, "no server in common with the list on s1")
}

// The primary monitor completes a proposal that it finds, and signs the result.
func TestProposalNeedsItsOwnSignature(t *testing.T) {
	file, next := servers(0, "s1@a"), servers(1, "s1@a +s2@b")
	propose := func(by Identity) stored {
		return stored{}.stamp(production, file).run(Table{Identity: by}.Write(Copy{}, Copy{Proposal: Ranked[List]{Rank{1, 1}, next}}))
	}
	believe := func(s stored) Reading {
		return readerOf(production, file, false).Believe("s1", map[string]Found{"s1": s.found(t, production)})
	}
	require.Equal(t, next, believe(propose(production)).Proposal.Value)
	require.Zero(t, believe(propose(keyless)).Proposal)
	require.NotNil(t, believe(propose(keyless)).Objection)

	secured := believe(propose(keyless).list(production, next))
	require.Nil(t, secured.Objection, "the unsigned proposal is that of the signed list")
	require.Equal(t, next, secured.List.Value)

	posing := propose(production)
	posing["list"] = posing["proposal"]
	require.Zero(t, believe(posing).List, "a proposal that nobody has chosen is no list")
}

// Nobody announces a proposal, and its proposer may have died.
func TestSiteWithItsOwnAddressesCompletesAProposal(t *testing.T) {
	next := servers(1, "s1@a +s2@b")
	table := stored{}.run(Table{Identity: production}.Write(Copy{}, Copy{Proposal: Ranked[List]{Rank{1, 1}, next}}))
	r := readerOf(production, servers(0, "s1@x"), false).Believe("s1", map[string]Found{"s1": table.found(t, production)})
	require.Nil(t, r.Objection)
	require.Equal(t, next, r.Proposal.Value)
}

func TestDriverFollowsOnlyAnAnnouncedList(t *testing.T) {
	found := map[string]Found{"s1": stored{}.list(keyless, servers(1, "s1@a +s2@b")).found(t, keyless)}
	for _, announced := range []bool{false, true} {
		r := readerOf(keyless, servers(0, "s1@a"), announced)
		r.NeedsWitness = true
		require.Equal(t, announced, r.Believe("s1", found).List.Version == 1)
	}
}

// Monitors with the key ignore an unsigned list and count their own, which is safe only if none can be chosen.
func TestNoListIsChosenWithoutTheKey(t *testing.T) {
	current := servers(0, "s1@a")
	for id, chooses := range map[Identity]bool{production: true, keyless: false} {
		table, p, chosen := stored{}.stamp(production, current), Proposer{ID: 1}, List{}
		for range 10 {
			var write Copy
			have := table.found(t, id).Copy
			if write, chosen = p.Step(current, Copies{ByServer: map[string]Copy{"s1": have}}, current.With(Member{Name: "s2"})); chosen.Version > 0 {
				break
			}
			table.run(Table{Identity: id}.Write(have, write))
		}
		require.Equal(t, chooses, chosen.Version == 1, id)
	}
}

func TestInvalidListOfTheCurrentVersionIsNotBelieved(t *testing.T) {
	r := readerOf(keyless, servers(2, "s1@a"), true)
	found := map[string]Found{"s1": stored{}.list(keyless, servers(2, "s1@a +../x@b")).found(t, keyless)}
	require.ErrorContains(t, r.Believe("s1", found).Objection, "it is invalid")
}

// An older monitor copies the current list to a server without its signature.
func TestUnsignedCopyOfTheCurrentListIsReplaced(t *testing.T) {
	current := servers(3, "s1@a s2@b")
	r := readerOf(production, current, false)
	have := r.Believe("s1", map[string]Found{"s1": stored{}.list(Identity{}, current).found(t, production)})
	require.Nil(t, have.Objection)
	written := stored{}.run(r.Write(have.Copy, Copy{List: Ranked[List]{Rank{Version: 3}, current}}))
	require.True(t, written.found(t, production).List.Above(Rank{Version: 3}))
}

func TestWhichRequestIsServed(t *testing.T) {
	file := servers(0, "s1@a")
	add := Request{ID: "1", Action: Add, Server: servers(0, "s2@b").Servers[0], Expires: clock + 30}
	old, invalid := add, add
	old.Expires, invalid.Server.Address = clock-1, "b:1;DO 1"
	ask := func(by Identity, r Request) stored {
		return stored{}.run(Table{Identity: by}.Write(Copy{}, Copy{Request: Ranked[Request]{Rank{0, 1}, r}}))
	}
	for name, c := range map[string]struct {
		monitor Identity
		table   stored
		refusal string
	}{
		"signed":                    {production, ask(production, add), ""},
		"neither has a key":         {keyless, ask(Identity{}, old), ""},
		"unsigned":                  {production, ask(keyless, add), "not signed"},
		"altered":                   {production, ask(production, add).replace("request", "b:3306", "evil:3306"), "not signed"},
		"stored again later":        {production, ask(production, old), "expired"},
		"the monitor lacks the key": {keyless, ask(production, add), "has no cluster_key"},
		"both lack the key":         {keyless, ask(keyless, add).stamp(production, file), "has no cluster_key"},
		"the key has been changed":  {production, ask(production, add).stamp(NewIdentity("main", "prod", "a new key"), file), "another cluster_key"},
		"invalid":                   {keyless, ask(keyless, invalid), "the server is invalid"},
	} {
		t.Run(name, func(t *testing.T) {
			got := readerOf(c.monitor, file, false).Believe("s1", map[string]Found{"s1": c.table.found(t, c.monitor)}).Request.Value
			require.Equal(t, Add, got.Action)
			require.Equal(t, c.refusal == "", got.Refusal == "", got.Refusal)
			require.Contains(t, got.Refusal, c.refusal)
		})
	}
	released := add
	released.Action = signedAction + Add
	require.Equal(t, Add, ask(production, released).found(t, production).Request.Value.Action, "as release 0.11.0 asks")
}

func TestCopyDoesNotInheritTheIdentity(t *testing.T) {
	stamp := production.Stamp(Member{Address: "localhost:3306", PrivateAddress: "a:3306"}, Member{Address: "unix:/run/mysqld.sock"})
	require.True(t, staging.Alien(stamp, Member{Address: "a:3306"}))
	require.True(t, staging.Alien(stamp, Member{Address: "127.0.0.1:3306"}))
	require.False(t, staging.Alien(stamp, Member{Address: "x:3306"}), "a restored backup")
	require.False(t, staging.Alien(stamp, Member{Address: "unix:/run/mysqld.sock"}))
	require.False(t, production.Alien(stamp, Member{Address: "a:3306"}))
	require.False(t, keyless.Alien(stamp, Member{Address: "a:3306"}), "a monitor that has yet to get the identity")
	extended, lacked := stamp.Extended(Member{Address: "a:3306"}, Member{Address: "x:3306"})
	require.True(t, lacked && staging.Alien(extended, Member{Address: "x:3306"}), "an added server")
	require.NotContains(t, fmt.Sprint(Table{Identity: production}, production, stamp), "the key")
}
