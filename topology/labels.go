package topology

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
)

// Labels of servers.
const (
	LabelPrimary       = "Primary"
	LabelReplica       = "Replica"
	LabelRelay         = "Relay"
	LabelWitness       = "Witness"
	LabelRunning       = "Running"
	LabelDown          = "Down"
	LabelMaintenance   = "Maintenance"
	LabelDrained       = "Drained"
	LabelAuthError     = "Auth Error"
	LabelReadOnly      = "Read-only"
	LabelLagging       = "Lagging"
	LabelLowDisk       = "Low Disk"
	LabelRebuilding    = "Rebuilding"
	LabelBackup        = "Backup"
	LabelLongStatement = "Long Statement"
	LabelOffline       = "Offline"
)

// Labels names what server i is. primary is the index of the server that the
// monitor offers, negative for none.
func Labels(servers []Server, g Graph, i, primary int, lag Lag, limit time.Duration) []string {
	s := &servers[i]
	out := make([]string, 0, 3)
	if i == primary {
		out = append(out, LabelPrimary)
	} else if s.Up() && s.Rebuilding == "" && replicates(s) {
		out = append(out, LabelReplica)
		if g.Relays(i) {
			out = append(out, LabelRelay)
		}
	}
	if s.Witness {
		out = append(out, LabelWitness)
	}
	if limit > 0 && lag.exceeds(limit) {
		out = append(out, LabelLagging)
	}
	switch {
	case s.Up():
		if s.ReadOnly == Yes && i != primary {
			out = append(out, LabelReadOnly)
		}
		if s.Offline == Yes {
			out = append(out, LabelOffline)
		}
	case s.notLetIn():
		out = append(out, LabelAuthError)
	}
	if s.Maintenance && !s.Witness {
		out = append(out, LabelMaintenance)
	}
	if s.Drain {
		out = append(out, LabelDrained)
	}
	if s.LowDisk != "" {
		out = append(out, LabelLowDisk)
	}
	out = append(out, s.Activity.labels()...)
	if s.Rebuilding != "" {
		out = append(out, LabelRebuilding)
	}
	switch {
	case s.Up(), s.Evidence == TooManyConnections, s.Evidence == Unparsed:
		out = append(out, LabelRunning)
	case s.Evidence != NotAsked && !s.notLetIn():
		out = append(out, LabelDown)
	}
	if len(out) == 0 {
		return nil
	}
	return out
}

// notLetIn reports whether the server is there but does not let the monitor in:
// that is a fault of accounts or certificates and says nothing about the server.
func (s *Server) notLetIn() bool { return s.Evidence == AccessDenied || s.Evidence == TLSFailed }

func replicates(s *Server) bool {
	for i := range s.Replication {
		if r := &s.Replication[i]; r.SQL == "Yes" && r.IO != "No" {
			return true
		}
	}
	return false
}

// longestStop is about as long as a primary that is silent takes to be replaced: a replica
// whose attempts to connect take no longer hardly holds a failover up. One that gives its
// source up much sooner would be about to connect again when the primary merely hangs.
const longestStop = 15 * time.Second

