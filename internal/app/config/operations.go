package config

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config/sqlscript"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
	"github.com/lockstep-ha/lockstep/internal/validate"
)

// operations reads what the monitor may change.
func (r *reader) operations(v *values) Operations {
	var o Operations
	for _, k := range operationKeysOf(&o) {
		if k.store != nil {
			k.store(r, v, k.name)
		}
	}
	r.account(v, "replication", o.ReplicationUser)
	r.account(v, "rebuild", o.RebuildUser)
	return o
}

func checkSetting(s string) (string, *fault) {
	if name, ok := choose(validate.SettingNames, s); ok {
		return name, nil
	}
	f := &fault{text: "this setting is not compared", remedy: "write one of " + strings.Join(validate.SettingNames, ", ")}
	if near := nearest(validate.SettingNames, s); near != "" {
		f.remedy = "did you mean " + near + "?"
	}
	return "", f
}

// account checks that PREFIX_user and one of the PREFIX_password keys are given
// together.
func (r *reader) account(v *values, prefix, user string) {
	key, password := prefix+"_user", prefix+"_password"
	given := givenPasswords(v, password)
	switch {
	case v.bad[key]:
	case user != "" && len(given) == 0:
		r.problem(v.path(key), v.printed(key), "this account needs a password",
			fmt.Sprintf(`set %s, %[1]s_file or %[1]s_env; write %[1]s = "" if the account has none`, password))
	case user == "" && len(given) > 0:
		r.problem(v.path(given[0]), printFor(find(operationKeys, given[0]), v.raw[given[0]]), "a password is set without a user", "set "+key+" too")
	}
}

// statements reads the statements of a file; nil if none is given.
func (r *reader) statements(v *values, name string) []string {
	path := r.resolve(v.str(name))
	if path == "" {
		return nil
	}
	refuse := func(text, remedy string) []string {
		r.problem(v.path(name), v.printed(name), text, remedy)
		return nil
	}
	text, _, err := textfile.Read(path, maxStatements)
	if err == nil {
		err = textfile.CheckUTF8(text)
	}
	if err != nil {
		return refuse(unreadable(err).text, "")
	}
	out, err := sqlscript.Split(text)
	if err != nil {
		return refuse(err.Error(), "")
	}
	if len(out) == 0 {
		return refuse("this file contains no statement", "add one, or remove "+name)
	}
	return out
}

// command reads a program and its arguments; nil if none is given.
func (r *reader) command(v *values, name string) []Secret {
	list := v.strs(name)
	if len(list) == 0 {
		return nil
	}
	refuse := func(text, remedy string) { r.problem(v.path(name), shownCommand(v.raw[name]), text, remedy) }
	program := list[0]
	if !filepath.IsAbs(program) {
		refuse("the path of the program must be absolute", `for example ["/usr/local/sbin/fence", "argument"]`)
	} else if err := validate.Program(program); err != nil {
		refuse(err.Text, err.Remedy)
	}
	out := make([]Secret, len(list))
	for i, s := range list {
		out[i] = Secret(s)
	}
	return out
}

// shownCommand is the value of a command for messages: the program only, since an
// argument may be a password.
func shownCommand(raw any) string {
	list, _ := raw.([]any)
	if len(list) == 0 {
		return mask
	}
	first, _ := list[0].(string)
	program, _, more := strings.Cut(first, " ")
	if more || len(list) > 1 {
		return "[" + printValue(program) + ", …]"
	}
	return "[" + printValue(program) + "]"
}
