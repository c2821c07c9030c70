// Package undo reverses the transactions of a salvage file on the server that committed them.
//
// It replays their row images backwards with the BINLOG statement. Unlike generated SQL, that converts no value,
// fires no trigger and leaves ON UPDATE columns alone. Only key values are ever written as SQL, to find the rows.
//
// The images stay in the file, and are read again batch by batch. Only those of a compressed binary log are held in memory.
//
// Without a usable unique key, a row is found by all its values, which may take a scan of the table. That is why many
// changes in such a table are refused.
//
// Only MySQL 9.6 and later log the rows that a foreign key deletes or changes. For the delete of a row that refers to
// itself with ON DELETE SET NULL, they log contradictory images, and the undo fails without changing anything.
package undo

import (
	"context"
	"os"
	"path/filepath"

	"github.com/lockstep-ha/lockstep/internal/wire"
)

// Limits of a reversal, which is applied as one transaction.
const (
	// MaxRows counts row changes.
	MaxRows = 100_000
	// MaxBytes applies to the file, and to its row images after decompression.
	MaxBytes = 64 << 20
	// maxScanned applies to each table without a key: its changes, times the rows that the server reads to find one.
	maxScanned = 50_000_000
)

// Reversal undoes the transactions of one file.
type Reversal struct {
	Transactions int
	// Rows counts row changes: a row that was changed twice counts twice.
	Rows int
	// Tables are the quoted names of the changed tables.
	Tables []string

	// path is the salvage file, from which the rows are read again whenever they are needed.
	path   string
	format format
	tables []tableReversal
}

// Prepare reads a salvage file and the definitions of its tables. It changes nothing and reads no rows.
// The error is a *Refusal if the transactions cannot be undone exactly.
func Prepare(ctx context.Context, server wire.Login, path string) (*Reversal, error) {
	file, err := os.Open(filepath.Clean(path))
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	saved, err := decode(file, info.Size())
	if err != nil {
		return nil, err
	}
	s, err := open(ctx, server)
	if err != nil {
		return nil, err
	}
	defer s.close()
	s.queueReplay(saved.format)
	definitions, err := s.catalog(saved.tables)
	if err != nil {
		return nil, err
	}
	reversal, err := reverse(saved, file, definitions)
	if err != nil {
		return nil, err // after a refusal, a new session sees the privileges that were granted since
	}
	s.conn.Keep()
	reversal.path = file.Name()
	return reversal, nil
}

func (r *Reversal) open() (*os.File, error) { return os.Open(filepath.Clean(r.path)) }
