package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/runlog"
	"github.com/requeen/requeen/internal/base/words"
)

// forward is a local socket that leads to one on the host.
type forward struct {
	local string
	done  chan struct{} // closed when it is there, or err is set
	err   error
	// works is set once an answer has come through it.
	works atomic.Bool
	// refused: the host connects nobody through it, which is all that ssh tells, be it that
	// sshd may not or that nobody listens there.
	refused atomic.Bool
}

func (f *forward) remove() { _ = os.Remove(f.local) }

// ErrNotForwarded reports that the host connects nobody through a forwarded socket.
var ErrNotForwarded error = notForwardedError{}

type notForwardedError struct{}

func (notForwardedError) Error() string { return "socket not forwarded" }

// NeedsNewDial tells an HTTP client that its request was not delivered, and that the next dial takes another way.
func (notForwardedError) NeedsNewDial() {}

// DialUnix connects to a unix socket on the host as the user who logs in. Over ssh it uses a
// forwarded socket, one for each path, which the master makes and which goes with it. If the host has never connected
// anybody through it, the first read may fail with ErrNotForwarded; nothing was delivered then.
func (h *Host) DialUnix(ctx context.Context, path string) (net.Conn, error) {
	if box := h.target.Sandbox; box != nil {
		if path != box.EngineSocketPath() {
			return nil, fmt.Errorf("%s is not a socket of the sandbox", path)
		}
		path = fmt.Sprintf("/proc/%d/root%s", box.PID, path)
	}
	if h.target.Local {
		conn, err := (&net.Dialer{}).DialContext(ctx, "unix", path)
		if errors.Is(err, os.ErrPermission) {
			return nil, h.notRoot("", "")
		}
		return conn, err
	}
	m, err := h.connect(ctx)
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	f := h.forwards[path]
	if f == nil {
		f = &forward{local: fmt.Sprintf("%s.%d", m.path, len(h.forwards)), done: make(chan struct{})}
		h.forwards[path] = f
		go h.makeForward(m, f, path)
	}
	h.mu.Unlock()
	select {
	case <-f.done:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if f.err != nil {
		return nil, f.err
	}
	if f.refused.Load() {
		return nil, ErrNotForwarded
	}
	seen := len(m.log.String())
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", f.local)
	if err != nil {
		return nil, h.Fail(ErrUnreachable, diag.HostUnreachable, fmt.Sprintf("%s: the forwarded socket: %v", h.target, err), "")
	}
	return &forwarded{Conn: conn, m: m, through: f, path: path, seen: seen}, nil
}

// makeForward asks the master for the forward. No configuration is read: a
// ClearAllForwardings there would clear this one.
func (h *Host) makeForward(m *master, f *forward, path string) {
	defer close(f.done)
	call := runlog.Begin("host", h.target.Name, "ssh forwards a socket")
	defer func() { call.End(f.err) }()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, h.pool.o.Program,
		h.sessionArgs(m.path, "-o", "ExitOnForwardFailure=yes", "-O", "forward", "-L", f.local+":"+path)...)
	out, err := cmd.CombinedOutput()
	if err == nil {
		return
	}
	h.mu.Lock()
	if h.forwards[path] == f {
		delete(h.forwards, path) // so that the next dial tries again
	}
	h.mu.Unlock()
	f.err = h.Fail(ErrUnreachable, diag.HostUnreachable,
		fmt.Sprintf("%s: ssh does not forward %s: %s", h.target, path, cmp.Or(words.LastLine(string(out)), err.Error())), "")
}

// forwarded says why the host closed a connection before it sent anything: ssh
// accepts it locally first, and only its log tells that the host refused.
type forwarded struct {
	net.Conn
	m       *master
	through *forward
	path    string
	seen    int
	got     bool
}

// Read reads, and turns an end before the first byte into its reason.
func (c *forwarded) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.got = true
		c.through.works.Store(true)
	}
	if c.got || err == nil || errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, net.ErrClosed) {
		return n, err
	}
	if reason := c.m.openFailed(c.seen); reason != "" {
		if !c.through.works.Load() {
			c.through.refused.Store(true)
			return 0, fmt.Errorf("%w: %s: %s", ErrNotForwarded, c.path, reason)
		}
		return 0, fmt.Errorf("the host refused to connect %s: %s", c.path, reason)
	}
	return n, err
}

// CloseWrite ends the sending half, which HTTP's upgraded streams need.
func (c *forwarded) CloseWrite() error {
	if u, ok := c.Conn.(*net.UnixConn); ok {
		return u.CloseWrite()
	}
	return nil
}

type lastingKey struct{}

// Lasting returns a context whose connections by DialCommand don't count against the host's limit. It is for a
// caller that keeps its connection while other work is done, which would otherwise wait for ever.
func Lasting(ctx context.Context) context.Context { return context.WithValue(ctx, lastingKey{}, true) }

// IsLasting reports whether a context is from Lasting.
func IsLasting(ctx context.Context) bool { return ctx.Value(lastingKey{}) != nil }

// DialCommand returns a connection to the standard input and output of a command. The command
// lives as long as the connection; ctx limits only its start.
func (h *Host) DialCommand(ctx context.Context, c Command) (net.Conn, error) {
	inR, inW := io.Pipe()
	near, far := net.Pipe()
	c.Stdin, c.Stdout = inR, far
	life, cancel := context.WithCancel(context.Background())
	stop := context.AfterFunc(ctx, cancel)
	slots := h.dials
	if IsLasting(ctx) {
		slots = make(chan struct{}, 1) // beyond sshd's own limit, start opens a further connection
	}
	s, err := h.start(life, slots, c)
	hasEnded := !stop()
	if err != nil {
		cancel()
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	r := &relayed{Conn: near, cancel: cancel, in: inW}
	go func() {
		_, _ = io.Copy(inW, far)
		_ = inW.Close()
	}()
	go func() {
		r.fail(s.Wait())
		_ = inR.Close()
		_ = far.Close()
	}()
	if hasEnded {
		_ = r.Close()
		return nil, context.Cause(ctx)
	}
	return r, nil
}

// relayed is a connection through a command.
type relayed struct {
	net.Conn
	cancel context.CancelFunc
	in     io.Closer

	mu  sync.Mutex
	err error
}

func (r *relayed) fail(err error) {
	r.mu.Lock()
	r.err = err
	r.mu.Unlock()
}

// Read reads, and says why the command ended where it failed.
func (r *relayed) Read(p []byte) (int, error) {
	n, err := r.Conn.Read(p)
	if errors.Is(err, io.EOF) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.err != nil && !errors.Is(r.err, context.Canceled) {
			return n, r.err
		}
	}
	return n, err
}

// CloseWrite ends the sending half.
func (r *relayed) CloseWrite() error { return r.in.Close() }

// Close ends the session.
func (r *relayed) Close() error {
	err := r.Conn.Close()
	r.cancel()
	return err
}
