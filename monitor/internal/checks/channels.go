package checks

import (
	"fmt"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/acks"
	"github.com/lockstep-ha/lockstep/internal/base/attach"
	"github.com/lockstep-ha/lockstep/monitor/internal/env"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	codeReplicationTLS = "replication_tls"
	prepareCommand     = "lockstepctl prepare --config FILE -u ADMIN -p --apply"
)

// prepareLike is the prepare command that keeps the operator's choices of semi-sync and flushing on a source.
// A pair's choice of --async is stored on its servers, and the flag would make that choice.
func prepareLike(s *snapshot.Snapshot, source *topology.Server) string {
	command := prepareCommand
	if !source.SemiSync.Waits() && acks.Partner(s.Servers, s.Index(source.Name)) < 0 {
		command += " --async"
	}
	if !source.Durability.KeepsCommits() {
		command += " --keep-flushing"
	}
	return command
}

// reportChannels compares the running channels with the keys, which operations apply only when they repoint a replica.
func (c *Settings) reportChannels(e *env.Env, s *snapshot.Snapshot, primary int, r *Report) {
	for i := range s.Servers {
		sv := &s.Servers[i]
		if e.Policy.ReplicationTLS && inService(sv) && attach.TLSNotOffered(c.known[sv.Name]) &&
			(sv.Promotion != topology.MustNot || len(s.Graph.Replicas(i, false)) > 0) {
			r.fault(codeReplicationTLS, sv.Name, "replication_tls is set, but "+sv.Name+" does not offer TLS to replicas",
				"set ssl_cert and ssl_key in the my.cnf of "+sv.Name+", and restart it")
		}
	}
	for _, l := range s.Graph.Links {
		sv, top := &s.Servers[l.Replica], &s.Servers[l.Source]
		if !l.Running || l.Replica == primary || !inService(sv) {
			continue
		}
		if primary >= 0 {
			top = &s.Servers[primary]
		}
		link := topology.LinkTo(s.Servers, s.Graph, l.Source, l.Replica)
		if lacks := attach.CompareTLS(link, e.Policy.ReplicationTLS, e.Policy.ReplicationTLSOptions[sv.Name]); len(lacks) > 0 {
			r.fault(codeReplicationTLS, sv.Name, sv.Name+" replicates "+without(link, lacks), prepareLike(s, top))
		}
		if l.Source == primary {
			noteLogin(sv.Name, link, e.Policy.ReplicationUser, top.PrivateAddress, r)
		}
	}
}

func inService(s *topology.Server) bool { return s.Up() && !s.Maintenance && s.Rebuilding == "" }

func without(link *topology.Replication, lacks []attach.TLSDifference) string {
	if !link.TLS {
		return "in clear text, although replication_tls is set"
	}
	var keys []string
	for _, d := range lacks {
		keys = append(keys, d.Key)
	}
	return "without the configured " + strings.Join(keys, ", ")
}

// noteLogin gives no fault, because every adopted cluster starts with an account and addresses of its own.
func noteLogin(replica string, link *topology.Replication, user, address string, r *Report) {
	const until = ", until it is repointed, as by lockstepctl switchover"
	if user != "" && link.User != "" && link.User != user {
		r.Notes = append(r.Notes, fmt.Sprintf("%s replicates as %q, and not as the configured %q%s", replica, link.User, user, until))
	}
	if address != "" && !strings.EqualFold(link.Address(), address) {
		r.Notes = append(r.Notes, fmt.Sprintf("%s replicates from %s, and not from private_address %s%s",
			replica, link.Address(), address, until))
	}
}
