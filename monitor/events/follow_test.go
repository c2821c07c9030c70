package events

import (
	"context"
	"net/http"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/monitor"
	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// shortLived is a monitor whose Run returns after a minute.
type shortLived struct{ stopped atomic.Bool }

func (s *shortLived) View() monitor.View {
	if s.stopped.Load() {
		return monitor.View{}
	}
	return calm()
}

func (s *shortLived) Watch(context.Context, func(monitor.View)) {
	time.Sleep(time.Minute)
	s.stopped.Store(true)
}

func (s *shortLived) Operations() []operation.Record { return nil }

func TestFollowEndsWithTheMonitor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		var names []string
		Follow(ctx, &shortLived{}, func(e Event) { names = append(names, e.Name) })
		require.NoError(t, ctx.Err())
		require.Equal(t, []string{MajorityGained, MonitorSettled, PrimaryFound, MajorityLost, PrimaryLost}, names)
	})
}

func TestLinksNothingBeyondTheMonitor(t *testing.T) {
	t.Parallel()
	linked := func(pkg string) []string {
		out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", pkg).Output()
		require.NoError(t, err)
		return strings.Fields(string(out))
	}
	const own = "github.com/lockstep-ha/lockstep/monitor/"
	require.Subset(t, append(linked(".."), own+"events", own+"internal/viewloop"), linked("."))
}

// This test binary links monitor and monitortest too.
func TestDefaultMuxStaysEmpty(t *testing.T) {
	require.Equal(t, http.NewServeMux(), http.DefaultServeMux)
}
