// Package restic lets the restic program use a part of a store as its repository. It serves restic's REST
// protocol to one process at a time, with only the rights that this process needs.
//
// restic's locks stay in the server's memory, so none is ever stale. The caller keeps runs apart.
package restic

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// Repository is a restic repository in a store.
type Repository struct {
	Store    store.Store
	Prefix   string // ends in a slash
	Password string
	Recent   *Recent // may be nil
}

// Access is what one restic process may do. With the zero value it may read, and sees no snapshot.
type Access struct {
	Snapshots   []string // those that it sees, beside the ones that it adds
	MayAdd      bool
	MayRemove   bool
	MayUseLinks bool              // it may fetch packs from the storage by signed links
	IsOneOfMany bool              // other hosts send at the same time, so its packs arrive on the disk
	Reads       func(bytes int64) // is told how much was read so far; may be nil
}

// Added is what a restic process has stored. All of it was read back or compared with its checksum, and is durable.
type Added struct {
	Snapshots []string
	Bytes     int64
	HasLinks  bool // it has got signed links
}

// ErrDamaged marks a repository that lacks a file, or has one with other bytes than its name says.
var ErrDamaged = errors.New("its restic repository is damaged")

// ErrNoProgram marks a machine without restic.
var ErrNoProgram = errors.New("restic is not installed on this machine")

// Remote runs restic on another machine, as for a repository of rclone's: it speaks HTTP/2 on conn.
// Direct puts the storage's settings behind the password, and conn stays silent.
type Remote func(ctx context.Context, password string, conn io.ReadWriter) error

// uploadWindow is how many bytes may be under way from a host: the most that net/http allows.
const uploadWindow = 4<<20 - 1

// Serve serves the repository to the restic that run starts.
func (r Repository) Serve(ctx context.Context, a Access, run Remote) (Added, error) {
	return r.serve(ctx, a, func(ctx context.Context, s *server) error {
		debug.FreeOSMemory() // the host may be this machine
		near, far := net.Pipe()
		defer func() { _ = far.Close() }()
		web := &http.Server{Handler: s, ErrorLog: silent, Protocols: new(http.Protocols), BaseContext: func(net.Listener) context.Context { return ctx },
			HTTP2: &http.HTTP2Config{MaxReceiveBufferPerConnection: uploadWindow, MaxReceiveBufferPerStream: uploadWindow}}
		web.Protocols.SetUnencryptedHTTP2(true)
		go func() { _ = web.Serve(&oneConnection{batched(near)}) }() // it returns at once, and the connection is served on
		return run(ctx, r.Password, far)
	})
}

// oneConnection is a listener that accepts one connection.
type oneConnection struct{ conn net.Conn }

func (l *oneConnection) Accept() (conn net.Conn, err error) {
	if conn, l.conn = l.conn, nil; conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (*oneConnection) Close() error   { return nil }
func (*oneConnection) Addr() net.Addr { return &net.UnixAddr{} }

// silent drops the log of a connection that has ended: restic's end says why.
var silent = log.New(io.Discard, "", 0)

// Command is a run of this machine's restic.
type Command struct {
	Args       []string
	Stdin      io.Reader
	Stdout     io.Writer
	From       *Repository // for restic copy
	HasNoCache bool
}

// Run runs this machine's restic on the repository.
func (r Repository) Run(ctx context.Context, a Access, c Command) (Added, error) {
	return r.listen(ctx, a, func(ctx context.Context, url string) error {
		env := []string{"RESTIC_REPOSITORY=" + url, "RESTIC_PASSWORD=" + r.Password}
		if c.From == nil {
			return run(ctx, c, env)
		}
		_, err := c.From.listen(ctx, Access{Snapshots: a.Snapshots, Reads: a.Reads}, func(ctx context.Context, from string) error {
			return run(ctx, c, append(env, "RESTIC_FROM_REPOSITORY="+from, "RESTIC_FROM_PASSWORD="+c.From.Password))
		})
		return err
	})
}

// listen serves the repository on loopback while use runs. Other users of the machine don't know the URL's secret.
func (r Repository) listen(ctx context.Context, a Access, use func(ctx context.Context, url string) error) (Added, error) {
	return r.serve(ctx, a, func(ctx context.Context, s *server) error {
		listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		s.secret = rand.Text()
		web := &http.Server{Handler: s, ErrorLog: silent, ReadHeaderTimeout: time.Minute, BaseContext: func(net.Listener) context.Context { return ctx }}
		go func() { _ = web.Serve(listener) }()
		defer func() { _ = web.Close() }()
		return use(ctx, fmt.Sprintf("rest:http://requeen:%s@%s/", s.secret, listener.Addr()))
	})
}

// Program returns the path of this machine's restic.
func Program() (string, error) {
	path, err := exec.LookPath(cmp.Or(os.Getenv("RQ_RESTIC"), "restic"))
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrNoProgram, err)
	}
	return path, nil
}

