package main

const leaderHandoverFile = "election/leader/handover.go"

var leaderModel = test{"election/leader", "TestHandoverModel"}

// leaderMutants break what lets the successor of an application's leader skip the settling time.
var leaderMutants = []mutant{
	{"a departing leader has one heir", leaderModel, []edit{{leaderHandoverFile, "d.heir == 0 && b.claim != 0", "b.claim != 0"}}},
	{"only a settled majority grants a claim", leaderModel, []edit{{leaderHandoverFile, "votes.Role != election.Primary || ", ""}}},
	{"a grant needs a proof from after the claim", leaderModel, []edit{{leaderHandoverFile, "provedAt < d.seenAt", "provedAt < 0"}}},
	{"a grant is for one nonce", leaderModel, []edit{{leaderHandoverFile, "b.granted == c.nonce", "b.granted != 0"}}},
	{"an heir inherits only the votes that it gains soon", leaderModel, []edit{
		{leaderHandoverFile, " && u.Since <= c.at+claimLife(t)", ""},
	}},
}
