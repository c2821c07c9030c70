package forward

import (
	"bytes"
	"errors"
	"io"
	"syscall"
)

// polledStream is a stream that its poller copies. It has a goroutine only while data has to wait.
type polledStream struct {
	*stream
	src, dst *socket
}

// poll hands the stream to a poller, and reports whether it could.
func (st *stream) poll() bool {
	src, _ := st.from.(*socket)
	dst, _ := st.to.(*socket)
	if src == nil || dst == nil {
		return false
	}
	(&polledStream{st, src, dst}).next(true)
	return true
}

// next waits for more data, or ends the stream.
func (st *polledStream) next(ok bool) {
	if !ok || st.src.notify(receiving, st) != nil {
		st.end()
	}
}

func (st *polledStream) ready(buf []byte) {
	n, err := st.src.try(syscall.SYS_READ, buf)
	if n == 0 {
		st.finished = errors.Is(err, io.EOF)
		st.next(errors.Is(err, syscall.EAGAIN))
		return
	}
	if wait := st.admit(buf[:n]); wait != nil {
		data := bytes.Clone(buf[:n])
		go func() { st.next(st.pass(data, wait)) }()
		return
	}
	st.beforeWrite(buf[:n])
	if written, _ := st.dst.try(syscall.SYS_WRITE, buf[:n]); written < n {
		rest := bytes.Clone(buf[written:n])
		go func() { st.next(st.write(rest)) }() // an error recurs there
		return
	}
	st.afterWrite()
	st.next(true)
}
