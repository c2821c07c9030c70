package undo

import (
	"bufio"
	"encoding/binary"
	"io"
	"slices"

	"github.com/go-mysql-org/go-mysql/replication"
)

// eventReader splits a file into events.
type eventReader struct {
	in *bufio.Reader
	// rest is the number of bytes that have yet to be taken.
	rest int64
	// rows is reused for the row events, of which the decoder keeps no bytes.
	rows []byte
}

func (r *eventReader) next() ([]byte, error) {
	if r.rest < int64(replication.EventHeaderSize) {
		return nil, errDamaged
	}
	header, err := r.in.Peek(replication.EventHeaderSize)
	if err != nil {
		return nil, err
	}
	size := int64(binary.LittleEndian.Uint32(header[sizeOffset:]))
	if !slices.Contains(plainRowEvents, replication.EventType(header[typeOffset])) {
		return r.take(nil, size)
	}
	r.rows, err = r.take(r.rows, size)
	return slices.Clip(r.rows), err
}

var plainRowEvents = []replication.EventType{
	replication.WRITE_ROWS_EVENTv1, replication.UPDATE_ROWS_EVENTv1, replication.DELETE_ROWS_EVENTv1,
	replication.WRITE_ROWS_EVENTv2, replication.UPDATE_ROWS_EVENTv2, replication.DELETE_ROWS_EVENTv2,
}

// take reads into a buffer, if that is large enough.
func (r *eventReader) take(buffer []byte, size int64) ([]byte, error) {
	if size > r.rest {
		return nil, errDamaged
	}
	if r.rest -= size; int64(cap(buffer)) < size {
		buffer = make([]byte, size)
	}
	data := buffer[:size]
	_, err := io.ReadFull(r.in, data)
	return data, err
}
