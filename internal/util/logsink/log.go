package logsink

import (
	"context"
	"log/slog"
	"time"

	"github.com/rs/zerolog"
)

// Log is a logger that neither blocks nor panics. The zero value logs nothing.
type Log struct {
	// Logger takes the lines.
	Logger zerolog.Logger
	queue  *queue
}

// Flush waits until all lines are written, unless the output is blocked. After that the Log has no goroutine until
// the next line.
func (l Log) Flush() {
	if l.queue != nil {
		l.queue.Flush()
	}
}

type directKey struct{}

// Direct marks a logger that Guard leaves as it is, because it cannot block: the daemon's logger, which has a Writer,
// and the simulation's, which must not depend on real time.
func Direct(l zerolog.Logger) zerolog.Logger {
	return l.With().Ctx(context.WithValue(context.Background(), directKey{}, true)).Logger()
}

func isDirect(l zerolog.Logger) bool {
	l = l.Sample(nil) // the question must not use up a sample
	return l.Log().GetCtx().Value(directKey{}) != nil
}

// Guard returns a Log that repeats each line on the user's logger. zerolog does not give a logger's writer away, and
// hooks can block too, so the sampler, the hooks and the writer all run on the queue's goroutine.
func Guard(user zerolog.Logger) Log {
	if user.GetLevel() == zerolog.Disabled || isDirect(user) {
		return Log{Logger: user}
	}
	return newLog(user.GetLevel(), func(e entry) {
		event := user.WithLevel(e.level)
		for _, f := range e.fields {
			event.RawJSON(f.name, f.value)
		}
		if delay := time.Since(e.at); delay >= time.Second { // the user's timestamp is that of now
			event.Int64("log_delay_ms", delay.Milliseconds())
		}
		event.Msg(e.message)
	})
}

// Slog returns a Log that writes to the user's logger, or nowhere if that is nil.
func Slog(user *slog.Logger) Log {
	if user == nil {
		return Log{Logger: zerolog.Nop()}
	}
	return newLog(zerolog.TraceLevel, func(e entry) {
		ctx, level := context.Background(), slogLevel(e.level)
		if !user.Enabled(ctx, level) {
			return
		}
		record := slog.NewRecord(e.at, level, e.message, 0)
		for _, f := range e.fields {
			record.AddAttrs(f.attr())
		}
		_ = user.Handler().Handle(ctx, record) // slog.Logger ignores the error too
	})
}

func slogLevel(level zerolog.Level) slog.Level {
	switch {
	case level <= zerolog.DebugLevel:
		return slog.LevelDebug
	case level == zerolog.InfoLevel, level == zerolog.NoLevel:
		return slog.LevelInfo
	case level == zerolog.WarnLevel:
		return slog.LevelWarn
	}
	return slog.LevelError
}

func newLog(level zerolog.Level, emit func(entry)) Log {
	q := &queue{reportLost: func(lines int) { logLost(zerolog.New(relay{emit, func(write func()) { write() }}), lines) }}
	return Log{Logger: zerolog.New(relay{emit, q.add}).Level(level), queue: q}
}

// relay turns zerolog's lines into entries, and has run emit them.
type relay struct {
	emit func(entry)
	run  func(write func())
}

// Write implements io.Writer.
func (r relay) Write(text []byte) (int, error) { return r.WriteLevel(zerolog.NoLevel, text) }

// WriteLevel implements zerolog.LevelWriter.
func (r relay) WriteLevel(level zerolog.Level, text []byte) (int, error) {
	e := parse(level, text)
	r.run(func() { r.emit(e) })
	return len(text), nil
}
