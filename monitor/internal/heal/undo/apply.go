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
	file, err := r.open()
	if err != nil {
		return err
	}
	defer file.Close()
	// The timeout rolls back for a monitor that freezes, so that it cannot commit long after another has taken over.
	if err := s.exec(append(allow, "SET wait_timeout=10", "BEGIN")...); err != nil {
		return err
	}
	for _, t := range r.tables {
		u := &undoer{tableReversal: t, session: s, format: r.format}
		if err := t.eachBatch(file, u.undo); err != nil {
			return err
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

// undoer reverses the batches of one table.
type undoer struct {
	tableReversal
	session *session
	format  format
	buffer  []byte
}

// expectation is what a change says about the rows with one of its keys.
type expectation struct {
	key key
	// own is the change's row before the reversal, if any.
	own image
	// restored is true if the change has a row after the reversal. undoneKey then finds it.
	restored  bool
	undoneKey key
}

func (u *undoer) expectations(b batch) []expectation {
	all := make([]expectation, 0, len(b))
	for _, c := range b {
		for k := range c.keys {
			e := expectation{key: k, restored: k == c.beforeKey, undoneKey: k}
			if k == c.afterKey {
				e.own = c.after
			}
			if e.restored && !u.finder.listed {
				e.undoneKey = withGenerated(k, u.definition, u.saved.layout, c.before)
			}
			all = append(all, e)
		}
	}
	return all
}

func each[From, To any](list []From, convert func(From) To) []To {
	converted := make([]To, len(list))
	for i, element := range list {
		converted[i] = convert(element)
	}
	return converted
}

// undo reverses a batch. The server finds rows by a unique key alone, so it would not notice other differences.
// Without such a key the server takes any one of the rows that equal the image, and the counts show that it did.
func (u *undoer) undo(b batch) error {
	expected := u.expectations(b)
	found, err := u.check(expected)
	if err != nil {
		return err
	}
	if err := u.replay(each(b, func(c keyedChange) change { return change{before: c.after, after: c.before} })); err != nil {
		return err
	}
	undone, err := u.session.count(u.definition, u.finder, each(expected, func(e expectation) key { return e.undoneKey }))
	if err != nil {
		return err
	}
	for i, e := range expected {
		if undone[i] != found[i].rows-count(e.own != nil)+count(e.restored) {
			return u.mismatch("cannot be restored exactly")
		}
	}
	return nil
}

// check locks the rows, and makes sure that they are as expected before the reversal.
// Unless a row reads as predicted, check overwrites it with its image, which must leave it as it was.
func (u *undoer) check(expected []expectation) ([]digest, error) {
	keys := each(expected, func(e expectation) key { return e.key })
	found, err := u.session.read(u.definition, u.finder, keys, locked)
	if err != nil {
		return nil, err
	}
	unique := u.definition.unique()
	var overwrite []change
	for i, e := range expected {
		m := e.own
		if others := found[i].rows - count(m != nil); others < 0 || others > 0 && unique {
			return nil, u.mismatch("was inserted or deleted outside the saved transactions")
		}
		if m != nil && (!unique || !u.readsAsPredicted(m, found[i])) {
			overwrite = append(overwrite, change{before: m, after: m})
		}
	}
	if len(overwrite) == 0 {
		return found, nil
	}
	if err := u.replay(overwrite); err != nil {
		return nil, err
	}
	logged, err := u.session.read(u.definition, u.finder, keys, locked)
	if err == nil && !slices.Equal(found, logged) {
		return nil, u.mismatch("differs from its image in the binary log")
	}
	return found, err
}

func (u *undoer) readsAsPredicted(m image, found digest) (ok bool) {
	if u.buffer, ok = predict(u.buffer[:0], u.definition, u.saved.layout, m); !ok {
		return false
	}
	var predicted digest
	predicted.add(u.buffer)
	return found == predicted
}

func (u *undoer) replay(changes []change) error {
	u.buffer = u.format.appendChanges(u.buffer[:0], u.tableReversal, changes)
	err := u.session.exec(binlogStatement(u.buffer))
	switch {
	case wire.HasCode(err, sqlcode.DupEntry, sqlcode.KeyNotFound):
		return u.mismatch("conflicts with one that the binary log does not account for")
	case err != nil:
		return fmt.Errorf("replaying rows of %s: %w", u.saved.name, err)
	}
	return nil
}

func (u *undoer) mismatch(detail string) error { return &Mismatch{u.saved.name.String(), detail} }

func count(exists bool) int {
	if exists {
		return 1
	}
	return 0
}
