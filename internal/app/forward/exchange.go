package forward

import "net"

// A login is a chain of steps that continue each other, so that a poller can run them all: to wake a goroutine for each
// packet would cost more than the rest of a short connection. A function named then is called once, possibly by a poller.
// It must not block.

// receive reads one packet in the background.
func receive(c net.Conn, then func(packet, error)) {
	if !receivePolled(c, then) {
		go func() { then(readPacket(c)) }()
	}
}

// send writes data, in the background if it has to wait.
func send(c net.Conn, data []byte, then func(error)) {
	rest := data[writeNow(c, data):]
	if len(rest) == 0 {
		then(nil)
		return
	}
	go func() {
		_, err := c.Write(rest)
		then(err)
	}()
}
