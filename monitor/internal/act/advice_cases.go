package act

import (
	"slices"

	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/monitor/internal/snapshot"
	"github.com/lockstep-ha/lockstep/topology"
)

// observeCases returns the circumstances that the probes show for a server.
func (l *Leader) observeCases(s *snapshot.Snapshot, server string) report.Case {
	p, primary := s.Current()
	i := s.Index(server)
	if i < 0 {
		return 0
	}
	sv := &s.Servers[i]
	_, deposed := l.store.State().Deposed[server]
	cases := caseIf(report.OnPrimary, i == primary)
	cases |= caseIf(report.Deposed, deposed)
	cases |= caseIf(report.Suspect, sv.Suspect)
	cases |= caseIf(report.Standalone, len(sv.Replication) == 0)
	cases |= caseIf(report.ExtraRows, sv.BinlogClosed || p != nil && sv.UnloggedBeyond(p) != "")
	cases |= caseIf(report.FilteredRows, s.Scene().FilteredRows(i) != "")
	cases |= caseIf(report.OutdatedChannel, slices.ContainsFunc(sv.Replication, isOutdated))
	if len(sv.Replication) != 1 {
		return cases
	}
	c := &sv.Replication[0]
	if p != nil && slices.Equal(s.Graph.Sources(i), []int{primary}) {
		cases |= caseIf(report.MerelyStopped, s.Primary.Advertised != "" && merelyStopped(sv, c))
		cases |= caseIf(report.DamagedRelayLog, c.RelayLogDamaged())
	}
	cases |= caseIf(report.Delayed, c.Delay > 0)
	own := c.Address() == sv.Address || c.Address() == sv.PrivateAddress
	return cases | caseIf(report.OwnAddress, own && c.Name == "")
}

func caseIf(c report.Case, holds bool) report.Case {
	if holds {
		return c
	}
	return 0
}

// merelyStopped reports whether an ordinary channel was stopped without an error. Its relay log must be applied,
// because a rejoin discards it, and with it the second copy of acknowledged commits.
func merelyStopped(sv *topology.Server, c *topology.Replication) bool {
	ordinary := c.UsesGTID && !c.Filtered && c.Delay == 0 && !c.RelayLogUnopened
	return ordinary && c.IO == "No" && c.IOErrno == 0 && c.SQLErrno == 0 && sv.Unapplied(c) == 0
}

// isOutdated reports whether a channel fails for a reason that a rejoin removes, once the operator has done the manual steps.
func isOutdated(c topology.Replication) bool {
	if c.RelayLogUnopened {
		return true
	}
	if c.IO == "Yes" || c.SQLErrno != 0 {
		return false
	}
	switch c.IOErrno {
	case sqlcode.SSLConnectionError, sqlcode.UnknownHost:
		return true
	case sqlcode.SlaveFatalError, sqlcode.ReplicaFatalError: // it has reached itself
		return topology.Loopback(c.Host)
	}
	return topology.PasswordRefused(c.IOErrno)
}
