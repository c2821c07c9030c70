package topology

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// This file decides which server is fit to lead. Failover, switchover, the adoption of a server that another tool has promoted,
// reset-replication and recover all ask Unfit, which finds defects such as filters, marks or a missing binary log. Ineligible adds
// the rules about a replica's channel, and package evidence decides whether the server has every commit. The question is not asked
// again when a monitor finishes a stored intent, or when a monitor starts and finds a primary in service.
//
// Filters are read by serversql.ReadSettings and compared by FilterBeyond. UnsharedFilter decides whether a replica's filters are
// shared with the other servers.
//
// A broken path between two hosts is no defect, because it is only a prediction. Checks.PathTo in package checks finds such a path,
// package monitor announces it and decides when to believe it, and internal/planning/successor_reach.go uses it to choose among
// equally good successors.

// Unfit lists the defects of the data and the settings of server i that speak against making it the primary. Every
// way to a new primary asks it. Whether the server answers and has all transactions are separate questions.
//
// The server need not replicate. primary is the server that it replaces, which may be down, or -1 if that is unknown.
// If i is the primary already, only the marks on its own data count.
func Unfit(servers []Server, g Graph, primary, i int) (defects []Fault) {
	rules := fitnessRules
	if i == primary {
		rules = []rule{checkComplete, checkSuspect}
	}
	r := newNominee(servers, g, primary, primary, i)
	for _, check := range rules {
		if f := check(r); f.Code != "" {
			defects = append(defects, f)
		}
	}
	return defects
}

var (
	// sourceRules ask whether other servers can get the primary's history from a server.
	sourceRules  = []rule{checkBinlog, checkGTIDs, checkFilters, checkSuspect, checkBinlogFormat, checkOwnTransactions, checkVersion}
	fitnessRules = slices.Concat([]rule{checkComplete, checkAllowed, checkRescue}, sourceRules,
		[]rule{checkRelayFilters, checkUnlogged, checkDetached})
)

func checkComplete(r nominee) Fault { return cmp.Or(r.duplicate(), r.incomplete()) }

func checkSuspect(r nominee) Fault { return r.ReusedGTIDs() }

func checkOwnTransactions(r nominee) Fault { return r.lacksOwn(missingOwn(r.Server, r.replaced)) }

func checkDetached(r nominee) Fault {
	if !r.Detached {
		return Fault{}
	}
	return cmp.Or(r.errant(r.replaced), Fault{"detached", "it was " + r.howDetached(), "rejoin " + r.Name})
}

func (s *Server) howDetached() string {
	if s.Unconfirmed {
		return "opened while the primary still answered, and may be only a copy"
	}
	return "detached while the primary still served"
}

func checkAllowed(r nominee) Fault {
	switch {
	case r.Barred.Code != "":
		return r.Barred
	case r.Witness:
		return Fault{"witness", "it is a witness, which has no data", ""}
	case r.Maintenance:
		return Fault{"maintenance", "it is in maintenance", "lockstepctl maintenance clear " + r.Name}
	case r.Promotion == MustNot:
		return Fault{"must_not", "its promotion rule is must_not", `set promotion = "neutral" for ` + r.Name}
	}
	return Fault{}
}

func checkBinlog(r nominee) Fault {
	switch {
	case !r.ReplicationKnown:
		return Fault{CodeMissingPrivilege, "its replication state cannot be read", "run the statements that lockstepctl grants prints"}
	case r.LogBin != Yes:
		return Fault{"no_binlog", "it has no binary log (log_bin)", r.inMyCnf("log_bin and " + r.logUpdates() + "=ON")}
	case r.BinlogClosed:
		return r.ClosedBinlog()
	case r.LogReplicaWrites != Yes:
		return Fault{"no_binlog", "it does not log what it replicates (" + r.logUpdates() + ")", r.inMyCnf(r.logUpdates() + "=ON")}
	case r.LogFilter != "" && r.LogFilter != r.replaced.LogFilter:
		return Fault{"not_all_logged", "it does not log all databases (" + r.LogFilter + "): others would lack them",
			r.restartWith("remove that filter from")}
	}
	return Fault{}
}

