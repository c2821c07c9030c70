package backend

import (
	"context"

	"github.com/lockstep-ha/lockstep/topology"
)

// notAdmittedError is the fault for which Config.Admit keeps the monitor off a server.
type notAdmittedError struct{ topology.Fault }

func (e *notAdmittedError) Error() string { return e.Text }

// admit asks Config.Admit about the session that was just opened, and ends the session on an error. A query that the
// server refuses has no rows.
func (p *prober) admit(ctx context.Context) (err error) {
	if p.f.cfg.Admit == nil {
		return nil
	}
	fault := p.f.cfg.Admit(p.srv.Settings, func(sql string) [][]*string {
		tables, failed := p.sess.Query(ctx, sql)
		if Code(failed) == 0 {
			err = failed
		}
		if failed != nil || len(tables) == 0 {
			return nil
		}
		return tables[0].Rows
	})
	switch {
	case err != nil:
		p.sess.close()
	case fault != nil:
		p.sess.goodbye()
		err = &notAdmittedError{*fault}
	}
	return err
}
