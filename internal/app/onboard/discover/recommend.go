package discover

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/draft"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
)

// Options are the parts of a configuration that the servers do not determine.
type Options struct {
	Name                 string
	Monitor, Replication Account
	TLS                  config.TLS
	// ID is cluster_id, and KeyFile is cluster_key_file. Both may be empty.
	ID, KeyFile string
	// Remote is nil if only local clients may connect.
	Remote *Remote
}

// Recommend returns a configuration for the cluster, with automatic failover.
func (c Cluster) Recommend(o Options) draft.File {
	f := draft.File{
		Comment: "Written by lockstepctl init. Next: lockstepctl prepare, then lockstepd.\n" +
			"Use the same file for every monitor. All keys: docs/reference/configuration.md.",
		Tables: []draft.Table{{Keys: []draft.Key{{Name: "log_format", Value: draft.String("auto")}}}, c.settings(o)},
		Notes:  slices.Clone(c.Notes),
	}
	taken := names(c.Servers)
	for i, name := range taken {
		f.Tables = append(f.Tables, describe(serverTable(o.Name, name, c.Servers[i].Address), c.Servers[i]))
	}
	for _, u := range c.Unreachable {
		taken = append(taken, freeName(fmt.Sprintf("s%d", len(taken)+1), taken))
		t := serverTable(o.Name, taken[len(taken)-1], cmp.Or(u.Address, "HOST:PORT"))
		t.Comment, t.Disabled = "Not reachable; see the note below.", true
		f.Tables = append(f.Tables, t)
		f.Notes = append(f.Notes, fmt.Sprintf("Cannot reach %s, %s: %v. It is commented out, and servers behind it were not found.",
			cmp.Or(u.Address, fmt.Sprintf("server_id %d", u.ServerID)), u.Relation, u.Err))
	}
	if o.Remote != nil {
		f.Tables = append(f.Tables, o.Remote.httpTable())
	}
	switch len(c.withData()) + len(c.Unreachable) {
	case 1:
		f.Notes = append(f.Notes,
			"No replica is connected, so there is nothing to fail over to. For a new cluster, list all servers in --from.")
	case 2:
		if len(c.withData()) == len(c.Servers) {
			f.Notes = append(f.Notes, "After lockstepctl prepare, two servers lose no commit, but commits wait for an operator if the "+
				"replica fails. A third server avoids that, even one that only votes (--witness).")
		}
	}
	if _, note := c.crossSite(); note != "" {
		f.Notes = append(f.Notes, note)
	}
	if o.Monitor == o.Replication {
		f.Notes = append(f.Notes, fmt.Sprintf("Monitoring and replication both use the account %q, whose password replicas will store. "+
			"With --secrets DIR, init configures two dedicated accounts instead.", o.Monitor.User))
	}
	if o.Monitor.needsVariable() {
		f.Notes = append(f.Notes, "The password is in no file, so lockstepd and lockstepctl read it from the variable "+passwordVariable+".")
	}
	return f
}

// access returns the cluster's table with only the keys that say how the monitor connects.
func (o Options) access() draft.Table {
	t := draft.Table{Path: []string{"cluster", o.Name}}
	t.Add("user", draft.String(o.Monitor.User), "The monitor's account. lockstepctl prepare creates it and grants what it needs.")
	o.Monitor.addPassword(&t, "password")
	for _, key := range [][2]string{{"tls", o.TLS.Mode}, {"tls_ca", o.TLS.CA}, {"tls_cert", o.TLS.Cert}, {"tls_key", o.TLS.Key}} {
		if key[1] != "" {
			t.Add(key[0], draft.String(key[1]), "")
		}
	}
	return t
}

