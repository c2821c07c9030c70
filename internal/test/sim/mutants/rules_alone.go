package main

const (
	aloneRules  = "internal/base/evidence/alone.go"
	aloneQuorum = "internal/base/evidence/alone_quorum.go"
	aloneStore  = "monitor/internal/store/alone.go"
	alonePolicy = "monitor/internal/planinput/alone.go"
)

// aloneMutants break the rules by which one server of a pair confirms commits alone.
var aloneMutants = []mutant{
	{"alone: only a server's own copy permits it", test{evidence, "TestAloneRow"}, []edit{
		{aloneRules, "return own.Own() && !a.outdated(own) &&", "return !a.outdated(own) &&"},
	}},
	{"alone: only a higher version outranks a claim", test{evidence, "TestAloneRow"}, []edit{
		{aloneRules, "own.Own() && own.Version > c.Version", "own.Own() && own.Version >= c.Version"},
	}},
	{"alone: a writable server does not yield", test{evidence, "TestNamedServerYieldsOnlyIfItCanConfirmNothingAndHasNothingMore"}, []edit{
		{aloneRules, "s.ReadOnly == topology.Yes && ownSurplus", "ownSurplus"},
	}},
	{"alone: a server with more does not yield", test{evidence, "TestNamedServerYieldsOnlyIfItCanConfirmNothingAndHasNothingMore"}, []edit{
		{aloneRules, " && ownSurplus(f.Servers[i:i+1], s).IsEmpty()", ""},
	}},
	{"alone: a promotion reads a majority of the copies", test{evidence, "TestAloneQuorumsIntersect"}, []edit{
		{aloneQuorum, "(!q.CanOutvote(i) || q.majority(has))", "true"},
	}},
	{"alone: without a third vote, the partner has the row first", test{sim, "TestPairWithoutAThirdVote"}, []edit{
		{aloneStore, "return quorum.ToPart(i, partner, servers) ||", "return true ||"},
	}},
	{"alone: the row bars the other server", test{sim, "TestPrimaryOfAPairCrashesDuringPlannedWork"}, []edit{
		{aloneRules, "j < 0 || !f.Servers[j].Overruled && !f.yields(j, i) {", "j < 0 {"},
	}},
	{"alone: semi-sync goes off only once the row is stored", test{sim, "TestPairWithoutAThirdVote"}, []edit{
		{"monitor/internal/act/alone.go", "err := l.store.Alone.ClaimAsPrimary(ctx, x, i, partner)", "var err error; _ = i"},
	}},
	{"alone: the side that has confirmed wins after a partition", test{sim, "TestPairWithoutAThirdVote"}, []edit{
		{"monitor/internal/advertise/choose.go", "\tc = m.preferAlone(s, c)\n", ""},
	}},
	{"alone: a restarted primary waits for a silent partner", test{sim, "TestRestartedPrimaryOfAPairWaitsForItsPartner"}, []edit{
		{"internal/base/evidence/resume.go", `v.OK() && t.Unheard != ""`, "false"},
	}},
	{"alone: a stopped replica proves itself anew", test{evidence, "TestStoppedReplicaPassesForThePrimary"}, []edit{
		{"internal/base/evidence/ledger.go", "*s = entry{} //", "*s = entry{last: *sv} //"},
	}},
	{"alone: an explicit wait holds", test{sim, "TestPairWaits"}, []edit{
		{alonePolicy, `case policy.NoAcknowledger != "" &&`, "case false &&"},
	}},
	{"alone: not beside a MaxScale", test{sim, "TestPairWaits"}, []edit{
		{alonePolicy, "return s.ForeignMonitor", `return ""`},
	}},
}
