package ssh

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/runlog"
	"github.com/requeen/requeen/internal/base/words"
)

// master is the ssh process that holds a host's connection.
type master struct {
	cmd     *exec.Cmd
	stdin   io.Closer // its end ends the remote command, and so the master
	path    string    // the control socket
	log     *readyLog
	hostKey string
	done    chan struct{} // closed when the process has ended

	overflow *extraConnections // shared by a host's main connection and its extra ones
	spare    spareShells
}

// readyWord is what the master's remote command prints, on both of its outputs:
// the login is done, and a session works.
const readyWord = "requeen-ready"

// stderrIn is how long the word may take on standard error after it came on
// standard output; an account that silences its standard error goes without.
const stderrIn = 2 * time.Second

// readyLog is what ssh wrote to standard error. ready is closed when readyWord
// came there: what ssh told before, the host key, has been read by then.
type readyLog struct {
	tail
	ready chan struct{}
	seen  bool
	// loggedIn is closed when the master takes further sessions.
	loggedIn chan struct{}
	// answers is set when the host has taken the connection, or where another host leads to it
	// has told its version, the first thing that it says.
	answers *atomic.Bool
}

func newReadyLog(answers *atomic.Bool) *readyLog {
	answers.Store(false)
	return &readyLog{tail: tail{max: 32 << 10}, ready: make(chan struct{}), loggedIn: make(chan struct{}), answers: answers}
}

// Write has one caller, the copying of the process's standard error.
func (l *readyLog) Write(p []byte) (int, error) {
	n, err := l.tail.Write(p)
	if said := l.String(); !l.answers.Load() && (strings.Contains(said, "debug1: Connection established.") || strings.Contains(said, remoteVersionLogLine)) {
		l.answers.Store(true)
	}
	if !isClosed(l.loggedIn) && strings.Contains(l.String(), "debug1: Entering interactive session.") {
		close(l.loggedIn)
	}
	if !l.seen && strings.Contains("\n"+l.String(), "\n"+readyWord) {
		l.seen = true
		close(l.ready)
	}
	return n, err
}

// grace is allowed on top of the connect time-out for key exchange, login and
// the first session, where the host has not answered yet. Replaced in tests.
var grace = 15 * time.Second

func (m *master) alive() bool {
	select {
	case <-m.done:
		return false
	default:
		return true
	}
}

// masterArgs are the arguments of the master.
func (h *Host) masterArgs(path string, patience time.Duration) []string {
	return append(h.connectionArgs(patience, "ControlMaster=yes", "ControlPath="+path, "ControlPersist=no",
		"LogLevel=DEBUG1", // tells the host key; not -v, which a ProxyJump would inherit
	), "echo "+readyWord+"; echo "+readyWord+" >&2; exec cat >/dev/null")
}

// ownArgs are the arguments of a command that has a connection of its own.
func (h *Host) ownArgs() []string {
	return h.connectionArgs(0, "ControlMaster=no", "ControlPath=none", "LogLevel=ERROR")
}

// connectionArgs are the arguments of what connects: the operator's configuration
// holds, but for what would ask, accept, forward or run something by itself.
func (h *Host) connectionArgs(patience time.Duration, more ...string) []string {
	o := h.pool.o
	var args []string
	if o.SSHConfig != "" {
		args = append(args, "-F", o.SSHConfig)
	}
	seconds := max(1, int((max(o.ConnectTimeout, patience)+time.Second-1)/time.Second))
	silences := max(leastSilences, int(patience/silence)+1)
	for _, opt := range append([]string{
		"BatchMode=yes", "StrictHostKeyChecking=yes", "UpdateHostKeys=no",
		"ConnectTimeout=" + strconv.Itoa(seconds), "ConnectionAttempts=1",
		"ServerAliveInterval=5", "ServerAliveCountMax=" + strconv.Itoa(silences), "TCPKeepAlive=yes",
		"ClearAllForwardings=yes", "ForwardAgent=no", "ForwardX11=no", "Tunnel=no",
		"PermitLocalCommand=no", "RemoteCommand=none", "RequestTTY=no",
	}, more...) {
		args = append(args, "-o", opt)
	}
	if h.target.Port != 0 {
		args = append(args, "-p", strconv.Itoa(h.target.Port))
	}
	return append(args, "-e", "none", "--", h.target.destination())
}

