package rolling

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-ha/lockstep/internal/util/textfile"
)

// shelfLife is how long finished servers count. Next month's run of the same command must not skip them.
const shelfLife = 24 * time.Hour

// maxProgress bounds the file, in bytes; docs/reference/configuration.md#limits lists it.
const maxProgress = 1 << 20

// progress is what a run keeps on the operator's host, so that it can continue.
type progress struct {
	// Command is a hash, because the arguments may hold a password.
	Command string    `json:"command"`
	SavedAt time.Time `json:"saved_at"`
	// Primary and WasReady describe the cluster before the first server.
	Primary  string   `json:"primary"`
	WasReady bool     `json:"was_ready"`
	Done     []string `json:"done"`
	// Current is the server that the run has taken out of service. Ran is set once the program has succeeded for
	// it, and WasDrained if it is to stay drained.
	Current    string `json:"current"`
	Ran        bool   `json:"ran"`
	WasDrained bool   `json:"was_drained"`
	// Started is when Current had started before the program ran. It is zero if that is not known.
	Started time.Time `json:"started,omitzero"`
}

func digest(words []string) string {
	return fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(words, "\x00"))))
}

// stale is why the finished servers have to be visited again, or "".
func (p *progress) stale(command string, now time.Time) string {
	switch {
	case p.Command != command:
		return "had another command"
	case now.Sub(p.SavedAt) > shelfLife:
		return "stopped more than a day ago"
	}
	return ""
}

// journal is the file with the progress of one cluster.
type journal struct{ path string }

// journalOf tells clusters of the same name apart by a server. It looks for each, because the list may have changed.
func journalOf(dir string, v view) journal {
	var paths []string
	for _, s := range v.Servers {
		paths = append(paths, filepath.Join(dir, fmt.Sprintf("rolling-%.60s-%.12s.json", url.QueryEscape(v.Cluster), digest([]string{s.Name, s.Address}))))
	}
	slices.Sort(paths)
	exists := func(path string) bool { _, err := os.Stat(path); return err == nil }
	return journal{paths[max(slices.IndexFunc(paths, exists), 0)]}
}

// lock keeps a second run on this host out until the file is closed.
func (j journal) lock() (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(j.path), 0o700); err != nil {
		return nil, unwritable(err)
	}
	f, err := os.OpenFile(strings.TrimSuffix(j.path, ".json")+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, unwritable(err)
	}
	if heldByAnother(f) {
		_ = f.Close()
		return nil, &RefusedError{"another lockstepctl rolling is running for this cluster"}
	}
	return f, nil
}

// runName names the runs that share a lock file, for the monitor and for other operators. The file keeps a random
// part, because the names of hosts need not be unique.
func runName(lock *os.File) (string, error) {
	id := make([]byte, 12)
	if _, err := lock.ReadAt(id, 0); err != nil {
		copy(id, rand.Text())
		if _, err := lock.WriteAt(id, 0); err != nil {
			return "", unwritable(err)
		}
	}
	host, _ := os.Hostname() // only a hint
	return fmt.Sprintf("user %d on %.255s, run %.12s", os.Getuid(), host, digest([]string{string(id)})), nil
}

// load returns nil if there is no unfinished run.
func (j journal) load() (*progress, error) {
	text, _, err := textfile.Read(j.path, maxProgress)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var p progress
	if err == nil {
		err = json.Unmarshal([]byte(text), &p)
	}
	if err == nil && (p.Command == "" || p.Primary == "") {
		err = errors.New("it is incomplete")
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the progress in %s: %w; delete the file to start over, and end any maintenance and drain that the last run left", j.path, err)
	}
	return &p, nil
}

func (j journal) save(p *progress) error {
	p.SavedAt = time.Now().UTC()
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(j.path+".new", os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return unwritable(err)
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), j.path)
	}
	if err != nil {
		return unwritable(err)
	}
	return nil
}

func unwritable(err error) error {
	return fmt.Errorf("cannot save the progress: %w; set XDG_STATE_HOME to a directory that you may write to", err)
}
