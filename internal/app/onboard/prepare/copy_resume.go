package prepare

import (
	"strconv"

	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// These rows of the primary's state table end with a server's name. Without them, a repeated run could not tell a copy
// from the data of another installation, whose GTIDs may be the same.
const (
	// copyRow exists from before a copy until that server replicates.
	copyRow = "first copy "
	// commandRow has the address of an empty server that rebuild_command may overwrite, until the copy has its position.
	// A mark on that server would be overwritten too.
	commandRow = "unfinished first copy "
)

// copiedFrom reports whether an interrupted run has left the server with a complete copy, and nothing else.
func (f *Facts) copiedFrom(primary *Facts) bool {
	if f == primary || primary.Versions[copyRow+f.Name] == 0 || primary.Overwritten[f.Name] != "" || f.Contents.HalfCopied {
		return false
	}
	if f.mySQL() {
		return !f.BinlogState.Set().IsEmpty() && f.loggedOnly(primary.BinlogState)
	}
	return !f.SlavePos.IsEmpty() && gtid.Covers(primary.BinlogState, f.SlavePos) && f.loggedOnly(primary.BinlogState)
}

// leftByCommand reports whether all that the server has is from an interrupted rebuild_command.
func (f *Facts) leftByCommand(primary *Facts) bool {
	return f.Name != primary.Name && primary.Overwritten[f.Name] == strconv.Quote(f.Address) &&
		f.ReadOnly == topology.Yes && f.LogBin == topology.Yes && f.loggedOnly(primary.BinlogState)
}

// loggedOnly reports whether a history has all transactions that the server has logged.
func (f *Facts) loggedOnly(history gtid.State) bool {
	return history.Set().Contains(f.BinlogState.Set()) && len(gtid.Errant(f.BinlogState, history)) == 0
}

// forgetCopies is for a run that was interrupted when a copy already replicated.
func (p *planner) forgetCopies() {
	for _, s := range p.replicas() {
		if p.primary.Versions[copyRow+s.Name] > 0 && !p.primary.everMonitored() {
			p.forgetCopy(s)
		}
	}
}

// recognizeCopies corrects the facts of the servers whose copy was interrupted.
func recognizeCopies(facts []Facts) {
	for i := range facts {
		primary := &facts[i]
		if primary.Contents == nil || primary.everMonitored() {
			continue
		}
		for j := range facts {
			s := &facts[j]
			detached := *s
			detached.Replication, detached.Contents = nil, &Contents{}
			switch {
			case s.Contents != nil && s.leftByCommand(primary):
				s.Contents = &Contents{HalfCopied: true, HostAccounts: s.Contents.HostAccounts}
			case s.mySQL() && len(s.Replication) == 1 && !s.Replication[0].Running() && detached.copiedFrom(primary):
				*s = detached // the clone of a replica has its channel, which need not start
			}
		}
	}
}
