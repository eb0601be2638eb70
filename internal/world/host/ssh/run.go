package ssh

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
)

// Command is a shell script to run on a host. Neither Script nor Args may hold a
// secret: both can be seen in the host's list of processes.
type Command struct {
	Script string
	Args   []string // $1 and so on
	Stdin  io.Reader
	Stdout io.Writer
	// Lines, which may be nil, gets each line of the standard error. Those that it takes are not kept.
	Lines func(line string) (isTaken bool)
	Root  bool // as root, by sudo where the target says so
	// IsBulk marks a command that gets much input. See UseSeparateBulkConnections.
	IsBulk bool

	// shellStderr gets the standard error of a shell, which is no command of the run's log.
	shellStderr io.Writer
}

// statusConnectionLost is the exit status of an ssh that has not learnt how its command ended.
const statusConnectionLost = 255

// statusNotRoot ends a Root script that does not run as root.
const statusNotRoot = 113

const rootCheck = `[ "$(id -u)" = 0 ] || { echo "requeen-not-root $(id -un)" >&2; exit 113; }
`

// Run runs the script and waits for its end. A script that ran and failed gives
// *ExitError, a connection that failed *Error, a cancelled context its cause.
func (h *Host) Run(ctx context.Context, c Command) error {
	s, err := h.Start(ctx, c)
	if err != nil {
		return err
	}
	return s.Wait()
}

// Output runs the script and gives its standard output.
func (h *Host) Output(ctx context.Context, c Command) (string, error) {
	var b bytes.Buffer
	c.Stdout = &b
	err := h.Run(ctx, c)
	return b.String(), err
}

// Session is a command that runs.
type Session struct {
	h      *Host
	ctx    context.Context
	cmd    *exec.Cmd
	m      *master // nil where it runs here, or over a connection of its own
	stdout *behindWord
	stderr *tail
	root   bool
	// isInShell is set if it runs in a spare shell, and so has no cmd.
	isInShell bool
	release   func()
	ended     chan struct{} // closed when the command has ended, with err
	err       error
}

// Start starts c, for which Wait must be called.
func (h *Host) Start(ctx context.Context, c Command) (*Session, error) {
	return h.start(ctx, h.slots, c)
}

// start starts c when one of slots is free.
func (h *Host) start(ctx context.Context, slots chan struct{}, c Command) (*Session, error) {
	release, err := Acquire(ctx, slots)
	if err != nil {
		return nil, err
	}
	m, err := h.connect(ctx)
	if err != nil {
		release()
		return nil, err
	}
	if s := h.tryStartOnBulkConnection(ctx, m, c); s != nil {
		s.release = release
		return s, nil
	}
	if s := h.tryStartInShell(ctx, m, c); s != nil {
		s.release = release
		return s, nil
	}
	s, err := h.launch(ctx, m, c)
	if err == nil && m != nil && s.refused() {
		m.spare.turnOff()
		if h.OnSessionRefused != nil {
			h.OnSessionRefused()
		}
		s, err = h.launchAfterSessionRefused(ctx, m, c)
	}
	if err != nil {
		release()
		return nil, err
	}
	s.release = release
	return s, nil
}

// launch starts c over a master, or without one over a connection of its own. Its standard
// input is not touched before the command runs.
func (h *Host) launch(ctx context.Context, m *master, c Command) (*Session, error) {
	call := h.beginRunLogEntry(c)
	if h.target.Sandbox != nil && c.shellStderr == nil {
		c = h.target.Sandbox.wrapCommand(c)
	}
	s := h.newSession(ctx, m, c)
	s.cmd = h.command(ctx, m, c)
	s.cmd.Stderr = s.stderrWriter(c)
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if s.hasOwnConnection() {
		detach(s.cmd)
	}
	s.cmd.Cancel = func() error { return syscall.Kill(-s.cmd.Process.Pid, syscall.SIGKILL) }
	s.cmd.WaitDelay = HeldFor // the master holds standard error until the host's command ends
	var stdin io.WriteCloser
	if c.Stdin != nil {
		// Not cmd.Stdin: Wait would wait for a reader that never ends.
		var err error
		if stdin, err = s.cmd.StdinPipe(); err != nil {
			call.End(err)
			return nil, err
		}
	}
	out, held, err := newOutlet(s.cmd)
	if err != nil {
		call.End(err)
		return nil, err
	}
	err = s.cmd.Start()
	_ = held.Close()
	if err != nil {
		_ = out.from.Close()
		call.End(err)
		if errors.Is(err, exec.ErrNotFound) && c.Root && h.target.Local && h.target.Become == "sudo" {
			return nil, h.noSudo()
		}
		return nil, h.Fail(ErrUnreachable, diag.HostUnreachable, fmt.Sprintf("%s can't be started: %v", s.cmd.Path, err), "")
	}
	go out.pass(s.stdout)
	go func() {
		s.err = s.cmd.Wait()
		if taken := out.end(ctx); s.err == nil {
			s.err = taken
		}
		s.endRunLogEntry(call)
		close(s.ended)
		if m != nil && s.begins() {
			m.overflow.noteEndedSession()
		}
	}()
	if stdin != nil {
		go func() {
			if s.begins() {
				copyInputToPipe(stdin, c.Stdin)
			}
			_ = stdin.Close()
		}()
	}
	return s, nil
}