// detach leaves an ssh that connects no terminal and no dialog to ask in. BatchMode does not reach the ssh
// of a jump host, which would wait for an answer.
func detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = masterAttr()
	cmd.Env = append([]string{"SSH_ASKPASS_REQUIRE=never"}, os.Environ()...) // the user's own value wins
}

// sessionArgs are the arguments of a further session over the master. No
// configuration is read: the master has it all. If the master is gone, ssh would
// connect by itself; the ProxyCommand makes that fail.
func (h *Host) sessionArgs(path string, extra ...string) []string {
	args := []string{"-F", "/dev/null"}
	for _, opt := range []string{
		"BatchMode=yes", "StrictHostKeyChecking=yes", "ControlMaster=no", "ControlPath=" + path,
		"ProxyCommand=exit 1", "RequestTTY=no", "LogLevel=ERROR",
	} {
		args = append(args, "-o", opt)
	}
	args = append(args, "-e", "none")
	args = append(args, extra...)
	return append(args, "--", h.target.destination())
}

// leastSilences is how many times a host may leave ssh's question every five seconds whether it
// is still there without an answer. An sshd answers none while a login hangs.
const (
	leastSilences = 3
	silence       = 5 * time.Second
)

// leastPause is how soon a host is connected to again at the earliest that has turned a
// connection away.
const leastPause = 200 * time.Millisecond

