package main

import (
	"cmp"
	"context"
	"errors"
	"os"

	"github.com/lockstep-ha/lockstep/internal/config"
	"github.com/lockstep-ha/lockstep/internal/onboard/prepare"
)

// prepareAs runs prepare with the login of the command line. If there is none, the monitor's account
// comes first, and ~/.my.cnf is used when that is not enough.
func (a *app) prepareAs(ctx context.Context, cfg config.Cluster, f *prepareFlags) (result prepareAnswer, err error) {
	l := &f.login
	if cmp.Or(l.host, l.port, l.socket) != "" {
		return result, usagef("prepare connects to every server of --config over TCP: leave out --host, --port and --socket")
	}
	var refusal error
	if !l.namesAccount() {
		if result, refusal = a.prepare(ctx, cfg, *f); !errors.Is(refusal, prepare.ErrNoAdmin) {
			return result, refusal
		}
	}
	if !l.complete() {
		if err := a.readOptions(ctx, l); err != nil {
			return result, err
		}
	}
	if _, stored := l.options["password"]; refusal != nil && !stored && l.options["user"].Value+os.Getenv(passwordEnv) == "" {
		return result, refusal
	}
	if f.User, f.Password, err = a.account(ctx, l, true); err != nil {
		return result, err
	}
	return a.prepare(ctx, cfg, *f)
}
