// Package dsn parses a data source name of go-sql-driver/mysql. In a mistyped DSN any part can be a piece of the
// password, so no error quotes the text, and the driver's own errors are never passed on.
package dsn

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/go-sql-driver/mysql"
)

var errForm = errors.New("the DSN is not of the form user:password@tcp(address)/database?name=value: " +
	"check the @ and the / before the database, and write each / in a parameter as %2F")

// credentialsEnd finds the end of the password in what the driver would take for the database.
var credentialsEnd = regexp.MustCompile(`@(\w*\(|$)`)

// Parse ignores surrounding white space and a byte order mark, which a DSN from a file often has.
func Parse(text string) (*mysql.Config, error) {
	text = strings.TrimSpace(strings.TrimPrefix(text, "\ufeff"))
	slash := strings.LastIndexByte(text, '/')
	head, tail := text[:slash+1], text[slash+1:]
	database, _, _ := strings.Cut(tail, "?")
	if cfg, ok := parse(head + database); !ok || slash < 0 || strings.ContainsAny(cfg.Net, ":/?") || credentialsEnd.MatchString(database) {
		return nil, errForm
	}
	if strings.ContainsAny(tail, "\r\n") {
		return nil, errors.New("the DSN has more than one line")
	}
	if cfg, ok := parse(text); ok {
		return cfg, nil
	}
	for i, parameter := range Parameters(text) {
		if _, ok := parse("/?" + parameter); !ok {
			return nil, fmt.Errorf("%s of the DSN has an invalid value", describe(i, parameter))
		}
	}
	return nil, errors.New("the parameters of the DSN cannot be used together: check collation and interpolateParams")
}

// Parameters returns each name=value of a DSN as it is written.
func Parameters(text string) []string {
	_, query, _ := strings.Cut(text[strings.LastIndexByte(text, '/')+1:], "?")
	return strings.Split(query, "&")
}

// describe names a parameter if the driver defines it, and otherwise gives its position.
func describe(i int, parameter string) string {
	name, _, _ := strings.Cut(parameter, "=")
	if cfg, ok := parse("/?" + name + "=x"); ok && len(cfg.Params) > 0 {
		return fmt.Sprintf("parameter %d", i+1)
	}
	return "the parameter " + name
}

func parse(text string) (cfg *mysql.Config, ok bool) {
	defer func() { _ = recover() }() // the driver panics at the parameter strict
	cfg, err := mysql.ParseDSN(text)
	return cfg, err == nil
}
