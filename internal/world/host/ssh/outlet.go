package ssh

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"sync/atomic"
	"time"
)

// HeldFor is how long nothing may come from an output that somebody else holds open once its
// command has ended, and how long a command's output is still read once it was cancelled.
const HeldFor = time.Second

// pipeSize is how many bytes a pipe holds on Linux.
const pipeSize = 64 << 10

// outlet passes a command's standard output on. Who takes it may be slow, as a repository at
// the end of a thin line is, and gets all of it long after the command has ended.
type outlet struct {
	from *os.File
	over atomic.Bool // the command has ended
	done chan struct{}
	err  error
}

// newOutlet gives cmd its standard output. Once cmd has started, or has not, held is to be
// closed here.
func newOutlet(cmd *exec.Cmd) (o *outlet, held *os.File, err error) {
	from, held, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	cmd.Stdout = held
	return &outlet{from: from, done: make(chan struct{})}, held, nil
}

// pass reads until the end, and closes what it reads: a command that nobody listens to ends.
func (o *outlet) pass(to io.Writer) {
	defer close(o.done)
	defer o.from.Close()
	buf := make([]byte, pipeSize)
	for passed := 0; ; {
		if passed >= pipeEnlargementThresholdBytes && len(buf) < BulkCopyBufferBytes {
			EnlargePipeBuffer(o.from)
			buf = make([]byte, BulkCopyBufferBytes)
		}
		if o.over.Load() {
			_ = o.from.SetReadDeadline(time.Now().Add(HeldFor))
		}
		n, err := o.from.Read(buf)
		if passed = min(passed+n, pipeEnlargementThresholdBytes); n > 0 {
			if _, failed := to.Write(buf[:n]); failed != nil {
				o.err = failed
				return
			}
		}
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			o.err = errors.New("a process that the command left running keeps its output open")
			return
		case errors.Is(err, io.EOF):
			return
		case err != nil:
			o.err = err
			return
		}
	}
}

// end waits, after the command's end, until all that it wrote was taken.
func (o *outlet) end(ctx context.Context) error {
	o.over.Store(true)
	_ = o.from.SetReadDeadline(time.Now().Add(HeldFor))
	select {
	case <-o.done:
		return o.err
	case <-ctx.Done():
	}
	select {
	case <-o.done:
	case <-time.After(HeldFor):
		_ = o.from.Close()
		<-o.done
	}
	return context.Cause(ctx)
}
