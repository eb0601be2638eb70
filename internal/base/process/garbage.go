package process

import (
	"runtime/debug"
	"sync"
)

// gcOverride tracks the active calls of LowerGCPercent, and the GC percentage to restore after the last one.
var gcOverride struct {
	sync.Mutex
	count, formerPercent int
}

// LowerGCPercent makes the garbage collector run more often until done is called. Use it while large buffers are
// allocated, because by default the collector allows as much garbage as there is live memory.
func LowerGCPercent() (done func()) {
	const percent = 15
	gcOverride.Lock()
	defer gcOverride.Unlock()
	if gcOverride.count++; gcOverride.count == 1 {
		gcOverride.formerPercent = debug.SetGCPercent(percent)
	}
	return func() {
		gcOverride.Lock()
		defer gcOverride.Unlock()
		if gcOverride.count--; gcOverride.count == 0 {
			debug.SetGCPercent(gcOverride.formerPercent)
		}
	}
}
