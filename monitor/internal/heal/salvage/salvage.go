// Package salvage saves the transactions that a server has and the primary lacks, as a binary log file.
// Its Reader also finds the transactions that follow restarts.
package salvage

import (
	"bufio"
	"context"
	"errors"
	"math"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-ha/lockstep/internal/wire"
	"github.com/lockstep-ha/lockstep/topology"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// Order says what to save, and where.
type Order struct {
	// Logins are ways to reach the server, tried in turn. Their Flavor must be set.
	Logins   []wire.Login
	ServerID uint64
	// Own and Primary are the histories of the two servers.
	Own, Primary gtid.State
	// Committing are the transactions that a MySQL server may have logged and that Own does not have yet.
	Committing gtid.Set
	// Replicated, if known, is shortly before the first transaction to save. A wrong value only costs time.
	Replicated topology.LogPosition
	// Committed, if known, is where the stuck commits begin on a MariaDB server that has run since it was the primary.
	Committed topology.LogPosition
	// Bookmark, unless nil, is shared by the saves of one server.
	Bookmark *Bookmark
	// Dir is created if necessary. The file's name begins with Prefix.
	Dir, Prefix string
}

// Result describes what was saved.
type Result struct {
	// File is "" if there are no Transactions.
	File         string
	Transactions int
	// Foreign is true if one of them originated on another server.
	Foreign bool
	// WrittenSinceStart is true if a transaction originated on the server after it was last started.
	WrittenSinceStart bool
	// Restarted is true if the server was started after it had logged one of them.
	Restarted bool
	// ShutDown is true if the run of the server that logged the first of them has ended with a clean shutdown.
	ShutDown bool
	// WrittenAfterRestart is true if one of them was logged after such a start.
	WrittenAfterRestart bool
	// Interleaved is true if one of them is followed by a transaction that the primary has.
	Interleaved bool
	// Offset lies within the first of them, in its binary log; zero if unknown. Rotated is true if there is a newer log.
	Offset  uint32
	Rotated bool
}

// Covers reports whether a history has every transaction of another, for both flavors.
func Covers(history, other gtid.State) bool {
	return len(gtid.Errant(other, history)) == 0 && history.Set().Contains(other.Set())
}

// hints are the places at which the transactions may begin, the latest first.
func (o Order) hints() (hints []topology.LogPosition) {
	if o.Committed.File != "" && !Covers(o.Primary, o.Own) { // only a known transaction shows that none was skipped
		hints = append(hints, o.Committed)
	}
	if o.Replicated.File != "" {
		hints = append(hints, o.Replicated)
	}
	return slices.Compact(hints)
}

// leastDumps is what a search needs: the header of a file, that of the next, and the transactions.
const leastDumps = 3

// Save succeeds only if the file is complete and on disk.
func Save(ctx context.Context, o Order) (Result, error) {
	if p, login := o.bookmarked(); p != nil {
		if result, err := saveFrom(ctx, login, p.file, p.offset, newBookmarkFilter(o, p)); err == nil {
			return result, nil
		}
		o.Bookmark.last.Store(nil)
	}
	o.Logins[0].Warm(ctx, leastDumps, wire.DumpSetup)
	login, first, err := locate(ctx, o)
	if err != nil {
		return Result{}, err
	}
	// A file can have a gigabyte, and what is to be saved is nearly always at its end.
	for _, at := range o.hints() {
		if at.File != first || at.Offset <= wire.FileStart || at.Offset > math.MaxUint32 {
			continue
		}
		if result, err := saveFrom(ctx, login, first, uint32(at.Offset), newTailFilter(o)); err == nil {
			return result, nil
		}
	}
	return saveFrom(ctx, login, first, wire.FileStart, newFilter(o))
}

func saveFrom(ctx context.Context, login wire.Login, file string, offset uint32, f *filter) (Result, error) {
	d, err := wire.OpenDump(ctx, login, file, offset)
	if err != nil {
		return Result{}, err
	}
	defer d.Close()
	result, err := write(f, d.Next)
	if err == nil && f.found != nil && f.order.Bookmark != nil {
		f.found.user, f.found.file = login.User, file
		f.order.Bookmark.last.Store(f.found)
	}
	return result, err
}

func write(f *filter, next func() (event, error)) (_ Result, err error) {
	const partial = ".partial"
	o := f.order
	if o.Dir, err = filepath.Abs(o.Dir); err != nil { // the path is shown to operators
		return Result{}, err
	}
	if err := makeDir(o.Dir); err != nil {
		return Result{}, err
	}
	file, err := os.CreateTemp(o.Dir, url.QueryEscape(o.Prefix)+"-*.binlog"+partial) // mode 0600
	if err != nil {
		return Result{}, err
	}
	defer func() { _ = os.Remove(file.Name()) }() // fails after the rename
	out := bufio.NewWriterSize(file, 256<<10)
	result, err := f.extract(next, out)
	if err = errors.Join(err, out.Flush(), file.Sync(), file.Close()); err != nil || result.Transactions == 0 {
		return result, err
	}
	result.File = strings.TrimSuffix(file.Name(), partial)
	return result, errors.Join(os.Rename(file.Name(), result.File), syncDir(o.Dir))
}

// makeDir is os.MkdirAll that survives a power failure.
func makeDir(dir string) error {
	parent := filepath.Dir(dir)
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) || parent == dir {
		return err
	}
	if err := makeDir(parent); err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(dir, 0o700), syncDir(parent))
}

func syncDir(path string) error {
	dir, err := os.Open(filepath.Clean(path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