func (c Cluster) settings(o Options) draft.Table {
	on := draft.Bool(true)
	t := o.access()
	t.Add("replication_user", draft.String(o.Replication.User), "The account with which replicas connect to a new primary.")
	o.Replication.addPassword(&t, "replication_password")
	if slices.ContainsFunc(c.Servers, func(s inspect.Server) bool { return s.Variables["require_secure_transport"] == "ON" }) {
		t.Add("replication_tls", on, "")
	}
	if o.ID != "" {
		t.Add("cluster_id", draft.String(o.ID), "Tells this cluster from all others. For a copy of it, such as staging, run init again.")
	}
	if o.KeyFile != "" {
		t.Add("cluster_key_file", draft.String(o.KeyFile), "Signs the server list that is stored on the servers. Every monitor needs this file.")
	}
	if len(c.Servers)+len(c.Unreachable) == 2 {
		t.Add("quorum", draft.String(config.QuorumMajorityOfRunning), "One of two servers is no majority, so count only those that answer. "+
			"If the network between the two splits, both can become primary; "+
			"with the semi-sync of lockstepctl prepare, only one confirms commits.")
	}
	if needed, _ := c.crossSite(); needed {
		t.Add("cross_site_semi_sync", on, "Only replicas outside the primary's site acknowledge, so that the loss of any one site loses no commit.")
		if c.sitesWithData() == 2 {
			t.Add("no_acknowledger", draft.String("async"), "A witness acknowledges nothing, so the surviving site must commit on its own.")
		}
	}
	t.Add("auto_failover", on, "Replace a failed primary, and make it a replica when it returns.")
	t.Add("auto_rejoin", on, "")
	t.Add("auto_ack_after", draft.String("2m"), "Allow the next failover once all servers have been healthy for this long.")
	t.Add("silent_primary_delay", draft.String("3s"), "Replace a frozen or cut-off primary after this long, without waiting for its locks to expire. "+
		"It needs lossless semi-sync and loses no confirmed write, but a stall this long causes a failover.")
	t.Add("auto_flashback", on, "Undo the unconfirmed commits that keep a former primary from rejoining. For that, the monitor's account "+
		"can read and change all data.")
	t.Add("salvage_dir", draft.Expanded("${STATE_DIRECTORY:-.}/salvage"), "They are saved first: below /var/lib/lockstep with the "+
		"systemd unit or the container image, and otherwise beside this file.")
	t.Add("interval", draft.String("1s"), "Shorter than the defaults of 2s and 3s, so that the locks of a lost monitor expire after 5s instead of 8s. "+
		"Raise them if a server can take 2s to answer, or one commit 10s to reach the binary log.")
	t.Add("timeout", draft.String("2s"), "")
	t.Add("enforce_read_only", on, "Keep replicas read-only, and make a restarted primary writable.")
	t.Add("enforce_writable", draft.String(config.WritableAfterRestart), "")
	t.Add("write_probe", draft.String("lockstep.heartbeat"), "Detect a primary that answers but cannot write.")
	o.addPorts(&t)
	t.Add("hold_timeout", draft.String("30s"), "New connections wait this long for a primary, which outlasts the loss of a whole site.")
	return t
}

func (o Options) addPorts(t *draft.Table) {
	if o.Remote == nil {
		t.Add("write_listen", draft.String("127.0.0.1:4006"), "Applications connect here. To serve other hosts, see allow_remote.")
		t.Add("read_listen", draft.String("127.0.0.1:4008"), "")
		return
	}
	t.Add("write_listen", draft.String(":4006"), "Applications connect here. The servers see them as clients on the monitor's host.")
	t.Add("read_listen", draft.String(":4008"), "")
	t.Add("allow_remote", draft.Bool(true), "")
}

func serverTable(cluster, name, address string) draft.Table {
	t := draft.Table{Path: []string{"cluster", cluster, "server"}, Array: true}
	t.Add("name", draft.String(name), "")
	t.Add("address", draft.String(address), "")
	return t
}

func describe(t draft.Table, s inspect.Server) draft.Table {
	if s.PrivateAddress != "" {
		t.Add("private_address", draft.String(s.PrivateAddress), "")
	}
	if s.Site != "" {
		t.Add("site", draft.String(s.Site), "")
	}
	if s.Witness {
		t.Add("witness", draft.Bool(true), "")
		t.Comment = "It only votes, and holds no data."
		return t
	}
	var sources []string
	for _, r := range s.Replication {
		sources = append(sources, r.Address())
	}
	t.Comment = "Currently the primary."
	if unconnected(s) {
		t.Comment = "Currently without replication."
	}
	if len(sources) > 0 {
		t.Comment = "Currently a replica of " + strings.Join(sources, " and ") + "."
	}
	return t
}

var hostLabel = regexp.MustCompile(`^[a-z][a-z0-9-]{0,62}`)

// names are those that the servers have already, and otherwise new ones.
func names(servers []inspect.Server) []string {
	taken := make([]string, len(servers))
	for i := range servers {
		taken[i] = servers[i].Name
	}
	for i, name := range newNames(servers) {
		if taken[i] == "" {
			taken[i] = freeName(name, taken)
		}
	}
	return taken
}

// freeName returns the wanted name, or else the first of s1, s2 and so on that is not taken.
func freeName(wanted string, taken []string) string {
	for n := 1; slices.Contains(taken, wanted); n++ {
		wanted = fmt.Sprintf("s%d", n)
	}
	return wanted
}

// newNames are the servers' host names if those are distinct, else s1, s2 and so on.
func newNames(servers []inspect.Server) []string {
	var hosts, numbered []string
	for i, s := range servers {
		numbered = append(numbered, fmt.Sprintf("s%d", i+1))
		if host := hostLabel.FindString(strings.ToLower(s.Variables["hostname"])); host != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	if len(hosts) == len(servers) {
		return hosts
	}
	return numbered
}