// ClusterFaults finds what is wrong between servers: the same process listed
// twice, server ids that are not unique, writable servers beside the primary.
// The returned faults are by server index.
func ClusterFaults(servers []Server, g Graph, primary int) map[int][]Fault {
	out := map[int][]Fault{}
	for i := range servers {
		s := &servers[i]
		if s.SameAs != "" {
			out[i] = append(out[i], Fault{"same_server", fmt.Sprintf("%s and %s are the same server (%s)", s.SameAs, s.Name, s.Instance),
				"remove one of them from the configuration"})
			continue
		}
		if s.Rescue.On() && (s.Up() || s.Evidence.Reachable()) {
			out[i] = append(out[i], s.rescueFault(i == primary || !s.Up()))
		}
		for j := range i {
			o := &servers[j]
			if !s.Up() || !o.Up() || s.Instance == o.Instance {
				continue
			}
			if s.ServerID == o.ServerID {
				out[i] = append(out[i], Fault{"duplicate_server_id", fmt.Sprintf("%s and %s both have server_id %d", o.Name, s.Name, s.ServerID),
					"give each server its own server_id"})
			}
			if !s.UUID.IsZero() && s.UUID == o.UUID {
				out[i] = append(out[i], Fault{"duplicate_server_uuid", fmt.Sprintf("%s and %s both have server_uuid %s", o.Name, s.Name, s.UUID),
					"stop one of them, remove auto.cnf from its data directory, and start it again"})
			}
		}
		if i == primary && s.Writable() && s.SemiSync.Waits() && !acknowledged(servers, g, i) {
			out[i] = append(out[i], Fault{CodeCommitsWait, fmt.Sprintf("commits on %s wait for an acknowledgement without a "+
				"timeout, and no semi-sync replica is connected to it", s.Name),
				s.commitsWaitRemedy()})
		}
		if primary >= 0 && i != primary && s.Writable() {
			remedy := "SET GLOBAL read_only=1 on " + s.Name
			if s.SemiSync.Waits() && !acknowledged(servers, g, i) {
				remedy += "; if that hangs, " +
					"commits there wait for an acknowledgement that cannot come: docs/runbooks/rejoin-refused.md#rejoin-refused"
			}
			out[i] = append(out[i], Fault{"writable_beside_primary", fmt.Sprintf("%s is writable, but %s is the primary", s.Name, servers[primary].Name), remedy})
		}
		if more := replicationFaults(servers, i, primary); len(more) > 0 {
			out[i] = append(out[i], more...)
		}
		if primary >= 0 && i != primary && len(s.Replication) > 0 && s.StopTakes > longestStop {
			out[i] = append(out[i], Fault{"slow_to_stop", fmt.Sprintf("a failover may take %v if the host of %s becomes "+
				"unreachable: %s cannot be stopped while it tries to reconnect (slave_net_timeout)", s.StopTakes, servers[primary].Name, s.Name),
				"run lockstepctl prepare, which lowers it together with the channel's heartbeat period"})
		}
		if f, found := uselessAcknowledger(servers, g, primary, i); found {
			out[i] = append(out[i], f)
		}
		filtered := slices.ContainsFunc(s.Replication, func(r Replication) bool { return r.Filtered }) // it has skipped that, and is not promoted
		if id := forgotten(servers, primary, i); id != "" && !filtered {
			out[i] = append(out[i], Fault{"no_history", fmt.Sprintf("the binary log of %s has no record of %s, which its data "+
				"includes, as after manual seeding: once %s is the primary, the server that wrote them may appear to have errant "+
				"transactions", s.Name, id, s.Name),
				"set gtid_binlog_state on " + s.Name + " (docs/special/restoring.md#after-restoring-a-backup), or rebuild it"})
		}
		if s.Up() && !s.Witness && s.BinlogFormat == "MIXED" {
			remedy := "set binlog_format=ROW in the my.cnf of " + s.Name + ". To apply that to new sessions at once, run"
			if s.Flavor == MySQL && len(s.Replication) > 0 { // it refuses the change while it applies
				remedy = "stop the SQL thread of " + s.Name + " for this change, and start it again afterwards. " +
					"Set binlog_format=ROW in its my.cnf. To apply that to new sessions at once, run"
			}
			out[i] = append(out[i], Fault{"binlog_format", fmt.Sprintf("binlog_format is MIXED on %s: a temporary table used on "+
				"a read-only server, or left on a former primary, is logged as an errant transaction, which prevents promotion", s.Name),
				remedy + ": SET GLOBAL binlog_format=ROW on " + s.Name})
		}
		if primary >= 0 && i != primary && s.Up() {
			if id := skipped(s, &servers[primary]); id != "" {
				out[i] = append(out[i], Fault{"lacks_own", fmt.Sprintf("%s lacks %s, which it has written itself and then lost: "+
					"a replica skips events with its own server_id; it is not promoted", s.Name, id),
					s.lacksOwnRemedy()})
			}
		}
		if len(g.External[i]) > 0 {
			out[i] = append(out[i], externalFaults(servers, g, i, primary)...)
		}
	}
	return out
}

