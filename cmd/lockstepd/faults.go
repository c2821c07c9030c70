package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/base/report"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/events"
	"github.com/lockstep-ha/lockstep/monitor/publish"
)

// ownFaults are the failed hooks and the refused reload of the daemon. Each monitor announces them to the other daemons of its cluster.
type ownFaults struct {
	failures func(cluster string) []publish.HookFailure
	hooks    atomic.Pointer[[]publish.Hook]
	// refusal says why the last reload was refused; nil if it was not.
	refusal atomic.Pointer[string]
}

// loaded notes a configuration that is in effect.
func (o *ownFaults) loaded(hooks []publish.Hook) {
	o.hooks.Store(&hooks)
	o.refusal.Store(nil)
}

// refused notes a configuration that is not.
func (o *ownFaults) refused(err error) { o.refusal.Store(new(refusalCause(err))) }

// reportTo adds the faults to the views of a monitor.
func (o *ownFaults) reportTo(m *monitor.Monitor) {
	cluster, name := m.Cluster(), m.View().Monitor.Name
	m.Attach(func() monitor.Traffic { return o.traffic(cluster, name) })
}

func (o *ownFaults) traffic(cluster, daemon string) monitor.Traffic {
	failures := o.failures(cluster)
	t := monitor.Traffic{Unused: true, Unheard: unheard(*o.hooks.Load(), cluster, failures)}
	for _, f := range failures {
		text := fmt.Sprintf("the hook %s of the daemon %s has failed at the event %s (%s)", f.Hook, daemon, f.Event, hookCause(f.Err))
		if f.Repeats {
			text += "; the daemon tries again once a minute"
		}
		t.Faults = append(t.Faults, monitor.FaultView{Code: report.CodeHookFailed, Text: text, Remedy: report.HookRemedy})
	}
	if cause := o.refusal.Load(); cause != nil {
		t.Faults = append(t.Faults, monitor.FaultView{Code: report.CodeReloadFailed, Remedy: report.ReloadRemedy,
			Text: "the daemon " + daemon + " has refused a reload: " + *cause})
	}
	return t
}

// unheard reports whether there are hooks for a cluster's alarms, and all of them have failed.
func unheard(hooks []publish.Hook, cluster string, failures []publish.HookFailure) (all bool) {
	covers := func(list []string, name string) bool { return len(list) == 0 || slices.Contains(list, name) }
	for _, h := range hooks {
		if !covers(h.Events, events.Alarm) || !covers(h.Clusters, cluster) {
			continue
		}
		if all = slices.ContainsFunc(failures, func(f publish.HookFailure) bool { return f.Hook == h.Name }); !all {
			break
		}
	}
	return all
}

// hookCause leaves out the address of a webhook, because more people read a fault than the log.
func hookCause(err error) string {
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return "its host name cannot be resolved"
	}
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return "its certificate cannot be verified"
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return hookCause(op.Err)
	}
	return firstLine(err)
}

// refusalCause quotes nothing of a file.
func refusalCause(err error) string {
	problems, _ := errors.AsType[config.Problems](err)
	switch {
	case len(problems) == 0:
		return firstLine(err)
	case problems[0].Line == 0:
		return problems[0].File + " has an error"
	}
	return fmt.Sprintf("%s has an error in line %d", problems[0].File, problems[0].Line)
}

func firstLine(err error) string {
	line, _, _ := strings.Cut(redact.Text(err.Error()), "\n")
	return redact.Controls(line)
}
