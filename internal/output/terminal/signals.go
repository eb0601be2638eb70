package terminal

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// CancelOnInterrupt returns a context that is cancelled by the first SIGINT or SIGTERM.
func CancelOnInterrupt(ctx context.Context) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
}

// These signals say that the terminal or the reader of the output has gone away.
var (
	HangUp     = &IgnorableSignal{signal: syscall.SIGHUP, discarded: make(chan os.Signal, 1)}
	BrokenPipe = &IgnorableSignal{signal: syscall.SIGPIPE, discarded: make(chan os.Signal, 1)}
)

// An IgnorableSignal ends the process, except while somebody ignores it. It has one channel for the whole process,
// because a channel that a command makes inside a synctest bubble crashes the process when a signal arrives.
type IgnorableSignal struct {
	signal    syscall.Signal
	discarded chan os.Signal

	mu      sync.Mutex
	callers int
}

// Ignore discards the signal until each caller has called its stop function once. Unlike with signal.Ignore, child
// processes do not inherit that.
func (s *IgnorableSignal) Ignore() (stop func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.callers++
	signal.Notify(s.discarded, s.signal)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.callers--; s.callers == 0 {
			signal.Stop(s.discarded)
		}
	}
}
