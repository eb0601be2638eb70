package observe

import (
	"context"
	"sync"
	"time"
)

// needsRestartingTimeout leaves dnf time to read the database of installed packages.
const needsRestartingTimeout = time.Minute

// observeRebootNeedsIfRequested asks the hosts whose files don't show it whether they need a reboot. The need stays
// unknown for a host that gives no answer.
func (l *look) observeRebootNeedsIfRequested(ctx context.Context, rows []row) {
	if !l.o.RebootNeeds {
		return
	}
	call, cancel := bounded(ctx, needsRestartingTimeout)
	defer cancel()
	var wg sync.WaitGroup
	for i := range rows {
		h := &rows[i].host
		if m, reached := l.ports.machine(h.Name); reached && h.IsRebootNeedUnknown {
			wg.Go(func() {
				isRequired, err := m.NeedsReboot(call)
				h.IsRebootRequired, h.IsRebootNeedUnknown = isRequired, err != nil
			})
		}
	}
	wg.Wait()
}
