package main

const inboxFile = "internal/base/report/inbox.go"

// reportMutants break the agreement between the monitors.
var reportMutants = []mutant{
	{"a secondary shows the reported faults", test{sim, "TestSecondaryShowsTheReport"}, []edit{
		{"monitor/internal/view/report.go", "if !v.hasFault(p.Server, p.Code) {", "if false && !v.hasFault(p.Server, p.Code) {"},
	}},
	{"a withdrawn report is not shown", test{sim, "TestSecondaryShowsTheReport"}, []edit{
		{inboxFile, "= &Report{}, 0, s.Now, nil", "= cmp.Or(in.shown, &Report{}), 0, s.Now, nil"},
	}},
	{"an unreadable report is a fault", test{sim, "TestUnreadableReportIsAFault"}, []edit{
		{inboxFile, "s.Now-in.currentAt > s.Patience", "s.Now-in.currentAt > 1000*s.Patience"},
	}},
}