// ExitError is a restic that has ended with another status than 0.
type ExitError struct {
	Command string
	Said    string // its last lines
}

func (e *ExitError) Error() string { return "restic " + e.Command + " has failed: " + e.Said }

// cacheRoom is what has to be free for a cache. Where that runs full, restic tries for a quarter of an hour.
const cacheRoom = 256 << 20

// gcPercent is how much garbage restic may hold beside its index, here as in restic.sh.
const gcPercent = "20"

func scratchPlace() string { return cmp.Or(os.Getenv("TMPDIR"), "/var/tmp") }

// scratchDirectory makes a directory for restic's cache and packs. /tmp is the last choice, since it may be memory.
func scratchDirectory() (string, error) {
	if dir, err := os.MkdirTemp(scratchPlace(), "requeen-restic-"); err == nil {
		return dir, nil
	}
	return os.MkdirTemp("", "requeen-restic-")
}

func run(ctx context.Context, c Command, env []string) error {
	program, err := Program()
	if err != nil {
		return err
	}
	// With a cache restic fetches all directories at once, and not each by a request. It is new, so that
	// it hides no damage. A copy has none: its two repositories have the same ID.
	cache := "--no-cache"
	if dir, err := scratchDirectory(); err == nil {
		env = append(env, "TMPDIR="+dir)
		defer func() { _ = os.RemoveAll(dir) }()
		if c.From == nil && !c.HasNoCache && changes.Free(dir) >= cacheRoom {
			cache = "--cache-dir=" + dir
		}
	}
	env = append(env, "GOGC="+cmp.Or(os.Getenv("GOGC"), gcPercent))
	debug.FreeOSMemory() // so that this process's garbage does not add to restic's peak
	cmd := exec.CommandContext(ctx, program, append([]string{cache}, c.Args...)...)
	inherited := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "RESTIC_") })
	var said lastLines
	cmd.Env, cmd.Stdin, cmd.Stderr = append(inherited, env...), c.Stdin, &said
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, time.Second // an interrupt at the terminal is for requeen
	err = runTo(cmd, cmp.Or(c.Stdout, io.Discard))
	if exit := new(exec.ExitError); errors.As(err, &exit) && ctx.Err() == nil {
		if status, _ := exit.Sys().(syscall.WaitStatus); status.Signal() == syscall.SIGKILL {
			return fmt.Errorf("restic %s was killed, probably because the machine ran out of memory", c.Args[0])
		}
		return &ExitError{Command: c.Args[0], Said: cmp.Or(said.sentences(), exit.Error())}
	}
	return cmp.Or(context.Cause(ctx), err)
}

// runTo is cmd.Run for an output whose reader may stall: WaitDelay would end the copy a second after the program.
func runTo(cmd *exec.Cmd, to io.Writer) error {
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	process.SetOOMScore(cmd.Process.Pid, process.OOMWorker)
	if _, err = io.Copy(to, out); err != nil {
		_ = cmd.Process.Kill()
	}
	return cmp.Or(err, cmd.Wait())
}

// lastLines keeps the end of what is written to it.
type lastLines []byte

func (l *lastLines) Write(p []byte) (int, error) {
	*l = append(*l, p...)
	*l = (*l)[max(0, len(*l)-16<<10):]
	return len(p), nil
}

// sentences returns the last few lines, without the stack traces that older versions print: those lines have one word.
func (l *lastLines) sentences() string {
	const most = 4
	var list []string
	for line := range strings.Lines(string(*l)) {
		if words := strings.Fields(line); len(words) > 1 {
			list = append(list, strings.Join(words, " "))
		}
	}
	return strings.Join(list[max(0, len(list)-most):], "; ")
}
