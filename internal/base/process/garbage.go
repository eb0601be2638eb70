package process

import (
	"runtime/debug"
	"sync"
)

// holders counts the callers of LimitGarbage that are not done.
var holders struct {
	sync.Mutex
	count, formerPercent int
}

// LimitGarbage has the collector run earlier until done is called. It would allow as much garbage as the large buffers take.
func LimitGarbage() (done func()) {
	const percent = 15
	holders.Lock()
	defer holders.Unlock()
	if holders.count++; holders.count == 1 {
		holders.formerPercent = debug.SetGCPercent(percent)
	}
	return func() {
		holders.Lock()
		defer holders.Unlock()
		if holders.count--; holders.count == 0 {
			debug.SetGCPercent(holders.formerPercent)
		}
	}
}
