package datacopy

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// diskReserve is the space that a dump leaves free, because a database server may share the disk.
const diskReserve = 256 << 20

// TempDirs returns the usual places for a dump. /tmp comes last, because it is often kept in memory.
func TempDirs() []string { return []string{cmp.Or(os.Getenv("TMPDIR"), "/var/tmp"), os.TempDir()} }

// spool is the file with the dumped rows. It is unlinked at once, so that no data outlives the process.
type spool struct {
	file *os.File
	size int64
	// buffer has the chunk that was read last.
	buffer []byte
}

// chunk is a part of the spool: the VALUES list of one INSERT.
type chunk struct {
	offset, size int64
	checksum
	// odd is true if it has any of the table's oddRows.
	odd bool
}

func newSpool(dirs []string) (*spool, error) {
	var problems []error
	for _, dir := range dirs {
		file, err := os.CreateTemp(dir, "lockstep-rebuild.")
		if err == nil {
			_ = os.Remove(file.Name()) // Windows refuses this until close
			return &spool{file: file}, nil
		}
		problems = append(problems, err)
	}
	return nil, fmt.Errorf("cannot store the dump: set TMPDIR to a writable directory: %w", errors.Join(problems...))
}

func (s *spool) write(values []byte, sum checksum) (chunk, error) {
	c := chunk{offset: s.size, size: int64(len(values)), checksum: sum}
	_, err := s.file.Write(values)
	s.size += c.size
	if free, known := room(s.file); err == nil && known && free < 0 {
		err = errors.New("the disk is nearly full")
	}
	if err != nil {
		return c, fmt.Errorf("cannot store more than %d MiB of the dump in %s: %w; make room, or set TMPDIR to another directory",
			s.size>>20, s.dir(), err)
	}
	return c, nil
}

func (s *spool) dir() string { return filepath.Dir(s.file.Name()) }

// read returns the values of a chunk, which the next call overwrites.
func (s *spool) read(c chunk) ([]byte, error) {
	s.buffer = slices.Grow(s.buffer[:0], int(c.size))[:c.size]
	_, err := s.file.ReadAt(s.buffer, c.offset)
	return s.buffer, err
}

func (s *spool) close() {
	_ = s.file.Close()
	_ = os.Remove(s.file.Name())
}
