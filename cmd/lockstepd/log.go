package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/term"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

const (
	// logPatience is how long a line may take to be written before those that log wait no
	// more.
	logPatience = 100 * time.Millisecond
	// maxLogLines is how many lines wait then before others are lost.
	maxLogLines = 4096
)

// logWriter writes lines in order, and waits for that only while they are taken: a
// monitor that waited for its log would lose its locks.
type logWriter struct {
	out   io.Writer
	lines chan logLine
	late  atomic.Bool
	lost  atomic.Int64
}

type logLine struct {
	text    []byte
	written chan struct{}
}

func newLogWriter(out io.Writer) *logWriter {
	w := &logWriter{out: out, lines: make(chan logLine, maxLogLines)}
	go w.run()
	return w
}

// Write implements io.Writer. It never fails.
func (w *logWriter) Write(text []byte) (int, error) {
	l := logLine{bytes.Clone(text), make(chan struct{})}
	select {
	case w.lines <- l:
	default:
		w.lost.Add(1)
		return len(text), nil
	}
	if w.late.Load() {
		return len(text), nil
	}
	select {
	case <-l.written:
	case <-time.After(logPatience):
		w.late.Store(true)
	}
	return len(text), nil
}

func (w *logWriter) run() {
	for l := range w.lines {
		_, _ = w.out.Write(l.text) // there is nobody to tell that nobody reads it
		close(l.written)
		if len(w.lines) > 0 {
			continue
		}
		w.late.Store(false)
		if n := w.lost.Swap(0); n > 0 {
			log := zerolog.New(w.out).With().Timestamp().Logger()
			log.Error().Str("event", "log_lost").Int64("lines", n).Msg("log lines were dropped because the log output was blocked")
		}
	}
}

// flush waits until all is written, or for a second.
func (w *logWriter) flush() {
	l := logLine{written: make(chan struct{})}
	select {
	case w.lines <- l:
	default:
		return // nobody has taken anything for long
	}
	select {
	case <-l.written:
	case <-time.After(time.Second):
	}
}

func setLevel(f *config.File) {
	level, err := zerolog.ParseLevel(f.LogLevel)
	if err != nil {
		level = zerolog.InfoLevel
	}
	zerolog.SetGlobalLevel(level)
}

func newLogger(f *config.File, out *logWriter) zerolog.Logger {
	setLevel(f)
	zerolog.TimeFieldFormat = time.RFC3339Nano
	file, ok := out.out.(*os.File)
	return zerolog.New(formatted(out, f.LogFormat, ok && term.IsTerminal(int(file.Fd())))).With().Timestamp().Logger()
}

// formatted returns a writer that takes JSON lines, and writes them in a log_format.
func formatted(out io.Writer, format string, terminal bool) io.Writer {
	console := zerolog.ConsoleWriter{Out: out, TimeFormat: time.RFC3339, NoColor: true, FormatPrepare: cleanEvent}
	switch {
	case terminal && (format == "console" || format == "auto"):
		_, noColor := os.LookupEnv("NO_COLOR")
		console.NoColor = noColor || os.Getenv("TERM") == "dumb"
		return concise{console}
	case format == "console":
		return console
	}
	return out
}

// concise leaves out the lines that repeat another line. They serve programs that filter by event, which read no terminal.
type concise struct{ out io.Writer }

func (c concise) Write(line []byte) (int, error) {
	var fields struct {
		Repeats string `json:"repeats"`
	}
	// At a higher level the other line may be missing, and debug shows everything.
	if zerolog.GlobalLevel() == zerolog.InfoLevel && json.Unmarshal(line, &fields) == nil && fields.Repeats != "" {
		return len(line), nil
	}
	return c.out.Write(line)
}

// cleanEvent keeps text from servers and commands from steering the terminal or adding lines.
func cleanEvent(event map[string]any) error {
	for name, value := range event {
		event[name] = cleanValue(value)
	}
	return nil
}

func cleanValue(value any) any {
	switch v := value.(type) {
	case string:
		return redact.Controls(v)
	case []any:
		for i := range v {
			v[i] = cleanValue(v[i])
		}
	case map[string]any:
		_ = cleanEvent(v)
	}
	return value
}
