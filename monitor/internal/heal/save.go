package heal

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/internal/wire"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/heal/salvage"
	"github.com/lockstep-ha/lockstep/monitor/internal/planinput"
	"github.com/lockstep-ha/lockstep/topology"
)

const (
	saveLimit = 30 * time.Minute
	saveRetry = time.Minute
)

// save is one run of package salvage. result may be read once it has ended.
type save struct {
	*job
	basis
	result salvage.Result
}

func login(p *planinput.Planner, sv *topology.Server) wire.Login {
	monitor := p.Login(sv.Name)
	monitor.Flavor = sv.Flavor
	return wire.Login{Server: monitor}
}

// Binlogs reads binary logs with the logins of a salvage.
func Binlogs(p *planinput.Planner) salvage.Reader {
	return func(sv *topology.Server) []wire.Login { return binlogLogins(p, sv) }
}

func binlogLogins(p *planinput.Planner, sv *topology.Server) []wire.Login {
	e, monitor := p.Env, login(p, sv)
	replica := monitor
	replica.User, replica.Password = e.Policy.ReplicationUser, e.Policy.ReplicationPassword
	if replica.TLS == nil && p.Store.Primary.ReplicationTLS() { // the account may require it
		replica.TLS = &tls.Config{InsecureSkipVerify: true} //nolint:gosec // the monitor's own connection is not even encrypted
		replica.TLSOptional = !e.Policy.ReplicationTLS
	}
	return []wire.Login{replica, monitor}
}

func salvageOrder(p *planinput.Planner, b basis) salvage.Order {
	e, sv := p.Env, b.server
	return salvage.Order{
		Logins: binlogLogins(p, &sv), ServerID: sv.ServerID, Own: sv.BinlogState, Primary: b.primary.BinlogState,
		Committing: sv.Committing, Replicated: p.Store.State().Deposed[sv.Name].Replicated,
		Dir: e.Policy.SalvageDir, Prefix: e.Cluster + "-" + sv.Name + "-" + e.Clock.Wall().UTC().Format("20060102T150405Z"),
	}
}

func (h *Healer) startSave(ctx context.Context, hosts executor.HostAccess, b basis) *save {
	e, sv, order := h.Env, b.server, salvageOrder(h.Planner, b)
	s := &save{basis: b}
	s.job = startJob(ctx, e.Clock, func(ctx context.Context) (err error) {
		ctx, cancel := task.WithTimeout(ctx, saveLimit)
		defer cancel()
		if r := &s.result; hosts != nil {
			r.Transactions, r.Foreign, r.WrittenSinceStart, r.Rotated, err = hosts.Salvage(ctx, sv.Name, order.Primary)
			return err
		}
		if s.result, err = salvage.Save(ctx, order); err != nil {
			return redact.Error(cmp.Or(ctx.Err(), err))
		}
		return nil
	})
	return s
}

// check also notices a file that was removed while the action had to wait.
func (s *save) check() error {
	if s.err != nil || s.result.File == "" {
		return s.err
	}
	_, err := os.Stat(s.result.File)
	return err
}

func (s *save) describe(monitor string) string {
	if s.result.File == "" {
		return fmt.Sprintf("%s has every transaction of %s, so there is nothing to save", s.primary.Name, s.server.Name)
	}
	return fmt.Sprintf("the transactions that only %s has (%d) are saved in %s on monitor %s",
		s.server.Name, s.result.Transactions, s.result.File, monitor)
}
