// Package restic stores incremental backups in restic repositories within requeen's storages. It serves restic's REST
// protocol to one restic process at a time, with only the permissions that this process needs. It also reads and writes
// restic's file format directly, to compose, search and salvage snapshots.
//
// restic's locks are kept in the server's memory, so none is ever stale. The caller must prevent concurrent runs.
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
	"sync"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// Repository is a restic repository whose files are stored under a key prefix in a store.
type Repository struct {
	Store    store.Store
	Prefix   string // the prefix of all its keys, which ends in a slash
	Password string
	Uploads  *UploadQueue // stores small files in the background; may be nil
}

// Access holds the permissions of one restic process. The zero value allows only reading, and hides all snapshots.
type Access struct {
	VisibleSnapshotIDs           []string // the IDs of the existing snapshots that the process may see
	MayAdd                       bool
	MayRemove                    bool
	MayUsePresignedURLs          bool              // the process may download packs from the storage through presigned URLs
	OtherHostsUploadConcurrently bool              // other hosts upload at the same time, so packs are spooled to disk
	OnBytesRead                  func(bytes int64) // called with the bytes read so far; may be nil
}

// readOnly returns the permissions for the source of a copy.
func (a Access) readOnly() Access {
	return Access{VisibleSnapshotIDs: a.VisibleSnapshotIDs, OnBytesRead: a.OnBytesRead}
}

// AddedData describes what a restic process has stored. Except for the packs of a direct upload and for queued files, all
// of it is durable, and was verified by reading it back or by a checksum.
type AddedData struct {
	SnapshotIDs       []string
	Bytes             int64
	UsedPresignedURLs bool // the process was redirected to at least one presigned URL
}

// ErrDamaged reports that a file of a restic repository is missing, or that its content does not match the digest in
// its name.
var ErrDamaged = errors.New("its restic repository is damaged")

// ErrNotInstalled reports that the restic executable was not found on this machine.
var ErrNotInstalled = errors.New("restic is not installed on this machine")

// RemoteRunner is a function that runs restic on another machine. That restic speaks its REST protocol over HTTP/2 on
// conn, as it does with an rclone backend. With direct storage access, the storage's settings are appended to password,
// and nothing is served on conn.
type RemoteRunner func(ctx context.Context, password string, conn io.ReadWriter) error

// uploadWindowBytes is the HTTP/2 flow-control window for a host's uploads, in bytes. It is the largest that net/http
// allows.
const uploadWindowBytes = 4<<20 - 1

// ServeToHost serves the repository, with the permissions a, to the restic that run starts on a host. It returns what that
// restic has added.
func (r Repository) ServeToHost(ctx context.Context, a Access, run RemoteRunner) (AddedData, error) {
	return r.withServer(ctx, a, func(ctx context.Context, s *server) error {
		if inProcessProgram(ctx) != nil {
			return run(ctx, r.Password, InProcessConn{Handler: s})
		}
		debug.FreeOSMemory() // the host may be this machine, whose memory restic then needs
		near, far := net.Pipe()
		defer func() { _ = far.Close() }()
		web := &http.Server{
			Handler: s, ErrorLog: discardLogger, Protocols: new(http.Protocols),
			BaseContext: func(net.Listener) context.Context { return ctx },
			HTTP2: &http.HTTP2Config{
				MaxReceiveBufferPerConnection: uploadWindowBytes, MaxReceiveBufferPerStream: uploadWindowBytes,
			},
		}
		web.Protocols.SetUnencryptedHTTP2(true)
		// web.Serve returns at its second Accept, but the connection continues to be served.
		go func() { _ = web.Serve(&singleConnListener{newBatchedConn(near)}) }()
		return run(ctx, r.Password, far)
	})
}

// singleConnListener is a net.Listener that returns one existing connection, and then reports that it is closed.
type singleConnListener struct{ conn net.Conn }

func (l *singleConnListener) Accept() (conn net.Conn, err error) {
	if conn, l.conn = l.conn, nil; conn == nil {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (*singleConnListener) Close() error   { return nil }
func (*singleConnListener) Addr() net.Addr { return &net.UnixAddr{} }

// discardLogger discards the HTTP server's log of broken connections. restic's own error already gives the cause.
var discardLogger = log.New(io.Discard, "", 0)

// Command describes one invocation of restic on this machine.
type Command struct {
	Args         []string
	Stdin        io.Reader
	Stdout       io.Writer
	CopySource   *Repository // the source repository of restic copy; nil for other commands
	DisableCache bool
}

// RunLocally runs restic on this machine against the repository, with the permissions a. It returns what restic has added.
func (r Repository) RunLocally(ctx context.Context, a Access, c Command) (AddedData, error) {
	var prefetching sync.WaitGroup
	defer prefetching.Wait()
	if store.IsCached(r.Store) { // restic asks for one thing at a time.
		prefetching.Go(func() { _, _ = r.listResticFiles(ctx, snapshotsDir) })
		r.prefetch(ctx, a.VisibleSnapshotIDs...)
	}
	if program := inProcessProgram(ctx); program != nil {
		return r.runInProcess(ctx, a, c, program)
	}
	return r.serveOnLoopback(ctx, a, func(ctx context.Context, url string) error {
		env := []string{"RESTIC_REPOSITORY=" + url, "RESTIC_PASSWORD=" + r.Password}
		if c.CopySource == nil {
			return runLocalRestic(ctx, c, env)
		}
		_, err := c.CopySource.serveOnLoopback(ctx, a.readOnly(), func(ctx context.Context, from string) error {
			return runLocalRestic(ctx, c,
				append(env, "RESTIC_FROM_REPOSITORY="+from, "RESTIC_FROM_PASSWORD="+c.CopySource.Password))
		})
		return err
	})
}

// serveOnLoopback serves the repository on a loopback port while use runs. The URL contains a random secret, which
// keeps other users of the machine out.
func (r Repository) serveOnLoopback(
	ctx context.Context, a Access, use func(ctx context.Context, url string) error,
) (AddedData, error) {
	return r.withServer(ctx, a, func(ctx context.Context, s *server) error {
		listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		s.basicAuthPassword = rand.Text()
		web := &http.Server{
			Handler: s, ErrorLog: discardLogger, ReadHeaderTimeout: time.Minute,
			BaseContext: func(net.Listener) context.Context { return ctx },
		}
		go func() { _ = web.Serve(listener) }()
		defer func() { _ = web.Close() }()
		return use(ctx, fmt.Sprintf("rest:http://requeen:%s@%s/", s.basicAuthPassword, listener.Addr()))
	})
}

// ExecutablePath returns the path of the restic executable on this machine, or an ErrNotInstalled. RQ_RESTIC overrides
// its name.
func ExecutablePath() (string, error) {
	path, err := exec.LookPath(cmp.Or(os.Getenv("RQ_RESTIC"), "restic"))
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrNotInstalled, err)
	}
	return path, nil
}

