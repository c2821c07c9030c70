package redact

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const secret = `Zq7'k\9ä"X&v 41Tr0ub4dor`

func TestText(t *testing.T) {
	Register(secret, "repl", "")
	for text, want := range map[string]string{
		"got " + secret + ".":                         "got #.",
		"String '" + secret[:12] + "...' is too long": "String '#...' is too long",
		secret[9:] + " follows":                       "# follows",
		`near 'Zq7''k\\9ä"X&v' at line 1`:             "near '#' at line 1",
		`+ mariadb '-pZq7'\''k\9ä"X&v 41Tr0ub4dor'`:   "+ mariadb '-p#'",
		`{"p":"Zq7'k\\9ä\"X\u0026v 41Tr0ub4dor"}`:     `{"p":"#"}`,
		`?p=Zq7%27k%5C9%C3%A4%22X%26v+41Tr0ub4dor`:    "?p=#",
		`value Zq7'k\9\xC3\xA4"X`:                     "value #",
		"replica: -prepl repl":                        "replica: -p# #",
		"Access denied (using password: YES)":         "Access denied (using password: YES)",

		"Query: 'CREATE USER a IDENTIFIED BY 'it''s' REQUIRE SSL'": "Query: 'CREATE USER a IDENTIFIED BY '#' REQUIRE SSL'",
		`alter user a identified with 'plugin' as "hash"`:          `alter user a identified with 'plugin' as "#"`,
		"IDENTIFIED VIA ed25519 USING PASSWORD('x')":               "IDENTIFIED VIA ed25519 USING PASSWORD('#')",
		"SET PASSWORD FOR 'a'@'%'='*12AB'":                         "SET PASSWORD FOR 'a'@'%'='#'",
		"IDENTIFIED BY /* it's * new */ 'x' REPLACE 'y'":           "IDENTIFIED BY /* it's * new */ '#' REPLACE '#'",
		"IDENTIFIED/**/BY -- note\n_utf8mb4'x'":                    "IDENTIFIED/**/BY -- note\n_utf8mb4'#'",
		"IDENTIFIED /*!50700 WITH p */ BY /*!50700 'x' */":         "IDENTIFIED /*!50700 WITH p */ BY /*!50700 '#' */",
		"SET PASSWORD /* a */ FOR a /* b */ = /* c */ 'x'":         "SET PASSWORD /* a */ FOR a /* b */ = /* c */ '#'",
		"IDENTIFIED VIA unix_socket OR ed25519 USING 'x'":          "IDENTIFIED VIA unix_socket OR ed25519 USING '#'",
		"SET password_hint = REPLACE('a', 'b', 'c')":               "SET password_hint = REPLACE('a', 'b', 'c')",
		"near 'x, MASTER_PASSWORD='Z":                              "near 'x, MASTER_PASSWORD='#",
	} {
		require.Equal(t, strings.ReplaceAll(want, "#", Mask), Text(text))
	}
}

func TestNoCutLeavesPartOfASecret(t *testing.T) {
	Register(secret)
	for n := 1; n <= len(secret); n++ {
		require.Equal(t, "<"+Mask, Head("<"+secret+">", n+1))
		require.Equal(t, Mask+">", Tail("<"+secret+">", n+1))
	}
}

func TestReplyKnowsThePasswordsOfItsStatement(t *testing.T) {
	const sql = "CHANGE MASTER TO MASTER_PASSWORD='long''word', MASTER_SSL=0"
	require.Equal(t, "String '"+Mask+"...' is too long", Reply(sql, "String 'long'w...' is too long"))
	require.Equal(t, "String '"+Mask, Reply(sql, "String 'long"))
	require.Equal(t, "Unknown table 'long'", Reply("DROP TABLE `long`", "Unknown table 'long'"))
}

func TestErrorKeepsItsCause(t *testing.T) {
	Register(secret)
	err := Error(fmt.Errorf("%s: %w", secret, io.EOF))
	require.EqualError(t, err, Mask+": EOF")
	require.ErrorIs(t, err, io.EOF)
	require.NoError(t, Error(nil))
}

func TestArguments(t *testing.T) {
	for _, tc := range []struct{ arg, message, want string }{
		{"-pa", "unknown flag in -pa; see --password", "unknown flag in -p#; see --password"},
		{`-password=a"b`, `unknown "-password=a\"b"`, `unknown "-p#"`},
		{"--from=admin:a:b@c@db:3306", "address admin:a:b@c@db:3306", "address admin:#@db:3306"},
		{"http://u:pw@h:1", `cannot reach "http://u:pw@h:1"`, `cannot reach "http://u:#@h:1"`},
		{"http://u@h:1", "cannot reach http://u@h:1", "cannot reach http://u@h:1"},
		{"lockstep@'%'", "account lockstep@'%'", "account lockstep@'%'"},
	} {
		require.Equal(t, strings.ReplaceAll(tc.want, "#", Mask), Arguments(tc.message, []string{"init", tc.arg}))
	}
}
