package main

import (
	"encoding/json"
	"io"
	"os"
	"time"

	"github.com/rs/zerolog"
	"golang.org/x/term"

	"github.com/lockstep-ha/lockstep/internal/app/config"
	"github.com/lockstep-ha/lockstep/internal/util/logsink"
	"github.com/lockstep-ha/lockstep/internal/util/redact"
)

func setLevel(f *config.File) {
	level, err := zerolog.ParseLevel(f.LogLevel)
	if err != nil {
		level = zerolog.InfoLevel
	}
	zerolog.SetGlobalLevel(level)
}

func newLogger(f *config.File, out *logsink.Writer) zerolog.Logger {
	setLevel(f)
	zerolog.TimeFieldFormat = time.RFC3339Nano
	file, ok := out.Output().(*os.File)
	return logsink.Direct(zerolog.New(formatted(out, f.LogFormat, ok && term.IsTerminal(int(file.Fd())))).With().Timestamp().Logger())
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
