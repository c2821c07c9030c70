package main

// unseenMutants take a server's silence about a defect for proof that it has none.
var unseenMutants = []mutant{
	{"a search that cannot see the tables has not passed", test{sim, "TestCrashedPrimaryWithUnseenTablesIsReported"}, []edit{
		{"monitor/internal/checks/crashed_tables.go", `len(names) == 0 && !complete`, `false && !complete`},
	}},
}