// open gives a master, and to a host whose login hangs, or that has taken the connection and
// says nothing, a second try that lasts as long as its patience: there a connection that is
// lost is noticed later. Who is turned away comes again for as long as a host may take that says
// nothing, and not at the same moment as all the others.
func (h *Host) open(ctx context.Context) (*master, error) {
	until := time.Now().Add(h.Patience())
	again := time.Now().Add(h.pool.o.ConnectTimeout + grace)
	m, err := h.begin(ctx, 0)
	for wasTurnedAway(err) && !h.turned && time.Now().Before(again) {
		select {
		case <-time.After(leastPause + rand.N(time.Second)):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		m, err = h.begin(ctx, 0)
	}
	h.turned = wasTurnedAway(err)
	if left := time.Until(until); errors.Is(err, ErrSlow) && left > time.Second && !h.hung.Load() {
		m, err = h.begin(ctx, left)
	}
	h.hung.Store(errors.Is(err, ErrSlow))
	return m, err
}

// begin starts a master and waits until a session works over it. ssh itself waits for a host
// that says nothing as long as patience, 0 for as long as for any.
func (h *Host) begin(ctx context.Context, patience time.Duration) (*master, error) {
	return h.startMaster(ctx, patience, &h.answers, 1)
}

// startMaster is like begin, but records in answers whether the host has answered. It opens spare shells together with
// the master's own session.
func (h *Host) startMaster(
	ctx context.Context, patience time.Duration, answers *atomic.Bool, shells int,
) (_ *master, err error) {
	call := runlog.Begin("host", h.target.Name, "ssh connects")
	defer func() { call.End(err) }()
	m := &master{
		path:     fmt.Sprintf("%s/%d.%d", h.pool.dir, h.index, h.masters.Add(1)),
		log:      newReadyLog(answers),
		overflow: newExtraConnections(),
		done:     make(chan struct{}),
	}
	_ = os.Remove(m.path)
	args := append(h.argsToPreferAESCipher(ctx), h.masterArgs(m.path, patience)...)
	m.cmd = exec.Command(h.pool.o.Program, args...)
	detach(m.cmd)
	m.cmd.Stderr = m.log
	m.cmd.WaitDelay = time.Second // a ProxyCommand may outlive ssh and hold stderr
	stdin, err := m.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	m.stdin = stdin
	stdout, stdoutW, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	m.cmd.Stdout = stdoutW
	err = m.cmd.Start()
	_ = stdoutW.Close()
	if err != nil {
		_ = stdout.Close()
		return nil, h.Fail(ErrUnreachable, diag.HostUnreachable, fmt.Sprintf("ssh can't be started: %v", err), "Install the OpenSSH client.")
	}
	go func() {
		_ = m.cmd.Wait()
		close(m.done)
	}()
	go func() {
		select {
		case <-m.log.loggedIn:
			h.openSpareShells(m, shells)
		case <-m.done:
		}
		<-m.done
		m.spare.turnOff()
	}()
	if err := h.waitReady(ctx, m, stdout); err != nil {
		m.kill()
		return nil, err
	}
	select {
	case <-m.log.ready:
	case <-time.After(stderrIn):
	}
	m.hostKey = shownHostKey(m.log.String())
	return m, nil
}

// ranShell matches what ssh says of a login shell that ran to its end. Where the connection was lost the status is -1.
var ranShell = regexp.MustCompile(`(?m)^debug1: Exit status \d`)

// waitReady waits for readyWord, the end of ssh, or the time-out.
func (h *Host) waitReady(ctx context.Context, m *master, stdout *os.File) error {
	ready := make(chan bool, 1)
	said := "" // by the login shell, last
	go func() {
		defer stdout.Close()
		lines := bufio.NewScanner(stdout)
		for lines.Scan() { // a login shell's rc files may print before
			if strings.HasSuffix(strings.TrimSpace(lines.Text()), readyWord) {
				ready <- true
				_, _ = io.Copy(io.Discard, stdout)
				return
			}
			said = cmp.Or(strings.TrimSpace(lines.Text()), said)
		}
		ready <- false
	}()
	limit, slow := h.pool.o.ConnectTimeout+grace, false
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		select {
		case ok := <-ready:
			if ok {
				return nil
			}
			m.awaitEnd() // ssh tells how the shell ended only after it has closed its output
			if log := m.log.String(); ranShell.MatchString(log) {
				return h.nothingRan("The login shell", cmp.Or(said, sshMessages(log)), shellRemedy)
			}
			return h.classify(ctx, m.log.String())
		case <-timer.C:
			if more := h.Patience() - limit; h.Answers() && !slow && more > 0 {
				limit, slow = h.Patience(), true
				timer.Reset(more)
				continue
			}
			m.kill()
			if e := h.diagnoseProxyFailure(ctx, m.log.String()); e != nil {
				return e
			}
			return h.noSession(limit, words.LastLine(sshMessages(m.log.String())))
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// noSession is the Error of a host that gave no session in time.
func (h *Host) noSession(limit time.Duration, said string) *Error {
	if h.Answers() {
		return h.slowLogin(said)
	}
	return h.Fail(ErrUnreachable, diag.HostUnreachable,
		fmt.Sprintf("%s: no session within %v; last message from ssh: %s", h.target, limit, cmp.Or(said, "none")), "")
}

// slowLogin is the Error of a host that answers and lets nobody in.
func (h *Host) slowLogin(said string) *Error {
	e := h.Fail(ErrSlow, diag.HostUnreachable,
		fmt.Sprintf("%s answers, but the login does not complete; last message from ssh: %s", h.target,
			cmp.Or(words.LastLine(said), "none")),
		"The host is up. Check its load and its DNS server, then try again. To wait longer: -timeout=10m, "+
			"or connection { timeout }.")
	e.Diagnostic.Summary = "A host answers, but the login times out"
	return e
}

// kill ends the master and waits for its end.
func (m *master) kill() {
	_ = m.stdin.Close()
	_ = m.cmd.Process.Kill()
	<-m.done
	_ = os.Remove(m.path)
}

// close lets the master disconnect in good order, which takes no round trip, and kills it when it does not.
func (m *master) close() {
	_ = m.cmd.Process.Signal(syscall.SIGTERM)
	m.awaitEnd()
}

// awaitEnd lets the master end by itself, and kills it when it does not.
func (m *master) awaitEnd() {
	m.spare.turnOff()
	_ = m.stdin.Close()
	select {
	case <-m.done:
	case <-time.After(2 * time.Second):
	}
	m.kill()
}
