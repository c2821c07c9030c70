package main

const exposureFile = "internal/base/evidence/exposure.go"

// exposureMutants forget the commits that were confirmed without semi-sync, or guess a position.
var exposureMutants = []mutant{
	{"exposed commits refuse a failover", test{sim, "TestFailoverWaitsForWhatWasConfirmedWithoutSemiSync"}, []edit{
		{exposureFile, "take(confirmed)", "take(maybeConfirmed)"},
	}},
	{"exposed commits outlast their monitor", test{sim, "TestFailoverWaitsForWhatWasConfirmedWithoutSemiSync"}, []edit{
		{"monitor/internal/store/doubt.go", "Asynchronous: d.Asynchronous, ", ""},
	}},
	{"exposed commits are found without a change of the settings", test{sim, "TestUnseenAsynchronousCommitWithdrawsTheClaim"}, []edit{
		{exposureFile, "take(presumedWaiting)", ""},
	}},
	{"exposed commits make no failover lossless", test{sim, "TestUnseenAsynchronousCommitWithdrawsTheClaim"}, []edit{
		{"monitor/internal/store/flashback.go", "r.st.Doubt.noted[from.Name].Exposed()", "false"},
	}},
	{"exposed commits include those of a fallback", test{evidence, "TestExposureAfterAFallback"}, []edit{
		{exposureFile, " && !fellBack", ""},
	}},
	{"exposed commits are not ruled out by a first probe", test{evidence, "TestExposureThatNoMonitorHasSeen"}, []edit{
		{exposureFile, "!x.watched || ", ""},
	}},
	{"a replica's log that is ahead refuses a rejoin", test{operation, "TestRejoinOfAReplicaWhoseLogIsAhead"}, []edit{
		{"internal/base/attach/attach.go", "return !flushes && link", "return !flushes || link"},
	}},
}
