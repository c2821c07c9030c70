package sqlrows

// Cursor is the part of *sql.Rows that Read needs.
type Cursor interface {
	Columns() ([]string, error)
	Next() bool
	Scan(dest ...any) error
	Err() error
}

// Read reads the current result set and leaves the cursor open. After an error, the table has the rows before it.
func Read(rows Cursor) (t Table, err error) {
	if t.Columns, err = rows.Columns(); err != nil {
		return t, err
	}
	for rows.Next() {
		cells, into := make([]*string, len(t.Columns)), make([]any, len(t.Columns))
		for i := range cells {
			into[i] = &cells[i]
		}
		if err := rows.Scan(into...); err != nil {
			return t, err
		}
		t.Rows = append(t.Rows, cells)
	}
	return t, rows.Err()
}
