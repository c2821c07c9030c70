package serverlist

import (
	"context"
	"fmt"

	"github.com/lockstep-ha/lockstep/internal/app/cmderr"
	"github.com/lockstep-ha/lockstep/internal/app/onboard/prepare"
	"github.com/lockstep-ha/lockstep/internal/base/datacopy"
)

// needsPluginRows reports whether a monitor's copy could restart the server without its plugins. A monitor may not write to
// mysql.plugin, whereas a clone with an administrator's login registers the plugins on its donor.
func (v *survey) needsPluginRows() bool {
	return len(v.plan.NeededRows()) > 0 && monitorCopies(v.cfg.Operations)
}

// registerPlugins makes every member a donor for a server without its drop-in, or refuses that server.
func (s *setUp) registerPlugins(ctx context.Context) error {
	if s.access.User == "" {
		return fmt.Errorf("%s does not load the plugins from its my.cnf; %w", s.member.Name, prepare.ErrNoAdmin)
	}
	type lack struct {
		donor   datacopy.Server
		plugins []string
	}
	var lacking []lack
	var down string
	for _, m := range s.Members().Servers {
		if m.Name == s.member.Name || m.Witness {
			continue
		}
		if !s.answered(m.Name) {
			down = m.Name
			continue
		}
		donor, err := asCopied(s.Cluster(), m.Name, s.access)
		if err != nil {
			return err
		}
		plugins, err := donor.Unregistered(ctx, s.survey.plan.NeededRows())
		if err != nil {
			return s.requireDropIn(fmt.Errorf("cannot read the plugins %w", err))
		}
		if len(plugins) > 0 {
			lacking = append(lacking, lack{donor, plugins})
		}
	}
	// prepare removes the rows from all members or from none, so the others stand for a member that is down.
	if down != "" && len(lacking) > 0 {
		return s.requireDropIn(fmt.Errorf("%s does not answer", down))
	}
	for _, l := range lacking {
		s.Report.Progress(l.donor.Name + ": register the plugins, for a copy to a server without its drop-in")
		if err := l.donor.Register(ctx, l.plugins); err != nil {
			return s.requireDropIn(err)
		}
	}
	return nil
}

func (s *setUp) requireDropIn(cause error) error {
	s.Report.DropIn(s.survey.plan.DropIns[0].Text)
	return cmderr.Refusef("%s could lose its plugins with a copy of another member (%v): "+
		"add the lines above to its my.cnf, restart it and repeat the command", s.member.Name, cause)
}
