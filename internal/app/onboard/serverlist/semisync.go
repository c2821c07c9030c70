package serverlist

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/inspect"
	"github.com/lockstep-ha/lockstep/internal/backend"
	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/monitor"
)

// wantsSemiSync reports whether the primary's state table says that semi-sync is on, or only suspended.
func (c *change) wantsSemiSync(ctx context.Context) (wanted bool, err error) {
	if c.file.Operations.LeaveSemiSync {
		return false, nil
	}
	err = c.on(ctx, c.view.Primary.Name, func(ctx context.Context, conn *inspect.Conn) error {
		rows, err := conn.Query(ctx, statetable.Table{Schema: c.table.Schema, Cluster: c.file.Name, ID: c.file.ID}.Select())
		if statetable.Missing(backend.Code(err)) {
			return nil
		} else if err != nil {
			return err
		}
		for i := range rows.Rows {
			if r := rows.Row(i); r.String("name") == statetable.SemiSyncName {
				var record statetable.SemiSync
				wanted = json.Unmarshal([]byte(r.String("value")), &record) == nil && record.Wanted().PrimaryOn
			}
		}
		return nil
	})
	return wanted, err
}

// inspectPrimary shows a suspended semi-sync as on, because it resumes only when a replica is set up to acknowledge.
func (a *addition) inspectPrimary(ctx context.Context) (inspect.Server, error) {
	primary, err := a.Inspect(ctx, a.view.Primary.Name)
	if err != nil {
		return primary, err
	}
	wanted, err := a.wantsSemiSync(ctx)
	for _, name := range []string{"rpl_semi_sync_master_enabled", "rpl_semi_sync_source_enabled"} {
		if wanted && primary.Variables[name] != "" {
			primary.Variables[name] = "ON"
		}
	}
	return primary, err
}

// adviseProtection names what a cluster has to change to benefit from its servers.
func (c *change) adviseProtection(ctx context.Context) {
	l := c.Members()
	withData := slices.DeleteFunc(slices.Clone(l.Servers), func(m members.Member) bool { return m.Witness })
	semiSync, err := c.wantsSemiSync(ctx)
	if slices.ContainsFunc(c.view.Servers, func(s monitor.ServerView) bool { return s.SemiSync != nil && s.SemiSync.Primary }) {
		semiSync = true
	}
	if err == nil && len(withData) >= 3 && !semiSync && !c.file.Operations.LeaveSemiSync {
		c.Report.Warn("replication is asynchronous, so a failover can lose the last commits; for lossless semi-sync, run " +
			"lockstepctl prepare --config FILE -u ADMIN -p --apply --drop-ins DIR, and install the drop-ins as it says")
	}
	if len(l.Voters()) < 3 || c.Cluster().Quorum != config.QuorumMajorityOfRunning {
		return
	}
	effect := "lets both sides of a split network act"
	if len(withData) == 2 && semiSync {
		effect = "ignores the third vote, so commits still wait for an operator if the replica fails"
	}
	c.Report.Warn("majority_of_running %s; remove quorum from every monitor's file, and restart the monitors", effect)
}
