package act

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/accounts"
	"github.com/lockstep-ha/lockstep/internal/dialect"
	"github.com/lockstep-ha/lockstep/internal/dialect/mariadb"
	"github.com/lockstep-ha/lockstep/internal/planning"
	"github.com/lockstep-ha/lockstep/internal/util/human"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/internal/util/task"
	"github.com/lockstep-ha/lockstep/monitor/internal/executor"
	"github.com/lockstep-ha/lockstep/monitor/internal/view"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// setback is the last failover of a primary that is still failed, if it has ended with an error.
type setback struct {
	view.Setback
	// until is when the next attempt is overdue. Something else holds the failover up then.
	until time.Duration
}

// Setback describes the error of the last failover for as long as the next one may meet it too. It is the zero value otherwise.
func (l *Leader) Setback(now time.Duration) view.Setback {
	if l.term == nil {
		return view.Setback{}
	}
	last, run := l.term.setback, l.runner.Current()
	if run == nil && now < last.until || run != nil && run.Plan.Kind == operation.Failover && run.Awaits(last.Step) {
		return last.Setback
	}
	return view.Setback{}
}

// noteSetback follows the end of a failover.
func (l *Leader) noteSetback(ctx context.Context, x *executor.Executor, run *planning.Run) {
	step, remedy := run.Failure()
	if step == nil || run.Turned() {
		l.term.setback = setback{}
		return
	}
	b := view.Setback{Step: step.Name, Server: step.Server, Remedy: remedy,
		Error: redact.Controls(redact.Text(cmp.Or(step.Detail, run.Record.Detail)))}
	if denied, _ := run.Powerless(); denied == step.Server {
		if lacks, grant := l.missingGrant(ctx, x, step.Server); lacks != "" {
			b.Lacks, b.Remedy = lacks, grant
		}
	}
	l.term.setback = setback{b, x.Now() + 2*x.Snapshot.Timing.Settle}
}

// missingGrant says what the monitor's account lacks on a server, and how to grant it; "" if that is unknown. It includes the
// servers that lack the same, because a REVOKE replicates, and the successor needs its replicas.
func (l *Leader) missingGrant(ctx context.Context, x *executor.Executor, server string) (lacks, grant string) {
	s := x.Snapshot
	ctx, cancel := task.WithTimeout(ctx, s.Timing.Timeout/2) // the tick waits
	defer cancel()
	privileges, statements := make([]string, len(s.Servers)), make([]string, len(s.Servers))
	task.Each(ctx, len(s.Servers), func(i int) {
		sv := &s.Servers[i]
		if !sv.Up() {
			return
		}
		if tables, err := x.Query(ctx, sv.Name, accounts.ShowGrants, s.Timing.Timeout); err == nil && len(tables) > 0 {
			d, shown := dialect.Of(*sv), tables[0].Rows
			lacking := d.Lacking(shown, d.OperateGrants(!l.env.Policy.LeaveEvents))
			privileges[i] = accounts.GrantNames(lacking)
			statements[i] = strings.Join(mariadb.Statements(lacking, mariadb.Account(shown, "the monitor's account")), "; ")
		}
	})
	at := s.Index(server)
	if at < 0 || statements[at] == "" {
		return "", ""
	}
	var alike []string
	all := s.Servers[at]
	for i := range s.Servers {
		if statements[i] == statements[at] && s.Servers[i].SuperReadOnly == all.SuperReadOnly {
			alike = append(alike, s.Servers[i].Name)
		}
	}
	all.Name = human.List(alike, "and")
	return fmt.Sprintf("%s on %s", privileges[at], all.Name), accounts.Unlogged(statements[at], &all)
}
