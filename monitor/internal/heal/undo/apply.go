package undo

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/lockstep-ha/lockstep/internal/util/sqlcode"
	"github.com/lockstep-ha/lockstep/internal/wire"
)

// Apply undoes the transactions on a read-only server, in one unlogged transaction that also runs the given statements.
// After a *Mismatch nothing has changed. After another error, either everything has or nothing.
// A table without a key does not show that it was undone before, so one of the statements must fail the second time.
func (r *Reversal) Apply(ctx context.Context, server wire.Login, also ...string) error {
	s, err := open(ctx, server)
	if err != nil {
		return err
	}
	defer s.close()
	s.queueReplay(r.format)
	if readOnly, err := s.value("@@global.read_only"); err != nil {
		return err
	} else if readOnly == "0" || readOnly == "OFF" {
		return errors.New("the server is not read-only")
	}
	allow, restore := s.allowWrites()
	// Without a binary log entry, only the flush makes the commit durable under every innodb_flush_log_at_trx_commit.
	commit := slices.Concat(also, []string{"COMMIT", "FLUSH NO_WRITE_TO_BINLOG ENGINE LOGS", idleTimeout}, restore)
	if err := r.apply(s, allow, commit); err != nil {
		return errors.Join(err, s.exec(append([]string{"ROLLBACK"}, restore...)...))
	}
	s.conn.Keep()
	return nil
}

func (r *Reversal) apply(s *session, allow, commit []string) error {
	// The timeout rolls back for a monitor that freezes, so that it cannot commit long after another has taken over.
	if err := s.exec(append(allow, "SET wait_timeout=10", "BEGIN")...); err != nil {
		return err
	}
	for _, t := range r.tables {
		for _, b := range t.batches {
			if err := s.undo(r.format, t, b); err != nil {
				return err
			}
		}
	}
	return s.exec(commit...)
}

// allowWrites returns the statements that let this account write to a read-only server, and those that end that.
func (s *session) allowWrites() (allow, restore []string) {
	if s.mariaDB {
		return nil, nil
	}
	// Writers of the state table take the same lock before they turn super_read_only off.
	return []string{"DO GET_LOCK('lockstep_unlogged',2)", "SET @lockstep_super=@@global.super_read_only", "SET GLOBAL super_read_only=0"},
		[]string{"SET GLOBAL super_read_only=(@lockstep_super AND @@global.read_only)", "DO RELEASE_LOCK('lockstep_unlogged')"}
}

// undo reverses a batch. The server finds rows by a unique key alone, so it would not notice other differences.
// To check a row, undo overwrites it with its after image, which must leave it as it was.
// Without such a key the server takes any one of the rows that equal the image, and the counts show that it did.
func (s *session) undo(f format, t tableReversal, b batch) error {
	var keys, undoneKeys []key
	var now, then []int // how many of the rows with each key are the change's own, before and after the reversal
	var overwrite, reversed []change
	for _, c := range b {
		for _, k := range c.keys() {
			keys, now, then = append(keys, k), append(now, count(k == c.afterKey)), append(then, count(k == c.beforeKey))
			if k == c.beforeKey {
				k = withGenerated(k, t.definition, t.saved.layout, c.before)
			}
			undoneKeys = append(undoneKeys, k)
		}
		if c.after != nil {
			overwrite = append(overwrite, change{before: c.after, after: c.after})
		}
		reversed = append(reversed, change{before: c.after, after: c.before})
	}
	mismatch := func(detail string) error { return &Mismatch{t.saved.name.String(), detail} }
	replay := func(changes []change, keys []key) ([]digest, error) {
		err := s.exec(f.statement(t.saved, changes))
		switch {
		case wire.HasCode(err, sqlcode.DupEntry, sqlcode.KeyNotFound):
			return nil, mismatch("conflicts with one that the binary log does not account for")
		case err != nil:
			return nil, fmt.Errorf("replaying rows of %s: %w", t.saved.name, err)
		}
		return s.read(t.definition, keys, locked)
	}

	found, err := s.read(t.definition, keys, locked)
	if err != nil {
		return err
	}
	for i, d := range found {
		if others := d.rows - now[i]; others < 0 || others > 0 && t.definition.unique() {
			return mismatch("was inserted or deleted outside the saved transactions")
		}
	}
	if len(overwrite) > 0 {
		logged, err := replay(overwrite, keys)
		if err != nil {
			return err
		}
		if !slices.Equal(found, logged) {
			return mismatch("differs from its image in the binary log")
		}
	}
	undone, err := replay(reversed, undoneKeys)
	if err != nil {
		return err
	}
	for i, d := range undone {
		if d.rows != found[i].rows-now[i]+then[i] {
			return mismatch("cannot be restored exactly")
		}
	}
	return nil
}

func count(exists bool) int {
	if exists {
		return 1
	}
	return 0
}
