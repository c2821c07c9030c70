package apiclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/lockstep-ha/lockstep/election"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// With several daemons given, one a site, what a person sees is what the primary monitor of
// each cluster knows, and commands go to it.

// grace is how long the others are waited for when one daemon has answered: that of a site that
// is cut off says nothing.
const grace = 500 * time.Millisecond

func (c *Client) daemons() []*Client { return append([]*Client{c}, c.others...) }

// said is the answer of one daemon.
type said[T any] struct {
	from *Client
	what T
	err  error
}

// ask asks all daemons at a time. It returns the answers in the order of the daemons, or the
// error of the first where there is none.
func ask[T any](c *Client, f func(*Client) (T, error)) ([]said[T], error) {
	all := c.daemons()
	answers := make(chan said[T], len(all))
	for _, d := range all {
		go func() {
			what, err := f(d)
			answers <- said[T]{d, what, err}
		}()
	}
	var good []said[T]
	problems := map[*Client]error{}
	var enough <-chan time.Time
	for range all {
		select {
		case a := <-answers:
			if a.err != nil {
				problems[a.from] = a.err
				continue
			}
			if good = append(good, a); enough == nil {
				enough = time.After(grace)
			}
			continue
		case <-enough:
		}
		break
	}
	if len(good) == 0 {
		return nil, problems[c]
	}
	slices.SortFunc(good, func(a, b said[T]) int { return slices.Index(all, a.from) - slices.Index(all, b.from) })
	return good, nil
}

// best is the view of the primary monitor, or else the first. Who that is from gets the
// commands for the cluster.
func (c *Client) best(views []said[monitor.View]) monitor.View {
	i := max(slices.IndexFunc(views, func(v said[monitor.View]) bool { return v.what.Monitor.Role == election.Primary }), 0)
	if c.leads == nil {
		c.leads = map[string]*Client{}
	}
	c.leads[views[i].what.Cluster] = views[i].from
	return views[i].what
}

// Clusters returns the views of all clusters.
func (c *Client) Clusters(ctx context.Context) ([]monitor.View, error) {
	answers, err := ask(c, func(d *Client) ([]monitor.View, error) { return d.clusters(ctx) })
	if err != nil {
		return nil, err
	}
	var names []string
	views := map[string][]said[monitor.View]{}
	for _, a := range answers {
		for _, v := range a.what {
			if views[v.Cluster] == nil {
				names = append(names, v.Cluster)
			}
			views[v.Cluster] = append(views[v.Cluster], said[monitor.View]{from: a.from, what: v})
		}
	}
	out := make([]monitor.View, len(names))
	for i, name := range names {
		out[i] = c.best(views[name])
	}
	return out, nil
}

// Cluster returns the view of one cluster.
func (c *Client) Cluster(ctx context.Context, name string) (monitor.View, error) {
	views, err := c.views(ctx, name)
	if err != nil {
		return monitor.View{}, err
	}
	return c.best(views), nil
}

func (c *Client) views(ctx context.Context, cluster string) ([]said[monitor.View], error) {
	return ask(c, func(d *Client) (monitor.View, error) { return d.cluster(ctx, cluster) })
}

// Command gives a command to the monitor of a cluster: to the first daemon that can be reached
// and does not say that it is not the primary monitor.
func (c *Client) Command(ctx context.Context, cluster string, cmd monitor.Command) (monitor.Reply, error) {
	order := c.daemons()
	if len(order) > 1 {
		// Without an answer the command itself says what is wrong.
		_, _ = c.Cluster(ctx, cluster)
		if lead := c.leads[cluster]; lead != nil {
			order = append([]*Client{lead}, slices.DeleteFunc(order, func(d *Client) bool { return d == lead })...)
		}
	}
	var declined error
	elsewhere := false
	for _, d := range order {
		reply, err := d.command(ctx, cluster, cmd)
		var p *Problem
		no := errors.As(err, &p) && p.Code == "not_primary_monitor"
		if !no && !errors.Is(err, ErrUnreached) && !errors.Is(err, ErrOtherCluster) {
			return reply, err
		}
		if declined == nil || (no && !elsewhere) {
			declined, elsewhere = err, no
		}
	}
	if len(order) > 1 {
		declined = fmt.Errorf("none of the %d lockstepd instances accepted the command: %w", len(order), declined)
	}
	if elsewhere {
		declined = c.withRemedy(ctx, cluster, declined)
	}
	return monitor.Reply{}, declined
}

// Operations merges the histories of all daemons, newest first.
func (c *Client) Operations(ctx context.Context, cluster string) ([]operation.Record, error) {
	answers, err := ask(c, func(d *Client) ([]operation.Record, error) { return d.operations(ctx, cluster) })
	if err != nil {
		return nil, err
	}
	all := []operation.Record{}
	for _, a := range answers {
		for _, r := range a.what {
			if !slices.ContainsFunc(all, func(o operation.Record) bool { return o.ID == r.ID }) {
				all = append(all, r)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b operation.Record) int { return b.StartedAt.Compare(a.StartedAt) })
	return all, nil
}

// Operation returns one of them, from whoever knows it: the one that gets the commands is asked
// first.
func (c *Client) Operation(ctx context.Context, cluster, id string) (operation.Record, error) {
	if lead := c.leads[cluster]; lead != nil {
		rec, err := lead.operation(ctx, cluster, id)
		var p *Problem
		if len(c.others) == 0 || err == nil || !errors.As(err, &p) || p.Status != http.StatusNotFound {
			return rec, err
		}
	}
	answers, err := ask(c, func(d *Client) (operation.Record, error) { return d.operation(ctx, cluster, id) })
	if err != nil {
		return operation.Record{}, err
	}
	return answers[0].what, nil
}
