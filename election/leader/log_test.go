package leader

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/lockstep-ha/lockstep/election"
)

func TestABlockedLogStopsNothing(t *testing.T) {
	for name, use := range map[string]func(*Config, io.Writer){
		"zerolog": func(c *Config, out io.Writer) { c.Logger = zerolog.New(out) },
		"slog":    func(c *Config, out io.Writer) { c.Slog = slog.New(slog.NewJSONHandler(out, nil)) },
	} {
		t.Run(name, func(t *testing.T) {
			virtual(t, func(t *testing.T, w *world) {
				unread, out := io.Pipe()
				defer func() {
					go func() { _, _ = io.Copy(io.Discard, unread) }()
					synctest.Wait()
					require.NoError(t, out.Close())
				}()
				w.configure = func(c *Config) { use(c, out) }
				cause := make(chan error, 1)
				a := w.start(election.MajorityOfAll, func(ctx context.Context) error {
					<-ctx.Done()
					cause <- context.Cause(ctx)
					return nil
				})
				time.Sleep(time.Minute)
				require.True(t, a.Status().Leading)
				w.locked(func() { a.cut = [3]bool{true, true, true} })
				time.Sleep(defaultInterval + minPause)
				require.Len(t, cause, 1)
				require.ErrorIs(t, <-cause, ErrLost)
				a.stop()
				require.NoError(t, <-a.result)

				line := make([]byte, 1000)
				n, err := unread.Read(line)
				require.NoError(t, err)
				require.Contains(t, string(line[:n]), `"election":"jobs","event":"leadership_gained"`)
			})
		})
	}
}