func (s *Server) lacksOwnRemedy() string {
	if s.Flavor == MySQL {
		return "only a rebuild gives " + s.Name + " those transactions"
	}
	return s.rebuild() + "; gtid_strict_mode=1 and rpl_semi_sync_slave_enabled=1 in its my.cnf prevent this. If it was seeded " +
		"manually and lacks nothing, set gtid_binlog_state on it (docs/special/restoring.md#after-restoring-a-backup)"
}

// externalFaults names the channels of server i that lead out of the cluster.
func externalFaults(servers []Server, g Graph, i, primary int) (out []Fault) {
	s := &servers[i]
	for k := range s.Replication {
		r, remedy := &s.Replication[k], ""
		switch source := r.Address(); {
		case !slices.Contains(g.External[i], source) || followsItself(servers, i, r):
			continue
		case passedOn(servers, i, primary, source):
			remedy = fmt.Sprintf("%[1]s has the same external channel and relays it: %[2]s would get it twice. Leave the "+
				"connection of %[2]s stopped, with %[3]s in its my.cnf, or remove it: %[4]s",
				servers[primary].Name, s.Name, s.skipStart(), s.removeFeed(r))
		case primary >= 0 && i != primary:
			remedy = fmt.Sprintf("if the cluster needs that external channel, connect %s to %s by GTID, or at the position "+
				"that a switchover has printed, and let %[1]s catch up; then, %[3]s", servers[primary].Name, source, s.removeFeed(r))
		}
		out = append(out, Fault{"external_source",
			fmt.Sprintf("%s replicates from %s, which is not in the configuration", s.Name, r.Address()), remedy})
	}
	return out
}

// Codes of the faults of an account that lacks privileges: to look, and to operate.
const (
	CodeMissingPrivilege = "missing_privilege"
	CodeCannotOperate    = "cannot_operate"
)

// Codes of the faults of a server on which an untrusted account holds a lock.
const (
	CodeForgedServerLock  = "forged_server_lock"
	CodeForgedPrimaryLock = "forged_primary_lock"
)

// CodeOldPassword is the code of the fault of a replica that is connected with a password from before a change.
const CodeOldPassword = "old_replication_password"

// CodeCommitsWait is the code of the fault of a primary whose commits nobody acknowledges.
const CodeCommitsWait = "commits_wait"

// CodeDiskFull is the code of the fault of a server that waits for space on a disk.
const CodeDiskFull = "disk_full"

// forgotten names a transaction of another server of the cluster that a replica has applied and
// its binary log state does not know, though the primary's does; "" for none.
func forgotten(servers []Server, primary, i int) string {
	s := &servers[i]
	if primary < 0 || i == primary || !s.Up() || !servers[primary].Up() || s.LogReplicaWrites != Yes || s.SameAs != "" {
		return ""
	}
	for id := range servers[primary].BinlogState.All() {
		applied, _ := s.SlavePos.Get(id.Domain)
		member := slices.ContainsFunc(servers, func(o Server) bool {
			return o.ServerID == uint64(id.Server) && o.Name != s.Name && o.Name != servers[primary].Name
		})
		if member && applied.Seq >= id.Seq && !s.BinlogState.Contains(id) {
			return id.String()
		}
	}
	return ""
}

// CodeNotReplicating is the code of the fault of a server whose replication has
// stopped.
const CodeNotReplicating = "not_replicating"

