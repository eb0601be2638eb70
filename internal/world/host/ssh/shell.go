package ssh

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
)

// shellScript leaves a root shell that reads its commands from standard input. Input that passes through printf may be
// secret, so the shell ends if that is a program with a visible command line.
const shellScript = `[ "$(command -v printf)" = printf ] || exit; export REQUEEN_LOGIN_PID=$PPID; exec /bin/sh -s`

// maxInlineInputBytes is the size up to which a command's input travels with the command.
const maxInlineInputBytes = 64 << 10

// rootShell is an open session in which commands run as root, one at a time. A command there takes one round trip, where a
// new session takes two or three.
type rootShell struct {
	session        *Session
	kill           context.CancelFunc
	input          *readerQueue
	stdout, stderr *markedOutput
	// marker ends a command's outputs. It is random, so no output contains it.
	marker string
	// ready is closed when the shell has answered a first time.
	ready <-chan struct{}
}

// openShell starts a shell on a master. It does not wait for the host.
func (h *Host) openShell(m *master) (*rootShell, error) {
	ctx, kill := context.WithCancel(context.Background())
	marker := "\x01" + rand.Text()
	sh := &rootShell{
		kill: kill, marker: marker, input: &readerQueue{next: make(chan io.Reader, 2), ended: ctx.Done()},
		stdout: &markedOutput{marker: []byte(marker), onFailure: kill},
		stderr: &markedOutput{marker: []byte(marker), onFailure: kill},
	}
	stdoutEnd, stderrEnd := sh.stdout.passTo(io.Discard), sh.stderr.passTo(io.Discard)
	session, err := h.launch(ctx, m, Command{Root: true, Stdin: sh.input, Stdout: sh.stdout, shellStderr: sh.stderr,
		Script: sh.printEnds("0") + shellScript})
	if err != nil {
		kill()
		return nil, err
	}
	ready := make(chan struct{})
	sh.session, sh.ready = session, ready
	go func() {
		if _, ok := sh.awaitEnds(stdoutEnd, stderrEnd); ok {
			close(ready)
		}
		<-session.ended
		kill()
	}()
	return sh, nil
}

// printEnds returns the commands that end both outputs, with an exit status.
func (sh *rootShell) printEnds(status string) string {
	line := fmt.Sprintf(`printf '\001%%s%%s\n' %s "%s"`, sh.marker[1:], status)
	return line + "; " + line + " >&2\n"
}

// awaitEnds returns a command's exit status, or false if the shell has ended instead.
func (sh *rootShell) awaitEnds(outputs ...<-chan string) (status int, ok bool) {
	for _, output := range outputs {
		var text string
		select {
		case text = <-output:
		case <-sh.session.ended:
			if len(output) == 0 {
				return 0, false
			}
			text = <-output
		}
		var err error
		if status, err = strconv.Atoi(text); err != nil { // a process between the shell and the command was killed
			sh.kill()
			<-sh.session.ended
			return 0, false
		}
	}
	return status, true
}

// run starts a command. If its input is a stream, it takes the shell's place. Otherwise giveBack is called once the
// shell is free again.
func (sh *rootShell) run(ctx context.Context, c Command, giveBack func()) *Session {
	h := sh.session.h
	call := h.beginRunLogEntry(c)
	if h.target.Sandbox != nil {
		c = h.target.Sandbox.wrapCommand(c)
	}
	s := h.newSession(ctx, sh.session.m, c)
	s.isInShell = true
	stdoutEnd, stderrEnd := sh.stdout.passTo(s.stdout), sh.stderr.passTo(s.stderrWriter(c))
	keep := context.AfterFunc(ctx, sh.kill)
	isStreamed := hasStreamedInput(c)
	if isStreamed {
		sh.stdout.ignoreMarker()
		sh.stderr.ignoreMarker()
		sh.input.next <- strings.NewReader("exec " + commandLine(c) + "\n")
		go func() {
			if s.begins() { // the shell may read ahead until then
				sh.input.next <- c.Stdin
			}
			close(sh.input.next)
		}()
	} else {
		sh.input.next <- strings.NewReader(sh.request(c))
	}
	go func() {
		status, isFree := sh.awaitEnds(stdoutEnd, stderrEnd)
		switch {
		case !isFree:
			s.err = sh.failure(isStreamed)
		case status != 0:
			s.err = exitStatus(status)
		}
		if keep() && isFree {
			giveBack()
		}
		s.endRunLogEntry(call)
		close(s.ended)
	}()
	return s
}

// failure returns the error of a command during which the shell has ended.
func (sh *rootShell) failure(hasReplacedShell bool) error {
	if err := sh.stdout.flush(); err != nil {
		return err
	}
	_ = sh.stderr.flush() // its writers take everything
	if sh.session.err == nil && !hasReplacedShell {
		return exitStatus(statusConnectionLost)
	}
	return sh.session.err
}