func (h *Host) newSession(ctx context.Context, m *master, c Command) *Session {
	return &Session{
		h: h, ctx: ctx, m: m, root: c.Root, stderr: &tail{max: 4 << 10}, ended: make(chan struct{}),
		stdout: &behindWord{w: c.Stdout, begun: make(chan struct{})},
	}
}

func (s *Session) stderrWriter(c Command) io.Writer {
	switch {
	case c.shellStderr != nil:
		return c.shellStderr
	case c.Lines != nil:
		return &lineFilter{takes: c.Lines, rest: s.stderr}
	}
	return s.stderr
}

func (s *Session) hasOwnConnection() bool { return !s.h.target.Local && s.m == nil }

// Ended returns a channel that is closed when the command has ended.
func (s *Session) Ended() <-chan struct{} { return s.ended }

// begins waits until the command runs, and is false where it never did.
func (s *Session) begins() bool {
	select {
	case <-s.stdout.begun:
		return true
	case <-s.ended:
	}
	select {
	case <-s.stdout.begun:
		return true
	default:
		return false
	}
}

// refused tells whether sshd gave no further session on the connection: MaxSessions in its
// configuration may be 1 or 2 where a host was hardened. The command has not run then.
func (s *Session) refused() bool {
	return !s.begins() && strings.Contains(s.stderr.String(), "Session open refused by peer")
}

// command builds what runs on this machine.
func (h *Host) command(ctx context.Context, m *master, c Command) *exec.Cmd {
	words := []string{"/bin/sh", "-c", sayBegin + c.Script, "requeen"}
	if c.Root {
		words[2] = sayBegin + rootCheck + c.Script
		if h.target.Become == "sudo" {
			words = append([]string{"sudo", "-n", "--"}, words...)
		}
	}
	words = append(words, c.Args...)
	if h.target.Local {
		cmd := exec.CommandContext(ctx, words[0], words[1:]...)
		cmd.Env = append(append(cmd.Environ(), "LC_ALL=C"), h.Env...)
		return cmd
	}
	for i, w := range words {
		words[i] = loginWord(w)
	}
	line := "exec env LC_ALL=C " + strings.Join(words, " ")
	args := h.ownArgs()
	if m != nil {
		args = h.sessionArgs(m.path)
	} else if c.IsBulk {
		args = append(h.argsToPreferAESCipher(ctx), args...)
	}
	return exec.CommandContext(ctx, h.pool.o.Program, append(args, line)...)
}

// beginWord is what a script prints first, on both of its outputs. What comes before it is of
// the login shell, whose rc files may print for a command, too, and of sudo, which may warn
// whenever it is called: in front of an archive, or of what an engine answers, that would
// spoil all of it, and a failure would seem to be sudo's.
const (
	beginWord = "requeen-begins"
	sayBegin  = "echo " + beginWord + "; echo " + beginWord + " >&2\n"
)

// behindWord passes on what comes behind the line with beginWord.
type behindWord struct {
	w      io.Writer // nil: nobody wants it
	before []byte
	begun  chan struct{} // closed once that line came
	passes bool
}