// replicationFaults names the connections of a server that replicate nothing,
// though their source is there; of a primary, feeds from outside the cluster that have failed.
func replicationFaults(servers []Server, i, primary int) []Fault {
	s := &servers[i]
	if !s.Up() || s.Maintenance || s.Rebuilding != "" {
		return nil
	}
	var out []Fault
	for k := range s.Replication {
		r := &s.Replication[k]
		if r.Running() {
			continue
		}
		if followsItself(servers, i, r) {
			out = append(out, s.ownAddressFault(r, i == primary))
			continue
		}
		which, source := s.Name, findSource(servers, i, r)
		if i == primary && (source >= 0 || r.IOErrno == 0 && r.SQLErrno == 0) {
			continue // what is left of a promotion, or stopped by a person
		}
		if source < 0 && r.IO == "No" && r.SQL == "No" && passedOn(servers, i, primary, r.Address()) {
			continue // it gets that from the primary
		}
		if r.Name != "" {
			which += " (connection " + r.Name + ")"
		}
		from := serverAt(servers, source)
		stopped, failed := s.startChannel(r, from, servers), ""
		if r.SQLErrno != 0 {
			failed = s.mendApplier(r, from, servers)
		}
		if source < 0 && r.Name != "" && primary >= 0 && i != primary && r.IO == "No" && r.SQL == "No" {
			leftBehind := "if a switchover has left the channel behind, set it up on " + servers[primary].Name + "; otherwise "
			stopped, failed = leftBehind+stopped, leftBehind+failed
		}
		switch {
		case i == primary:
			out = append(out, Fault{CodeNotReplicating, fmt.Sprintf("%s receives nothing from %s, outside the cluster: %s",
				which, r.Address(), cmp.Or(r.applierError(), r.IOError)), cmp.Or(failed, "fix that, then "+stopped)})
		case r.RelayLogUnopened:
			out = append(out, s.unopenedRelayLog(r, which))
		case r.SQL != "Yes" && r.SQLErrno != 0:
			if r.RelayLogDamaged() && len(s.Replication) == 1 && source == primary {
				failed = "check its disk and the binary log of the primary"
			}
			out = append(out, Fault{CodeNotReplicating, fmt.Sprintf("%s cannot apply what %s sends: error %d: %s",
				which, r.Address(), r.SQLErrno, r.applierError()), failed})
		case source >= 0 && !servers[source].Up():
		case source >= 0 && servers[source].Offline == Yes && r.IO == "Connecting" && r.SQL == "Yes": // the source has the fault
		case r.IO != "Yes" && r.IOErrno != 0:
			out = append(out, Fault{CodeNotReplicating, fmt.Sprintf("%s receives nothing from %s: error %d: %s",
				which, r.Address(), r.IOErrno, r.IOError), cmp.Or(unreachable(s, r), s.restartReceiver(r, stopped))})
		case r.IO == "No" && r.SQL == "No":
			out = append(out, Fault{CodeNotReplicating, fmt.Sprintf("%s does not replicate from %s: both threads are stopped", which, r.Address()), stopped})
		case r.IO == "No":
			out = append(out, Fault{CodeNotReplicating, fmt.Sprintf("%s receives nothing from %s: its IO thread is stopped", which, r.Address()), stopped})
		case r.SQL == "No":
			out = append(out, Fault{CodeNotReplicating, fmt.Sprintf("%s applies nothing from %s: its SQL thread is stopped", which, r.Address()), stopped})
		}
	}
	return out
}

// restartReceiver is the remedy for an IO thread that an error has stopped, "" if starting it would not help. start starts it.
func (s *Server) restartReceiver(r *Replication, start string) string {
	switch {
	case r.IO != "No":
	case r.IOErrno == sqlcode.SlaveRelayLogWriteFailure || r.IOErrno == sqlcode.ReplicaRelayLogWriteFailure:
		return "if the relay log disk of " + s.Name + " is full, free space there; then " + start
	case r.IOErrno == sqlcode.MasterFatalErrorReadingBinlog && len(s.Replication) > 1: // with one connection auto_rejoin does that
		return "if that has the transaction now, " + start
	}
	return ""
}

// PasswordRefused reports whether the code, of a login, may mean a wrong password, or no account at all.
func PasswordRefused(code uint64) bool {
	return code == sqlcode.AccessDenied || code == sqlcode.AccessDeniedNoPassword
}

// LoginRefused reports whether a connection is down because its source refuses the account or
// the password.
func (r *Replication) LoginRefused() bool {
	return r.IO != "Yes" && (PasswordRefused(r.IOErrno) || MendAccount(r.IOErrno) != "")
}

// RelayLogDamaged reports whether the SQL thread has stopped at an event that it cannot read. The tables are not affected.
func (r *Replication) RelayLogDamaged() bool {
	return r.SQL == "No" && (r.SQLErrno == sqlcode.SlaveRelayLogReadFailure || r.SQLErrno == sqlcode.ReplicaRelayLogReadFailure)
}

