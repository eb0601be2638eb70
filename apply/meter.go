package apply

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
)

// unknownSize is the size of a part of which nothing is known beforehand.
const unknownSize = -1

// overheadShare lets a count exceed its total by a fiftieth: restic also transfers its index and its directories.
const overheadShare = 50

// part is what one step transfers of one source, from or to one node.
type part struct {
	step         int
	source, node string
}

// meter sums the transfers of a run, of which several may go on at once.
type meter struct {
	estimated, compressed bool // as in ports.Overall

	mu              sync.Mutex
	sizes           map[part]int64 // as expected
	waiting         map[part]bool
	running         []*transfer
	finished, moved int64
}

func newMeter() *meter { return &meter{sizes: map[part]int64{}, waiting: map[part]bool{}} }

func (m *meter) expect(p part, size int64) { m.sizes[p], m.waiting[p] = size, true }

// drop takes what a step has not transferred out of the total.
func (m *meter) drop(step int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.waiting, func(p part, _ bool) bool { return p.step == step })
}

// sizeOf returns the expected size of some parts, and whether that of each is known.
func (m *meter) sizeOf(parts []part) (size int64, isKnown bool) {
	isKnown = true
	for _, p := range parts {
		size, isKnown = size+max(0, m.sizes[p]), isKnown && m.sizes[p] != unknownSize
	}
	return size, isKnown
}

// overall returns the sum. It has no total while a size is unknown, or once the total is clearly exceeded.
func (m *meter) overall() *ports.Overall {
	m.mu.Lock()
	defer m.mu.Unlock()
	total, isKnown := m.sizeOf(slices.Collect(maps.Keys(m.waiting)))
	o := &ports.Overall{Bytes: m.finished, Total: m.finished + total, Moved: m.moved, Estimated: m.estimated, Compressed: m.compressed}
	for _, t := range m.running {
		size, has := t.size()
		o.Bytes, o.Total, isKnown = o.Bytes+t.bytes, o.Total+size, isKnown && has
		o.Current = lists.AppendNew(o.Current, t.name)
	}
	isOutgrown := o.Bytes > o.Total+o.Total/overheadShare
	if o.Total = max(o.Total, o.Bytes); !isKnown || isOutgrown {
		o.Total = 0
	}
	return o
}

// transfer is parts that have one count of bytes. It begins with its first count, so one that finds its parts
// transferred already adds nothing, and one that repeats them adds their size again.
type transfer struct {
	meter *meter
	name  string
	parts []part

	hasBegun              bool
	bytes, last, measured int64
}

func (m *meter) transfer(name string, parts ...part) *transfer {
	return &transfer{meter: m, name: name, parts: parts}
}

func (t *transfer) size() (size int64, isKnown bool) {
	size, isKnown = t.meter.sizeOf(t.parts)
	return cmp.Or(t.measured, size), isKnown || t.measured > 0
}

// count takes a growing count, which may start over.
func (t *transfer) count(bytes int64) {
	m := t.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	if !t.hasBegun {
		t.hasBegun, m.running = true, append(m.running, t)
		for _, p := range t.parts {
			delete(m.waiting, p)
		}
	}
	more := max(0, bytes-t.last)
	t.last, t.bytes, m.moved = bytes, t.bytes+more, m.moved+more
}

// counting returns a function that counts each progress before it passes it on.
func (t *transfer) counting(next func(StoreProgress)) func(StoreProgress) {
	return func(p StoreProgress) {
		t.count(p.Bytes)
		next(p)
	}
}

// measure replaces the expected size, unless total is 0.
func (t *transfer) measure(total int64) {
	t.meter.mu.Lock()
	defer t.meter.mu.Unlock()
	t.measured = cmp.Or(total, t.measured)
}

// end counts the parts as done, except those that are left to another transfer.
func (t *transfer) end(left ...part) {
	m := t.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	t.parts = slices.DeleteFunc(slices.Clone(t.parts), func(p part) bool { return slices.Contains(left, p) || !t.hasBegun && !m.waiting[p] })
	for _, p := range t.parts {
		delete(m.waiting, p)
	}
	for _, p := range left {
		m.waiting[p] = true
	}
	size, _ := t.size()
	m.finished += max(size, t.bytes)
	m.running = slices.DeleteFunc(m.running, func(o *transfer) bool { return o == t })
}