func checkGTIDs(r nominee) Fault {
	switch flavor := r.replaced.Flavor; {
	case r.Flavor != flavor && r.Flavor != FlavorUnknown && flavor != FlavorUnknown:
		return Fault{"other_flavor", fmt.Sprintf("it is %s, and the primary is %s", r.Flavor, flavor),
			fmt.Sprintf("replace %s with a %s server", r.Name, flavor)}
	case r.GTIDMode != "" && r.GTIDMode != "ON":
		return Fault{"gtid_mode", "its gtid_mode is " + r.GTIDMode, "run lockstepctl prepare, which turns GTIDs on while replication runs"}
	}
	return Fault{}
}

// checkRelayFilters covers the relays above the server, which pass on only what they have applied.
func checkRelayFilters(r nominee) Fault {
	if LinkTo(r.servers, r.graph, r.primary, r.index) != nil {
		return Fault{}
	}
	for j := range r.servers {
		if j == r.primary || !r.graph.IsReplica(j) || !slices.Contains(r.graph.Below(j, false), r.index) {
			continue
		}
		relay := newNominee(r.servers, r.graph, r.primary, r.primary, j)
		if f := checkFilters(relay); f.Code != "" {
			return Fault{f.Code, "it replicates through " + relay.Name + ", where " + f.Text, r.rebuild()}
		}
	}
	return Fault{}
}

func checkFilters(r nominee) Fault {
	link := r.memberChannel()
	if link == nil { // a promotion removes the channel, and leaves the global filters
		link = &Replication{Filters: r.Apply.Filters, Filtered: len(r.Apply.Filters) > 0}
	}
	if !r.Omits(link) || r.sharesFilters(link) {
		return Fault{}
	}
	return r.filtered(link)
}

// memberChannel is the channel through which the server gets the cluster's data; nil for none.
func (r nominee) memberChannel() *Replication {
	if r.link != nil {
		return r.link
	}
	if sources := r.graph.Sources(r.index); len(sources) > 0 {
		return LinkTo(r.servers, r.graph, sources[0], r.index)
	}
	return nil
}

// GlobalFilterTable is where MySQL shows the replication filters of a server that has no channel.
const GlobalFilterTable = "performance_schema.replication_applier_global_filters"

func (r nominee) filtered(link *Replication) Fault {
	rules := strings.Join(slices.Concat(link.Filters, r.Apply.Omissions), ", ")
	f := Fault{"filtered", "replication filters are set (" + rules + "): it lacks data until it is rebuilt, even if they are removed",
		"remove the filters that the other servers lack from " + r.Name + ", then " + r.rebuild()}
	if r.Flavor == MySQL && len(r.replaced.Apply.Filters) == 0 {
		f.Remedy += "; if all servers have these filters in my.cnf, grant the monitor's account SELECT ON " + GlobalFilterTable
	}
	return f
}

func checkBinlogFormat(r nominee) Fault {
	if format := r.replaced.BinlogFormat; r.BinlogFormat == "STATEMENT" && format != "" && format != "STATEMENT" {
		return Fault{"binlog_format", "its binlog_format is STATEMENT, that of the primary " + format, r.inMyCnf("binlog_format=ROW")}
	}
	return Fault{}
}

func checkVersion(r nominee) Fault {
	if r.primary < 0 || r.replaced.Version.AtLeast(r.Version.Major, r.Version.Minor, 0) {
		return Fault{} // older replicas already follow a server as new as this one
	}
	if older := olderReplica(r.servers, r.graph, r.primary, r.index); older != "" {
		return Fault{"newer_version", older, "upgrade the other replicas"}
	}
	return Fault{}
}

func checkUnlogged(r nominee) Fault {
	if r.primary >= 0 {
		return r.UnloggedDifference(r.replaced)
	}
	for i := range r.servers { // any of them may have been the primary
		if other := &r.servers[i]; other.UnloggedBeyond(r.Server) != "" {
			return r.UnloggedDifference(other)
		}
	}
	return Fault{}
}
