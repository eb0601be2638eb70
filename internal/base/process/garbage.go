package process

import (
	"runtime/debug"
	"sync"
)

// holders tracks the active calls of LimitGarbage, and the GC percentage to restore after the last one.
var holders struct {
	sync.Mutex
	count, formerPercent int
}

// LimitGarbage makes the garbage collector run more often until done is called. Use it while large buffers are
// allocated, because by default the collector allows as much garbage as there is live memory.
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