// NoConnectionLeft reports whether a connection is down because all connections of the source are in use.
func (r *Replication) NoConnectionLeft() bool { return r.IO != "Yes" && r.IOErrno == sqlcode.ConCount }

// ReloadPassword is how monitors take over a password that was changed in their configuration.
const ReloadPassword = "reload them (SIGHUP; restart them where it comes from an environment variable)"

// MendLimits lets an account in again that has reached a limit of its own.
const MendLimits = "ALTER USER … WITH MAX_USER_CONNECTIONS 0 (and the same for its other limits)"

// MendAccount says what lets an account in again that is refused whatever its password, "" for other codes.
func MendAccount(code uint64) string {
	switch code {
	case sqlcode.AccountHasBeenLockedMariaDB, sqlcode.AccountHasBeenLockedMySQL:
		return "ALTER USER … ACCOUNT UNLOCK"
	case sqlcode.MustChangePassword, sqlcode.MustChangePasswordLogin:
		return "ALTER USER … IDENTIFIED BY 'the same password' PASSWORD EXPIRE NEVER"
	}
	return ""
}

// unreachable says what helps where a server cannot use the address that it was given, "" where that is
// not what is wrong.
func unreachable(s *Server, r *Replication) string {
	if r.NoConnectionLeft() {
		return "raise max_connections there by more than the clients that try to connect: SET GLOBAL max_connections=…; " +
			"auto_rejoin does this automatically"
	}
	if mend := MendAccount(r.IOErrno); mend != "" {
		if r.IO == "No" { // MariaDB lets an account in whose password has expired, and refuses the first statement
			mend += "; then " + s.channelStatement("START", bothThreads, r.Name) + " on " + s.Name
		}
		// With semi-sync a logged statement would wait for the replica, and every login for the statement.
		return "on the primary: SET SESSION sql_log_bin=0; " + mend + "; once replicas are connected ALTER USER again, with sql_log_bin=1"
	}
	switch r.IOErrno {
	case sqlcode.UserLimitReached:
		return "on the primary: SET SESSION sql_log_bin=0; " + MendLimits + "; once replicas are connected ALTER USER again, with sql_log_bin=1"
	case sqlcode.SSLConnectionError:
		return "correct the certificates or the replication_tls keys, and reload the monitors"
	case sqlcode.AuthPluginCannotLoad:
		how := "IDENTIFIED BY"
		if s.Flavor == MySQL {
			how = "IDENTIFIED WITH caching_sha2_password BY"
		}
		return fmt.Sprintf("install the client plugin that the error names in the plugin_dir of %s; or on the primary: SET SESSION sql_log_bin=0; ALTER USER … %s 'the same password'; once replicas are connected ALTER USER again, with sql_log_bin=1", s.Name, how)
	}
	if r.LoginRefused() {
		return "if the replication password was changed, give every monitor the new replication_password, and " + ReloadPassword +
			"; otherwise make sure that the source has the account for the host that the error names"
	}
	// Both can come from an address that only the monitor can use. The fatal error is that of a replica that has reached itself.
	fatal := r.IOErrno == sqlcode.SlaveFatalError || r.IOErrno == sqlcode.ReplicaFatalError
	if r.IOErrno != sqlcode.UnknownHost && (!fatal || !Loopback(r.Host)) {
		return ""
	}
	remedy := "give the monitors the address by which the other servers reach that one (private_address)"
	if r.IOErrno == sqlcode.UnknownHost {
		return "check the name servers of the host of " + s.Name + "; if they work, " + remedy
	}
	return remedy
}

// MarkDuplicates sets SameAs on every server that is the same process as an
// earlier one, as far as the two have ever said. Such an entry has no vote, no
// locks and no part in the topology: it would count one server twice.
func MarkDuplicates(servers []Server) {
	for i := range servers {
		servers[i].SameAs = ""
		for k := range i {
			s, e := &servers[i], &servers[k]
			if s.EverSeen && e.EverSeen && s.Instance != "" && s.Instance == e.Instance && s.ServerID == e.ServerID {
				servers[i].SameAs = e.Name
				break
			}
		}
	}
}
