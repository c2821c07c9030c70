package redact

import (
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

var variables sync.Map

// RegisterVariable names an environment variable that holds a secret.
func RegisterVariable(name string) { variables.Store(name, true) }

// Environ is os.Environ without the registered variables.
func Environ() []string {
	return slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		_, secret := variables.Load(name)
		return secret
	})
}

// typedPasswords match a password as the mariadb client takes it, and one in a URL or DSN.
var typedPasswords = []*regexp.Regexp{
	regexp.MustCompile(`(?s)^(-p|--?password=).+()`),
	regexp.MustCompile(`(?s)^(?:-[\w-]+=)?(?:\w+://)?[^:]*(:).+(@)`),
}

// Arguments masks the passwords of a command line in a message that may repeat its arguments.
func Arguments(message string, args []string) string {
	for _, arg := range args {
		for _, pattern := range typedPasswords {
			m := pattern.FindStringSubmatchIndex(arg)
			if m == nil || strings.HasPrefix(arg[m[2]:], "://") {
				continue
			}
			typed, masked := arg[m[2]:m[5]], arg[m[2]:m[3]]+Mask+arg[m[4]:m[5]]
			quoted := strconv.Quote(typed)
			// The first pair keeps -pass from matching inside --password.
			message = strings.NewReplacer("-"+typed, "-"+typed, typed, masked, quoted[1:len(quoted)-1], masked).Replace(message)
		}
	}
	return message
}
