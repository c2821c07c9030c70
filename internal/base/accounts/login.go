package accounts

import (
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/topology"
)

// Neither prepare nor a monitor can log in from a replica's host, and CHANGE MASTER overwrites a password that they do not
// know. So both judge a replica's login from its source's accounts.

// Flaw is a set of reasons for which an account may refuse a replica.
type Flaw uint

// The flaws. Doubts are those that may be harmless.
const (
	Locked Flaw = 1 << iota
	OtherPassword
	NoPrivilege
	NeedsTLS
	UnknownPassword
	UnknownPrivilege
	Expired
	NeedsCertificate
	ConnectionLimit

	Doubts = UnknownPassword | UnknownPrivilege | Expired | NeedsCertificate | ConnectionLimit
)

// objections has the certain flaws first.
var objections = []struct {
	flaw         Flaw
	text, remedy string
}{
	{Locked, "is locked", "unlock %s"},
	{OtherPassword, "has another password", "give %s the configured replication_password"},
	{NoPrivilege, "lacks REPLICATION SLAVE", "GRANT REPLICATION SLAVE ON *.* TO %s"},
	{NeedsTLS, "requires TLS", "remove REQUIRE from %s, or set replication_tls = true in every monitor"},
	{UnknownPrivilege, "lacks REPLICATION SLAVE, unless a role has it", ""},
	{UnknownPassword, "has a password that cannot be compared", ""},
	{Expired, "may have an expired password", ""},
	{NeedsCertificate, "requires a client certificate", ""},
	{ConnectionLimit, "has a connection limit", ""},
}

// User is what one server shows of the accounts with one name.
type User struct {
	HostRules
	Name string
	// Hosts are the patterns of its accounts. Anonymous are those of the accounts without a name, which can hide them.
	Hosts, Anonymous []string
	// Flaws are by host.
	Flaws map[string]Flaw
}

// Verdict says whether a login works, and otherwise why not. Only a refusal has a remedy.
type Verdict struct {
	Works          topology.Tri
	Reason, Remedy string
}

// Judge says whether the server lets a peer replicate with the configured password. A server tries only the account with the
// most specific host, so the verdict is certain only if all accounts that it may choose agree.
func (u User) Judge(p Peer, encrypted bool) Verdict {
	var possible []Verdict
	create := "create " + Name(u.Name, p.String()) + " with the configured replication_password, and grant it REPLICATION SLAVE"
	for _, host := range u.Hosts {
		if u.mayChoose(host, u.Hosts, u.Anonymous, p) {
			possible = append(possible, u.judgeAccount(host, encrypted))
		}
	}
	for _, host := range u.Anonymous {
		if !slices.Contains(u.Hosts, host) && u.mayChoose(host, nil, u.Hosts, p) {
			possible = append(possible, Verdict{topology.No, "the anonymous account " + Name("", host) + " takes precedence", create})
		}
	}
	if u.Covers(u.Hosts, p) != topology.Yes {
		possible = append(possible, Verdict{topology.No, "the account is only for " + human.List(u.Hosts, "and"), create})
	}
	return mergeVerdicts(possible)
}

func (u User) judgeAccount(host string, encrypted bool) Verdict {
	account := Name(u.Name, host)
	for _, o := range objections {
		switch {
		case u.Flaws[host]&o.flaw == 0, o.flaw == NeedsTLS && encrypted:
		case o.flaw&Doubts != 0:
			return Verdict{topology.Unknown, account + " " + o.text, ""}
		default:
			return Verdict{topology.No, account + " " + o.text, fmt.Sprintf(o.remedy, account)}
		}
	}
	return Verdict{Works: topology.Yes}
}

// mergeVerdicts returns what holds whichever of some verdicts applies.
func mergeVerdicts(possible []Verdict) Verdict {
	i := slices.IndexFunc(possible, func(v Verdict) bool { return v.Works != topology.Yes })
	if i < 0 {
		return Verdict{Works: topology.Yes}
	}
	if slices.ContainsFunc(possible, func(v Verdict) bool { return v.Works != topology.No }) {
		return Verdict{Works: topology.Unknown, Reason: possible[i].Reason}
	}
	return possible[i]
}

// Without returns the user as if no account had some flaws.
func (u User) Without(flaws Flaw) User {
	rest := map[string]Flaw{}
	for host, has := range u.Flaws {
		rest[host] = has &^ flaws
	}
	u.Flaws = rest
	return u
}

// CommonFlaws are those that all accounts have.
func (u User) CommonFlaws() Flaw {
	common := ^Flaw(0)
	for _, host := range u.Hosts {
		common &= u.Flaws[host]
	}
	return common
}

// Limited reports whether there are accounts, and whether a login succeeds may depend on the host.
func (u User) Limited() bool {
	differs := func(host string) bool { return u.Flaws[host] != u.CommonFlaws() }
	return len(u.Hosts) > 0 && (!u.Everywhere() || len(u.Anonymous) > 0 || slices.ContainsFunc(u.Hosts, differs))
}

// Everywhere reports whether an account is for every host.
func (u User) Everywhere() bool { return slices.ContainsFunc(u.Hosts, isForEveryHost) }

// Name quotes an account for SQL.
func Name(user, host string) string { return sqlquote.OneLine(user) + "@" + sqlquote.OneLine(host) }
