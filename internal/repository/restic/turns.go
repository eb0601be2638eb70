package restic

import (
	"context"
	"sync"

	"github.com/requeen/requeen/internal/base/process"
)

// ChecksAtOnce returns how many repositories restic checks side by side: one for each GB that is free, up to three.
// Each such process takes some 80 MB, and more for a large index.
var ChecksAtOnce = sync.OnceValue(func() int { return int(min(max(process.FreeMemory()>>30, 1), 3)) })

var checking = sync.OnceValue(func() chan struct{} { return make(chan struct{}, ChecksAtOnce()) })

// turn waits until restic may check a further repository.
func turn(ctx context.Context) (release func(), _ error) { return takeTurn(ctx, checking()) }

func takeTurn(ctx context.Context, turns chan struct{}) (release func(), _ error) {
	select {
	case turns <- struct{}{}:
		return func() { <-turns }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}
