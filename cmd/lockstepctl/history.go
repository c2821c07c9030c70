package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/lockstep-ha/lockstep/internal/app/apiclient"
	"github.com/lockstep-ha/lockstep/internal/base/evidence"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// kindOutage is the record of a time without writes that no operation accounts for.
const kindOutage operation.Kind = "outage"

func historyCommand(a *app) *cobra.Command {
	cmd := &cobra.Command{
		Use: "history [ID]", Short: "List the operations of the cluster, or show one with its steps",
		Long: "List the last 100 operations of the cluster, newest first, or show one with its steps and who asked for it.\n" +
			"The history is stored on the servers, so every monitor shows it, and --direct works without lockstepd.",
		Args: argsBetween(0, 1), ValidArgsFunction: a.completeOperations,
	}
	cmd.RunE = a.runE(func(ctx context.Context, args []string) (answer, error) {
		if a.direct {
			return a.directHistory(ctx, a.cluster, args)
		}
		c, err := a.client()
		if err != nil {
			return answer{}, err
		}
		if len(args) == 0 {
			list, err := a.operations(ctx, c, a.cluster)
			return answer{data: list, text: func(p *page) { listOperations(p, list) }}, err
		}
		cluster, err := a.clusterName(ctx, c, a.cluster)
		if err != nil {
			return answer{}, err
		}
		rec, err := c.Operation(ctx, cluster, args[0])
		return answer{data: rec, text: func(p *page) { showOperation(p, rec) }}, err
	})
	return cmd
}

func (a *app) directHistory(ctx context.Context, cluster string, args []string) (answer, error) {
	d, err := a.openConfig()
	if err != nil {
		return answer{}, err
	}
	list, err := d.history(ctx, cluster)
	if err != nil || len(args) == 0 {
		return answer{data: list, text: func(p *page) { listOperations(p, list) }}, err
	}
	i := slices.IndexFunc(list, func(r operation.Record) bool { return r.ID == args[0] })
	if i < 0 {
		return answer{}, fmt.Errorf("the history has no operation %q; if it is still running, ask the primary monitor", args[0])
	}
	return answer{data: list[i], text: func(p *page) { showOperation(p, list[i]) }}, nil
}

// operations returns the history of a cluster, newest first.
func (a *app) operations(ctx context.Context, c *apiclient.Client, cluster string) ([]operation.Record, error) {
	cluster, err := a.clusterName(ctx, c, cluster)
	if err != nil {
		return nil, err
	}
	return c.Operations(ctx, cluster)
}

func listOperations(p *page, list []operation.Record) {
	if len(list) == 0 {
		p.line("The history has no operations.")
		return
	}
	var rows [][]string
	for _, r := range list {
		from, to := direction(r)
		rows = append(rows, []string{clean(r.ID), clean(string(r.Kind)), from, to, date(r.StartedAt), duration(r),
			automatic(r), p.operationOutcome(&r), outage(r)})
	}
	p.table([]string{"ID", "Kind", "From", "To", "Started", "Took", "Automatic", "Outcome", "Outage"}, rows)
}

// direction is what From and To show. A relocation records the new source as From, and the replica as To.
func direction(r operation.Record) (from, to string) {
	if r.Kind == operation.Relocate {
		return or(r.To, "-"), "below " + or(r.From, "-")
	}
	return or(r.From, "-"), or(r.To, "-")
}

func automatic(r operation.Record) string {
	return map[bool]string{true: "yes", false: "no"}[r.Automatic]
}

// duration is how long an operation took, "-" while it runs.
func duration(r operation.Record) string {
	switch {
	case r.EndedAt == nil:
		return "-"
	case r.Kind == kindOutage:
		return outage(r)
	}
	return span(r.EndedAt.Sub(r.StartedAt))
}

// outage is how long writes were stopped, "-" if the operation has not stopped them.
func outage(r operation.Record) string {
	switch {
	case r.WritesStoppedAt == nil && (r.Kind == operation.Failover || r.Kind == kindOutage):
		return "unknown"
	case r.WritesStoppedAt == nil:
		return "-"
	case r.WritesResumedAt != nil:
		return span(r.WritesResumedAt.Sub(*r.WritesStoppedAt))
	case r.EndedAt != nil:
		return "unknown"
	}
	return "ongoing"
}

// writes says when writes stopped and resumed.
func writes(r operation.Record) string {
	switch {
	case r.WritesStoppedAt == nil:
		return outage(r)
	case r.WritesResumedAt == nil:
		return "stopped " + date(*r.WritesStoppedAt) + ", not resumed by this operation"
	}
	return fmt.Sprintf("stopped %s, resumed %s, after %s", date(*r.WritesStoppedAt), date(*r.WritesResumedAt), outage(r))
}

func showOperation(p *page, r operation.Record) {
	turned, ended := "-", "-"
	if r.TurnedAt != nil {
		turned = fmt.Sprintf("%s, %s was the primary after %s", date(*r.TurnedAt), clean(r.To), span(r.TurnedAt.Sub(r.StartedAt)))
	}
	if r.EndedAt != nil {
		ended = fmt.Sprintf("%s, after %s", date(*r.EndedAt), duration(r))
	}
	from, to := direction(r)
	summary := [][]string{
		{"Operation", clean(r.ID)},
		{"Kind", clean(string(r.Kind))},
		{"From", from},
		{"To", to},
		{"Automatic", automatic(r)},
		{"Requester", or(r.RequestedBy, "-")},
		{"Monitor", or(r.Monitor, "-")},
		{"Reason", or(r.Reason, "-")},
		{"Started", date(r.StartedAt)},
		{"Turned", turned},
		{"Ended", ended},
		{"Writes", writes(r)},
		{"Outcome", p.operationOutcome(&r)},
		{"Detail", or(r.Detail, "-")},
	}
	if r.Kind == operation.Failover {
		_, loss := r.DataLoss()
		summary = append(summary, []string{"Data loss", clean(loss)})
	}
	p.table(nil, summary)
	for _, o := range r.Overrides {
		p.line("Overridden: %s", clean(o))
	}
	for _, w := range r.Warnings {
		p.line("%s: %s", p.paint(yellow, "Warning"), clean(w))
	}
	if len(r.Steps) == 0 {
		return
	}
	p.line("")
	var rows [][]string
	for _, s := range r.Steps {
		if s.Name != evidence.LossStep { // the summary has it
			rows = append(rows, stepCells(p, s))
		}
	}
	p.table([]string{"Time", "Server", "Step", "Took", "Outcome", "Detail"}, rows)
}
