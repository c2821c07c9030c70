package main

const (
	pledgeFile      = "monitor/internal/follower/pledge.go"
	resumesLate     = "TestNewcomersDoNotFollowAPrimaryThatResumesAfterTheFailover"
	resumeTogether  = "TestNewcomersDoNotFollowServersThatResumeTogether"
	everyServer     = "TestPledgeNeedsEveryServer"
	whoPledges      = "TestOnlyASettledIdlePublisherPledges"
	pledgeCondition = "!r.Pledged || !r.ServerLock.Holder.Trusted"
)

// pledgeMutants weaken the rule by which a passive monitor trusts its first look.
var pledgeMutants = []mutant{
	{"a majority with a recently active holder does not prove a publication", test{sim, resumeTogether}, []edit{
		{pledgeFile, "	oldest := rows[p].SentAt\n", `	oldest, active := rows[p].SentAt, 0
for _, r := range rows {
	if r.Answered && r.ServerLock.Holder.Trusted && r.Idle < t.Interval {
		active++
	}
}
if active > len(rows)/2 {
	return oldest + t.Pledged()
}
`},
	}},
	{"read-only replicas do not prove a publication", test{sim, resumesLate}, []edit{
		{pledgeFile, pledgeCondition, "!r.ServerLock.Holder.Trusted"},
	}},
	{"the primary's own pledge does not prove a publication", test{sim, resumesLate}, []edit{
		{pledgeFile, pledgeCondition, "!rows[p].Pledged || !r.ServerLock.Holder.Trusted"},
	}},
	{"a monitor withdraws its pledge", test{sim, resumesLate}, []edit{
		{pledgeFile, "p) {\n		return 0\n	}\n	return s.Servers[p].SentAt + s.Timing.PledgeAge()",
			"p) {\n		return s.Servers[0].SentAt + time.Hour\n	}\n	return s.Servers[p].SentAt + time.Hour"},
	}},
	{"a silent server may be the successor", test{sim, resumeTogether}, []edit{
		{pledgeFile, pledgeCondition + " {\n			return 0", pledgeCondition + " {\nif !r.Answered {\ncontinue\n}\nreturn 0"},
		{pledgeFile, "(!sv.Up() || sv.ReadOnly", "sv.Up() && (sv.ReadOnly"},
	}},
	{"a list of some servers finds no pledge", test{sim, resumeTogether}, []edit{
		{"locks/names.go", "key, len(a.Voters),", "key, 0,"},
	}},
	{"a daemon does not follow a pledge", test{sim, "TestRestartedDaemonIgnoresThePledge"}, []edit{
		{"monitor/internal/follower/tracker.go", "if t.Passive && h.holder != 0 {", "if h.holder != 0 {"},
	}},
	{"a pledge is as old as the oldest probe", test{follower, "TestPledgeCountsFromTheOldestProbe"}, []edit{
		{pledgeFile, "oldest = min(oldest, rows[i].SentAt)", "oldest = max(oldest, rows[i].SentAt)"},
	}},
	{"a pledge ends before the wait for the locks", test{follower, "TestPledgeEndsBeforeAnyWaitForTheLocks"}, []edit{
		{"locks/timing.go", " - t.Lease - t.Pledged()", " - t.Lease"},
	}},
	{"a pledge needs a trusted account", test{follower, everyServer}, []edit{
		{pledgeFile, pledgeCondition, "!r.Pledged"},
	}},
	{"a follower checks the replicas itself", test{follower, everyServer}, []edit{
		{pledgeFile, "if !othersReplicate(servers, topology.NewGraph(servers), p) {", "if false {"},
	}},
	{"a writable replica voids the pledge", test{follower, everyServer}, []edit{
		{pledgeFile, " || sv.ReadOnly != topology.Yes", ""},
	}},
	{"a stopped replica voids the pledge", test{follower, everyServer}, []edit{
		{pledgeFile, "g.Below(p, true)", "g.Below(p, false)"},
	}},
	{"a pledge needs visible channels", test{follower, everyServer}, []edit{
		{pledgeFile, "sv.ReplicationKnown && slices.Contains", "!sv.ReplicationKnown || slices.Contains"},
	}},
	{"a settling monitor gives no pledge", test{follower, whoPledges}, []edit{
		{pledgeFile, "role != election.Primary", "role == election.Secondary"},
	}},
	{"a late probe releases the pledge", test{"internal/backend", "TestProbesHoldThePledgeOnlyInTime"}, []edit{
		{"internal/backend/pledge.go", "p.f.cfg.Now() < time.Duration(p.f.pledgeUntil.Load())", "p.f.pledgeUntil.Load() != 0"},
	}},
}
