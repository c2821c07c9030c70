package testdb

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

const tempPrefix = "lockstep-testdb-"

// maxSocketPath is what a Unix socket's path may take on every system.
const maxSocketPath = 100

// workDir is the directory of one server. It holds a lock for as long as it is
// in use, by which a later run tells what may be removed.
type workDir struct {
	path  string
	socks string // where the socket is, if path is too long for it
	lock  *os.File
}

// tempRoot is where servers keep their data: in memory if there is room and TMPDIR is not set.
// On a busy disk, one fsync can take longer than the timeout of a test's monitor.
// Put no program there: Docker mounts /dev/shm with noexec.
var tempRoot = sync.OnceValue(func() string {
	const memory, room = "/dev/shm", 6 << 30
	sweep(os.TempDir(), time.Minute)
	sweep(memory, time.Minute)
	var fs syscall.Statfs_t
	if os.Getenv("TMPDIR") == "" && syscall.Statfs(memory, &fs) == nil && float64(fs.Bavail)*float64(fs.Bsize) >= room {
		return memory
	}
	return os.TempDir()
})

// newWorkDir makes a directory: path, which must be empty or missing, or a
// temporary one if it is "".
func newWorkDir(path, name string) (*workDir, error) {
	d := &workDir{path: path}
	if path == "" {
		var err error
		if d.path, err = os.MkdirTemp(tempRoot(), tempPrefix+fileName(name)+"-"); err != nil {
			return nil, err
		}
	} else {
		var err error
		if d.path, err = filepath.Abs(path); err != nil {
			return nil, err
		}
		if err := os.MkdirAll(d.path, 0o700); err != nil {
			return nil, err
		}
		entries, err := os.ReadDir(d.path)
		if err != nil {
			return nil, err
		}
		if len(entries) > 0 {
			return nil, fmt.Errorf("%s is not empty", d.path)
		}
	}
	var err error
	if d.lock, err = tryLock(filepath.Join(d.path, "lock")); err != nil {
		return nil, errors.Join(err, os.RemoveAll(d.path))
	}
	return d, nil
}

// fileName keeps of a name what is harmless in a file's name.
func fileName(name string) string {
	return strings.Map(func(r rune) rune {
		if r == '-' || r == '_' || '0' <= r && r <= '9' || 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' {
			return r
		}
		return '_'
	}, name)
}

// socketPath returns a path for the socket that is short enough.
func (d *workDir) socketPath() (string, error) {
	if sock := filepath.Join(d.path, "sock"); len(sock) <= maxSocketPath {
		return sock, nil
	}
	var err error
	// The temporary directory can be what is too long.
	if d.socks, err = os.MkdirTemp("/tmp", tempPrefix+"sock-"); err != nil {
		return "", err
	}
	return filepath.Join(d.socks, "sock"), nil
}

func (d *workDir) remove() error {
	errs := []error{os.RemoveAll(d.path)}
	if d.socks != "" {
		errs = append(errs, os.RemoveAll(d.socks))
	}
	return errors.Join(append(errs, d.lock.Close())...)
}

// tryLock locks a file, which it makes if there is none, or fails at once.
func tryLock(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("lock %s: %w", path, err), f.Close())
	}
	return f, nil
}

// sweep removes what killed runs have left in dir: directories that are older
// than age, which gives their owner time to lock them, and that nobody has
// locked. What cannot be removed stays for the next run.
func sweep(dir string, age time.Duration) {
	found, err := filepath.Glob(filepath.Join(dir, tempPrefix+"*"))
	if err != nil {
		return
	}
	for _, path := range found {
		info, err := os.Lstat(path)
		if err != nil || !info.IsDir() || time.Since(info.ModTime()) < age {
			continue
		}
		if _, err := os.Stat(filepath.Join(path, "lock")); errors.Is(err, fs.ErrNotExist) {
			_ = os.Remove(path) // only if it is empty
			continue
		}
		lock, err := tryLock(filepath.Join(path, "lock"))
		if err != nil {
			continue
		}
		_ = os.RemoveAll(path)
		_ = lock.Close()
	}
}
