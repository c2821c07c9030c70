package statetable

import (
	"cmp"
	"strconv"
	"strings"
)

// AsyncName is the name of the row with the operator's first choice, which is true for lockstepctl prepare --async. Each later choice
// gets a row with a number after that name, because a monitor that has not read a change yet would write the old value back.
const AsyncName = "asynchronous"

// Async is one of those choices, of which the last counts. The zero value stands for none.
type Async struct {
	Number uint64
	Chosen bool
}

// Or returns the later of a choice and that of a row. suffix is the rest of the row's name.
func (a Async) Or(suffix string, chosen bool) Async {
	if n, err := strconv.ParseUint(cmp.Or(strings.TrimSpace(suffix), "1"), 10, 64); err == nil && n >= a.Number {
		return Async{n, chosen}
	}
	return a
}

// Row returns the row that stores the choice.
func (a Async) Row(writer string) Row {
	row := Row{Name: AsyncName, Value: strconv.FormatBool(a.Chosen), Version: 1, Writer: writer}
	if a.Number > 1 {
		row.Name += " " + strconv.FormatUint(a.Number, 10)
	}
	return row
}
