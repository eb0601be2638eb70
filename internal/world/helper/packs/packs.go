// Package packs serves a repository to a host's restic during a restore. It passes each request on to requeen. For a large
// part of a pack requeen may answer with a signed link, and the host then fetches that part from the storage itself.
package packs

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"time"
)

// The additions to restic's REST protocol between a host and requeen.
const (
	// LinkHeader on a request asks for a signed link, which comes as a temporary redirect.
	LinkHeader = "Requeen-Link"
	// FetchedPath takes a POST whose parameter bytes says how much more the host has fetched by links.
	FetchedPath = "/fetched"
	// AuthoritiesPath has the certificates, as PEM, that requeen trusts for the storage in addition to the system's.
	AuthoritiesPath = "/authorities"
)

// Run runs restic with some arguments. Its repository is at the other end of conn, and it ends when conn does.
func Run(ctx context.Context, conn io.ReadWriter, output io.Writer, restic string, args ...string) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	p := newProxy(&pipeConn{ReadWriter: conn, end: end}, rand.Text())
	web := &http.Server{Handler: p, ReadHeaderTimeout: time.Minute, ErrorLog: silent}
	go func() { _ = web.Serve(listener) }() // until Close
	defer func() { _ = web.Close() }()
	go p.reportUntilDone(ctx)
	cmd := exec.CommandContext(ctx, restic, args...)
	cmd.Env = append(os.Environ(), fmt.Sprintf("RESTIC_REPOSITORY=rest:http://requeen:%s@%s/", p.secret, listener.Addr()))
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = output, output, time.Second
	cmd.SysProcAttr = childAttributes()
	runtime.LockOSThread() // the signal comes when the thread ends that has started restic
	defer runtime.UnlockOSThread()
	if err := cmd.Run(); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	p.report(ctx)
	return nil
}

var errConnectionEnded = errors.New("the connection to requeen has ended")

// pipeConn is the one connection to requeen.
type pipeConn struct {
	io.ReadWriter
	net.Conn // nil; HTTP/2 calls only the methods below
	end      context.CancelCauseFunc
	dialed   sync.Once
}

func (c *pipeConn) dial(context.Context, string, string) (conn net.Conn, err error) {
	err = errConnectionEnded
	c.dialed.Do(func() { conn, err = c, nil })
	return conn, err
}

func (c *pipeConn) Read(p []byte) (int, error) {
	n, err := c.ReadWriter.Read(p)
	if err != nil {
		c.end(errConnectionEnded)
	}
	return n, err
}

func (c *pipeConn) Write(p []byte) (int, error) { return c.ReadWriter.Write(p) }

func (c *pipeConn) Close() error {
	c.end(errConnectionEnded)
	return nil
}

func (*pipeConn) LocalAddr() net.Addr              { return &net.UnixAddr{} }
func (*pipeConn) RemoteAddr() net.Addr             { return &net.UnixAddr{} }
func (*pipeConn) SetDeadline(time.Time) error      { return nil }
func (*pipeConn) SetReadDeadline(time.Time) error  { return nil }
func (*pipeConn) SetWriteDeadline(time.Time) error { return nil }
