package logsink

import (
	"bytes"
	"io"

	"github.com/rs/zerolog"
)

// Writer passes each Write on to an output that may block.
type Writer struct {
	queue
	out io.Writer
}

// NewWriter returns a Writer for out.
func NewWriter(out io.Writer) *Writer {
	report := func(lines int) { logLost(zerolog.New(out).With().Timestamp().Logger(), lines) }
	return &Writer{queue: queue{reportLost: report}, out: out}
}

// Output returns the writer that NewWriter was given.
func (w *Writer) Output() io.Writer { return w.out }

// Write implements io.Writer. It never fails.
func (w *Writer) Write(text []byte) (int, error) {
	text = bytes.Clone(text)
	w.add(func() { _, _ = w.out.Write(text) }) // there is nobody to tell that nobody reads the log
	return len(text), nil
}
