package wait

import (
	"context"
	"fmt"
	"time"
)

// CancelWhenStalled returns a context that is cancelled when a transfer stalls, that is, when the progress counter moved has
// not changed for limit. It polls the counter every second until the caller calls end.
func CancelWhenStalled(ctx context.Context, limit time.Duration, moved func() int64) (call context.Context, end func()) {
	call, cancel := context.WithCancelCause(ctx)
	last, since := moved(), time.Now()
	over := make(chan struct{})
	go func() {
		defer close(over)
		tick := time.NewTicker(time.Second)
		defer tick.Stop()
		for {
			select {
			case <-call.Done():
				return
			case <-tick.C:
			}
			if now := moved(); now != last {
				last, since = now, time.Now()
			} else if time.Since(since) > limit {
				cancel(fmt.Errorf("no data was transferred for %s", limit))
			}
		}
	}()
	return call, func() {
		cancel(nil)
		<-over
	}
}
