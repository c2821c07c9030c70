package main

// unseenMutants take a server's silence about a defect for proof that it has none.
var unseenMutants = []mutant{
	{"a primary past its millionth log is not lossless", test{sim, "TestRolloverWithdrawsTheClaimInEveryMonitor"}, []edit{
		{"topology/server.go", `case s.Rollover:`, `case false:`},
	}},
	{"a rollover is stored", test{sim, "TestNewMonitorKnowsTheRolloverOfADeadPrimary"}, []edit{
		{"monitor/internal/act/unlogged.go", `l.store.Rollovers.Record()`, ``},
	}},
	{"a search that cannot see the tables has not passed", test{sim, "TestCrashedPrimaryWithUnseenTablesIsReported"}, []edit{
		{"monitor/internal/checks/crashed_tables.go", `len(names) == 0 && !complete`, `false && !complete`},
	}},
}