// Write takes all of p, or gives the error of who gets it.
func (b *behindWord) Write(p []byte) (int, error) {
	rest := p
	if !b.passes {
		b.before = append(b.before, p...)
		_, rest, b.passes = bytes.Cut(b.before, []byte(beginWord+"\n"))
		if !b.passes {
			b.before = b.before[max(0, len(b.before)-len(beginWord)):]
			return len(p), nil
		}
		b.before = nil
		close(b.begun)
	}
	if b.w == nil || len(rest) == 0 {
		return len(p), nil
	}
	if _, err := b.w.Write(rest); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Stderr returns what the script wrote to standard error; where none ran, what is in its way.
func (s *Session) Stderr() string {
	text := s.stderr.String()
	if _, own, begun := strings.Cut(text, beginWord+"\n"); begun {
		return own
	}
	return text
}

// loginWord makes s one word of a login shell, of a POSIX one or fish: that one reads a backslash between single
// quotes, too.
func loginWord(s string) string {
	return "'" + strings.NewReplacer(`'`, `'\''`, `\`, `'\\'`).Replace(s) + "'"
}

// Wait waits for the end of the command and types its failure.
func (s *Session) Wait() error {
	defer s.release()
	<-s.ended
	err := s.err
	if err == nil && s.begins() {
		return nil
	}
	if cause := context.Cause(s.ctx); cause != nil {
		return fmt.Errorf("%s: %w", s.h.target.Name, cause)
	}
	var exit interface{ ExitCode() int }
	if err == nil {
		return s.noCommand(0)
	}
	if !errors.As(err, &exit) {
		return fmt.Errorf("%s: %w", s.h.target.Name, err)
	}
	text, status := s.Stderr(), exit.ExitCode()
	if s.root && !s.isInShell {
		if e := s.h.rootFailure(status, text, s.begins()); e != nil {
			return e
		}
	}
	if s.hasOwnConnection() && status == 255 && !s.begins() {
		return s.h.explainExtraConnectionError(s.h.classify(s.ctx, text))
	}
	if !s.h.target.Local && (status == 255 || status < 0) && (s.m == nil || s.h.lost(s.m)) {
		return s.h.Fail(ErrUnreachable, diag.HostUnreachable,
			fmt.Sprintf("%s: the connection was lost while a command ran; it is unknown whether the command finished",
				s.h.target), "")
	}
	if !s.begins() && status != 255 {
		return s.noCommand(status)
	}
	return &ExitError{Host: s.h.target.Name, Status: status, Stderr: text}
}

// noCommand is the error of a command that has not begun, however the login shell ended: fish ends well
// where it can't read a line.
func (s *Session) noCommand(status int) error {
	sudo := s.root && s.h.target.Become == "sudo"
	switch said := s.Stderr(); {
	case sudo:
		return s.h.nothingRan("Sudo or the login shell", said,
			"To find the cause, log in to the host as the same user, and run sudo -n true")
	case s.h.target.Local:
		return &ExitError{Host: s.h.target.Name, Status: status, Stderr: said}
	default:
		return s.h.nothingRan("The login shell", said, shellRemedy)
	}
}

const shellRemedy = "Log in to the host as the same user, and follow the instructions shown. " +
	"If the user's login shell runs no commands: chsh -s /bin/sh"

// nothingRan is the Error of a host that lets its user in and runs no command.
func (h *Host) nothingRan(who, said, remedy string) *Error {
	e := h.Fail(ErrNothingRan, diag.HostIncomplete,
		fmt.Sprintf("%s at %s ended before a command ran: %s", who, h.target,
			cmp.Or(strings.TrimSuffix(words.LastLine(said), "."), "no output")), remedy)
	e.Diagnostic.Summary = "A host does not run commands"
	return e
}

// rootFailure finds out whether a Root command failed for want of root. One that has begun
// had it from sudo.
func (h *Host) rootFailure(status int, stderr string, begun bool) *Error {
	first, _, _ := strings.Cut(strings.TrimSpace(stderr), "\n")
	if user, ok := strings.CutPrefix(first, "requeen-not-root "); ok && status == statusNotRoot {
		return h.notRoot(strings.TrimSpace(user), "")
	}
	if h.target.Become != "sudo" || begun {
		return nil
	}
	if refusal := sudoRefusal(stderr); status == 1 && refusal != "" {
		return h.notRoot("", refusal)
	}
	if status == 127 && strings.Contains(stderr, "sudo") {
		return h.noSudo()
	}
	return nil
}

// sudoRefusal is the line in which sudo says why it runs nothing. Before it sudo may warn, of the
// host's name or of a setting in /etc/sudoers that it does not know.
func sudoRefusal(stderr string) string {
	warned := ""
	for line := range strings.Lines(stderr) {
		line = strings.TrimSpace(line)
		switch {
		case strings.HasPrefix(line, "sudo: unable to resolve host "):
			warned = line
		case strings.HasPrefix(line, "sudo: "), strings.HasPrefix(line, "Sorry, user "), strings.Contains(line, "is not in the sudoers file"):
			return line
		}
	}
	return warned
}

// lost tells whether the master has gone, or does not answer on its socket. A
// session that ends with 255 may be the command's own doing.
func (h *Host) lost(m *master) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return exec.CommandContext(ctx, h.pool.o.Program, h.sessionArgs(m.path, "-O", "check")...).Run() != nil
}
