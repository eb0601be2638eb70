package source

import "github.com/requeen/requeen/apply/ports"

// moved adds bytes to the amount that was read, and reports the progress. Callers pass 1 to show that the batch has not
// stalled.
func (b *batch) moved(bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bytes += bytes
	b.progress(ports.StoreProgress{Stage: StageData, Bytes: b.bytes, Total: b.total})
}

// expect computes and reports the total number of bytes, given the items that are still to be read. It does nothing
// unless this is the node's last batch.
func (b *batch) expect(waiting []*item) {
	if !b.isLast {
		return
	}
	b.mu.Lock()
	b.total = b.bytes
	for _, it := range waiting {
		b.total += it.out.Data.Bytes
		if it.isTree {
			b.total -= it.out.Data.Files * entrySize // restic counts only the content of files.
		}
	}
	b.mu.Unlock()
	b.moved(0)
}

// counter returns a progress callback for one restic process. The callback takes restic's running total of bytes, and
// adds the increase to the batch's progress.
func (b *batch) counter() func(int64) {
	var counted int64
	return func(n int64) {
		b.moved(max(0, n-counted))
		counted = max(n, counted)
	}
}
