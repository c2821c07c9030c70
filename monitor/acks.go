package monitor

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/semisync"
	"github.com/lockstep-ha/lockstep/topology"
)

// acksInterval is how often the primary is asked whether its commits are acknowledged.
const acksInterval = 5 * time.Second

// acksStatement shows how many commits wait for a semi-sync acknowledgement, how many have got
// one, and how many replicas are connected that send them.
const acksStatement = "SHOW GLOBAL STATUS WHERE Variable_name REGEXP '^Rpl_semi_sync_(master|source)_(wait_sessions|yes_tx|clients)$'"

// acks tells whether commits on the primary go on, where they wait for replicas for ever.
type acks struct {
	*inquiries[ackStatus]
	answered bool
	server   string
	// count is how many commits had been acknowledged when the last look saw some wait, ""
	// where none did; stuck is set where that has not changed from one look to the next.
	count string
	stuck bool
	// clients is how many replicas are connected to it that acknowledge, "" for unknown.
	clients string
}

// askForAcks takes in what the primary has answered, and asks it again now and then.
func (m *Monitor) askForAcks(ctx context.Context, fleet *executor.Fleet, servers []topology.Server) {
	f, able := fleet.Side, fleet.Side != nil
	a, i := &m.acks, likelyPrimary(servers, m.mem.chosen)
	var report *semisync.Report
	defer func() { m.acknowledgers.Observe(servers, i, report) }()
	if !able || i < 0 || !servers[i].Writable() || !servers[i].SemiSync.Waits() {
		*a = acks{}
		return
	}
	if a.inquiries == nil || a.server != servers[i].Name {
		*a = acks{inquiries: newInquiries[ackStatus](), server: servers[i].Name}
	}
	for _, got := range a.answers() {
		if a.answered = true; got.err != nil || len(got.value.primary) == 0 {
			continue
		}
		a.seen(&got.value.primary[0])
		if clients, err := strconv.Atoi(a.clients); err == nil {
			report = &semisync.Report{Clients: clients, Asynchronous: got.value.asynchronous}
		}
	}
	if now := m.clock.Now(); a.due(servers[i], now) {
		server, replicas := a.server, semisync.ToAsk(servers, i)
		a.ask(ctx, server, now+acksInterval, func() (ackStatus, error) { return readAckStatus(ctx, f, server, replicas) })
	}
}

// ackStatus is the primary's answer to acksStatement, and the replicas that do not acknowledge.
type ackStatus struct {
	primary      []sqlrows.Table
	asynchronous []string
}

func readAckStatus(ctx context.Context, f executor.SideReader, primary string, replicas []string) (status ackStatus, err error) {
	for _, name := range replicas {
		if t, err := f.Look(ctx, name, semisync.ReplicaStatus); err == nil && len(t) == 1 && len(t[0].Rows) == 0 {
			status.asynchronous = append(status.asynchronous, name)
		}
	}
	status.primary, err = f.Look(ctx, primary, acksStatement)
	return status, err
}

// missing reports whether no replica is connected to a server that it waits for: what asks for the binary log
// waits for commits then, and what writes waits too, each on a connection that may be the last.
func (a *acks) missing(server string) bool { return a.server == server && a.clients == "0" }

func (a *acks) seen(status *sqlrows.Table) {
	waiting, count := "", ""
	for i := range status.Rows {
		switch name, value := status.Row(i).String("Variable_name"), status.Row(i).String("Value"); {
		case strings.HasSuffix(name, "_wait_sessions"):
			waiting = value
		case strings.HasSuffix(name, "_clients"):
			a.clients = value
		default:
			count = value
		}
	}
	if waiting == "" || waiting == "0" {
		count = ""
	}
	a.stuck = count != "" && count == a.count
	a.count = count
}

// acksFaults adds to the faults that nobody can write though replicas are connected, as after a
// RESET MASTER, or where something on the way lets only short packets through. It removes that none
// is connected where the primary says otherwise: the monitor may be cut off from them.
func (m *Monitor) acksFaults(faults []FaultView) []FaultView {
	none := func(f FaultView) bool { return f.Code == topology.CodeCommitsWait }
	if n := m.acks.clients; n != "" && n != "0" {
		faults = slices.DeleteFunc(faults, none)
	}
	if !m.acks.stuck || m.unsettled() || slices.ContainsFunc(faults, none) {
		return faults
	}
	text, remedy := "get none, though semi-sync replicas are connected to it", "kill the server (kill -9): a replica that has all that was acknowledged takes its place"
	switch {
	case m.acks.clients == "0":
		text, remedy = "no semi-sync replica is connected to it", "start or mend a replica"
	case m.env.Policy.WriteProbe == "":
		remedy += "; with write_probe the monitor replaces such a primary by itself"
	}
	return append(faults, FaultView{Code: topology.CodeCommitsWait, Server: m.acks.server, Remedy: remedy,
		Text: "commits on " + m.acks.server + " wait for an acknowledgement and " + text + ": nobody can write"})
}
