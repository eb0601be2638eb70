package sftp

import (
	"context"
	"sync"
	"time"
)

const (
	chunkSize         = 32 << 10 // the largest payload that every server accepts in one request
	minChunksInFlight = 2
	maxChunksInFlight = 64 // in chunks; OpenSSH's channel holds no more
	maxQueueingDelay  = 300 * time.Millisecond
)

// transferWindow limits the number of chunks in flight to and from a server. It grows only until the link is saturated,
// because each request of the lock's heartbeat has to queue behind those chunks.
type transferWindow struct {
	freeSlots chan struct{} // holds one token for each free slot

	mu               sync.Mutex
	size             int
	fastestRoundTrip time.Duration // the shortest round trip so far
}

func newTransferWindow() *transferWindow {
	w := &transferWindow{freeSlots: make(chan struct{}, maxChunksInFlight), size: minChunksInFlight, fastestRoundTrip: time.Hour}
	for range w.size {
		w.freeSlots <- struct{}{}
	}
	return w
}

// startTransfer waits for a free slot in the window, and then runs transfer in a goroutine. The returned channel
// receives the transfer's error.
func (w *transferWindow) startTransfer(ctx context.Context, transfer func() error) (result <-chan error) {
	done := make(chan error, 1)
	select {
	case <-w.freeSlots:
	case <-ctx.Done():
		done <- ctx.Err()
		return done
	}
	go func() {
		begun := time.Now()
		err := transfer()
		if err == nil {
			w.releaseSlotAndResize(time.Since(begun))
		} else {
			w.freeSlots <- struct{}{}
		}
		done <- err
	}()
	return done
}

// releaseSlotAndResize frees the slot of a chunk whose round trip took the given time. It shrinks the window by one
// slot if the chunk was delayed by queueing, and otherwise grows it by one.
func (w *transferWindow) releaseSlotAndResize(roundTrip time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fastestRoundTrip = min(w.fastestRoundTrip, roundTrip)
	size := min(w.size+1, maxChunksInFlight)
	if roundTrip > w.fastestRoundTrip+maxQueueingDelay {
		size = max(w.size-1, minChunksInFlight)
	}
	for range 1 + size - w.size {
		w.freeSlots <- struct{}{}
	}
	w.size = size
}