// ExitError reports that restic has exited with a non-zero status.
type ExitError struct {
	Command string
	Stderr  string // the last lines of restic's standard error
}

func (e *ExitError) Error() string { return "restic " + e.Command + " has failed: " + e.Stderr }

// minCacheFreeBytes is the free disk space in bytes below which restic runs without a cache. If the cache's disk fills
// up, restic retries for a quarter of an hour.
const minCacheFreeBytes = 256 << 20

// gcPercent is the default GOGC of restic processes, which limits their memory use. restic.sh uses the same value on
// hosts.
const gcPercent = "20"

// tempDirRoot returns the directory for large temporary files: TMPDIR, or else /var/tmp.
func tempDirRoot() string { return cmp.Or(os.Getenv("TMPDIR"), "/var/tmp") }

// createScratchDirectory creates a temporary directory for restic's cache and packs. /tmp is the last choice, because
// it may be a tmpfs.
func createScratchDirectory() (string, error) {
	if dir, err := os.MkdirTemp(tempDirRoot(), "requeen-restic-"); err == nil {
		return dir, nil
	}
	return os.MkdirTemp("", "requeen-restic-")
}

// runLocalRestic runs restic on this machine with the additional environment env. A non-zero exit status is returned as
// an *ExitError.
func runLocalRestic(ctx context.Context, c Command, env []string) error {
	program, err := ExecutablePath()
	if err != nil {
		return err
	}
	// With a cache, restic fetches all directories at once instead of sending a request for each. The cache is always
	// new, so that it can't hide damage. restic copy gets none, because its two repositories have the same ID.
	cache := "--no-cache"
	if dir, err := createScratchDirectory(); err == nil {
		env = append(env, "TMPDIR="+dir)
		defer func() { _ = os.RemoveAll(dir) }()
		if c.CopySource == nil && !c.DisableCache && changes.FreeBytes(dir) >= minCacheFreeBytes {
			cache = "--cache-dir=" + dir
		}
	}
	env = append(env, "GOGC="+cmp.Or(os.Getenv("GOGC"), gcPercent))
	debug.FreeOSMemory() // so that this process's garbage does not add to restic's peak
	cmd := exec.CommandContext(ctx, program, append([]string{cache}, c.Args...)...)
	inherited := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "RESTIC_") })
	var stderr tailBuffer
	cmd.Env = append(inherited, env...)
	cmd.Stdin, cmd.Stderr = c.Stdin, &stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C at the terminal must only reach requeen
	cmd.WaitDelay = time.Second
	err = runAndCopyStdout(cmd, cmp.Or(c.Stdout, io.Discard))
	if exit := new(exec.ExitError); errors.As(err, &exit) && ctx.Err() == nil {
		if status, _ := exit.Sys().(syscall.WaitStatus); status.Signal() == syscall.SIGKILL {
			return fmt.Errorf("restic %s was killed, probably because the machine ran out of memory", c.Args[0])
		}
		return &ExitError{Command: c.Args[0], Stderr: cmp.Or(stderr.lastMessageLines(), exit.Error())}
	}
	return cmp.Or(context.Cause(ctx), err)
}

// runAndCopyStdout runs cmd and copies its standard output to a writer that may block for long. With cmd.Run, WaitDelay
// would abort the copy one second after the program exits.
func runAndCopyStdout(cmd *exec.Cmd, to io.Writer) error {
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	process.SetOOMScore(cmd.Process.Pid, process.OOMScoreWorker)
	if _, err = io.Copy(to, out); err != nil {
		_ = cmd.Process.Kill()
	}
	return cmp.Or(err, cmd.Wait())
}

// tailBuffer is a writer that keeps only the last 16 KiB written to it.
type tailBuffer []byte

func (l *tailBuffer) Write(p []byte) (int, error) {
	*l = append(*l, p...)
	*l = (*l)[max(0, len(*l)-16<<10):]
	return len(p), nil
}

// lastMessageLines returns the last four lines, joined by semicolons. It skips lines of a single word, which drops the
// stack traces that older restic versions print.
func (l *tailBuffer) lastMessageLines() string {
	const most = 4
	var list []string
	for line := range strings.Lines(string(*l)) {
		if words := strings.Fields(line); len(words) > 1 {
			list = append(list, strings.Join(words, " "))
		}
	}
	return strings.Join(list[max(0, len(list)-most):], "; ")
}
