//go:build !linux

package forward

import "net"

func adopt(client net.Conn) net.Conn { return client }

func adoptBeside(_, server net.Conn) net.Conn { return server }

func receivePolled(net.Conn, func(packet, error)) bool { return false }

func writeNow(net.Conn, []byte) int { return 0 }

func (*stream) poll() bool { return false }

func cork(net.Conn) {}

func unread(net.Conn) bool { return false }