// request returns the line that runs a command and ends its outputs. These pass through cat, so that a process which the
// command leaves behind delays its end, and can't write into the output of the next.
func (sh *rootShell) request(c Command) string {
	command := commandLine(c) + " 3>&- 4>&- </dev/null"
	if c.Stdin != nil {
		input, _ := io.ReadAll(c.Stdin) // it is in memory
		command = "printf '" + printfFormat(input) + "' 2>/dev/null | " + commandLine(c) + " 3>&- 4>&-"
	}
	return `{ status=$({ { { ` + command + `; echo $? >&3; } 2>&1 >&5 5>&- | cat >&2 || echo lost >&3; } 5>&1 | ` +
		`cat >&4 || echo lost >&3; } 3>&1); } 4>&1; case $status in *lost*) status=; esac; ` + sh.printEnds("$status")
}

func commandLine(c Command) string {
	line := "/bin/sh -c"
	for _, word := range append([]string{sayBegin + c.Script, "requeen"}, c.Args...) {
		line += " '" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	return line
}

// printfFormat returns a format that prints the data, for use between single quotes.
func printfFormat(data []byte) string {
	var format strings.Builder
	for i, b := range data {
		if isPlain := b >= ' ' && b <= '~' && !strings.ContainsRune(`'\%`, rune(b)); isPlain && i > 0 {
			format.WriteByte(b)
		} else { // also a first "-", which would begin an option
			fmt.Fprintf(&format, `\%03o`, b)
		}
	}
	return format.String()
}

// hasStreamedInput reports whether a command's input is too large to travel with it, or is not yet known.
func hasStreamedInput(c Command) bool {
	switch input := c.Stdin.(type) {
	case nil:
		return false
	case *strings.Reader:
		return input.Len() > maxInlineInputBytes
	case *bytes.Reader:
		return input.Len() > maxInlineInputBytes
	}
	return true
}

// exitStatus is the failure of a command in a shell.
type exitStatus int

func (s exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }
func (s exitStatus) ExitCode() int { return int(s) }

// readerQueue reads its readers one after the other, until next is closed or the shell has ended.
type readerQueue struct {
	next    chan io.Reader
	ended   <-chan struct{}
	current io.Reader
}

func (q *readerQueue) Read(p []byte) (int, error) {
	for {
		if q.current == nil {
			select {
			case q.current = <-q.next:
			case <-q.ended:
			}
		}
		if q.current == nil {
			return 0, io.EOF
		}
		n, err := q.current.Read(p)
		if err == io.EOF {
			q.current, err = nil, nil
		}
		if n > 0 || err != nil {
			return n, err
		}
	}
}

// markedOutput passes one of a shell's outputs to the current command, up to the line that begins at the marker.
type markedOutput struct {
	marker    []byte
	onFailure func()

	mu   sync.Mutex
	to   io.Writer
	end  chan string
	held []byte // what may be the beginning of the marker's line
	err  error
}

// passTo begins the next command's output. The channel gets the rest of the marker's line.
func (o *markedOutput) passTo(w io.Writer) <-chan string {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.to, o.end, o.held = w, make(chan string, 1), nil
	return o.end
}

// ignoreMarker passes on everything at once. In a dialogue, bytes that are held back might never be followed by others.
func (o *markedOutput) ignoreMarker() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.marker = nil
}

func (o *markedOutput) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.to == nil {
		return len(p), nil
	}
	data := p
	if len(o.held) > 0 {
		data = append(o.held, p...)
	}
	at := o.markerIndex(data)
	if o.held = bytes.Clone(data[at:]); at > 0 {
		if _, o.err = o.to.Write(data[:at]); o.err != nil {
			o.onFailure()
			return 0, o.err
		}
	}
	if line, _, isWhole := bytes.Cut(o.held, []byte("\n")); isWhole {
		o.to, o.held = nil, nil
		o.end <- string(line[len(o.marker):])
	}
	return len(p), nil
}

// markerIndex returns where the marker begins, also if data ends within it, or else the length of data.
func (o *markedOutput) markerIndex(data []byte) int {
	if o.marker == nil {
		return len(data)
	}
	if at := bytes.Index(data, o.marker); at >= 0 {
		return at
	}
	for at := max(0, len(data)-len(o.marker)); at < len(data); at++ {
		if bytes.HasPrefix(o.marker, data[at:]) {
			return at
		}
	}
	return len(data)
}

// flush passes on what was held back, once the shell has ended. It returns the first error of the command's writer.
func (o *markedOutput) flush() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.err == nil && len(o.held) > 0 {
		_, o.err = o.to.Write(o.held)
	}
	return o.err
}
