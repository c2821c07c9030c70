package serverlist

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

func TestReturningServers(t *testing.T) {
	member := func(name string) members.Member { return members.Member{Name: name, Address: name + ":3306", Votes: 1} }
	l := members.List{Lost: []members.Member{member("s1")},
		Servers: []members.Member{{Name: "s2", Address: "s2:3306", State: members.Joining}, member("s3")}}
	for name, want := range map[string]bool{"s1": true, "s2": true, "s3": false, "s4": false} {
		require.Equal(t, want, returning(l, member(name)), name)
	}
	require.False(t, returning(l, members.Member{Name: "s1", Address: "other:3306", Votes: 1}))
	require.False(t, returning(l, members.Member{Name: "s1", Address: "s1:3306"}))
}

func TestNotJoinedSeparatesSentences(t *testing.T) {
	require.Contains(t, notJoined("s2", errors.New("wait for it")).Error(), "wait for it. s2 is a member without a vote")
	require.ErrorContains(t, notJoined("s2", cmderr.Refusef("rebuild it")), "rebuild it. When that is resolved, repeat the command. s2 is")
}

func TestCandidateIsResolved(t *testing.T) {
	s1 := members.Member{Name: "s1", Address: "s1:3306", PrivateAddress: "p1:3306", Votes: 1, Site: "east", Promotion: "prefer"}
	witness := members.Member{Name: "w", Address: "w:3306", Votes: 1, Promotion: "must_not", Witness: true}
	lost := members.Member{Name: "s2", Address: "s2:3306", PrivateAddress: "p2:3306", Votes: 1, Site: "west", Promotion: "must_not"}
	list := members.List{Servers: []members.Member{s1, witness}, Lost: []members.Member{lost}}
	candidate := func(name, address string, flags func(*Candidate)) Candidate {
		c := Candidate{Member: members.Member{Name: name, Address: address, Votes: 1, Promotion: "neutral"}}
		if flags != nil {
			flags(&c)
		}
		return c
	}

	for name, c := range map[string]struct {
		given Candidate
		want  members.Member
	}{
		"a new server has the defaults": {
			candidate("s3", "s3:3306", nil), members.Member{Name: "s3", Address: "s3:3306", Votes: 1, Promotion: "neutral"}},
		"a member keeps its settings":      {candidate("s1", "s1:3306", nil), s1},
		"a witness keeps its role":         {candidate("w", "w:3306", nil), witness},
		"a lost server keeps its settings": {candidate("s2", "s2:3306", nil), lost},
		"the replacement of a lost server has no private address": {
			candidate("s2", "new:3306", nil),
			members.Member{Name: "s2", Address: "new:3306", Votes: 1, Site: "west", Promotion: "must_not"}},
		"flags override a member's settings, also with a default": {
			candidate("s1", "new:3306", func(c *Candidate) { c.Given.Site, c.Given.Promotion, c.Given.PrivateAddress = true, true, true }),
			members.Member{Name: "s1", Address: "new:3306", Votes: 1, Promotion: "neutral"}},
	} {
		got, err := c.given.resolve(list, list)
		require.NoError(t, err, name)
		require.Equal(t, c.want, got, name)
	}

	for text, c := range map[string]struct {
		given Candidate
		mark  error
	}{
		"s1 is a member at s1:3306":      {candidate("S1", "new:3306", nil), cmderr.ErrRefused},
		"w is a member at w:3306":        {candidate("s3", "w:3306", nil), cmderr.ErrRefused},
		"w is a member in another role":  {candidate("w", "w:3306", func(c *Candidate) { c.Given.Witness = true }), cmderr.ErrRefused},
		"write it as for s1":             {candidate("s3", "s3:3306", func(c *Candidate) { c.Site = "East" }), cmderr.ErrUsage},
		"replicas reach s1 at p1:3306":   {candidate("s1", "new:3306", nil), cmderr.ErrUsage},
		"leave out --no-vote and --prom": {candidate("w", "w:3306", func(c *Candidate) { c.Votes = 0 }), cmderr.ErrUsage},
	} {
		_, err := c.given.resolve(list, list)
		require.ErrorContains(t, err, text)
		require.ErrorIs(t, err, c.mark, text)
	}
}

// The set-up is repeated with an administrator's account, which must still run the operator's program.
func TestRefusedRestartStaysDue(t *testing.T) {
	cfg := config.Cluster{Quorum: "majority_of_all", Servers: []config.Server{{Name: "s4", Address: "127.0.0.1:1", User: "lockstep"}}}
	cluster, err := prepare.NewCluster(cfg, prepare.Access{})
	require.NoError(t, err)
	s := &setUp{survey: &survey{cluster: cluster, plan: prepare.Plan{Steps: []prepare.Step{{Server: "s4"}}}}}
	s.survey.server.Name = "s4"
	require.ErrorIs(t, s.restart(t.Context()), prepare.ErrNoAdmin)
	require.False(t, s.restarted)
}
