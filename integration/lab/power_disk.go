package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/test/testdb"
)

// unsyncedLogs returns the base names of the logs that a server does not flush for every transaction.
func unsyncedLogs(ctx context.Context, s *testdb.Server) (bases []string, err error) {
	for _, query := range []string{
		"SELECT IF(@@sync_binlog = 1, '', @@log_bin_basename)",
		"SELECT IF(@@sync_relay_log = 1, '', @@relay_log_basename)",
	} {
		base, err := s.QueryString(ctx, query)
		if err != nil {
			return nil, err
		}
		if base != "" {
			bases = append(bases, base)
		}
	}
	return bases, nil
}

// logEnd is where a log ended when the kernel is taken to have written it to disk.
type logEnd struct {
	base, file string
	size       int64
}

// endOfLog finds the end of the newest file of a log. A log without files has none.
func endOfLog(base string) (logEnd, error) {
	files, err := filepath.Glob(base + ".[0-9]*[0-9]")
	if err != nil || len(files) == 0 {
		return logEnd{base: base}, err
	}
	info, err := os.Stat(slices.Max(files))
	if err != nil {
		return logEnd{}, fmt.Errorf("find the end of a log: %w", err)
	}
	return logEnd{base, slices.Max(files), info.Size()}, nil
}

// discardRest removes what the stopped server has appended since, and returns how many bytes that was.
// A log that has been rotated since is left alone, because a server flushes a file when it closes it.
func (e logEnd) discardRest() (int64, error) {
	now, err := endOfLog(e.base)
	if err != nil || now.file != e.file || now.size <= e.size {
		return 0, err
	}
	return now.size - e.size, os.Truncate(e.file, e.size)
}
