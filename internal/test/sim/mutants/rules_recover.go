package main

// recoverMutants break the rules of lockstepctl recover, and those by which a restore is noticed.
var recoverMutants = []mutant{
	{"recover applies the relay log", test{sim, "TestRecoverLastSurvivor"}, []edit{
		{"internal/app/recovery/cluster.go", "\treturn s.Unapplied(&link)\n", "\treturn 0\n"},
	}},
	{"recover records that semi-sync is off", test{sim, "TestRecoverLastSurvivor"}, []edit{
		{"internal/app/recovery/state.go", "\tif p.cluster.Policy.LeaveSemiSync {\n\t\treturn nil", "\tif true {\n\t\treturn nil"},
	}},
	{"no monitor acts on an unfinished recovery", test{sim, "TestRecoverLastSurvivor"}, []edit{
		{"internal/app/recovery/state.go", "statetable.Closed{Recovering: p.Server, WasWritable: p.target.Writable()}", "statetable.Closed{}"},
	}},
	{"recover is refused beside a majority", test{sim, "TestRecoverIsRefusedBesideAMajority"}, []edit{
		{"internal/app/recovery/plan.go", "2*reached > all && !p.standby()", "false && !p.standby()"},
	}},
	{"recover is refused beside a server with more", test{sim, "TestRecoverSmallerSite"}, []edit{
		{"internal/app/recovery/cluster.go", "return left.First()", `return ""`},
	}},
	{"a new term outranks the old majority's lists", test{members, "TestRecoveredOutranksEveryEarlierList"}, []edit{
		{"internal/base/members/term.go", "max(l.Term()+1, uint64(max(now.Unix(), 0))) * termSpan", "l.Version + 1"},
	}},
	{"a lost server gets the new list", test{sim, "TestLostSiteIsFenced"}, []edit{
		{"internal/base/members/lost.go", "if s.Found.List.Value.Term() < f.List.Term() {", "if false {"},
	}},
	{"a lost server is set read-only", test{sim, "TestLostSiteIsFenced"}, []edit{
		{"internal/base/members/lost.go", "if s.Writable() {", "if false {"},
	}},
	{"the state of a lost server is void", test{sim, "TestLostSiteIsFenced"}, []edit{
		{"internal/base/members/lost.go", "if s.HasState {", "if false {"},
	}},
	{"a member is not fenced at a lost server's address", test{sim, "TestLostAddressLeadsToTheNewPrimary"}, []edit{
		{"internal/base/members/lost.go", `return a.Instance != "" &&`, "return false &&"},
	}},
	{"a recovery gives way to another", test{sim, "TestRecoveryIsOvertaken"}, []edit{
		{"internal/app/recovery/run.go", "p.overtaken(v); err != nil", "p.overtaken(v); false"},
	}},
	{"recover lets the monitors notice the next restore", test{sim, "TestBackupTakenJustAfterARecoveryIsNoticed"}, []edit{
		{"internal/app/recovery/steps.go", "write(p.serviceRow(v))", "write()"},
	}},
	{"a restored cluster stays closed", test{sim, "TestRestoreStaysClosed"}, []edit{
		{"internal/base/evidence/restore.go", `return allOthers || r.copied(p) != "" && !ahead`, `return false && (allOthers || !ahead)`},
	}},
	{"a restored primary is replaced by an intact replica", test{"internal/base/evidence", "TestRestoreNoticed"}, []edit{
		{"internal/base/evidence/restore.go", "ahead = true //", "ahead = false //"},
	}},
}
