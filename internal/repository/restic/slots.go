package restic

import (
	"context"
	"sync"

	"github.com/requeen/requeen/internal/base/process"
)

// MaxConcurrentChecks returns how many restic check processes may run concurrently: one for each GiB of free memory, at least
// one and at most three. Each process needs about 80 MB, and more for a large index.
var MaxConcurrentChecks = sync.OnceValue(func() int { return int(min(max(process.AllocatableBytes()>>30, 1), 3)) })

// checkSlots returns the semaphore that limits concurrent restic check processes.
var checkSlots = sync.OnceValue(func() chan struct{} { return make(chan struct{}, MaxConcurrentChecks()) })

// acquireCheckSlot waits until another restic check process may start. The caller calls release when that process has
// ended.
func acquireCheckSlot(ctx context.Context) (release func(), _ error) {
	if inProcessProgram(ctx) != nil {
		return func() {}, nil
	}
	return acquireSlot(ctx, checkSlots())
}

// acquireSlot waits for a free slot in a semaphore, or until ctx is done. The caller frees the slot with release.
func acquireSlot(ctx context.Context, slots chan struct{}) (release func(), _ error) {
	select {
	case slots <- struct{}{}:
		return func() { <-slots }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
