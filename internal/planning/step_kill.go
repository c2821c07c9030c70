package planning

import (
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/topology"
)

// killSessions is the kind of step that kills client connections, in rounds, until none is left.
type killSessions struct {
	dialect dialect.Dialect
	// which describes the connections. list returns the query for them, without the given accounts.
	which string
	list  func(keep []string) string
}

func (k killSessions) describe() (text, undo string) {
	return k.dialect.Wording().Kill + " for each connection " + k.which, ""
}

// poll runs one round. The number of rounds is the step's limit.
func (k killSessions) poll(x *execution) result {
	killer := &x.run.sessions
	found, incomplete, err := sessions(x.ctx, x.s, x.step.Server, k.list(killer.keep))
	switch {
	case err != nil:
		return done(fmt.Sprintf("connections could not be listed: %v", err))
	case len(found) > 0 && x.lane.attempt.rounds < killRounds:
		x.lane.attempt.rounds++
		if killer.kill(x.ctx, x.s, x.step.Server, k.dialect, found); killer.lost != nil {
			return abandon(killer.lost)
		}
		return result{status: busy}
	case incomplete != nil:
		return done(incomplete.Error())
	}
	return done("")
}

// killClients is the step that kills all client connections of a server.
func killClients(name string, s topology.Server, after string) Step {
	d := dialect.Of(s)
	return newStep(name, s.Name, statementLimit, after, killSessions{d, "of a client", d.ClientSessions}).asOptional()
}

// killCommitting is the kind of step that kills the open transactions of a demoted primary, and waits until they
// are gone. No other server would get what they commit.
type killCommitting struct {
	dialect dialect.Dialect
	which   string
}

func (k killCommitting) describe() (text, undo string) {
	return k.dialect.Wording().Kill + " for each connection " + k.which, ""
}

func (killCommitting) poll(*execution) result { return result{status: due} }

func (k killCommitting) send(x *execution) result {
	again, err := x.run.sessions.killWaiting(x.ctx, x.s, x.step.Server, k.dialect)
	switch {
	case x.run.sessions.lost != nil:
		return abandon(x.run.sessions.lost)
	case again:
		return result{status: busy}
	}
	x.lane.sent = x.s.Now()
	if err != nil {
		return skip(err)
	}
	return done("")
}

// uncommitted describes the connections with open transactions.
const uncommitted = "that has changed or locked rows and not committed"

// killOpenTransactions is the step that does so on a former primary. They can no longer commit, and their locks would
// hold up the SQL thread for as long as a pool keeps the connection.
func killOpenTransactions(server string, kill action) Step {
	after := "open client transactions do not block replication on " + server
	return newStep("kill open transactions", server, statementLimit, after, kill).asOptional()
}
