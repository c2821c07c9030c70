package datacopy

import (
	"context"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/base/copymethod"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
)

// CheckSeed returns what would stop Seed, as far as reading the servers shows. They may still lack their replication settings.
func CheckSeed(ctx context.Context, job Job, method copymethod.Method) error {
	target, err := job.Target.open(ctx)
	if err != nil {
		return err
	}
	defer target.close()
	if err := checkEmpty(ctx, target, job.StateSchema); err != nil {
		return err
	}
	if job.Progress = nil; method == copymethod.Clone {
		return CheckClone(ctx, job)
	}
	return CheckDump(ctx, job)
}

// TrySeed follows CheckSeed. It tries the donor's definitions on the target, or installs the clone plugin on both.
func TrySeed(ctx context.Context, job Job, method copymethod.Method) error {
	if method == copymethod.Clone {
		return PrepareClone(ctx, job.Donor, job.Target)
	}
	return TryDump(ctx, job)
}

// HostAccountsOn lists the HostAccounts that a server has.
func HostAccountsOn(ctx context.Context, ask Query) ([]string, error) {
	users := strings.Join(each(HostAccounts, sqlquote.Binary), ",")
	found, err := ask(ctx, "SELECT DISTINCT User AS name FROM mysql.user WHERE User IN ("+users+") ORDER BY 1")
	return names(found), err
}
