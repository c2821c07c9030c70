package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/util/sqlquote"
	"github.com/lockstep-ha/lockstep/internal/wire"
	"github.com/lockstep-ha/lockstep/topology/gtid"
)

// unlockedPasses is how often a row is compared without a lock.
const unlockedPasses = 3

// maxLocked is the number of rows up to which a table without a key may be locked on the primary.
const maxLocked = 50_000

// Compare checks every touched row against the primary, from which the server must be replicating. It waits for the
// server to catch up until ctx ends. A *Mismatch is final; any other error leaves the question open.
// A table that both servers have since dropped, renamed or given another key is skipped:
// its rows have had only the checks of Apply.
//
// A row matches if the primary has the same content before and after the server was read. A difference proves nothing,
// because the row may have changed and changed back. Such a row is compared again under a shared lock on the primary.
func (r *Touched) Compare(ctx context.Context, server, primary wire.Login) (err error) {
	var p pair
	if p.server, err = open(ctx, server); err != nil {
		return err
	}
	defer p.server.close()
	if p.primary, err = open(ctx, primary); err != nil {
		return err
	}
	defer p.primary.close()
	for _, t := range r.tables {
		if err := p.compare(t.definition, t.finder, t.keys); err != nil {
			return errors.Join(err, ctx.Err())
		}
	}
	return nil
}

type pair struct {
	server, primary *session
}

func (p pair) compare(old *table, f *finder, keys []key) error {
	t, err := p.primary.describe(old.name) // it may have been altered since the failover
	if err != nil {
		return err
	}
	if !sameKey(t, old) { // the keys might find nothing on either server, or be invalid SQL
		return p.confirmChanged(t)
	}
	for range unlockedPasses {
		if keys, err = p.unconfirmed(t, f, keys); err != nil {
			return err
		}
	}
	if t.size > maxLocked {
		return p.compareUnlocked(t, f, keys)
	}
	for len(keys) > 0 {
		// Lock only while the server is keeping up, so that writers do not wait in vain.
		if prompt, err := p.catchUp(); err != nil {
			return err
		} else if !prompt {
			continue
		}
		same, err := p.compareLocked(t, f, keys[0])
		if err != nil {
			return err
		}
		if same {
			keys = keys[1:]
		}
	}
	return nil
}

// compareUnlocked is for a large table without a key, all of whose rows a locking read would lock.
// Rows that never match are a mismatch, although they may only have kept changing.
func (p pair) compareUnlocked(t *table, f *finder, keys []key) (err error) {
	for range 3 * unlockedPasses {
		if keys, err = p.unconfirmed(t, f, keys); err != nil || len(keys) == 0 {
			return err
		}
	}
	return &Mismatch{t.name.String(), "differs from the primary's, or keeps changing in a table that is too large to lock without a primary key"}
}

// sameKey reports whether the keys of one table find the same rows in the other. An integer column may have been widened.
func sameKey(a, b *table) bool {
	return slices.EqualFunc(a.keyColumns(), b.keyColumns(), func(a, b column) bool {
		return a == b || a.name == b.name && a.integer() && b.integer()
	})
}

// confirmChanged checks that the server, too, loses a table or a key that the primary no longer has.
func (p pair) confirmChanged(onPrimary *table) error {
	if _, err := p.catchUp(); err != nil {
		return err
	}
	switch own, err := p.server.describe(onPrimary.name); {
	case err != nil:
		return err
	case len(onPrimary.columns) == 0 && len(own.columns) > 0:
		return fmt.Errorf("%s cannot be compared: the primary does not have it", own.name)
	case !sameKey(own, onPrimary):
		return fmt.Errorf("%s cannot be compared: on the primary it has another key", own.name)
	}
	return nil
}

// unconfirmed returns the keys that a comparison without locks does not show to match.
func (p pair) unconfirmed(t *table, f *finder, keys []key) (rest []key, err error) {
	if len(keys) == 0 {
		return nil, nil
	}
	before, err := p.primary.readAll(t, f, keys)
	if err != nil {
		return nil, err
	}
	if _, err := p.catchUp(); err != nil {
		return nil, err
	}
	for chunk := range f.chunks(keys) {
		own, err := p.server.read(t, f, chunk, unlocked)
		if err != nil {
			return nil, err
		}
		after, err := p.primary.read(t, f, chunk, unlocked)
		if err != nil {
			return nil, err
		}
		for i, k := range chunk {
			if own[i] != before[i] || own[i] != after[i] {
				rest = append(rest, k)
			}
		}
		before = before[len(chunk):]
	}
	return rest, nil
}

func (s *session) readAll(t *table, f *finder, keys []key) ([]digest, error) {
	all := make([]digest, 0, len(keys))
	for chunk := range f.chunks(keys) {
		digests, err := s.read(t, f, chunk, unlocked)
		if err != nil {
			return nil, err
		}
		all = append(all, digests...)
	}
	return all, nil
}

// compareLocked keeps one row from changing on the primary while the server catches up.
// It returns false and no error if it got no lock or the server was too slow.
func (p pair) compareLocked(t *table, f *finder, k key) (same bool, err error) {
	// The timeout frees the row if the monitor freezes or is cut off.
	if err := p.primary.exec("SET wait_timeout=3", "BEGIN"); err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, p.primary.exec("ROLLBACK", idleTimeout)) }()
	want, err := p.primary.read(t, f, []key{k}, locked)
	if wire.HasCode(err, sqlcode.LockWaitTimeout, sqlcode.LockDeadlock) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	position, err := p.primary.position()
	if err != nil {
		return false, err
	}
	if reached, err := p.server.waitFor(position); !reached {
		return false, err
	}
	own, err := p.server.read(t, f, []key{k}, unlocked)
	if err != nil {
		return false, err
	}
	if _, err := p.primary.value("1"); err != nil { // the lock lasted only if the session did
		return false, err
	}
	if own[0] != want[0] {
		return false, &Mismatch{t.name.String(), "differs from the primary's"}
	}
	return true, nil
}

// catchUp waits until the server has what the primary has now. It reports whether one waitFor was enough.
func (p pair) catchUp() (prompt bool, err error) {
	position, err := p.primary.position()
	if err != nil {
		return false, err
	}
	for prompt = true; ; prompt = false {
		if reached, err := p.server.waitFor(position); reached || err != nil {
			return prompt, err
		}
	}
}

// position covers every transaction whose changes are visible.
func (s *session) position() (string, error) {
	if s.mariaDB {
		return s.value("@@global.gtid_binlog_pos")
	}
	// MySQL moves a GTID from gtid_owned to gtid_executed only after InnoDB has committed.
	var owned string
	s.queueRows("SELECT @@global.gtid_owned", func(r []string) { owned = r[0] })
	executed, err := s.value("@@global.gtid_executed")
	if err != nil {
		return "", err
	}
	committing, err := gtid.ParseOwned(owned)
	return executed + "," + committing.String(), err
}

// waitFor waits up to half a second until a replica has applied a position.
func (s *session) waitFor(position string) (reached bool, err error) {
	function := "WAIT_FOR_EXECUTED_GTID_SET"
	if s.mariaDB {
		function = "MASTER_GTID_WAIT"
	}
	result, err := s.value(function + "(" + sqlquote.Backslashed(position) + ",0.5)")
	return result == "0", err
}
