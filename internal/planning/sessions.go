package planning

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/workload"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/topology"
)

// killRounds bounds how often a step kills connections that come back.
const killRounds = 5

// purgeRounds bounds how often that is done again when the target has caught up.
const purgeRounds = 3

// killWait is how long MariaDB may try to wake a connection that it kills.
const killWait = 2 * time.Second

// sessionKiller kills the client connections that are in an operation's way.
type sessionKiller struct {
	journal *journal
	// keep are the accounts whose connections are never killed.
	keep   []string
	purges int
	// waitingSince is since when a killed connection has not gone.
	waitingSince time.Duration
	// lost is set if the majority was lost before or between the KILL statements.
	lost error
}

// purge kills the connections of privileged accounts that have come back, and reports whether there were
// any. One that keeps coming back is left, with a warning: the primary's position shows whether it writes.
func (k *sessionKiller) purge(ctx context.Context, s Servers, server string, d dialect.Dialect) bool {
	found, _, err := sessions(ctx, s, server, d.PrivilegedSessions(k.keep))
	if err != nil || len(found) == 0 {
		return false
	}
	if k.purges >= purgeRounds {
		for _, f := range found {
			k.journal.warn(fmt.Sprintf("%s: %s reconnects whenever it is killed, and may write there", server, f.who))
		}
		return false
	}
	k.purges++
	k.kill(ctx, s, server, d, found)
	return true
}

func (k *sessionKiller) kill(ctx context.Context, s Servers, server string, d dialect.Dialect, list []clientSession) {
	if k.lost = s.Verify(ctx); k.lost == nil {
		k.lost = k.killAll(ctx, s, server, d, list)
	}
}

// killWaiting ends the connections that wait to commit on a former primary: what
// they would commit when they may is on nobody else. It has to be called again as long as one that
// was ended may not have noticed that, and would commit all the same.
func (k *sessionKiller) killWaiting(ctx context.Context, s Servers, server string, d dialect.Dialect) (again bool, err error) {
	for first := true; ; first = false {
		found, unseen, err := sessions(ctx, s, server, d.BlockedSessions(k.keep))
		if err == nil && len(found) > 0 {
			k.kill(ctx, s, server, d, found)
		}
		// What kept the roles from being read may have been one of those that were ended.
		if unseen != nil && k.lost == nil && first && len(found) > 0 {
			continue
		}
		if unseen != nil {
			k.journal.warn(fmt.Sprintf("%s: %v", server, unseen))
		}
		return err == nil && k.lost == nil && k.lingering(ctx, s, server, d), err
	}
}

// endPatience is how long a connection that was ended may take to go.
const endPatience = 2 * time.Second

// lingering reports whether connections that were ended are still there, and are waited for.
func (k *sessionKiller) lingering(ctx context.Context, s Servers, server string, d dialect.Dialect) bool {
	list := d.EndedSessions(k.keep)
	if list == "" {
		return false
	}
	left, _, err := sessions(ctx, s, server, list)
	switch {
	case err != nil:
		k.journal.warn(fmt.Sprintf("%s: cannot verify that the killed connections have closed: %v", server, err))
		return false
	case len(left) == 0:
		return false
	case k.waitingSince == 0:
		k.waitingSince = s.Now()
	}
	if s.Now()-k.waitingSince < endPatience {
		return true
	}
	names := make([]string, len(left))
	for i, l := range left {
		names[i] = l.who
	}
	k.journal.warnSome(server+": a killed connection is still open, and its pending commit may exist on this server only: ", names)
	return false
}

