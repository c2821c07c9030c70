package discover

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
)

const earlierID = "5f0c1d7e9a3b4c62"

// repeated is a second init of db1, db2 and db3, which the first one has called s1, s2 and s3.
type repeated struct {
	Cluster
	options Options
	id      members.Identity
	listed  []members.Member
}

func newRepeated(t *testing.T) *repeated {
	t.Helper()
	r := &repeated{options: Options{Name: "main", KeyFile: filepath.Join(t.TempDir(), "main.key")}}
	key, err := NewKey(r.options.KeyFile)
	require.NoError(t, err)
	r.id = members.NewIdentity("main", earlierID, key.Reveal())
	for _, n := range []string{"1", "2", "3"} {
		r.listed = append(r.listed, members.Member{Name: "s" + n, Address: "db" + n + ":3306", Votes: 1})
		r.Servers = append(r.Servers, inspect.Server{Address: "db" + n + ":3306", Records: inspect.Records{Member: "s" + n}})
	}
	r.store(t, r.id, members.List{})
	return r
}

// store gives every server the stamp of r.id, and the list as its author would write it.
func (r *repeated) store(t *testing.T, author members.Identity, list members.List) {
	t.Helper()
	stamp := r.id.Stamp(r.listed...)
	text, err := json.Marshal(stamp)
	require.NoError(t, err)
	rows := &sqlrows.Table{Columns: []string{"name", "version", "ballot", "value"},
		Rows: [][]*string{{new("identity"), new("0"), new("1"), new(string(text))}}}
	ranked := members.Ranked[members.List]{Rank: members.Rank{Version: list.Version}, Value: list}
	sql := strings.Join(members.Table{Identity: author}.Write(members.Copy{}, members.Copy{List: ranked}), ";")
	if m := regexp.MustCompile(`version=(\d+), ballot=(\d+), value=x'(\w+)'`).FindStringSubmatch(sql); m != nil {
		value, err := hex.DecodeString(m[3])
		require.NoError(t, err)
		rows.Rows = append(rows.Rows, []*string{new("list"), &m[1], &m[2], new(string(value))})
	}
	for i := range r.Servers {
		r.Servers[i].Records.Members, r.Servers[i].Records.Stamp = rows, stamp
	}
}

func TestSecondInitKeepsTheIdentityAndTheNames(t *testing.T) {
	const all = "s1=db1:3306 s2=db2:3306 s3=db3:3306"
	for name, test := range map[string]struct {
		change        func(*repeated)
		servers, note string
	}{
		"unchanged": {func(*repeated) {}, all, "^$"},
		"in another order, before any monitor has run": {func(r *repeated) {
			r.Servers[0], r.Servers[2] = r.Servers[2], r.Servers[0]
			for i := range r.Servers {
				r.Servers[i].Records.Member = ""
			}
		}, all, "^$"},
		"prepare was interrupted":     {func(r *repeated) { r.Servers[0].Records = inspect.Records{} }, all, "^$"},
		"a copy has its donor's name": {func(r *repeated) { r.Servers[1].Records.Member = "s3" }, all, "^$"},
		"an invalid name":             {func(r *repeated) { r.Servers[1].Records.Member = "a\"b" }, all, "^$"},
		"a member does not replicate": {func(r *repeated) { r.Servers = r.Servers[1:] },
			"s2=db2:3306 s3=db3:3306", "also set up with db1:3306,"},
		"a new server": {func(r *repeated) { r.Servers[0] = inspect.Server{Address: "db4:3306"} },
			"s2=db2:3306 s3=db3:3306 s1=db4:3306", "also set up with db1:3306,"},
		"no key": {func(r *repeated) {
			r.options.KeyFile, r.id = "", members.NewIdentity("main", earlierID, "")
			r.store(t, r.id, members.List{})
		}, all, "^$"},
		"a stored list": {func(r *repeated) {
			r.Servers = r.Servers[:2]
			r.store(t, r.id, members.List{Version: 2, Servers: []members.Member{r.listed[0], {Name: "east", Address: "db2:3306"}}})
		}, "s1=db1:3306 east=db2:3306", "^$"},
		"a list that is not signed": {func(r *repeated) {
			r.store(t, members.NewIdentity("main", earlierID, ""), members.List{Version: 2, Servers: r.listed[:1]})
		}, all, "^$"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepeated(t)
			test.change(r)
			id, err := r.Identify(r.options)
			require.NoError(t, err)
			require.Equal(t, earlierID, id)
			var servers []string
			for i, name := range names(r.Servers) {
				servers = append(servers, name+"="+r.Servers[i].Address)
			}
			require.Equal(t, test.servers, strings.Join(servers, " "))
			require.Regexp(t, test.note, strings.Join(r.Notes, " "))
		})
	}
}

func TestOtherServersGetANewIdentity(t *testing.T) {
	const lacksKey, stranger = "--secrets does not name", "db3:3306 is not the address of one of its members"
	for name, test := range map[string]struct {
		change func(*repeated)
		note   string
	}{
		"a restored backup with a copy of the key": {func(r *repeated) {
			for i := range r.Servers {
				r.Servers[i].Address = fmt.Sprintf("staging%d:3306", i)
			}
		}, "^$"},
		"copies beside a member": {func(r *repeated) { r.Servers[1].Address = "staging:3306" }, "staging:3306 is not the address"},
		"another directory":      {func(r *repeated) { r.options.KeyFile += ".new" }, lacksKey},
		"no --secrets":           {func(r *repeated) { r.options.KeyFile = "" }, lacksKey},
		"another key": {func(r *repeated) {
			r.options.KeyFile += ".other"
			_, err := NewKey(r.options.KeyFile)
			require.NoError(t, err)
		}, lacksKey},
		"another name":               {func(r *repeated) { r.options.Name = "shop" }, "another name"},
		"another cluster's server":   {func(r *repeated) { r.Servers[2].Records.Stamp.ID = "other" }, stranger},
		"a stamp with an invalid ID": {func(r *repeated) { r.Servers[0].Records.Stamp.ID = "a\"b" }, "no valid cluster_id"},
		"a removed server": {func(r *repeated) {
			r.Servers = r.Servers[2:]
			r.store(t, r.id, members.List{Version: 2, Servers: r.listed[:2]})
		}, stranger},
		"a removed server that has missed the last list": {func(r *repeated) {
			r.Servers, r.listed[2].State = r.Servers[2:], members.Leaving
			r.store(t, r.id, members.List{Version: 1, Servers: r.listed})
		}, stranger},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepeated(t)
			test.change(r)
			id, err := r.Identify(r.options)
			require.NoError(t, err)
			require.Regexp(t, "^[0-9a-f]{16}$", id)
			require.NotEqual(t, earlierID, id)
			require.Regexp(t, test.note, strings.Join(r.Notes, " "))
		})
	}
}

func TestGivenAddressesArePreferredToThoseThatReplicationShows(t *testing.T) {
	n := newNetwork([2]uint64{1, 2}, [2]uint64{1, 3})
	n["db2.example.com:3306"], n["127.0.0.1:3306"] = n["db2:3306"], n["db3:3306"]
	found, err := FindAll(t.Context(), []string{"db1:3306", "db2.example.com:3306", "127.0.0.1:3306"},
		func(_ context.Context, address string) (inspect.Server, error) {
			s := *n[address]
			s.Address = address
			return s, nil
		})
	require.NoError(t, err)
	var addresses []string
	for _, s := range found.Servers {
		addresses = append(addresses, s.Address)
	}
	require.Equal(t, []string{"db1:3306", "db2.example.com:3306", "db3:3306"}, addresses)
}
