package fakedb

import (
	"fmt"
	"regexp"
	"strings"
	"sync"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

// sqlError is an error that the client gets.
type sqlError struct {
	number uint16
	state  string
	text   string
}

// errUnknownVariable is the error of a statement with a variable that the server has not got.
const errUnknownVariable = 1193

func killed() *sqlError { return &sqlError{sqlcode.ConnectionKilled, "70100", "Connection was killed"} }

func syntaxError(near string) *sqlError {
	return &sqlError{1064, "42000", fmt.Sprintf("You have an error in your SQL syntax, or the fake server does not know it; near '%s'", near)}
}

// statement is a compiled statement. It answers with a table, or nil for OK.
type statement func(*session) (*table, *sqlError)

// prepared is a statement that is ready to be run.
type prepared struct {
	text string
	run  statement
	// foreign is set for what an Engine carries out: what changes the server, and what
	// the fake server does not know.
	foreign bool
}

// expr is a compiled expression; row holds the columns of the row at hand.
type expr func(ss *session, row map[string]value) (value, *sqlError)

// compiled keeps statements by text, for all servers: monitors ask the same ones
// over and over.
var compiled = struct {
	sync.RWMutex
	m map[string][]prepared
}{m: map[string][]prepared{}}

const maxCompiled = 4096

// prepare compiles a text that may hold several statements. As in MariaDB each
// is parsed when its turn comes, so that a mistake does not keep those before it
// from being run.
func prepare(text string) ([]prepared, *sqlError) {
	compiled.RLock()
	out := compiled.m[text]
	compiled.RUnlock()
	if out != nil {
		return out, nil
	}
	for _, part := range split(readLimit.ReplaceAllString(text, "$1")) {
		st, err := compile(part.toks)
		if err != nil {
			st = func(*session) (*table, *sqlError) { return nil, err }
		}
		if strings.Contains(part.text, "`.`members` WHERE") { // no fake server stores a server list
			st, err = func(*session) (*table, *sqlError) {
				return nil, &sqlError{1146, "42S02", "Table 'members' doesn't exist"}
			}, nil
		}
		if known := reportStatement(part.text); known != nil {
			st, err = known, nil
		}
		global := (&parser{toks: part.toks}).words("SET", "GLOBAL")
		out = append(out, prepared{part.text, st, err != nil || global})
	}
	if len(out) == 0 {
		return nil, &sqlError{1065, "42000", "Query was empty"}
	}
	compiled.Lock()
	defer compiled.Unlock()
	if len(compiled.m) >= maxCompiled {
		clear(compiled.m)
	}
	compiled.m[text] = out
	return out, nil
}

// readLimit is what serversql.LimitReads adds. A fake server has no table locks to wait for.
var readLimit = regexp.MustCompile(`SET STATEMENT max_statement_time=\S+ FOR (SELECT)|` +
	`/\*M! SET STATEMENT \S+ FOR \*/ |/\*\+ MAX_EXECUTION_TIME\S+ \*/ `)

// parser reads the tokens of one statement.
type parser struct {
	toks []token
	at   int
}

func (p *parser) peek() token {
	if p.at < len(p.toks) {
		return p.toks[p.at]
	}
	return token{}
}

func (p *parser) next() token {
	t := p.peek()
	p.at++
	return t
}

// words skips the given words or signs; it skips nothing if they are not all there.
func (p *parser) words(ws ...string) bool {
	for i, w := range ws {
		if p.at+i >= len(p.toks) || p.toks[p.at+i].kind == 's' || !strings.EqualFold(p.toks[p.at+i].text, w) {
			return false
		}
	}
	p.at += len(ws)
	return true
}

func (p *parser) bad() *sqlError {
	var b strings.Builder
	for _, t := range p.toks[min(p.at, len(p.toks)):] {
		b.WriteString(t.text)
		b.WriteByte(' ')
	}
	return syntaxError(strings.TrimSpace(b.String()))
}

func (p *parser) end() bool { return p.at >= len(p.toks) }
