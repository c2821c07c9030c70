package serverlist

import (
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/base/members"
)

// Candidate is a server as the command line of server add describes it.
type Candidate struct {
	members.Member
	// Drain keeps readers away from the server until an operator ends that.
	Drain bool
	// Given says which settings the operator has named. A known server keeps the others.
	Given struct{ Site, Promotion, Witness, PrivateAddress bool }
}

// CheckRole refuses the settings that contradict the role of a witness, and gives a witness its promotion rule.
func (c *Candidate) CheckRole() error {
	if !c.Witness {
		return nil
	}
	if c.Drain {
		return cmderr.Usagef("a witness gets no readers anyway; leave out --drain")
	}
	if c.Votes == 0 || c.Given.Promotion && c.Promotion != config.PromotionMustNot {
		return cmderr.Usagef("a witness only votes, and is never promoted; leave out --no-vote and --promotion")
	}
	c.Promotion = config.PromotionMustNot
	return nil
}

// resolve returns the entry that the candidate is to have in the list. stored also knows the lost servers.
func (c Candidate) resolve(current, stored members.List) (members.Member, error) {
	for _, m := range current.Servers {
		if m.Name != c.Name && (strings.EqualFold(m.Name, c.Name) || m.Address == c.Address) {
			return c.Member, cmderr.Refusef("%s is a member at %s; choose another name and address, or remove it first", m.Name, m.Address)
		}
		if err := config.CheckSiteSpelling(c.Site, []string{m.Site}); err != nil && m.Name != c.Name {
			return c.Member, cmderr.Usagef("--site: %v; write it as for %s", err, m.Name)
		}
	}
	if was, listed := current.Find(c.Name); listed {
		if c.Given.Witness && c.Witness != was.Witness {
			return c.Member, cmderr.Refusef("%s is a member in another role; run lockstepctl server remove %[1]s first", c.Name)
		}
		return c.inherit(was)
	}
	if lost, found := stored.LostAs(members.Member{Name: c.Name}); found {
		if lost.Address != c.Address {
			lost.PrivateAddress = "" // another host replaces it
		}
		return c.inherit(lost)
	}
	return c.Member, nil
}

// inherit keeps the settings of a known server for which no flag is given.
func (c Candidate) inherit(was members.Member) (members.Member, error) {
	if !c.Given.Site {
		c.Site = was.Site
	}
	if !c.Given.Promotion {
		c.Promotion = was.Promotion
	}
	if !c.Given.Witness {
		c.Witness = was.Witness
	}
	if err := c.CheckRole(); err != nil || c.Given.PrivateAddress {
		return c.Member, err
	}
	if c.PrivateAddress = was.PrivateAddress; c.PrivateAddress != "" && c.Address != was.Address {
		return c.Member, cmderr.Usagef("replicas reach %s at %s; give that address or the new one as --private-address",
			was.Name, was.PrivateAddress)
	}
	return c.Member, nil
}

// returning reports whether the list knows a server, under its name and address, as lost or joining. Only such a server
// may have transactions that the primary lacks, and only if it will be joining, which keeps readers and healing away.
func returning(l members.List, m members.Member) bool {
	known, listed := l.Find(m.Name)
	if !listed {
		known, _ = l.LostAs(m)
	}
	return m.Votes > 0 && known.Name == m.Name && known.Address == m.Address && (!listed || known.State == members.Joining)
}
