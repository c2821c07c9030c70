package view

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/topology"
)

// whyCommitsWait gives the diagnosis of waiting commits its root cause, which is on a replica, and prefers the cause that
// is quickest to remove. It returns the replica's fault, if that is the cause.
func (v diagnoser) whyCommitsWait(d *Diagnosis) []FaultView {
	if slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.Source == d.Server && s.acknowledges() }) {
		return nil
	}
	waits := "Each commit on " + d.Server + " waits for a replica to acknowledge it"
	if s := v.server(v.facts.Supply.Unheard); s != nil {
		d.Happened, d.Means = s.mayHaveTakenOver(), sentences(waits+".", whyNotAlone(d.Server))
		return nil
	}
	idle := v.Operations.Running == nil // an operation is still connecting the replicas that it has chosen
	if idle && len(v.facts.Supply.Off) > 0 {
		d.Happened, d.Means = v.facts.Supply.Off[0]+" replicates without semi-sync, and no other replica acknowledges.", waits+"."
		return nil
	}
	means := waits + ", and no replica is connected. A failover would not help."
	replicas := v.awaitedReplicas(d.Server)
	if cause, found := v.disconnection(replicas); found {
		d.Happened, d.Means = v.sentence(cause.Text), means
		v.remedy(d, cause)
		v.nameConnectionError(d, cause)
		return []FaultView{cause}
	}
	if !idle {
		return nil
	}
	if lone, found := v.findLonePrimary(); found {
		means = sentences(lone.effect(), lone.data(), means)
	}
	if len(v.facts.Supply.Maintained) > 0 {
		d.Happened, d.Means = v.facts.Supply.Maintained[0]+" is in maintenance, and no other replica acknowledges.", waits+"."
		return nil
	}
	for _, s := range replicas {
		if s.silent() && (len(v.facts.Supply.Down) == 0 || slices.Contains(v.facts.Supply.Down, s.Name)) {
			d.Happened, d.Means, d.Action = s.silence()+".", means, s.howToReconnect()
		}
	}
	return nil
}

// howToReconnect advises on a silent replica. One that turns the monitor away, or answers another monitor, is running.
func (s ServerView) howToReconnect() string {
	turnsAway := []string{topology.AccessDenied.String(), topology.TooManyConnections.String(), topology.Unparsed.String()}
	if s.outOfReach() || slices.Contains(turnsAway, s.Evidence) {
		return "Check the replication on " + s.Name + " with SHOW REPLICA STATUS: it runs, but the monitor cannot read its status."
	}
	return s.howToReach()
}

// awaitedReplicas are the replicas of the primary that would acknowledge if they were connected.
func (v diagnoser) awaitedReplicas(primary string) []ServerView {
	oneIsDown := slices.ContainsFunc(v.Servers, ServerView.silent)
	return slices.DeleteFunc(slices.Clone(v.Servers), func(s ServerView) bool {
		unusable := oneIsDown && NeedsRebuild(v.View, s.Name) // its rebuild may need the vote of the server that is down
		return s.Source != primary || s.SemiSync != nil && !s.SemiSync.Replica || unusable
	})
}

// disconnection returns the fault of a replica that receives nothing, preferably one with a remedy.
func (v diagnoser) disconnection(replicas []ServerView) (cause FaultView, found bool) {
	for _, s := range replicas {
		receives := slices.ContainsFunc(s.Replication, func(r ReplicationView) bool { return r.IO == "Yes" })
		for _, f := range v.faultsWith(topology.CodeNotReplicating) {
			switch {
			case f.Server != s.Name || receives:
			case f.Remedy != "":
				return f, true
			case !found && s.failingChannel() != nil:
				cause, found = f, true
			}
		}
	}
	return cause, found
}

// nameConnectionError names both servers if the cause is a failing connection. The fault has only the source's address.
func (v diagnoser) nameConnectionError(d *Diagnosis, cause FaultView) {
	link := v.server(cause.Server).failingChannel()
	if link == nil {
		return
	}
	d.Happened = v.sentence(cause.Server + " cannot connect to the primary " + d.Server + ": " + link.IOError)
	if cause.Remedy == "" && len(v.facts.Supply.Down) > 0 {
		d.Action += "; or start " + human.List(v.facts.Supply.Down, "or")
	}
}

// adviseOnConnection is the remedy of a replica that cannot connect to its source; "" for any other fault.
func (v diagnoser) adviseOnConnection(f FaultView) string {
	s := v.server(f.Server)
	if f.Code != topology.CodeNotReplicating || s == nil || s.failingChannel() == nil {
		return ""
	}
	return "let the host of " + s.Name + " connect to " + s.failingChannel().Source +
		": check the firewall, the address and the certificates"
}

// awaitsConnection reports whether the running operation has pointed a replica at its successor, and the connection fails.
func (v diagnoser) awaitsConnection(replica string) bool {
	r, s := v.Operations.Running, v.server(replica)
	return r != nil && r.To == s.Source && s.failingChannel() != nil
}

func (s ServerView) acknowledges() bool { return s.SemiSync != nil && s.SemiSync.Acknowledges }

// failingChannel is the server's only channel if that tries to connect and gets an error; otherwise nil.
func (s ServerView) failingChannel() *ReplicationView {
	if len(s.Replication) != 1 {
		return nil
	}
	if link := &s.Replication[0]; link.IO == "Connecting" && link.IOError != "" && link.SQLError == "" {
		return link
	}
	return nil
}

// warnOfLastAcknowledger adds the risk to the first diagnosis of each server that could remove it. Such a server is a
// warning already, and a fault of its own would raise an alarm in planned work.
func (v diagnoser) warnOfLastAcknowledger(all []Diagnosis) {
	risk := v.facts.Supply.Risk()
	for _, name := range slices.Concat(v.facts.Supply.Maintained, v.facts.Supply.Stopped) {
		if i := slices.IndexFunc(all, func(d Diagnosis) bool { return d.Server == name }); i >= 0 && risk != "" {
			all[i].Happened += " " + v.sentence(risk+" before "+name+" acknowledges again")
		}
	}
}
