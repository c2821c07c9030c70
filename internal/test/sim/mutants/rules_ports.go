package main

// portMutants break the rules of the write and read ports.
var portMutants = []mutant{
	{"the write port passes no request after the lease", test{forward, "TestNothingPassesAfterAFreeze"}, []edit{
		{"internal/app/forward/order.go", "return now < min(to.openUntil, r.holdsFrom) && !to.frozen(now)", "return !to.frozen(now)"},
	}},
	{"a drain trusts no answer that is older than the last request", test{forward, "TestRequestDuringTheQuestionKeepsTheConnection"}, []edit{
		{"internal/app/forward/retire.go", "case w.chunks != mark:", "case false:"},
	}},
	{"a drain closes no connection in a transaction", test{forward, "TestEveryCloseIsLoggedAndCounted"}, []edit{
		{"internal/app/forward/retire.go", "case a != Idle, w.replying,", "case a == Busy, w.replying,"},
	}},
	{"a drain spares young connections", test{forward, "TestYoungConnectionFinishesItsRequest"}, []edit{
		{"internal/app/forward/retire.go", "o.since-s.connected < youth || ", ""},
	}},
	{"a drain waits for a transaction", test{forward, "TestSwitchoverEndsWithTheLastTransaction"}, []edit{
		{"internal/app/forward/order.go", "max(patience-lastReplies, monitor.DrainTime)", "monitor.DrainTime"},
	}},
	{"a drain waits for the reply to a straggler", test{forward, "TestHowLongASwitchoverWaits"}, []edit{
		{"internal/app/forward/stragglers.go", " || r.awaitsReply(o.patience)", ""},
	}},
	{"a drain waits for an encrypted BEGIN", test{forward, "TestEncryptedTransactionWithoutATableIsAwaited"}, []edit{
		{"internal/app/forward/bracket.go", "return b.begins > 0 &&", "return false &&"},
	}},
	{"a drain closes slow connections early", test{forward, "TestRestartLeavesSlowTransactionsMostOfItsTime"}, []edit{
		{"internal/app/forward/order.go", "if h.slow &&", "if false &&"},
	}},
	{"a drain does not wait for a busy lock holder", test{forward, "TestBusyClientDoesNotProlongASwitchover"}, []edit{
		{"internal/app/forward/stragglers.go", "w.holding = state.Activity == Holding", "w.holding = false"},
	}},
	{"a cancel goes to the server of the running statement", test{forward, "TestCancelFollowsTheRunningStatement"}, []edit{
		{"internal/app/forward/affinity.go", "age >= longest {", "age >= longest && false {"},
	}},
}
