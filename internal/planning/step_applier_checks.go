package planning

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/dialect/mysql"
	"github.com/lockstep-ha/lockstep/topology"
)

// checksConfirmation is the kind of step that warns if a new channel lacks its PRIVILEGE_CHECKS_USER.
type checksConfirmation struct {
	channel string
	wanted  topology.ApplierChecks
}

// confirmChecks is that step, if the channel is new and the cluster uses the option.
func (b builder) confirmChecks(r repointing) []Step {
	s, change := &b.c.Servers[r.server], b.change(r)
	unread := slices.ContainsFunc(b.c.Servers, func(o topology.Server) bool { return o.Apply.ChecksUnread })
	if !change.Creates(s) || change.Checks.User == "" && !unread {
		return nil
	}
	return []Step{newStep("confirm privilege checks", s.Name, statementLimit, "a warning says if the channel has lost its account",
		checksConfirmation{r.channel, change.Checks}).asOptional()}
}

func (c checksConfirmation) describe() (text, undo string) { return mysql.ApplierChecksStatement, "" }

func (c checksConfirmation) poll(x *execution) result {
	a := x.s.Execute(x.ctx, []Call{{Server: x.step.Server, SQL: mysql.ApplierChecksStatement, Limit: statementLimit, Reads: true}})[0]
	if a.Err != nil {
		return skip(fmt.Errorf("the new channel may lack its PRIVILEGE_CHECKS_USER, which could not be read: %w", a.Err))
	}
	if len(a.Tables) > 0 && mysql.ParseApplierChecks(&a.Tables[0])[c.channel].User != "" {
		return done("")
	}
	if c.wanted.User == "" {
		return skip(fmt.Errorf("the new channel has no PRIVILEGE_CHECKS_USER: on some servers, the monitor may not read %s",
			mysql.ApplierTable))
	}
	return skip(fmt.Errorf("the server applies without privilege checks, probably because it lacks the account %s; "+
		"create that account, and set PRIVILEGE_CHECKS_USER again", c.wanted.Account()))
}