// killAll ends connections. An error says that the majority is not this monitor's any more.
func (k *sessionKiller) killAll(ctx context.Context, s Servers, server string, d dialect.Dialect, list []clientSession) error {
	b := batch{size: batchMost}
	for _, c := range list {
		b.statements = append(b.statements, d.Kill(c.id))
	}
	var ended, not []string
	var lost error
	for b.next < len(list) && lost == nil {
		first := b.next
		done, a := b.send(ctx, s, Call{Server: server, Limit: statementLimit + killWait, Wait: killWait})
		for _, c := range list[first : first+done] {
			ended = append(ended, c.who)
		}
		if a.Err != nil {
			if who := list[b.next].who; mariadb.NoSuchConnection(a.Code) {
				ended = append(ended, who)
			} else {
				not = append(not, fmt.Sprintf("%s: %v", who, a.Err))
			}
			b.next++
			if !a.Known || errors.Is(a.Err, ErrNotSent) {
				break // the next round lists them anew
			}
		}
		if b.next < len(list) {
			lost = s.Verify(ctx)
		}
	}
	k.journal.warnSome(server+": ended ", ended)
	k.journal.warnSome(server+": ", not)
	return lost
}

// clientSession is a connection that is to be ended.
type clientSession struct {
	id  uint64
	who string
}

// sessions lists connections. unseen says why those of accounts that may write through a role are
// not among them, if the server gave up waiting for that; nothing does where the monitor's account
// may not see roles, which is a fault of its own.
func sessions(ctx context.Context, s Servers, server, list string) (out []clientSession, unseen, err error) {
	a := s.Execute(ctx, []Call{{Server: server, SQL: list, Limit: statementLimit, Reads: true, Wait: mariadb.RolesWait}})[0]
	switch {
	case a.Err != nil && (!a.Known || len(a.Tables) == 0):
		return nil, nil, a.Err
	case len(a.Tables) == 0:
		return nil, nil, errors.New("the server sent no list")
	case mariadb.GaveUpWaiting(a.Code):
		unseen = fmt.Errorf("cannot determine which accounts may write there through a role: %w", a.Err)
	}
	for _, t := range a.Tables {
		for i := range t.Rows {
			row := t.Row(i)
			id, ok, err := row.Uint("ID")
			if err != nil || !ok || slices.ContainsFunc(out, func(c clientSession) bool { return c.id == id }) {
				continue
			}
			out = append(out, clientSession{id: id, who: fmt.Sprintf("%s@%s, connection %d", row.String("USER"), row.String("HOST"), id)})
		}
	}
	return out, unseen, nil
}

// culprit says what has kept a step's statement from stopping writes. The writes that the statement held up resume
// together and wait for their acknowledgements just then, so only a commit from before the step counts.
func culprit(x *execution, d dialect.Dialect) string {
	server, waited := x.server(), x.s.Now()-x.lane.attempt.began
	clients, err := runningClients(x.ctx, x.s, server)
	if err != nil {
		return "a long transaction, or commits that wait for a semi-sync acknowledgement"
	}
	if c, found := workload.LongWrite(clients); found {
		return longWrite(server.Name, c)
	}
	if c, _ := workload.Longest(clients, workload.Unconfirmed); c.Running > waited {
		return "commits wait for a semi-sync acknowledgement, and are not killed: that would commit them on this server only"
	}
	return "a statement or a table lock" + longest(x.ctx, x.s, server.Name, d)
}

// asker queries a server for package workload.
func (x *execution) asker(server string) func(sql string) workload.Reply {
	return func(sql string) workload.Reply {
		a := x.s.Execute(x.ctx, []Call{{Server: server, SQL: sql, Limit: statementLimit, Reads: true}})[0]
		return workload.Reply{Tables: a.Tables, Err: a.Err, Code: a.Code}
	}
}

func runningClients(ctx context.Context, s Servers, server topology.Server) ([]workload.Client, error) {
	a := s.Execute(ctx, []Call{{Server: server.Name, SQL: workload.RunningStatement(server.Flavor), Limit: statementLimit, Reads: true}})[0]
	return workload.Clients(a.Tables), a.Err
}

// longest names the client whose statement has gone on for the longest.
func longest(ctx context.Context, s Servers, server string, d dialect.Dialect) string {
	found, _, err := sessions(ctx, s, server, d.ClientSessions(nil)+" AND COMMAND='Query' ORDER BY TIME DESC LIMIT 1")
	if err != nil || len(found) == 0 {
		return ""
	}
	return fmt.Sprintf(", the longest of %s: wait, or KILL %d", found[0].who, found[0].id)
}
