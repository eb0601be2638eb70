// Package packs serves a repository to a host's restic, and saves it round trips to requeen. It answers restic's first
// requests from one response, keeps its locks, and sends its small files together. For a large range of a pack file,
// requeen may answer with a signed URL, and the host then fetches that range directly from the storage.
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

// These constants extend restic's REST protocol between a host and requeen.
const (
	// RequestSignedURLHeader is the request header that asks for a signed URL. requeen returns the URL as a temporary redirect.
	RequestSignedURLHeader = "Requeen-Link"
	// ProgressReportEndpoint is the endpoint for progress reports. The "bytes" parameter of a POST is the amount that
	// the host has fetched from signed URLs since its last report.
	ProgressReportEndpoint = "/fetched"
	// CACertificatesEndpoint is the endpoint that returns, as PEM, the CA certificates that requeen trusts for the storage in
	// addition to the system's.
	CACertificatesEndpoint = "/authorities"
)

// RunRestic runs restic against the repository that requeen serves at the other end of conn. If conn closes, restic is
// killed. input may be nil.
func RunRestic(ctx context.Context, conn io.ReadWriter, input io.Reader, output io.Writer, restic string, args ...string) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	p := newProxy(&pipeConn{ReadWriter: conn, cancel: end}, rand.Text())
	p.fetchOpening(ctx)
	web := &http.Server{Handler: p, ReadHeaderTimeout: time.Minute, ErrorLog: discardLogger}
	go func() { _ = web.Serve(listener) }() // Serve returns when the server is closed.
	defer func() { _ = web.Close() }()
	go p.reportProgressUntilDone(ctx)
	cmd := exec.CommandContext(ctx, restic, args...)
	repository := fmt.Sprintf("RESTIC_REPOSITORY=rest:http://requeen:%s@%s/", p.resticAuthPassword, listener.Addr())
	cmd.Env = append(os.Environ(), repository)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = input, output, output
	cmd.WaitDelay = time.Second
	cmd.SysProcAttr = killWithParentAttributes()
	runtime.LockOSThread() // Linux sends Pdeathsig when the thread that started restic exits.
	defer runtime.UnlockOSThread()
	if err := cmd.Run(); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	p.reportFetchedBytes(ctx)
	return nil
}

var errConnectionEnded = errors.New("the connection to requeen has ended")

// pipeConn adapts the single byte stream to requeen to net.Conn. It can be dialed only once.
type pipeConn struct {
	io.ReadWriter
	net.Conn // Conn is nil, since HTTP/2 calls only the methods that pipeConn defines itself.
	cancel   context.CancelCauseFunc
	dialOnce sync.Once
}

func (c *pipeConn) dial(context.Context, string, string) (conn net.Conn, err error) {
	err = errConnectionEnded
	c.dialOnce.Do(func() { conn, err = c, nil })
	return conn, err
}

func (c *pipeConn) Read(p []byte) (int, error) {
	n, err := c.ReadWriter.Read(p)
	if err != nil {
		c.cancel(errConnectionEnded)
	}
	return n, err
}

func (c *pipeConn) Write(p []byte) (int, error) { return c.ReadWriter.Write(p) }

func (c *pipeConn) Close() error {
	c.cancel(errConnectionEnded)
	return nil
}

func (*pipeConn) LocalAddr() net.Addr              { return &net.UnixAddr{} }
func (*pipeConn) RemoteAddr() net.Addr             { return &net.UnixAddr{} }
func (*pipeConn) SetDeadline(time.Time) error      { return nil }
func (*pipeConn) SetReadDeadline(time.Time) error  { return nil }
func (*pipeConn) SetWriteDeadline(time.Time) error { return nil }
