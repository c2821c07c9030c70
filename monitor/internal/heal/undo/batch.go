package undo

import (
	"io"
	"iter"
)

// Limits of a batch. The server tests every row against each condition, but searches a list.
const (
	conditionRows = 100
	listRows      = 500
	batchBytes    = 256 << 10
)

// hasRoom reports whether a batch of some rows takes one more, which brings it to a size. An empty batch always does.
func (f *finder) hasRoom(rows, size int) bool {
	limit := conditionRows
	if f.listed {
		limit = listRows
	}
	return rows == 0 || rows < limit && size <= batchBytes
}

// chunks splits keys into as many as one query can have.
func (f *finder) chunks(keys []key) iter.Seq[[]key] {
	return func(yield func([]key) bool) {
		for rest := keys; len(rest) > 0; {
			n, size := 0, 0
			for n < len(rest) && f.hasRoom(n, size+len(rest[n])) {
				n, size = n+1, size+len(rest[n])
			}
			if !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}

// batch is consecutive changes that share no key, so that all their rows can be checked at once.
type batch []keyedChange

// keyedChange is a change as it was logged. A key is "" where there is no image.
type keyedChange struct {
	change
	beforeKey, afterKey key
}

// keys yields the one or two keys that a change touches, each with an image that has it.
func (c keyedChange) keys(yield func(key, image) bool) {
	if c.before != nil && !yield(c.beforeKey, c.before) {
		return
	}
	if c.after != nil && c.afterKey != c.beforeKey {
		yield(c.afterKey, c.after)
	}
}

// eachKeyed visits the changes, newest first.
func (t tableReversal) eachKeyed(file io.ReaderAt, visit func(keyedChange) error) error {
	return t.saved.eachChange(file, func(c change) (err error) {
		k := keyedChange{change: c}
		if k.beforeKey, err = t.finder.keyOf(t.saved.layout, c.before); err != nil {
			return err
		}
		if k.afterKey, err = t.finder.keyOf(t.saved.layout, c.after); err != nil {
			return err
		}
		return visit(k)
	})
}

// eachBatch groups the changes, newest first. A batch is valid only during its visit.
func (t tableReversal) eachBatch(file io.ReaderAt, visit func(batch) error) error {
	var b batch
	var images []byte
	keep := func(m image) image {
		if m == nil {
			return nil
		}
		images = append(images, m...)
		return images[len(images)-len(m):]
	}
	touched, size := map[key]bool{}, 0
	err := t.eachKeyed(file, func(c keyedChange) error {
		own := len(c.before) + len(c.after) + len(c.beforeKey) + len(c.afterKey)
		if !t.finder.hasRoom(len(b), size+own) || touched[c.beforeKey] || touched[c.afterKey] {
			if err := visit(b); err != nil {
				return err
			}
			b, images, size = b[:0], images[:0], 0
			clear(touched)
		}
		for k := range c.keys {
			touched[k] = true
		}
		c.before, c.after = keep(c.before), keep(c.after)
		b, size = append(b, c), size+own
		return nil
	})
	if err != nil || len(b) == 0 {
		return err
	}
	return visit(b)
}
