package topology

// unopenedRelayLog is the fault of a channel with RelayLogUnopened. The old files may have the only copy of a commit, and the
// server no longer says what is in them, so the remedy always saves them. It names the reset only for a channel that loses
// nothing else by it: a reset also forgets the file position and the delay.
func (s *Server) unopenedRelayLog(r *Replication, which string) Fault {
	const runbook = "docs/runbooks/relay-log.md#a-relay-log-that-cannot-be-opened"
	f := Fault{Code: CodeNotReplicating, Remedy: "follow " + runbook,
		Text: which + " cannot open its relay log, as after a change of its host name or a deletion of the files"}
	if len(s.Replication) == 1 && r.Name == "" && r.UsesGTID && r.Delay == 0 {
		f.Remedy = "copy the relay log files of " + s.Name + " to a safe place, if any are left, and run RESET REPLICA there, " +
			"but not START REPLICA (" + runbook + ")"
	}
	return f
}
