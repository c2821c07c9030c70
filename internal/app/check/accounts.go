package check

import (
	"context"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/sqlrows"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/topology"
)

// lockoutWarnings names the clients of the primary that a possible successor would refuse. What cannot be read is
// left out: a server that does not answer has a fault already.
func lockoutWarnings(ctx context.Context, cfg monitor.Config, timeout time.Duration) (warnings []string) {
	n := len(cfg.Servers)
	servers, clients, known := make([]topology.Server, n), make([]sqlrows.Table, n), make([]sqlrows.Table, n)
	for i, s := range cfg.Servers {
		servers[i].Settings = topology.Settings{Name: s.Name, Address: s.Address, PrivateAddress: s.PrivateAddress, Promotion: s.Promotion}
	}
	askEach(ctx, cfg, timeout, func(ctx context.Context, i int, conn *inspect.Conn) {
		if read, err := conn.Read(ctx, servers[i].Settings); err == nil {
			servers[i] = read.Server
		}
		if t, err := conn.Query(ctx, accounts.ClientsStatement); err == nil {
			clients[i] = *t
		}
		if t, err := conn.Query(ctx, accounts.AccountsStatement); err == nil {
			known[i] = *t
		}
	})
	primary := topology.ChoosePrimary(servers, topology.NewGraph(servers), "").Name
	from := slices.IndexFunc(servers, func(s topology.Server) bool { return s.Name == primary })
	for to := range servers {
		if from < 0 || to == from || servers[to].Promotion == topology.MustNot {
			continue
		}
		move := accounts.Lockout{From: &servers[from], To: &servers[to], Clients: clients[from], Accounts: known[to],
			ProxyProtocol: cfg.ProxyProtocol}
		if warning := move.Warning(); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return warnings
}
