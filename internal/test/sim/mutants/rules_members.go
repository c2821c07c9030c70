package main

const members = "internal/base/members"

// memberMutants break the rules by which the server list changes.
var memberMutants = []mutant{
	{"a server with a newer list gives no vote", test{members, "TestModel"}, []edit{
		{"internal/base/members/table.go", "return c.List.Version <= l.Version", "return true"},
	}},
	{"an unfinished proposal is completed", test{members, "TestModel"}, []edit{
		{"internal/base/members/proposer.go", "if newest.Proposal.Version == next {", "if false {"},
	}},
	{"a proposal follows a majority of promises", test{members, "TestModel"}, []edit{
		{"internal/base/members/proposer.go", "if !cs.majority(current.Voters(), promised) {", "if false {"},
	}},
	{"a list is chosen by majorities", test{members, "TestModel"}, []edit{
		{"internal/base/members/proposer.go", "return 2*votes > total", "return votes > 0"},
	}},
	{"a change is finished on a majority of its voters", test{members, "TestStoredListEndsThePreviousOne"}, []edit{
		{"internal/base/members/proposer.go", "cs.majority(l.Voters(), has)", "has(cs.Newest())"},
	}},
	{"a list needs the cluster's signature", test{members, "TestWhichListIsFollowed"}, []edit{
		{"internal/base/members/identity.go", "return s.valid && s.Origin == id.Origin", "return s.Origin == id.Origin"},
	}},
	{"the list of a copy is not followed", test{members, "TestWhichListIsFollowed"}, []edit{
		{"internal/base/members/trust.go", "if !r.anchors(server, row.Value, s) &&", "if false &&"},
	}},
	{"a stored list gets the checks of a file", test{members, "TestWhichListIsFollowed"}, []edit{
		{"internal/base/members/trust.go", "if err := r.File.CheckStored(row.Value); err != nil {", "if err := r.File.CheckStored(row.Value); false {"},
	}},
	{"a monitor with an old file learns the list", test{sim, "TestOldFileGainsNoMajority"}, []edit{
		{"monitor/internal/membership/keeper.go", "return !k.enabled() || c.lockedBy != 0 && k.list.Counts(c.Copy)", "return c.lockedBy != 0 || true"},
		{"monitor/internal/membership/trust.go", "c.List.Version > k.newest.Version {", "c.List.Version > k.newest.Version && (k.list.Version > 0 || c.List.Version < 3) {"},
	}},
	{"a vote counts only after the list was read under its lock", test{sim, "TestVoteNeedsTheList"}, []edit{
		{"election/election.go", "t.Session != 0 && !sv.Void", "t.Session != 0"},
	}},
	{"a detached server is recorded", test{sim, "TestDetachedReplicaIsNoSuccessor"}, []edit{
		{"monitor/internal/act/act.go", `l.store.Detached.Record(x.Snapshot)`, ``},
	}},
	{"a takeover plans with the rows that it has read", test{sim, "TestTakeoverObeysARuleThatItHasJustRead"}, []edit{
		{"monitor/internal/store/merge.go", `st.revision++`, ``},
	}},
	{"a standby is not made writable", test{sim, "TestStandbyIsNotMadeWritable"}, []edit{
		{"monitor/internal/advertise/choose.go", "if s.Standby &&", "if false &&"},
	}},
	{"a standby is stored for the next monitor", test{sim, "TestStandbyDoesNotFailOver"}, []edit{
		{"monitor/internal/act/act.go", "l.store.Standby.Record(x.Snapshot)", ""},
	}},
	{"a voter keeps its address", test{"monitor/internal/membership", "TestAddressChangesOnlyWithoutAVote"}, []edit{
		{"monitor/internal/membership/move.go", "case m.Votes > 0:", "case false:"},
	}},
	{"a member does not move to a copy of itself", test{"monitor/internal/membership", "TestOnlyTheMemberItselfMoves"}, []edit{
		{"monitor/internal/membership/move.go", "case member.Up() &&", "case false &&"},
	}},
	{"a server that may acknowledge is not removed", test{sim, "TestUnreachableAcknowledgerStays"}, []edit{
		{"monitor/internal/membership/change.go", "case mayAcknowledgeUnseen(sv, primary) && e.CountedAt <=",
			"case false && e.CountedAt <="},
	}},
}
