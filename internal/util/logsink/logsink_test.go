package logsink

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"
)

// output keeps the lines that it is given, after calling before.
type output struct {
	before func(line string)
	lines  []string
}

func (o *output) Write(p []byte) (int, error) {
	if o.before != nil {
		o.before(string(p))
	}
	o.lines = append(o.lines, string(p))
	return len(p), nil
}

// eachKind runs a test in virtual time for each way to reach an output.
func eachKind(t *testing.T, test func(t *testing.T, out *output, log zerolog.Logger, flush func())) {
	t.Helper()
	guarded := func(l Log) (zerolog.Logger, func()) { return l.Logger, l.Flush }
	for name, open := range map[string]func(*output) (zerolog.Logger, func()){
		"writer":  func(o *output) (zerolog.Logger, func()) { w := NewWriter(o); return zerolog.New(w), w.Flush },
		"zerolog": func(o *output) (zerolog.Logger, func()) { return guarded(Guard(zerolog.New(o))) },
		"slog":    func(o *output) (zerolog.Logger, func()) { return guarded(Slog(slog.New(slog.NewJSONHandler(o, nil)))) },
		"hook": func(o *output) (zerolog.Logger, func()) {
			return guarded(Guard(zerolog.New(nil).Hook(zerolog.HookFunc(func(_ *zerolog.Event, _ zerolog.Level, message string) {
				_, _ = fmt.Fprintf(o, "%q", message)
			}))))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				out := &output{}
				log, flush := open(out)
				test(t, out, log, flush)
			})
		})
	}
}

func TestBlockedOutputDelaysOnceAndKeepsTheOrder(t *testing.T) {
	eachKind(t, func(t *testing.T, out *output, log zerolog.Logger, flush func()) {
		release := make(chan struct{})
		out.before = func(string) { <-release }
		began := time.Now()
		for i := range maxLines + 7 {
			log.Info().Msgf("line %d", i)
		}
		require.Equal(t, patience, time.Since(began))
		flush()
		log.Info().Msg("also lost, and without a wait")
		require.Equal(t, patience+stallLimit, time.Since(began))
		close(release)
		flush()
		require.Len(t, out.lines, maxLines+1)
		for i, line := range out.lines[:maxLines] {
			require.Contains(t, line, fmt.Sprintf(`"line %d"`, i))
		}
		require.Regexp(t, `"lines":8\b|^"log lines were dropped`, out.lines[maxLines])
		log.Info().Msg("callers wait again")
		require.Len(t, out.lines, maxLines+2)
	})
}

func TestSlowOutputDelaysLittleAndIsFlushed(t *testing.T) {
	eachKind(t, func(t *testing.T, out *output, log zerolog.Logger, flush func()) {
		out.before = func(string) { time.Sleep(patience - time.Millisecond) }
		began := time.Now()
		for range 30 {
			log.Info().Msg("line")
		}
		require.Equal(t, patience, time.Since(began))
		flush()
		require.Len(t, out.lines, 30)
	})
}

func TestFailingOutputLosesOnlyItsLine(t *testing.T) {
	eachKind(t, func(t *testing.T, out *output, log zerolog.Logger, flush func()) {
		out.before = func(line string) {
			if strings.Contains(line, "panic") {
				panic("output")
			} else if strings.Contains(line, "exit") {
				runtime.Goexit()
			}
		}
		for _, message := range []string{"panic", "exit", "kept"} {
			log.Info().Msg(message)
		}
		flush()
		require.Len(t, out.lines, 2)
		require.Contains(t, out.lines[0], "kept")
		require.Regexp(t, `"lines":2\b|^"log lines were dropped`, out.lines[1])
	})
}

func logSamples(log zerolog.Logger) {
	log = log.With().Str("cluster", "main").Logger()
	log.Debug().Msg("hidden")
	log.Warn().Str("text", "a\"\n<é").Int("n", -3).Uint64("big", 1<<63).Float64("f", 1.5).Bool("b", true).
		Strs("list", []string{"x", "y"}).Msg("say \"this\"")
	log.Error().Send()
	log.Log().Msg("no level")
}

func TestGuardWritesWhatTheLoggerWould(t *testing.T) {
	var direct, guarded output
	user := zerolog.New(&direct).Level(zerolog.InfoLevel).With().Str("service", "shop").Logger().
		Hook(zerolog.HookFunc(func(e *zerolog.Event, level zerolog.Level, message string) { e.Str("hook", level.String()+message) }))
	logSamples(user)
	log := Guard(user.Output(&guarded))
	logSamples(log.Logger)
	log.Flush()
	require.Len(t, direct.lines, 3)
	require.Equal(t, direct.lines, guarded.lines)
}

func TestGuardSaysHowLateALineIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		out := &output{before: func(string) { time.Sleep(3 * time.Second) }}
		log := Guard(zerolog.New(out))
		log.Logger.Info().Send()
		log.Logger.Info().Send()
		time.Sleep(time.Minute)
		log.Flush()
		require.Equal(t, []string{`{"level":"info"}` + "\n", `{"level":"info","log_delay_ms":2900}` + "\n"}, out.lines)
	})
}

func TestDirectAndDisabledLoggersHaveNoQueue(t *testing.T) {
	require.Nil(t, Guard(Direct(zerolog.New(nil)).With().Str("a", "b").Logger().Level(zerolog.ErrorLevel)).queue)
	require.Nil(t, Guard(zerolog.Nop()).queue)
	require.Nil(t, Slog(nil).queue)
}

type recorder struct {
	slog.Handler
	records []slog.Record
}

func (*recorder) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

func (r *recorder) Handle(_ context.Context, record slog.Record) error {
	r.records = append(r.records, record)
	return nil
}

func TestSlogGetsLevelsAndTypedAttributes(t *testing.T) {
	var r recorder
	log := Slog(slog.New(&r))
	logSamples(log.Logger)
	log.Flush()
	require.Len(t, r.records, 3)
	for i, level := range []slog.Level{slog.LevelWarn, slog.LevelError, slog.LevelInfo} {
		require.Equal(t, level, r.records[i].Level)
	}
	require.Equal(t, `say "this"`, r.records[0].Message)
	attrs := map[string]any{}
	for a := range r.records[0].Attrs {
		attrs[a.Key] = a.Value.Any()
	}
	require.Equal(t, map[string]any{"cluster": "main", "text": "a\"\n<é", "n": int64(-3), "big": uint64(1 << 63), "f": 1.5, "b": true,
		"list": []string{"x", "y"}}, attrs)
}
