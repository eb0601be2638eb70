package observe

import (
	"context"
	"io"
	"sync/atomic"
	"time"
)

// lastByte is when something last came from an engine or a host.
type lastByte struct{ at atomic.Pointer[time.Time] }

func (l *lastByte) got(n int) {
	if n > 0 {
		now := time.Now()
		l.at.Store(&now)
	}
}

// time is zero where nothing came yet.
func (l *lastByte) time() time.Time {
	if at := l.at.Load(); at != nil {
		return *at
	}
	return time.Time{}
}

// heardMachine notes when something comes of its swarm directory.
type heardMachine struct {
	machine
	last *lastByte
}

func (m heardMachine) OpenLive(ctx context.Context, swarmDir string) (io.ReadCloser, error) {
	stream, err := m.machine.OpenLive(ctx, swarmDir)
	if err != nil {
		return nil, err
	}
	return heardStream{stream, m.last}, nil
}

type heardStream struct {
	io.ReadCloser
	last *lastByte
}

func (s heardStream) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	s.last.got(n)
	return n, err
}
