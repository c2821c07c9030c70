package prepare

import (
	"context"
	"crypto/sha1" //nolint:gosec // it is the server's hash
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// MariaDB cannot try an account on a working channel: CHANGE MASTER overwrites a password that prepare does not know, and
// the server refuses a second channel to the same source. So the source's account tables must show that the login works.

// Terms are the conditions of a MariaDB account for one host pattern. The zero value is an account that prepare creates.
type Terms struct {
	// Defect is why the configured login fails, and Doubt is why it may.
	Defect, Doubt string
	// Requires is the column ssl_type.
	Requires string
}

const termsQuery = "SELECT u.Host, u.plugin, u.authentication_string AS hash, u.Repl_slave_priv, u.ssl_type, " +
	"JSON_VALUE(g.Priv, '$.account_locked') IN ('1', 'true') AS locked, JSON_EXISTS(g.Priv, '$.auth_or') AS alternatives, " +
	"u.password_expired=BINARY 'Y' OR IF(JSON_VALUE(g.Priv, '$.password_lifetime')>=0, JSON_VALUE(g.Priv, '$.password_lifetime'), " +
	"@@default_password_lifetime)>0 AS expires, u.max_user_connections<>0 OR u.max_connections<>0 AS limited " +
	"FROM mysql.user u JOIN mysql.global_priv g USING (User, Host) WHERE u.User="

// readTerms sets the Terms of the replication account. An account that may not read them may not apply a plan either.
func (s *session) readTerms(ctx context.Context) error {
	o := s.cluster.cfg.Operations
	has, wanted := s.facts.Accounts[o.ReplicationUser]
	if !wanted || s.facts.mySQL() {
		return nil
	}
	rows, err := s.Query(ctx, termsQuery+sqlquote.OneLine(o.ReplicationUser))
	if err != nil && !inspect.Forbidden(err) {
		return err
	}
	has.Terms = map[string]Terms{}
	for i := range rows.Rows {
		row := rows.Row(i)
		terms := Terms{Requires: row.String("ssl_type")}
		tried := has.Refusal == nil && row.String("Host") == has.Host // and the plan grants it what it lacks
		switch {
		case row.String("locked") == "1":
			terms.Defect = "is locked"
		case row.String("plugin") != "mysql_native_password" || row.String("alternatives") == "1":
			terms.Doubt = "does not use only mysql_native_password"
		case !strings.EqualFold(row.String("hash"), nativeHash(o.ReplicationPassword)):
			terms.Defect = "does not have the configured password"
		case row.String("limited") == "1":
			terms.Doubt = "has a connection limit"
		case !tried && row.String("expires") == "1":
			terms.Doubt = "has a password that expires"
		case !tried && row.String("Repl_slave_priv") != "Y":
			terms.Doubt = "lacks REPLICATION SLAVE, unless a role has it"
		}
		has.Terms[row.String("Host")] = terms
	}
	s.facts.Accounts[o.ReplicationUser] = has
	return nil
}

//nolint:gosec // it is the server's hash
func nativeHash(password string) string {
	once := sha1.Sum([]byte(password))
	return fmt.Sprintf("*%X", sha1.Sum(once[:]))
}

// on adds what follows from a channel's encryption.
func (t Terms) on(encrypted bool) Terms {
	switch {
	case t.Requires == "" || t.Defect != "":
	case !encrypted:
		t.Defect = "requires TLS, which the replica does not use (replication_tls)"
	case t.Requires != "ANY":
		t.Doubt = "requires a client certificate"
	}
	return t
}

// judgeLogin says whether a source will accept the configured account from a replica, and why not.
func (p *planner) judgeLogin(s *Facts) (works topology.Tri, why string) {
	source, r := p.link(s)
	user := p.cfg.Operations.ReplicationUser
	has := source.Accounts[user]
	hosts := slices.Concat(has.Hosts, p.newHosts(source, p.replicationAccount(source)))
	if len(hosts) == 0 { // it has logged in from here, and the administrator will see the rest
		return topology.Yes, ""
	}
	for i, from := range p.origins(s) {
		one, reason := judgeOrigin(source, user, hosts, from, r.TLS || p.cfg.Operations.ReplicationTLS)
		if i > 0 && one != works {
			return topology.Unknown, source.Name + " does not show which of its readers it is, and " + why + reason
		}
		if i == 0 {
			works, why = one, reason
		}
	}
	return works, why
}

// judgeOrigin does not choose among the accounts that match, so all of them have to agree.
func judgeOrigin(source *Facts, user string, hosts []string, from Origin, encrypted bool) (topology.Tri, string) {
	switch from.matchesAny(hosts) {
	case topology.No:
		return topology.No, notCovered(source, user, hosts, from.Host)
	case topology.Unknown:
		return topology.Unknown, fmt.Sprintf("it is not known whether %s sees it connect from %s", source.Name, human.List(hosts, "or"))
	}
	for _, host := range source.AnonymousHosts {
		if host != "%" && from.matches(host) != topology.No && !slices.Contains(hosts, host) && !slices.Contains(hosts, from.Host) {
			return topology.Unknown, fmt.Sprintf("the anonymous account %s on %s may take precedence", accountName("", host), source.Name)
		}
	}
	matching := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool { return from.matches(host) == topology.No })
	defects, objection := 0, ""
	for _, host := range matching {
		terms, account := source.Accounts[user].Terms[host].on(encrypted), accountName(user, host)+" on "+source.Name+" "
		if terms.Defect != "" {
			defects, objection = defects+1, account+terms.Defect+"; correct the configuration or that account"
		} else if terms.Doubt != "" && objection == "" {
			objection = account + terms.Doubt
		}
	}
	switch {
	case defects == len(matching):
		return topology.No, objection
	case objection != "":
		return topology.Unknown, objection
	}
	return topology.Yes, ""
}

func notCovered(s *Facts, user string, hosts []string, from string) string {
	return fmt.Sprintf("%s sees the connection come from %s, and the account %q is only for %s; %s",
		s.Name, from, user, human.List(hosts, "and"), coverAll)
}

const coverAll = "repeat the command with --account-host patterns that cover all monitors and servers"
