package restic

import (
	"context"
	"sync"

	"github.com/requeen/requeen/internal/base/process"
)

// ChecksAtOnce returns how many restic check processes may run concurrently: one for each GiB of free memory, at least
// one and at most three. Each process needs about 80 MB, and more for a large index.
var ChecksAtOnce = sync.OnceValue(func() int { return int(min(max(process.FreeMemory()>>30, 1), 3)) })

// checking returns the semaphore that limits concurrent restic check processes.
var checking = sync.OnceValue(func() chan struct{} { return make(chan struct{}, ChecksAtOnce()) })

// turn waits until another restic check process may start. The caller calls release when that process has ended.
func turn(ctx context.Context) (release func(), _ error) { return takeTurn(ctx, checking()) }

// takeTurn waits for a free slot in a semaphore, or until ctx is done. The caller frees the slot with release.
func takeTurn(ctx context.Context, turns chan struct{}) (release func(), _ error) {
	select {
	case turns <- struct{}{}:
		return func() { <-turns }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
