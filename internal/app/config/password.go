package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

// givenPasswords are the keys, out of name and its two variants, that a table has.
func givenPasswords(v *values, name string) []string {
	var out []string
	for _, k := range []string{name, name + "_file", name + "_env"} {
		if v.given(k) {
			out = append(out, k)
		}
	}
	return out
}

// password returns the password that a table gives in one of the three ways, of
// which name is the first.
func (r *reader) password(v *values, name string, required bool) Secret {
	given := givenPasswords(v, name)
	switch {
	case len(given) == 0 && required:
		r.problem(v.path(name), "", fmt.Sprintf("this key is required, unless you set %s_file or %s_env", name, name), noPassword(name)+" if the account has none")
		return ""
	case len(given) == 0:
		return ""
	case len(given) > 1:
		r.problem(v.path(given[1]), "", "the password is given more than once", "keep one of "+strings.Join(given, " and "))
		return ""
	case v.bad[given[0]]:
		return ""
	}
	switch given[0] {
	case name + "_file":
		return r.passwordFile(v, name)
	case name + "_env":
		at, variable := v.path(given[0]), v.str(given[0])
		redact.RegisterVariable(variable)
		s, ok := r.env(variable)
		if !ok {
			r.problem(at, shownEnv(variable), "this environment variable is not set", "")
		} else if s == "" {
			r.problem(at, shownEnv(variable), "this environment variable is empty", noPassword(name)+" instead if the account has no password")
		}
		r.whiteSpace(at, shownEnv(variable), Secret(s))
		return Secret(s)
	}
	raw, _ := v.raw[name].(string)
	for _, m := range reference.FindAllStringSubmatch(strings.ReplaceAll(raw, "$$", ""), -1) {
		redact.RegisterVariable(m[1])
	}
	if raw != "" && !strings.Contains(raw, "${") && r.mode&0o007 != 0 {
		r.warn(v.path(name), mask, fmt.Sprintf("any user of this host can read the password: the file's mode is %04o", r.mode.Perm()),
			"chmod o= "+human.ShellWord(r.path)+", or use "+name+"_file")
	}
	if strings.Contains(raw, "$$") {
		r.warn(v.path(name), mask, "$$ is read as one $", "for two dollar signs write $$$$, or use "+name+"_file, which is read literally")
	}
	s, _ := v.value[name].(Secret)
	return s
}

var reference = regexp.MustCompile(`\$\{(\w+)\}`)

// noPassword is how to say that there is none.
func noPassword(name string) string { return "write " + name + ` = ""` }

func (r *reader) passwordFile(v *values, name string) Secret {
	key := name + "_file"
	s, f := readPassword(r.resolve(v.str(key)), noPassword(name)+" instead if the account has no password")
	if f != nil {
		r.problem(v.path(key), v.printed(key), f.text, f.remedy)
	}
	r.whiteSpace(v.path(key), v.printed(key), s)
	return s
}

// whiteSpace warns of white space that is probably not meant to be part of a secret.
func (r *reader) whiteSpace(at, printed string, secret Secret) {
	switch s := secret.Reveal(); {
	case strings.ContainsAny(s, "\r\n"):
		r.warn(at, printed, "the secret contains a line break, which counts as part of it", "store nothing but the secret (printf %s, not echo)")
	case strings.TrimSpace(s) != s:
		r.warn(at, printed, "the secret starts or ends with white space, which counts as part of it", "remove it if the login fails")
	}
}

// ReadPassword reads a file that holds one password or token, by the rules of password_file.
// Unlike the loader, which must keep opening stored files, it refuses an option file.
func ReadPassword(path string) (Secret, error) {
	text, f := readSecretFile(path, MaxPassword)
	if f != nil {
		return "", fmt.Errorf("%s: %w", path, f)
	}
	return ParsePassword(path, text)
}

var optionGroup = regexp.MustCompile(`(?m)^\s*\[[\w-]+\].*\n`)

// ParsePassword is ReadPassword for text that was read already.
func ParsePassword(path, text string) (Secret, error) {
	switch text = blankLines.ReplaceAllString(text, ""); {
	case text == "":
		return "", fmt.Errorf("%s: this file is empty", path)
	case optionGroup.MatchString(text):
		return "", fmt.Errorf("%s: this is an option file: give a file with only the password; init and prepare also take --defaults-file", path)
	}
	return Secret(text), nil
}

// WritePassword creates a password file and its directory. It fails with fs.ErrExist if the file exists.
func WritePassword(path string, password Secret) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, password.Reveal())
	if err = errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(path)
	}
	return err
}

// blankLines matches the blank lines around a password, but not spaces on the password's own line.
var blankLines = regexp.MustCompile(`\A\s*\n|[\r\n]\s*\z`)

func readPassword(path, remedyIfEmpty string) (Secret, *fault) {
	text, f := readSecretFile(path, MaxPassword)
	if f != nil {
		return "", f
	}
	if text = blankLines.ReplaceAllString(text, ""); text == "" {
		return "", &fault{"this file is empty", remedyIfEmpty}
	}
	return Secret(text), nil
}

func unreadable(err error) *fault { return &fault{text: "this file cannot be read: " + reason(err)} }

// reason strips the operation and the path off an error.
func reason(err error) string {
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		return pe.Err.Error()
	}
	return err.Error()
}

// shownEnv is the value of password_env for messages.
func shownEnv(name string) string {
	if name != strings.ToUpper(name) {
		return mask
	}
	return strconv.Quote(name)
}
