package undo

import (
	"errors"
	"hash/maphash"
	"io"
	"slices"
)

// change has no before image for an insert, and no after image for a delete.
type change struct {
	before, after image
	// cascadesLogged is true if the server has logged what foreign keys did to other rows because of this change.
	cascadesLogged bool
}

// rowsEvent says where the images of a row event are. They stay in the file, unless they had to be decompressed.
type rowsEvent struct {
	offset int64
	size   int
	// hash shows that the file still has the images that were decoded.
	hash         uint64
	decompressed []byte

	hasBefore, hasAfter, cascadesLogged bool
}

var imageSeed = maphash.MakeSeed()

// images reads into a buffer.
func (e rowsEvent) images(file io.ReaderAt, buffer []byte) ([]byte, error) {
	if e.decompressed != nil {
		return e.decompressed, nil
	}
	data := buffer[:e.size]
	if _, err := file.ReadAt(data, e.offset); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if maphash.Bytes(imageSeed, data) != e.hash {
		return nil, errDamaged
	}
	return data, nil
}

// cut appends the changes in the images of an event, oldest first.
func (t *savedTable) cut(changes []change, e rowsEvent, images []byte) (_ []change, err error) {
	for err == nil && len(images) > 0 {
		if len(changes) == MaxRows {
			return nil, errTooLarge
		}
		c := change{cascadesLogged: e.cascadesLogged}
		if e.hasBefore {
			c.before, images, err = cutImage(t.layout, images)
		}
		if e.hasAfter && err == nil {
			c.after, images, err = cutImage(t.layout, images)
		}
		changes = append(changes, c)
	}
	return changes, err
}

// eachChange visits the changes, newest first, until one visit fails. Their images are valid only during the visit.
func (t *savedTable) eachChange(file io.ReaderAt, visit func(change) error) error {
	var buffer []byte
	var changes []change
	for _, e := range slices.Backward(t.events) {
		buffer = slices.Grow(buffer, e.size)
		images, err := e.images(file, buffer)
		if err != nil {
			return err
		}
		if changes, err = t.cut(changes[:0], e, images); err != nil {
			return err
		}
		for _, c := range slices.Backward(changes) {
			if err := visit(c); err != nil {
				return err
			}
		}
	}
	return nil
}
