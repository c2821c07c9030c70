package logsink

import (
	"bytes"
	"encoding/json"
	"io"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/rs/zerolog"
)

// entry is a line of zerolog, taken apart.
type entry struct {
	at      time.Time
	level   zerolog.Level
	message string
	fields  []field
}

type field struct {
	name  string
	value json.RawMessage
}

func parse(level zerolog.Level, text []byte) entry {
	e := entry{at: time.Now(), level: level, fields: fieldsOf(asJSON(text))}
	if level != zerolog.NoLevel {
		e.take(zerolog.LevelFieldName)
	}
	e.message = e.take(zerolog.MessageFieldName)
	return e
}

// take removes the first field of a name, and returns its text.
func (e *entry) take(name string) (text string) {
	if i := slices.IndexFunc(e.fields, func(f field) bool { return f.name == name }); i >= 0 {
		_ = json.Unmarshal(e.fields[i].value, &text) // zerolog has written a string
		e.fields = slices.Delete(e.fields, i, i+1)
	}
	return text
}

// asJSON converts the CBOR that zerolog writes under the build tag binary_log. Only ConsoleWriter can read that.
func asJSON(text []byte) []byte {
	if bytes.HasPrefix(text, []byte("{")) {
		return text
	}
	_, _ = zerolog.ConsoleWriter{Out: io.Discard, FormatPrepare: func(fields map[string]any) (err error) {
		text, err = json.Marshal(fields)
		return err
	}}.Write(text) // fieldsOf finds nothing in an unreadable line
	return text
}

// fieldsOf returns copies of the members of a JSON object, in their order.
func fieldsOf(object []byte) (fields []field) {
	d := json.NewDecoder(bytes.NewReader(object))
	if _, err := d.Token(); err != nil {
		return nil
	}
	for d.More() {
		token, err := d.Token()
		name, ok := token.(string)
		f := field{name: name}
		if err != nil || !ok || d.Decode(&f.value) != nil {
			break
		}
		fields = append(fields, f)
	}
	return fields
}

// attr gives the field the Go type of its value.
func (f field) attr() slog.Attr {
	if n, err := strconv.ParseInt(string(f.value), 10, 64); err == nil {
		return slog.Int64(f.name, n)
	}
	if n, err := strconv.ParseUint(string(f.value), 10, 64); err == nil {
		return slog.Uint64(f.name, n)
	}
	var list []string
	if json.Unmarshal(f.value, &list) == nil && list != nil {
		return slog.Any(f.name, list)
	}
	var value any
	_ = json.Unmarshal(f.value, &value) // fieldsOf has checked the syntax
	return slog.Any(f.name, value)
}
