package sftp

import (
	"context"
	"sync"
	"time"
)

const (
	chunkSize = 32 << 10 // the largest payload that every server accepts in one request
	minWindow = 2
	maxWindow = 64 // in chunks; OpenSSH's channel holds no more
	maxQueued = 300 * time.Millisecond
)

// window limits the number of chunks in flight to and from a server. It grows only until the link is saturated, because
// each request of the lock's heartbeat has to queue behind those chunks.
type window struct {
	free chan struct{} // holds one token for each free slot

	mu      sync.Mutex
	size    int
	fastest time.Duration // the shortest round trip so far
}

func newWindow() *window {
	w := &window{free: make(chan struct{}, maxWindow), size: minWindow, fastest: time.Hour}
	for range w.size {
		w.free <- struct{}{}
	}
	return w
}

// start waits for a free slot in the window, and then runs transfer in a goroutine. The returned channel receives the
// transfer's error.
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

// adapt frees the slot of a chunk whose round trip took the given time. It shrinks the window by one slot if the chunk
// was delayed by queueing, and otherwise grows it by one.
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
