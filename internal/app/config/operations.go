package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config/sqlscript"
	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// operations reads what the monitor may change, and checks it against the rest of
// the cluster.
func (r *reader) operations(v *values, c Cluster) Operations {
	var o Operations
	for _, k := range operationKeysOf(&o) {
		if k.store != nil {
			k.store(r, v, k.name)
		}
	}
	r.replicationAccount(v, o)
	r.rebuildUse(v, o)
	r.healingUse(v, o)
	r.crossSiteUse(v, c, o)
	r.operationUse(v, c, o)
	return o
}

// SettingNames are what may_differ can name.
var SettingNames = []string{
	"all", "max_connections", "max_allowed_packet", "max_prepared_stmt_count", "wait_timeout", "group_concat_max_len", "innodb_buffer_pool_size",
	"sql_mode", "lower_case_table_names", "character_set_server", "collation_server", "transaction_isolation", "time_zone", "event_scheduler",
	"local_infile", "skip_name_resolve", "require_secure_transport", "have_ssl", "binlog_format", "binlog_row_image", "binlog_do_db", "binlog_ignore_db",
	"sync_binlog", "innodb_flush_log_at_trx_commit", "replication_filters",
}

func checkSetting(s string) (string, *fault) {
	if name, ok := choose(SettingNames, s); ok {
		return name, nil
	}
	f := &fault{text: "this setting is not compared", remedy: "write one of " + strings.Join(SettingNames, ", ")}
	if near := nearest(SettingNames, s); near != "" {
		f.remedy = "did you mean " + near + "?"
	}
	return "", f
}

// replicationAccount checks that the account is complete, and is there if the
// monitor is to use it by itself.
func (r *reader) replicationAccount(v *values, o Operations) {
	if v.bad["replication_user"] {
		return
	}
	r.account(v, "replication", o.ReplicationUser)
	for _, k := range []string{"auto_failover", "auto_rejoin"} {
		if v.flag(k) && o.ReplicationUser == "" {
			r.problem(v.path(k), v.printed(k), "this requires a replication account", "set replication_user and its password")
		}
	}
}

// account checks that PREFIX_user and one of the PREFIX_password keys are given
// together.
func (r *reader) account(v *values, prefix, user string) {
	key, password := prefix+"_user", prefix+"_password"
	given := givenPasswords(v, password)
	switch {
	case user != "" && len(given) == 0:
		r.problem(v.path(key), v.printed(key), "this account needs a password",
			fmt.Sprintf(`set %s, %[1]s_file or %[1]s_env; write %[1]s = "" if the account has none`, password))
	case user == "" && len(given) > 0:
		r.problem(v.path(given[0]), printFor(find(operationKeys, given[0]), v.raw[given[0]]), "a password is set without a user", "set "+key+" too")
	}
}

// rebuildUse checks that what a rebuild needs is complete.
func (r *reader) rebuildUse(v *values, o Operations) {
	if v.bad["rebuild_user"] {
		return
	}
	r.account(v, "rebuild", o.RebuildUser)
	k := "rebuild_command"
	printed := shownCommand(v.raw[k])
	if len(o.RebuildCommand) == 0 {
		k, printed = "rebuild_user", v.printed("rebuild_user")
	}
	switch {
	case len(o.RebuildCommand) == 0 && o.RebuildUser == "":
	case o.ReplicationUser == "" && !v.bad["replication_user"]:
		r.problem(v.path(k), printed, "a rebuild requires a replication account", "set replication_user and its password")
	case o.Schema() == "" && !v.bad["state_schema"]:
		r.problem(v.path(k), printed, "without the state table, other monitors cannot tell that a server is being rebuilt", "set state_schema, or remove this key")
	}
}

// operationUse finds settings that are of no use, or unsafe, with others.
func (r *reader) operationUse(v *values, c Cluster, o Operations) {
	if k := "auto_failover"; o.AutoFailover && c.Passive {
		r.warn(v.path(k), v.printed(k), "this has no effect", "a passive monitor changes nothing")
	}
	for _, k := range []string{"drain_on_low_disk", "switchover_on_low_disk"} {
		if v.flag(k) && o.MinFreeDisk == 0 && !v.bad["min_free_disk"] {
			r.problem(v.path(k), v.printed(k), "disk monitoring is off", "set min_free_disk, or remove this key")
		}
	}
	if k := "switchover_on_low_disk"; o.SwitchoverOnLowDisk && o.ReplicationUser == "" && !v.bad["replication_user"] {
		r.problem(v.path(k), v.printed(k), "this requires a replication account", "set replication_user and its password")
	}
	if c.Quorum == QuorumMajorityOfAll || v.bad["quorum"] {
		return
	}
	if k := "fence_on_lost_majority"; o.FenceOnLostMajority {
		r.problem(v.path(k), v.printed(k), fmt.Sprintf("with quorum = %q a lost majority does not mean that another monitor may act", c.Quorum),
			`set quorum = "majority_of_all", or remove this key`)
	}
	if k := "trust_evidence"; o.TrustEvidence {
		r.warn(v.path(k), v.printed(k), "this has no effect", `it applies only with quorum = "majority_of_all"`)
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
	} else if _, err := exec.LookPath(program); err != nil {
		if ee, ok := errors.AsType[*exec.Error](err); ok {
			err = ee.Err
		}
		remedy := "give the path of an existing program"
		switch {
		case errors.Is(err, fs.ErrPermission):
			remedy = "let the user of lockstepd execute it"
		case strings.Contains(program, " "):
			remedy = "write the program and each argument as a separate string"
		}
		refuse("the program cannot be run: "+reason(err), remedy)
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
