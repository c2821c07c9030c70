package backend

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/locks"
)

// rosterIntervals is how many intervals pass between two searches for new monitors.
const rosterIntervals = 2

// peers is what one session knows about the other monitors on its server.
type peers struct {
	directory *presence.Directory
	accounts  map[uint64]locks.Holder
	// leader is the connection that held the server lock at the last probe.
	leader uint64
}

// Announce sets what the following probes tell other monitors, and makes the probes look for them.
// It is for package monitor.
func (f *Fleet) Announce(a presence.Announcement) { f.announcement.Store(&a) }

// Report adds a status for each server, in the order of Observe, to the announcement. It is for package monitor.
func (f *Fleet) Report(statuses []presence.Status) {
	for i, p := range f.probers {
		p.mu.Lock()
		p.status = statuses[i]
		p.mu.Unlock()
	}
}

// Rosters returns the other monitors on each server, in the order of Observe. It is for package monitor.
func (f *Fleet) Rosters() []presence.Roster {
	out := make([]presence.Roster, len(f.probers))
	for i, p := range f.probers {
		p.mu.Lock()
		if p.row.Answered {
			out[i] = p.roster
		}
		p.mu.Unlock()
	}
	return out
}

// queryWithPeers sends a probe. If the directory has statements due and announce is true, they share its first SELECT.
func (p *prober) queryWithPeers(ctx context.Context, probe string, announce bool) ([]sqlrows.Table, error) {
	statements := ""
	if a := p.f.announcement.Load(); a != nil && announce {
		own := *a
		p.mu.Lock()
		own.Status = p.status
		p.mu.Unlock()
		statements = p.peers.directory.Statements(own, time.Duration(p.f.ticked.Load()))
	}
	if statements != "" {
		probe = statements + "," + strings.TrimPrefix(probe, "SELECT ")
	}
	sent := p.f.cfg.Now()
	tables, err := p.queryWithReport(ctx, probe, announce)
	if statements == "" || len(tables) == 0 {
		return tables, err
	}
	if err := p.peers.directory.Read(&tables[0], p.f.cfg.Now()-sent); err != nil {
		return nil, err
	}
	if err := p.updateRoster(ctx); err != nil {
		return nil, err
	}
	return tables, err
}

// updateRoster keeps the peers of trusted accounts: any account can take a lock.
func (p *prober) updateRoster(ctx context.Context) error {
	found := p.peers.directory.Roster()
	unchecked := func(peer presence.Peer) bool { _, known := p.peers.accounts[peer.Connection]; return !known }
	if slices.ContainsFunc(found.Peers, unchecked) {
		if err := p.identifyPeers(ctx, p.peers.directory.Connections()); err != nil {
			return err
		}
	}
	trusted := func(connection uint64) bool { return p.trusts(p.sess.id, p.peers.accounts[connection]) }
	p.peers.directory.Remember(trusted)
	roster := presence.Roster{Unread: found.Unread, LeaderUnread: found.LeaderUnread, Incomplete: found.Incomplete, Full: found.Full}
	for _, peer := range found.Peers {
		if trusted(peer.Connection) {
			peer.Host = p.peers.accounts[peer.Connection].Host
			roster.Peers = append(roster.Peers, peer)
		}
	}
	p.mu.Lock()
	p.roster = roster
	p.mu.Unlock()
	return nil
}

// identifyPeers looks up the accounts of all new peers at once, because that scans the process list.
func (p *prober) identifyPeers(ctx context.Context, found []uint64) error {
	accounts := make(map[uint64]locks.Holder, len(found))
	var unknown []string
	for _, id := range found {
		account, known := p.peers.accounts[id]
		if accounts[id] = account; !known {
			unknown = append(unknown, strconv.FormatUint(id, 10))
		}
	}
	if p.peers.accounts = accounts; len(unknown) == 0 {
		return nil
	}
	t, err := p.processes(ctx, accountsStatement(unknown))
	for _, row := range t.Rows {
		if account, ok := parseAccount(row); ok {
			accounts[account.ConnectionID] = account
		}
	}
	return err
}

// noteLeader has the roster read again when an unlisted connection has taken the server lock, so that a
// monitor that has just started is not mistaken for an older version.
func (p *prober) noteLeader(l locks.Lock) {
	id := l.Holder.ConnectionID
	p.peers.directory.SetLeader(id)
	if l.State != locks.Other || id == p.peers.leader || p.f.announcement.Load() == nil {
		return
	}
	p.peers.leader = id
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, listed := p.roster.On(id); !listed {
		p.roster.Incomplete = true
		p.peers.directory.Refresh()
		p.lookedAt = 0
	}
}

// nameHolders adds the names of the monitors that hold the row's locks.
func nameHolders(row locks.Row, roster presence.Roster) locks.Row {
	for _, h := range []*locks.Holder{&row.ServerLock.Holder, &row.PrimaryLock.Holder} {
		peer, _ := roster.On(h.ConnectionID)
		h.Monitor = peer.Name
	}
	return row
}

func accountsStatement(connections []string) string {
	return "SELECT ID, USER, HOST FROM information_schema.PROCESSLIST WHERE ID IN (" + strings.Join(connections, ",") + ")"
}

// parseAccount reads a row of accountsStatement or of SHOW PROCESSLIST.
func parseAccount(row []*string) (locks.Holder, bool) {
	if len(row) < 3 || row[0] == nil {
		return locks.Holder{}, false
	}
	id, err := strconv.ParseUint(*row[0], 10, 64)
	h := locks.Holder{ConnectionID: id, Checked: true}
	if row[1] != nil {
		h.User = *row[1]
	}
	if row[2] != nil {
		h.Host = *row[2]
	}
	return h, err == nil
}
