package simcluster

import (
	"errors"
	"net"
	"time"
)

// socketEnd is one end of a connection that can be closed in one direction, which ends a command's standard input.
type socketEnd struct {
	net.Conn // for reading
	out      net.Conn
}

func newSocketPair() (client, server socketEnd) {
	client.Conn, server.out = net.Pipe()
	server.Conn, client.out = net.Pipe()
	return client, server
}

func (s socketEnd) Write(p []byte) (int, error)        { return s.out.Write(p) }
func (s socketEnd) CloseWrite() error                  { return s.out.Close() }
func (s socketEnd) Close() error                       { return errors.Join(s.Conn.Close(), s.out.Close()) }
func (s socketEnd) SetWriteDeadline(t time.Time) error { return s.out.SetWriteDeadline(t) }
func (s socketEnd) SetDeadline(t time.Time) error {
	return errors.Join(s.SetReadDeadline(t), s.SetWriteDeadline(t))
}
