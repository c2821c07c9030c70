package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/internal/base/members"
	"github.com/lockstep-ha/lockstep/internal/base/statetable"
	"github.com/lockstep-ha/lockstep/topology"
)

// pollInterval is the pause between two sights of a step that waits.
const pollInterval = 200 * time.Millisecond

// Servers are the real or the simulated servers.
type Servers interface {
	// Look reads all members but some. last is read after the others, so that a busy primary does not seem to be behind.
	// Server.OtherHolder is about the list l. A member that is left out has only its settings.
	Look(ctx context.Context, l members.List, last string, except []string) Sight
	Exec(ctx context.Context, server, sql string) error
	Sleep(ctx context.Context, d time.Duration) error
}

// Run carries out a plan. It calls say when a step has something new to do or to wait for.
func (p *Plan) Run(ctx context.Context, servers Servers, say func(string)) error {
	var v Sight
	for _, st := range steps {
		var err error
		if v, err = p.runStep(ctx, servers, st, say); err != nil {
			return fmt.Errorf("%s: %w", st.name, err)
		}
	}
	p.Durability = p.durability(p.acknowledgers(v, true))
	p.NotReplicating = slices.DeleteFunc(slices.Clone(p.Replicas), func(name string) bool { return p.follows(v, v.server(name)) })
	return nil
}

// runStep returns the last sight from which the step has decided.
func (p *Plan) runStep(ctx context.Context, servers Servers, st step, say func(string)) (Sight, error) {
	var waited time.Duration
	for first, said := true, ""; ; first = false {
		v := servers.Look(ctx, p.list, p.Server, slices.Concat(p.Silent, p.Unlisted)).without(p.Unlisted)
		if ctx.Err() != nil { // the sight then says nothing about the servers
			return nil, ctx.Err()
		}
		if i := slices.IndexFunc(v, func(s Server) bool { return !s.Up() && s.Evidence != topology.NotAsked }); i >= 0 {
			return nil, fmt.Errorf("%s does not answer: %s", v[i].Name, v[i].Detail)
		}
		if err := p.overtaken(v); err != nil {
			return nil, err
		}
		w := st.next(p, v)
		if w.err != nil || len(w.calls) == 0 && w.waiting == "" {
			return v, w.err
		}
		text := st.name
		if w.waiting != "" {
			text += ": " + w.waiting
		}
		if said == "" || text != said && waited%(25*pollInterval) == 0 {
			said = text
			say(text)
		}
		if err := w.execute(ctx, servers, say); err != nil {
			return nil, err
		}
		if st.once && !w.again || st.patience > 0 && waited >= st.patience {
			return v, nil
		}
		if first && len(w.calls) > 0 {
			continue // most statements have had their effect when they return
		}
		if err := servers.Sleep(ctx, pollInterval); err != nil {
			return nil, fmt.Errorf("%s: %w", cmp.Or(w.waiting, "its statements have had no effect"), err)
		}
		waited += pollInterval
	}
}

func (w *work) execute(ctx context.Context, servers Servers, say func(string)) error {
	for _, c := range w.calls {
		switch err := servers.Exec(ctx, c.server, c.sql); {
		case err == nil:
		case !c.optional:
			return fmt.Errorf("%s: %w", c.server, err)
		case c.warning != "":
			say(fmt.Sprintf("warning: %s: %v", c.warning, err))
		}
	}
	return nil
}

// overtaken fails if another recovery has stored its term since this one was planned. Two that were planned in the same
// second have the same term, and may differ only in their primary.
func (p *Plan) overtaken(v Sight) error {
	for _, s := range p.kept(v) {
		found, primary := s.Found.List, row[statetable.Primary](Sight{*s}, statetable.PrimaryName).Server
		switch {
		case found.Version > p.newest && found.Value.Term() != p.list.Term(), found.Value.Term() > p.list.Term(),
			found.Version == p.list.Version && found.Value.FullDigest() != p.list.FullDigest():
			return fmt.Errorf("%s has another server list (version %d): another lockstepctl recover may be running", s.Name, found.Version)
		case s.Rows[statetable.PrimaryName].Version >= p.list.Version && primary != p.Server:
			return fmt.Errorf("another lockstepctl recover has chosen %s", primary)
		}
	}
	return nil
}
