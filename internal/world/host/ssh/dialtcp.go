package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/runlog"
	"github.com/requeen/requeen/internal/base/words"
)

// TCPAnswer is what a host gets when it connects to an address.
type TCPAnswer string

// The answers. Only TCPUnknown tells nothing about the address.
const (
	TCPOpen    TCPAnswer = "open"    // something listens
	TCPRefused TCPAnswer = "refused" // the machine is there, and nothing listens
	TCPSilent  TCPAnswer = "silent"  // no answer in time, or no way to the machine
	TCPUnknown TCPAnswer = "unknown" // it could not be tried
)

// DialWait is how long a connection may take to be accepted.
const DialWait = 5 * time.Second

// ProbePort reports whether addr accepts a TCP connection from the host, and runs no command for it.
func (h *Host) ProbePort(ctx context.Context, addr string) (TCPAnswer, error) {
	if h.target.Sandbox != nil {
		return TCPSilent, nil // no route leads out
	}
	if h.target.Local {
		return h.dialHere(ctx, addr)
	}
	return h.dialThrough(ctx, addr)
}

func (h *Host) dialHere(ctx context.Context, addr string) (TCPAnswer, error) {
	conn, err := (&net.Dialer{Timeout: DialWait}).DialContext(ctx, "tcp", addr)
	switch {
	case err == nil:
		_ = conn.Close()
		return TCPOpen, nil
	case context.Cause(ctx) != nil:
		return TCPUnknown, context.Cause(ctx)
	case errors.Is(err, syscall.ECONNREFUSED):
		return TCPRefused, nil
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, syscall.EHOSTUNREACH),
		errors.Is(err, syscall.EHOSTDOWN), errors.Is(err, syscall.ETIMEDOUT):
		return TCPSilent, nil
	}
	return TCPUnknown, fmt.Errorf("%s: %s: %w", h.target.Name, addr, err)
}

// openedText is what ssh -W says, with -v, once its connection is open. A port
// whose owner hangs is told from one that does not answer by this alone.
const openedText = "master session id"

// openedLog is closed when openedText was written.
type openedLog struct {
	tail
	opened chan struct{}
	seen   bool
}

// Write has one caller, the copying of the process's standard error.
func (l *openedLog) Write(p []byte) (int, error) {
	n, err := l.tail.Write(p)
	if !l.seen && strings.Contains(l.String(), openedText) {
		l.seen = true
		close(l.opened)
	}
	return n, err
}

// dialThrough lets sshd connect (ssh -W) and closes at once. Why a connection did
// not come is told by the master's log.
func (h *Host) dialThrough(ctx context.Context, addr string) (_ TCPAnswer, err error) {
	call := runlog.Begin("host", h.target.Name, "ssh -W "+addr)
	defer func() { call.End(err) }()
	release, err := Acquire(ctx, h.slots)
	if err != nil {
		return TCPUnknown, err
	}
	defer release()
	m, err := h.connect(ctx)
	if err != nil {
		return TCPUnknown, err
	}
	h.dialling.Lock() // so that what the log gains is of this connection
	defer h.dialling.Unlock()
	seen := len(m.log.String())
	wait, cancel := context.WithTimeout(ctx, DialWait)
	defer cancel()
	said := &openedLog{tail: tail{max: 8 << 10}, opened: make(chan struct{})}
	cmd := exec.CommandContext(wait, h.pool.o.Program, h.sessionArgs(m.path, "-v", "-W", addr)...)
	cmd.Stderr = said
	cmd.WaitDelay = time.Second
	ended := make(chan error, 1)
	go func() { ended <- cmd.Run() }()
	select {
	case <-said.opened:
		cancel()
		<-ended //nolint:errcheck // it reports only the cancellation
		return TCPOpen, nil
	case err = <-ended:
	}
	switch {
	case err == nil || said.seen:
		return TCPOpen, nil
	case context.Cause(ctx) != nil:
		return TCPUnknown, context.Cause(ctx)
	case wait.Err() != nil:
		return TCPSilent, nil
	}
	if answer := failureAnswer(m.openFailed(seen)); answer != TCPUnknown {
		return answer, nil
	}
	return TCPUnknown, fmt.Errorf("%s: it is unknown whether this host can reach %s: ssh said: %s",
		h.target.Name, addr, cmp.Or(words.LastLine(sshMessages(said.String())), err.Error()))
}

// openFailed reads in the log, from seen on, why a channel was not opened; "" where nothing
// tells. The master ends the session first and logs then, so it is waited for a moment.
func (m *master) openFailed(seen int) string {
	for end := time.Now().Add(time.Second); ; time.Sleep(10 * time.Millisecond) {
		log := m.log.String()
		_, reason, ok := strings.Cut(log[min(seen, len(log)):], ": open failed: ")
		reason, _, whole := strings.Cut(reason, "\n")
		if ok && whole {
			return strings.TrimSpace(reason)
		}
		if !m.alive() || time.Now().After(end) {
			return ""
		}
	}
}

func failureAnswer(reason string) TCPAnswer {
	why, ok := strings.CutPrefix(reason, "connect failed: ")
	switch {
	case !ok:
		return TCPUnknown
	case strings.Contains(why, "Connection refused"):
		return TCPRefused
	case strings.Contains(why, "No route to host"), strings.Contains(why, "timed out"), strings.Contains(why, "Host is down"):
		return TCPSilent
	}
	return TCPUnknown
}
