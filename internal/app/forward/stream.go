package forward

import (
	"errors"
	"io"
	"net"
	"sync"
)

// A stream that has its own goroutine owns a small buffer, and borrows a large one for bulk data.
const (
	smallBuffer = 2 << 10
	largeBuffer = 64 << 10
)

var largeBuffers = sync.Pool{New: func() any { return new([largeBuffer]byte) }}

// stream is one direction of a session. Only one goroutine at a time works on it.
type stream struct {
	s        *session
	from, to net.Conn
	replies  bool
	// finished is true once the sender has closed its side in an orderly way.
	finished bool
}

// start copies in the background until either side fails, and then calls end.
func (st *stream) start() {
	if !st.poll() {
		go st.copy()
	}
}

func (st *stream) copy() {
	defer st.end()
	step := func(buf []byte) (full, ok bool) {
		n, err := st.from.Read(buf)
		st.finished = errors.Is(err, io.EOF)
		return n == len(buf), err == nil && st.pass(buf[:n], st.admit(buf[:n]))
	}
	small := make([]byte, smallBuffer)
	for full, ok := false, true; ok; {
		if !full {
			full, ok = step(small)
			continue
		}
		large, _ := largeBuffers.Get().(*[largeBuffer]byte)
		full, ok = step(large[:])
		largeBuffers.Put(large)
	}
}

// admit notes a chunk that was read.
func (st *stream) admit(chunk []byte) hold {
	if st.replies {
		return st.s.admitReply(chunk)
	}
	return st.s.admitRequest(chunk)
}

// pass writes data once it may, and reports whether the stream goes on.
func (st *stream) pass(data []byte, wait hold) bool {
	if wait != nil && !wait(st.s.ctx) {
		return false
	}
	st.beforeWrite(data)
	return st.write(data)
}

func (st *stream) write(data []byte) bool {
	_, err := st.to.Write(data)
	st.afterWrite()
	return err == nil
}

func (st *stream) beforeWrite(data []byte) {
	s, n := st.s, len(data)
	if st.replies {
		s.stats.toClient.Add(int64(n))
		return
	}
	if s.tlsReads > 0 {
		if s.tlsReads--; s.tlsReads == 0 {
			s.flow.encrypt(data)
			s.leaveLobby()
		}
	}
	s.stats.toServer.Add(int64(n))
}

func (st *stream) afterWrite() {
	if st.replies {
		st.s.flow.delivered(st.s.f.now())
	}
}

// end must not block.
func (st *stream) end() {
	if st.replies {
		st.s.repliesEnded()
	} else {
		st.s.requestsEnded(st.finished)
	}
}
