package main

// epochMutants break the rules of the stored epoch.
var epochMutants = []mutant{
	{"a server that the ledger has not observed has a gap", test{evidence, "TestUnobservedPrimaryLeavesEveryGapOpen"}, []edit{
		{"internal/base/evidence/ledger.go", "s != nil && primary == l.primary", "s != nil"},
	}},
	{"a server with a channel stays in the set", test{evidence, "TestOnlyAReplacedPrimaryWithoutAChannelIsFenced"}, []edit{
		{"internal/base/evidence/epoch.go", " && len(s.Replication) == 0", ""},
	}},
	{"a server leaves the set only when it is covered", test{evidence, "TestFencedServerLeavesOnceItIsCovered"}, []edit{
		{"internal/base/evidence/epoch.go", `return f.Lacking(j, gap.UpTo) != ""`, `return false && f.Lacking(j, gap.UpTo) != ""`},
	}},
	{"a server that answers enters the set", test{sim, "TestFormerPrimaryCountsAgainAfterItsRejoin"}, []edit{
		{"monitor/internal/store/epoch.go", "r.Set(r.Get().Admit(s.Servers))", ""},
	}},
	{"an earlier release overtakes the epoch", test{store, "TestEarlierReleaseOvertakesTheEpoch"}, []edit{
		{"monitor/internal/store/epoch.go", "if r.value.Beside != r.stamp() {", "if false {"},
	}},
	{"an unknown client of the primary may be a former primary", test{sim, "TestFormerPrimaryCountsAgainAfterAnUnseenRejoin"}, []edit{
		{"internal/base/evidence/epoch.go", "f.Gaps[name].Cause != Bounded || ", ""},
	}},
	{"a stopping monitor leaves no server out", test{sim, "TestFormerPrimaryCountsAgainAfterAnUnseenRejoin"}, []edit{
		{"internal/base/evidence/epoch.go", "e.Detached = nil", ""},
	}},
	{"presumed semi-sync proves no failover lossless", test{store, "TestPresumedSemiSyncDoesNotMakeAFailoverLossless"}, []edit{
		{"monitor/internal/store/semisync.go", `if s.server == "" {`, "if false {"},
	}},
	{"a rejoin waits until the server is stored in the set", test{store, "TestAdmissionLagsUntilAMajorityHasIt"}, []edit{
		{"monitor/internal/store/epoch.go", "older = true", "older = false"},
	}},
	{"semi-sync is presumed without a record", test{sim, "TestSemiSyncIsKeptWithoutARecord"}, []edit{
		{"monitor/internal/store/epoch.go", "r.st.semiSync.presume(s)", ""},
	}},
	{"a replica with a reused GTID is found", test{sim, "TestGTIDsReusedByAPrimaryThatStartsWritableAreReported"}, []edit{
		{"internal/base/evidence/reuse.go", "r.differ[s.Name] = seen", "_ = seen"},
	}},
	{"a refused replica shows a lost GTID", test{evidence, "TestReuseIsFoundWithoutSeeingTheRestart"}, []edit{
		{"internal/base/evidence/reuse.go", "r.noteRefusal(s, p, link, id)", ""},
	}},
}
