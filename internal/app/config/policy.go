package config

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/lockstep-ha/lockstep/monitor/operation"
)

// Operations is the policy of a cluster's monitor. It does not print, because it holds passwords and commands.
type Operations operation.Policy

// NoStateSchema is the StateSchema of state_schema = "".
const NoStateSchema = "-"

// WritableAfterRestart is the value of enforce_writable that leaves an operator's read_only alone.
const WritableAfterRestart = "after_restart"

// Schema returns the database of the state table, or "" if there is none.
func (o Operations) Schema() string {
	if o.StateSchema == NoStateSchema {
		return ""
	}
	return o.StateSchema
}

// Format prints the mask whatever the verb.
func (Operations) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, mask) }

// MarshalText writes the mask.
func (Operations) MarshalText() ([]byte, error) { return []byte(mask), nil }

// store puts the value of a key into a field.
type store func(r *reader, v *values, name string)

func toText[T ~string](field *T) store {
	return func(_ *reader, v *values, name string) { *field = T(v.str(name)) }
}

func toFlag(field *bool) store {
	return func(_ *reader, v *values, name string) { *field = v.flag(name) }
}

// toFlagOrChoice is toFlag for a key whose choices all mean a kind of true.
func toFlagOrChoice(field *bool) store {
	return func(_ *reader, v *values, name string) { *field = v.flag(name) || v.str(name) != "" }
}

func toNegated(field *bool) store {
	return func(_ *reader, v *values, name string) { *field = !v.flag(name) }
}

func toNumber(field *int) store {
	return func(_ *reader, v *values, name string) { *field = v.num(name) }
}

func toDuration(field *time.Duration) store {
	return func(_ *reader, v *values, name string) { *field = v.dur(name) }
}

// toLimit stores 0s, which means none, as a negative value: in a policy zero selects the default.
func toLimit(field *time.Duration) store {
	return func(_ *reader, v *values, name string) { *field = cmp.Or(v.dur(name), -1) }
}

func toSchema(field *string) store {
	return func(_ *reader, v *values, name string) { *field = cmp.Or(v.str(name), NoStateSchema) }
}

func toList(field *[]string) store {
	return func(_ *reader, v *values, name string) { *field = append([]string(nil), v.strs(name)...) }
}

func toPath(field *string) store {
	return func(r *reader, v *values, name string) { *field = r.resolve(v.str(name)) }
}

// toPassword also reads the key's _file and _env variants.
func toPassword(field *string) store {
	return func(r *reader, v *values, name string) { *field = r.password(v, name, false).Reveal() }
}

func toStatements(field *[]string) store {
	return func(r *reader, v *values, name string) { *field = r.statements(v, name) }
}

func toCommand(field *[]string) store {
	return func(r *reader, v *values, name string) {
		for _, word := range r.command(v, name) {
			*field = append(*field, word.Reveal())
		}
	}
}
