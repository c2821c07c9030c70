package sqlquote

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIdentifier(t *testing.T) {
	for name, want := range map[string]string{
		"":                "``",
		"a.b c":           "`a.b c`",
		"`":               "````",
		"a``b":            "`a````b`",
		"x`; DROP t; -- ": "`x``; DROP t; -- `",
		`'"\%_größe`:      "`" + `'"\%_größe` + "`",
	} {
		require.Equal(t, want, Identifier(name))
	}
}

func TestText(t *testing.T) {
	const untouched = "größe 日 \xff%_`; -- /*"
	for _, c := range []struct{ text, usual, oneLine, backslashed, binary, sqlite string }{
		{"", "", "", "", "", ""},
		{untouched, untouched, untouched, untouched, untouched, untouched},
		{`it's`, `it''s`, `it''s`, `it\'s`, `it\'s`, `it''s`},
		{`''`, `''''`, `''''`, `\'\'`, `\'\'`, `''''`},
		{`end\`, `end\\`, `end\\`, `end\\`, `end\\`, `end\`},
		{`\' OR 1`, `\\'' OR 1`, `\\'' OR 1`, `\\\' OR 1`, `\\\' OR 1`, `\'' OR 1`},
		{`\0\n`, `\\0\\n`, `\\0\\n`, `\\0\\n`, `\\0\\n`, `\0\n`},
		{"a\x00b", `a\0b`, `a\0b`, `a\0b`, "a\x00b", "a\x00b"},
		{"\r\n", "\r\n", `\r\n`, `\r\n`, "\r\n", "\r\n"},
		{"\"\b\t\x1a", "\"\b\t\x1a", "\"\b\t\x1a", `\"\b\t\Z`, "\"\b\t\x1a", "\"\b\t\x1a"},
	} {
		require.Equal(t, "'"+c.usual+"'", String(c.text))
		require.Equal(t, "'"+c.oneLine+"'", OneLine(c.text))
		require.Equal(t, "'"+c.backslashed+"'", Backslashed(c.text))
		require.Equal(t, "'"+c.binary+"'", Binary(c.text))
		require.Equal(t, "(1,'"+c.binary+"'", string(AppendBinary([]byte("(1,"), []byte(c.text))))
		require.Equal(t, "'"+c.sqlite+"'", SQLite(c.text))
	}
}
