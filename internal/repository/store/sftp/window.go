package sftp

import (
	"context"
	"sync"
	"time"
)

const (
	chunkSize = 32 << 10 // the most that every server takes in one request
	minWindow = 2
	maxWindow = 64 // chunks; OpenSSH's channel holds no more
	maxQueued = 300 * time.Millisecond
)

// window limits the chunks that are under way to and from a server. It grows until the link is
// full and no further, because the lock's heartbeat queues behind them with each of its requests.
type window struct {
	free chan struct{}

	mu      sync.Mutex
	size    int
	fastest time.Duration // of all round trips
}

func newWindow() *window {
	w := &window{free: make(chan struct{}, maxWindow), size: minWindow, fastest: time.Hour}
	for range w.size {
		w.free <- struct{}{}
	}
	return w
}

// start waits for room, then runs transfer beside its caller.
func (w *window) start(ctx context.Context, transfer func() error) (result <-chan error) {
	done := make(chan error, 1)
	select {
	case <-w.free:
	case <-ctx.Done():
		done <- ctx.Err()
		return done
	}
	go func() {
		begun := time.Now()
		err := transfer()
		if err == nil {
			w.adapt(time.Since(begun))
		} else {
			w.free <- struct{}{}
		}
		done <- err
	}()
	return done
}

// adapt frees the room of a chunk that took so long, and one more or one less.
func (w *window) adapt(took time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fastest = min(w.fastest, took)
	size := min(w.size+1, maxWindow)
	if took > w.fastest+maxQueued {
		size = max(w.size-1, minWindow)
	}
	for range 1 + size - w.size {
		w.free <- struct{}{}
	}
	w.size = size
}
