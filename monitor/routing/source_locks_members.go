package routing

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/presence"
	"github.com/lockstep-ha/lockstep/locks"
)

// lockServers are the servers that one Watch looks at: at first the configured ones, then those of the stored list.
type lockServers struct {
	source  *locksSource
	servers []LockServer
	probes  []*lockProbe
	asking  sync.WaitGroup
	version uint64
	readAt  time.Duration
}

// use replaces the servers, and keeps the connections to those that stay.
func (l *lockServers) use(servers []LockServer) {
	before, old := l.servers, l.probes
	l.servers, l.probes = nil, nil
	for _, srv := range servers {
		var p *lockProbe
		if i := slices.IndexFunc(before, func(b LockServer) bool { return b.Address == srv.Address }); i >= 0 {
			p = old[i]
		} else if k, err := l.source.connector(srv); err != nil {
			l.source.cfg.OnError(srv.Name, err)
			continue
		} else {
			p = &lockProbe{db: sql.OpenDB(k)}
			p.db.SetMaxOpenConns(1)
		}
		l.servers, l.probes = append(l.servers, srv), append(l.probes, p)
	}
	for _, p := range old {
		if !slices.Contains(l.probes, p) {
			_ = p.db.Close() // nothing is held on it
		}
	}
}

// follow reads the stored list on the servers that have just answered, if that is due, and reports whether it has
// changed. An account that may not read it keeps the configured servers.
func (l *lockServers) follow(ctx context.Context, seen []sighting) bool {
	s := l.source
	if l.readAt != 0 && Now()-l.readAt < members.ReadPeriod(s.timing.Interval) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, s.timing.Interval/2)
	defer cancel()
	lists, problems := make([]members.List, len(seen)), make([]error, len(seen))
	var asked sync.WaitGroup
	for i := range seen {
		if seen[i].server.Up() {
			asked.Go(func() { lists[i], problems[i] = l.newer(ctx, l.probes[i].db, seen[i].row.ServerLock.Holder) })
		}
	}
	asked.Wait()
	newest := slices.MaxFunc(append(lists, members.List{}), func(a, b members.List) int { return cmp.Compare(a.Version, b.Version) })
	if l.readAt = Now(); newest.Version == 0 {
		for i, err := range problems {
			if err != nil {
				s.cfg.OnError(l.servers[i].Name, err)
			}
		}
		return false
	}
	var servers []LockServer
	for _, m := range newest.Servers {
		srv := LockServer{Name: m.Name, Address: m.Address, Site: m.Site}
		if i := slices.IndexFunc(s.cfg.Servers, func(o LockServer) bool { return o.Name == m.Name && m.Matches(o.Address, "") }); i >= 0 {
			srv = s.cfg.Servers[i]
		}
		if srv.NoVote = m.Votes == 0; m.State == "" { // the others are drained
			servers = append(servers, srv)
		}
	}
	l.use(servers)
	l.version, l.readAt = newest.Version, 0
	return true
}

// newer returns a server's list if that is newer than the one in use. A router has no cluster_key, so it follows only
// the list that the monitor which holds the server's lock announces: no backup and no other account can imitate that.
func (l *lockServers) newer(ctx context.Context, db *sql.DB, holder locks.Holder) (members.List, error) {
	s := l.source
	table := members.Table{Schema: s.cfg.StateSchema, Marker: s.names.Marker}
	var found members.Found
	if rows, err := read(ctx, db, table.Select()); err == nil {
		found, _ = table.Parse(&rows) // the monitors report an invalid copy
	}
	list := found.List.Value
	if list.Version <= l.version {
		return members.List{}, nil
	}
	var own members.List
	for _, srv := range s.cfg.Servers {
		own.Servers = append(own.Servers, members.Member{Name: srv.Name, Address: srv.Address})
	}
	err := own.CheckStored(list)
	if err == nil && !holder.Trusted {
		err = errNotAnnounced
	}
	var announced bool
	if err == nil {
		id := strconv.FormatUint(holder.ConnectionID, 10)
		err = db.QueryRowContext(ctx, "SELECT "+presence.WorksWith(s.names.Marker, id, list.FullDigest())).Scan(&announced)
	}
	if !announced {
		return members.List{}, fmt.Errorf("version %d of the stored server list is not followed: %w", list.Version, cmp.Or(err, errNotAnnounced))
	}
	return list, nil
}

var errNotAnnounced = errors.New("no monitor on this server works with it")
