package main

// mutant is a safety rule and the edits that break it. A rule that is kept in several places is broken in all.
type mutant struct {
	rule string
	// test is the simulation test that is expected to notice, and is tried first; "" for none.
	test  string
	edits []edit
}

// edit replaces a text that occurs once in a file.
type edit struct{ file, from, to string }

var mutants = []mutant{
	{"a majority is more than half", "TestScripts/another_one_was_promoted_and_hangs", []edit{
		{"election/election.go", "t.Needed = of/2 + 1", "t.Needed = of / 2"},
	}},
	{"a new majority settles", "TestScripts/who_takes_over_compares", []edit{
		{"election/election.go", "settles := t.Since + c.Timing.Settle", "settles := t.Since"},
	}},
	{"a vote beside a settled majority counts at once only if that is proved", "", []edit{
		{"election/election.go", "fresh >= needed {", "fresh >= 0 {"},
	}},
	{"a majority that has not settled only replaces a dead primary", "TestScripts/who_takes_over_compares", []edit{
		{"election/election.go", "\t\t\td.Quick = true", "\t\t\td.Role = Primary"},
	}},
	{"a lock is believed for a lease only", "TestScripts/successor_is_silent_and_its_replica_has_more", []edit{
		{"locks/timing.go", "t.Lease = min(t.WaitTimeout, t.Notice) - t.Margin", "t.Lease = time.Minute"},
	}},
	{"a lease begins before the query is sent", "", []edit{
		{"locks/state.go", "t.SentAt = max(t.SentAt, r.SentAt)", "t.SentAt = r.DoneAt"},
	}},
	{"the role ends with the lease", "TestScripts/successor_is_silent_and_its_replica_has_more", []edit{
		{"monitor/monitor.go",
			"if left := v.lease - m.clock.Now(); left > 0 {",
			"if left := v.lease - m.clock.Now(); left > 0 || v.lease > 0 {"},
	}},
	{"an expired view offers nothing", "TestScripts/successor_is_silent_and_its_replica_has_more", []edit{
		{"monitor/monitor.go", "if v.Primary == nil || left <= 0 {", "if v.Primary == nil {"},
	}},
	{"only a usable server is published", "TestScripts/two_settle_beside_full_servers", []edit{
		{"monitor/internal/publication/lead.go", "if !c.Usable {", `if c.Name == "" {`},
	}},
	{"a publication needs both locks of one holder", "TestScripts/replica_of_a_relay_throws_relay_log_away", []edit{
		{"monitor/internal/follower/follower.go", "case !r.Published():", "case false && !r.Published():"},
	}},
	{"a stale publication is not followed", "TestHolderWithoutMajorityIsNotFollowed", []edit{
		{"monitor/internal/follower/follower.go", "case in.majorityImpossible():", "case false && in.majorityImpossible():"},
	}},
	{"a publication from before a silence is not followed", "TestScripts/holder_changed_just_before_a_standstill", []edit{
		{"monitor/internal/follower/follower.go", "case e.Doubt > 0", "case false && e.Doubt > 0"},
	}},
	{"a lock is as old as the answer that shows it", "TestScripts/old_lock_on_one_that_stands_still_again", []edit{
		{"monitor/internal/follower/tracker.go", "h.backAt + t.WaitTimeout - r.SentAt;", "h.backAt + t.WaitTimeout - now;"},
		{"monitor/internal/follower/tracker.go", "h.evidence(r,", "h.evidence(now, r,"},
		{"monitor/internal/follower/tracker.go", "evidence(r *locks.Row,", "evidence(now time.Duration, r *locks.Row,"},
	}},
	{"a lock on another server than the one followed last is stale", "TestFormerPublicationIsNotFollowed", []edit{
		{"monitor/internal/follower/follower.go", "case moved && in.lastMay", "case false && moved && in.lastMay"},
		{"monitor/internal/follower/follower.go", "(e.LongAbsence || moved)", "e.LongAbsence"},
	}},
	{"the first publication that a monitor sees may be old", "TestScripts/holder_changed_just_before_a_standstill", []edit{
		{"monitor/internal/follower/tracker.go", "&history{known: t.TrustFirst}", "&history{known: true}"},
	}},
	{"what a monitor remembers is old once it has lost the majority", "TestScripts/what_it_has_noted_itself_is_old", []edit{
		{"monitor/internal/publication/lead.go", "m.led = m.led && s.Election.Since <= m.advertisedAt", ""},
		{"monitor/internal/publication/follow.go", `m.promoted, m.led = "", false`, `m.promoted = ""`},
		{"monitor/tick.go", "*m.publisher, m.state, m.holders =", "_, m.state, m.holders ="},
	}},
	{"who takes over compares what it followed", "TestScripts/who_takes_over_compares_again", []edit{
		{"monitor/internal/publication/lead.go", "if !m.led && len(s.Graph.Below", "if false && !m.led && len(s.Graph.Below"},
	}},
	{"what is below a relay that is down counts", "TestRelayThatLostWhatItPassedOn", []edit{
		{"monitor/operation/progress.go", "return c.isBehindIndirect(i, j)", "return false"},
	}},
	{"a relay may have lost what it has passed on", "TestRelayThatLostWhatItPassedOn", []edit{
		{"monitor/operation/progress.go", "return c.lostInCrash(source, p) })", "return false })"},
	}},
	{"nobody has more than who was promoted already", "TestPromotedServerIsComparedAgain", []edit{
		{"monitor/operation/plan_failover.go", "plan.Steps = append(plan.Steps, confirmMostAdvanced(to.Name, f.noReplicaAhead(to.Name), nil))", ""},
	}},
	{"relay log that was thrown away is remembered", "TestScripts/person_opens_what_has_thrown_relay_log_away", []edit{
		{"monitor/operation/conditions.go", `id != "" && !lossy {`, `id == "never" {`},
	}},
	{"no replica acknowledges what a hung primary still commits", "TestReplicaThatComesBackAcknowledgesNothing", []edit{
		{"monitor/operation/plan_failover_relaylog.go", "f.waitForLocks(), f.stopAcknowledgers(s.Name))", "f.waitForLocks())"},
	}},
	{"no replica acknowledges what another one that is silent still commits", "TestScripts/another_one_was_promoted_and_hangs", []edit{
		{"monitor/operation/plan_failover_relaylog.go", "(!silent || !f.pl.p.AutoRejoin)", "(!silent || true)"},
	}},
	{"a server followed through a silent one only is not the primary", "TestScripts/replaced_by_a_silent_one_and_read_only", []edit{
		{"topology/primary.go", "len(names) > near {", "len(names) > 1<<40 {"},
	}},
	{"a read-only server that a silent one may have replaced is not opened", "TestScripts/replaced_by_a_silent_one_and_read_only", []edit{
		{"monitor/internal/repair/writable.go", "return topology.BehindSilent(in.Servers, in.Graph, primary)", `return ""`},
	}},
	{"a monitor that was cut off looks anew", "TestScripts/what_it_has_noted_itself_is_old", []edit{
		{"monitor/internal/publication/lead.go",
			"case !m.led && s.Now-m.advertisedAt",
			"case false && !m.led && s.Now-m.advertisedAt"},
	}},
	{"a primary that started again is compared with its replicas", "TestScripts/restarted_while_published", []edit{
		{"monitor/internal/publication/lead.go", "if m.unverified {", "if false && m.unverified {"},
	}},
	{"an unreachable primary is replaced when its locks are gone", "TestScripts/promotion_is_carried_out_late", []edit{
		{"monitor/operation/detect.go", "p.LockSentAt+s.silentAfter(), s.MajoritySince+s.Timing.TakeoverAfter()", "0"},
	}},
	{"a publication that failed proves nothing", "TestScripts/published_in_vain", []edit{
		{"monitor/internal/publication/publication.go", "m.unverified || o.unverified", "m.unverified"},
	}},
	{"a primary does not go on replicating from a silent server", "TestScripts/primary_follows_a_silent_server", []edit{
		{"monitor/internal/repair/unused_channel.go", "sourceDown := link.IO", "sourceDown := false && link.IO"},
	}},
	{"a dead primary has closed the connection", "TestScripts/fence_command_fails", []edit{
		{"monitor/operation/detect.go", "case !p.PeerClosed:", "case false:"},
	}},
	{"replicas of a dead primary have lost it", "TestLivingPrimaryIsKept", []edit{
		{"monitor/operation/detect.go", "if len(connected) > 0 {", "if false && len(connected) > 0 {"},
	}},
	{"forged evidence needs semi-sync that never falls back", "TestScripts/told_that_a_living_primary_is_dead", []edit{
		{"monitor/operation/detect.go", "if s.Mode != election.MajorityOfAll || s.Policy.TrustEvidence {", "if true {"},
	}},
	{"the relay log is applied before a promotion", "TestScripts/what_was_lost_is_below_own_writes", []edit{
		{"monitor/operation/conditions.go", "n := s.Unapplied(link); n > 0 {", "n := s.Unapplied(link); n > 1<<40 {"},
	}},
	{"the most advanced replica is promoted", "TestSwitchoverTargetIsStartedAgain", []edit{
		{"topology/candidate.go",
			"best := slices.MinFunc(most.Best,",
			"most.Best = []int{len(able) - 1}\n\tbest := slices.MinFunc(most.Best,"},
	}},
	{"nobody has more when it is promoted", "TestScripts/switchover_beside_diverged_servers", []edit{
		{"monitor/operation/conditions.go", "case c.isBehind(i, j):", "case false:"},
	}},
	{"a switchover waits until the target has all", "TestScripts/undone_switchover_on_an_outdated_primary", []edit{
		{"monitor/operation/conditions.go", "if !hasApplied(t, p.BinlogPos) {", "if false {"},
	}},
	{"a switchover sets the primary read-only first", "TestSwitchoverBesideADivergedServer", []edit{
		{"monitor/operation/plan_switchover.go", "steps = append(steps, newSetReadOnly(", "_ = append(steps, newSetReadOnly("},
	}},
	{"who holds no majority does not operate", "TestSettlingMonitorChangesNothing", []edit{
		{"monitor/internal/leader/leader.go",
			"s.Election.Role == election.Primary || s.Election.Quick",
			"s.Election.Role != election.Secondary || s.Election.Tally.Held > 0"},
	}},
	{"a server beside the primary is read-only", "TestScripts/what_was_lost_is_below_own_writes", []edit{
		{"monitor/internal/repair/rules.go", "return in.Policy.AutoRejoin || in.Policy.EnforceReadOnly", "return false"},
	}},
	{"what was left read-only is opened", "TestScripts/left_primary", []edit{
		{"topology/primary.go", "\t\tif i := idle(servers, g); i >= 0 {", "\t\tif i := idle(servers, g); i >= 1<<40 {"},
	}},
	{"a fence command that failed is not believed", "TestScripts/fence_command_fails", []edit{
		{"monitor/internal/failover/fence.go", "f.off = f.off || err == nil", "f.off = true"},
	}},
	{"only who sees a minority sets a primary read-only without a majority", "TestScripts/undone_on_a_primary_that_started_again", []edit{
		{"monitor/internal/failover/minority.go", " && t.Running < t.Needed", ""},
	}},
	{"commits go on when an operation has ended", "TestScripts/replaced_by_one_that_lacks_the_same", []edit{
		{"monitor/internal/leader/leader.go", "l.runner.Unblock(ctx, x)", ""},
	}},
	{"a server that was started since its rebuild began is left out", "TestCopyThatNobodyEndedIsLeftOut", []edit{
		{"monitor/internal/rebuild/orphans.go", "case target.StartedAt+", "case false && target.StartedAt+"},
	}},
	{"servers that come back do not cost a majority of the running ones", "TestNobodyLosesSightWhileOthersComeAndGo", []edit{
		{"election/election.go", "!s.Completing && next.complete(", "!s.Completing && false && next.complete("},
	}},
	{"who has more is asked last before a promotion", "TestScripts/switchover_beside_diverged_servers", []edit{
		{"monitor/operation/plan_failover_relaylog.go", "\tif lossy {\n", "\tif true {\n"},
	}},
	{"a publication is followed no longer than its holder is known to be there", "TestNobodyLosesSightWhenThePrimaryMonitorIsLost", []edit{
		{"locks/timing.go", "u.Sent+t.SilentAfter()-t.Timeout/2-t.drift())", "sentAt+t.Lease)"},
	}},
	{"what was read late counts as sent before the look", "TestNobodyLosesSightWhenThePrimaryMonitorIsLost", []edit{
		{"locks/use.go", "u.last.Sent = max(u.last.Sent, a.sentAt)", "u.last.Sent = max(u.last.Sent, at)"},
	}},
	{"locks are released without a majority", "TestScripts/two_settle_beside_full_servers", []edit{
		{"election/election.go", "\td.Release = holding\n\tif before.Attempting", "\td.Release = false\n\tif before.Attempting"},
	}},
	{"a replica that was started again does not wait for itself", "TestScripts/replica_restarts_while_others_follow", []edit{
		{"monitor/operation/step_statement.go", "if !st.disablesSemiSync {", "if false {"},
	}},
	{"who gains the majority reads which server was made the primary last", "TestScripts/note_from_before_the_majority_is_old", []edit{
		{"monitor/internal/store/table.go", "st.loadedAt < max(s.Election.Since, 1)", "false"},
	}},
	{"a first offer before settling needs answers of since then", "TestFirstOfferNeedsNewAnswers", []edit{
		{"monitor/internal/publication/lead.go", "sv.SentAt < s.Election.Since", "false"},
	}},
	{"no third server is published while the primary moves", "TestNoThirdServerIsPublishedDuringASwitchover", []edit{
		{"monitor/internal/publication/lead.go", "s.Moving && c.Name != m.current", "false"},
	}},
	{"a primary is not offered again while another may have been promoted", "TestFailedPrimaryThatAnswersDuringThePromotion", []edit{
		{"monitor/internal/publication/lead.go", "if s.Promoting {", "if false && s.Promoting {"},
	}},
	{"a majority is asked again before each statement", "", []edit{
		{"monitor/internal/executor/executor.go", "held < needed {", "held < 0 {"},
	}},
	{"a primary from which a replica receives is alive", "TestPrimaryThatReplicasReceiveFromIsKept", []edit{
		{"monitor/operation/detect.go", `alive != "" && !p.Evidence.Reachable()`, `alive != "" && false`},
	}},
	{"an equal number by another server is another transaction", "TestScripts/later_number_of_another_way", []edit{
		{"topology/primary.go", "return cur.Server == id.Server || !logged", "return cur.Server == id.Server || !logged || logged"},
	}},
	{"what another server's replica has received counts", "TestForcedFailoverGivesAPrimary", []edit{
		{"monitor/operation/plan_failover_checks.go",
			`if more := c.missingReplicated(to, j); more != "" {`,
			`if more := c.lacking(to, s.SlavePos); more != "" {`},
	}},
	{"a failover blocks the next one", "TestScripts/replica_of_a_former_primary_acknowledges", []edit{
		{"monitor/internal/failover/controller.go", "f.Acknowledged || block < 0 ||", "f.Acknowledged || block != 0 ||"},
	}},
	{"a server that has no connection left has not failed", "TestFullPrimaryIsKept", []edit{
		{"topology/server.go", "return e == Refused ||", "return e == TooManyConnections || e == Refused ||"},
	}},
	{"what a server has skipped of its own is missing", "TestScripts/replica_skips_what_it_wrote_itself", []edit{
		{"topology/eligibility.go", `skipped(r.Server, p); lost != ""`, "skipped(r.Server, p); false"},
	}},
	{"a former primary takes back what it wrote itself", "", []edit{
		{"monitor/operation/plan_rejoin.go", "len(ownLost(j.s, j.primary)) == 0 {", "true {"},
	}},
	{"a server has joined when it is seen to replicate", "TestRejoinIsDoneWhenItIsSeen", []edit{
		{"monitor/operation/conditions.go",
			`case link.IO == "Yes" && link.SQL == "Yes" && link.SourceServerID == c.Servers[p].ServerID:`,
			"case true:"},
	}},
	{"what is below a write of its own counts", "TestScripts/what_was_lost_is_below_own_writes", []edit{
		{"topology/primary.go", "\t\treturn s.earlier(other)\n", "\t\treturn \"\", false\n"},
	}},
	{"only a settled majority is kept with half", "", []edit{
		{"election/election.go", "o, s.Role == Primary)", "o, s.Role != Secondary)"},
	}},
	{"a candidate that was started again is compared anew", "TestScripts/candidate_lost_its_end_before_the_promotion", []edit{
		{"monitor/operation/step_promote.go", "if res.status == due && x.run.targetRestarted(x.c) {", "if false {"},
	}},
	{"what an operation has sent ends with it", "TestWhatWasSentEndsWithItsOperation", []edit{
		{"monitor/internal/runner/cleanup.go", "if len(kills) > 0", "if false && len(kills) > 0"},
	}},
	{"a part of a transaction is not dropped by half", "TestScripts/part_is_dropped_by_half", []edit{
		{"monitor/operation/run_rollback.go", "steps = append(steps, r.undo.resent...)", ""},
	}},
	{"a promotion cannot be carried out after it was taken back", "TestSwitchoverTargetIsStartedAgain", []edit{
		{"monitor/operation/step_promote.go", "overduePromotion := x.late", "overduePromotion := false && x.late"},
	}},
	{"what a former primary has lost counts", "", []edit{
		{"monitor/operation/progress.go", "(w == j || last.Seq", "(true || last.Seq"},
	}},
	{"a server that has no connection left counts as running", "TestScripts/two_settle_beside_full_servers", []edit{
		{"election/election.go", "of = t.Running + t.Full", "of = t.Running"},
	}},
	{"what may be old stays so after another silence", "TestScripts/second_silence_of_an_unknown_server", []edit{
		{"monitor/internal/follower/tracker.go", "stillInDoubt := h.longAbsence", "stillInDoubt := false && h.longAbsence"},
	}},
	{"a copy that was connected is not used again", "", []edit{
		{"monitor/operation/plan_rebuild.go", "\tif len(t.Replication) > 0 {\n\t\treturn false", "\tif false {\n\t\treturn false"},
	}},
	{"a server with a new connection is looked at before it is published", "TestScripts/started_again_while_its_lock_was_taken", []edit{
		{"monitor/internal/publication/lead.go", "if s.probeSession(i) !=", "if false && s.probeSession(i) !="},
	}},
	{"what a server has that is gone for a moment counts", "TestScripts/more_is_gone_for_a_moment", []edit{
		{"monitor/internal/publication/restart.go", "aheadBefore(withRecent(servers, i, now, t),", "aheadBefore(servers,"},
	}},
	{"a server that answers again is looked at before its data is deleted", "", []edit{
		{"monitor/operation/copyjob.go", "if !target.Up() && k.send", "if false && !target.Up() && k.send"},
	}},
	{"a ring member can be the primary", "TestRingGetsItsPrimaryBack", []edit{
		{"topology/ring.go", "return !slices.Contains(ring, source)", "return len(ring) >= 0"},
	}},
	{"own transactions that come back around a ring are still lost", "TestPrimaryInARingIsReplaced", []edit{
		{"topology/primary.go", "; own && last.Server", "; false && own && last.Server"},
	}},
	{"a record that the GTIDs contradict is not believed", "TestOutdatedRecordIsNotBelieved", []edit{
		{"monitor/internal/publication/recorded.go", "case order < 0, !cannotCommit:", "case !cannotCommit:"},
	}},
	{"a former primary's older transactions count", "TestFormerPrimaryHasWhatTheCandidateLacks", []edit{
		{"monitor/operation/progress.go", "id.Seq = min(id.Seq, other.Seq); ok &&", "ok && other.Seq >= id.Seq &&"},
	}},
	{"a successor catches up before it is promoted", "TestSuccessorCatchesUp", []edit{
		{"monitor/operation/conditions.go", "case !hasApplied(*s, d.BinlogPos) || !hasApplied(*s, d.CurrentPos):", "case false:"},
	}},
	{"a monitor that hands over leaves the locks free", "TestHandover", []edit{
		{"monitor/internal/handover/handover.go", "return now < s.yieldUntil", "return false"},
	}},
}
