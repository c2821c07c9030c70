// Package leader elects one leader among the instances of a program, using advisory locks on MariaDB or
// MySQL servers. It needs no table, privilege or replication, and does not interfere with Lockstep's monitors.
//
// The package is meant for use: [New] makes an [Elector] from a [Config], and [Elector.Run] takes part
// in the election. [Elector.Status] tells every candidate who leads.
//
// With election.MajorityOfAll, the leases of two leaders never overlap. With election.MajorityOfRunning,
// each side of a network partition can elect a leader. The package does not fence: work that ignores
// its context, or a process that was frozen, can still act after its lease has ended.
//
// All candidates need the same Name, server names, Quorum, Interval and Timeout. To change them,
// stop all candidates first. Connect to the servers themselves, not through a proxy or a port.
//
// # Timing
//
// When the leader's Run returns, the next leader starts within two intervals, which is 4 s by default. So cancel
// Run's context on SIGTERM, and wait for Run before the process exits.
//
// Otherwise a new leader first waits until its predecessor's lease must have ended. With the defaults, the first leader
// starts after 10 s, and a takeover needs up to about 12 s after a crash and 20 s after a freeze. The same wait applies
// if the old or the new leader is more than about 200 ms from a majority of the servers.
// A leader that loses its majority has at least 1.5 s to stop.
//
// # Limits
//
//   - The lock is named lockstep_leader:NAME, so it does not compete with the monitors.
//     SELECT IS_USED_LOCK('lockstep_leader:invoices') shows the holder's connection.
//   - Locks need no privilege, so the election trusts every account on the servers. Any account can prevent an
//     election, or imitate a candidate's identity and handover.
//   - Each candidate keeps one connection to each server. With an account that lacks the monitor's
//     privileges, it also logs in briefly every 5 s.
//   - A switchover can kill the candidates' connections to the old primary. With fewer than three
//     servers, list their account in keep_connections so that the leader keeps its majority.
//     The step that kills the idle connections of pools spares the candidates.
//   - Server requirements are the monitor's: Galera and Group Replication members are refused.
package leader

// # Why a new leader waits
//
// Candidates count votes by the rules of package election. A leader believes in a vote for the lease after it last proved
// the vote. The server can free the lock at any time in between, when a connection is killed or the server restarts, and a
// frozen leader does not notice. A free lock therefore proves nothing. A candidate counts a vote only after holding it
// without a break for the settling time, which outlasts every earlier holder's lease.
//
// A message "the leader has stopped" is not enough to skip that wait. By the time that the message is read, a third
// candidate may have become the leader and lost its locks in the same way.
//
// # The handover
//
// Let S be the settling time and L the lease. The signals are advisory locks, whose names board.go lists.
//
//  1. After its function has returned, the leader takes the offer lock, and keeps its votes. It exits at once if no other
//     candidate holds a slot, and after claimLimit if nobody claims.
//  2. The first follower that sees the offer notes the time c, takes the claim lock, and spells out a new random nonce.
//  3. The leader reads the nonce and proves its settled majority again. It then takes the lock that is named after the
//     nonce, which is the grant, and releases its votes.
//  4. That follower, the heir, reads the grant and takes the votes. Each vote that it gains by c + S - L counts as settled.
//  5. The leader closes its connections when the heir has withdrawn the claim, or after handoverLimit.
//
// While the offer stands, the other followers leave the free votes alone. If any step fails, or another candidate takes the
// votes first, the next leader waits for the settling time. A failed handover can thus take longer than the takeover after
// a crash. TestAFailedHandoverCostsAboutAnInterval bounds that cost for distant candidates and a short stall; a longer
// stall can cost more.
//
// Each step waits for a majority of the servers, and only a moment longer for the others. An exchange that no server
// answers changes nothing: both parties go on until their deadlines. A candidate whose round trips are too long for a
// handover stays out: such a leader makes no offer, and such a follower gives up its slot. A follower whose probes take
// more than half the timeout cannot even do that, so a departing leader waits for its claim in vain.
//
// # Why two leaders never overlap
//
// The argument is for election.MajorityOfAll, and compares no clocks. TestHandoverModel checks it.
//
//  1. The old leader has stopped. It grants only after its function has returned, and Run then returns.
//  2. The old leader had a settled majority at c or later. The nonce did not exist before c, and the queries that prove the
//     majority are sent after the nonce was read. A grant from an earlier term names another nonce.
//  3. No other candidate leads before c + S. Its majority would share a vote with the old leader's. If it held that vote
//     before the old leader, its lease has ended, because the vote has settled. If it took the vote afterwards, the vote
//     settles at c + S at the earliest. A vote counts sooner only for a candidate that already leads or that has the grant,
//     and a leader grants one nonce only.
//  4. No earlier holder of an inherited vote leads from c + S on. The heir gained the vote by c + S - L, so the last proof
//     of any earlier holder is older than that, and its lease has ended by c + S.
//  5. A later holder waits as usual, and the heir's lease ends first.
//
// An inherited vote is thus as good as a settled vote, and the heir can hand over in turn. The argument needs nothing from
// other candidates but the settling time, so it also holds beside a candidate that gives no signals.
//
// # Who leads
//
// A leader spells out its identity, and holds a further lock while its function runs. A follower reads the identity once
// for each connection of a leader, and reports it if it belongs to a majority of the votes.
//
// An exchange of signals is one more round trip, which delays the next probe on its connection. A leader therefore renews
// its lease first, and writes its signals once for each vote, after a probe that took less than a quarter of the timeout.
// If every probe is slower, the followers do not learn the leader's identity.
