package main

const (
	rolling       = "internal/app/rolling"
	rollingDecide = "internal/app/rolling/decide.go"
)

// rollingMutants break the rules by which lockstepctl rolling decides that the cluster can do without a server.
var rollingMutants = []mutant{
	{"the maintenance of a rolling restart gets no time limit", test{sim, "TestNoTimeLimitByAccident"}, []edit{
		{"monitor/serve.go", "case terms.Limited() && !o.Terms.Limited() &&", "case false &&"},
	}},
	{"rolling leaves the monitor a majority", test{rolling, "TestRefusals"}, []edit{
		{rollingDecide, "!left.Kept() {", "!left.Kept() && false {"},
	}},
	{"rolling leaves enough replicas to acknowledge", test{rolling, "TestRefusals"}, []edit{
		{rollingDecide, "!left.Seamless() {", "!left.Seamless() && false {"},
	}},
	{"rolling counts no vote of a server in maintenance", test{rolling, "TestRefusals"}, []edit{
		{rollingDecide, "locked(s) && !has(s, topology.LabelMaintenance)", "locked(s)"},
	}},
	{"rolling waits for a restart that begins late", test{rolling, "TestRestart"}, []edit{
		{rolling + "/restart.go", "|| now.RestartedSince(before):", "|| true:"},
	}},
	{"rolling keeps its hold while the program runs", test{rolling, "TestHold"}, []edit{
		{rolling + "/hold.go", "_ = h.keep(renewing)", ""},
	}},
	{"rolling stops when it has lost its hold", test{rolling, "TestHold"}, []edit{
		{rolling + "/hold.go", "h.run}); err != nil {", "h.run}); err != nil && false {"},
	}},
	{"rolling ends a maintenance during an outage", test{rolling, "TestOutage"}, []edit{
		{rolling + "/wait.go", "r.relieve(ctx, v)", ""},
	}},
	{"rolling runs no program on a server that an outage has returned to service", test{rolling, "TestOutage"}, []edit{
		{rolling + "/service.go", "err != nil || has(s, topology.LabelMaintenance) {", "true {"},
	}},
	{"rolling returns no lagging replica to service", test{rolling, "TestOrder"}, []edit{
		{rollingDecide, "case *s.LagMS > resolution || has(s, topology.LabelLagging):", "case *s.LagMS > resolution && false:"},
	}},
}
