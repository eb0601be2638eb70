package source

import "github.com/requeen/requeen/apply/ports"

// moved reports further bytes that were read.
func (b *batch) moved(bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bytes += bytes
	b.progress(ports.StoreProgress{Stage: StageData, Bytes: b.bytes, Total: b.total})
}

// expect reports the total, once only these items are left to read.
func (b *batch) expect(waiting []*item) {
	if !b.isLast {
		return
	}
	b.mu.Lock()
	b.total = b.bytes
	for _, it := range waiting {
		if b.total += it.out.Data.Bytes; it.isTree {
			b.total -= it.out.Data.Files * entrySize // restic counts the content alone
		}
	}
	b.mu.Unlock()
	b.moved(0)
}

// counter returns the function for the growing count of one restic.
func (b *batch) counter() func(int64) {
	var counted int64
	return func(n int64) {
		b.moved(max(0, n-counted))
		counted = max(n, counted)
	}
}
