package publish

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// closeStaleSessions closes the sessions that workers from before a reload still have with a former primary.
// Only the master's socket reaches those workers.
func (h *HAProxy) closeStaleSessions(ctx context.Context, want serverState) error {
	if h.MasterSocket == "" {
		return nil
	}
	text, err := haproxyCLI{socket: h.MasterSocket}.ask(ctx, "show proc")
	if err != nil {
		return fmt.Errorf("master socket: %w", err)
	}
	if !strings.Contains(text, "# workers") {
		return fmt.Errorf("%s is not HAProxy's master socket: give the one from its option -S", h.MasterSocket)
	}
	_, old, _ := strings.Cut(text, "# old workers")
	var problems []error
	for line := range strings.Lines(old) {
		if f := strings.Fields(line); len(f) > 1 && f[1] == "worker" {
			if err := h.closeInWorker(ctx, haproxyCLI{h.MasterSocket, "@!" + f[0] + " "}, want); err != nil {
				problems = append(problems, fmt.Errorf("old worker %s: %w", f[0], err))
			}
		}
	}
	return errors.Join(problems...)
}

// closeInWorker closes sessions one by one: a stopping worker refuses commands that name a server.
func (h *HAProxy) closeInWorker(ctx context.Context, worker haproxyCLI, want serverState) error {
	now, err := h.state(ctx, worker)
	if errors.Is(err, errNoServer) { // the worker has exited, or its configuration was different
		return nil
	}
	if err != nil || (!want.maint && now.ip == want.ip && now.port == want.port) {
		return err
	}
	sessions, err := worker.ask(ctx, "show sess")
	if err != nil {
		return err
	}
	backend, server, _ := strings.Cut(h.Server, "/")
	for line := range strings.Lines(sessions) {
		if f := strings.Fields(line); slices.Contains(f, "be="+backend) && slices.Contains(f, "srv="+server) {
			if _, err := worker.ask(ctx, "shutdown session "+strings.TrimSuffix(f[0], ":")); err != nil {
				return err
			}
		}
	}
	return nil
}
