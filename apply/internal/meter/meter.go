// Package meter sums the bytes of transfers into one figure of progress.
package meter

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
)

// UnknownSize is the size of a part of which nothing is known beforehand.
const UnknownSize = -1

// overheadShare lets a count exceed its total by a fiftieth: restic also transfers its index and its directories.
const overheadShare = 50

// Part is what one step transfers of one source, from or to one node.
type Part struct {
	Step         int
	Source, Node string
}

// Meter sums the transfers of a run, of which several may go on at once.
type Meter struct {
	Estimated, Compressed bool // as in ports.Overall

	mu              sync.Mutex
	sizes           map[Part]int64 // as expected
	waiting         map[Part]bool
	running         []*transfer
	finished, moved int64
}

func New() *Meter { return &Meter{sizes: map[Part]int64{}, waiting: map[Part]bool{}} }

func (m *Meter) Expect(p Part, size int64) { m.sizes[p], m.waiting[p] = size, true }

// Drop takes what a step has not transferred out of the total.
func (m *Meter) Drop(step int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.waiting, func(p Part, _ bool) bool { return p.Step == step })
}

// sizeOf returns the expected size of some parts, and whether that of each is known.
func (m *Meter) sizeOf(parts []Part) (size int64, isKnown bool) {
	isKnown = true
	for _, p := range parts {
		size, isKnown = size+max(0, m.sizes[p]), isKnown && m.sizes[p] != UnknownSize
	}
	return size, isKnown
}

// Overall returns the sum. It has no total while a size is unknown, or once the total is clearly exceeded.
func (m *Meter) Overall() *ports.Overall {
	m.mu.Lock()
	defer m.mu.Unlock()
	total, isKnown := m.sizeOf(slices.Collect(maps.Keys(m.waiting)))
	o := &ports.Overall{Bytes: m.finished, Total: m.finished + total, Moved: m.moved, Estimated: m.Estimated, Compressed: m.Compressed}
	for _, t := range m.running {
		size, has := t.size()
		o.Bytes, o.Total, isKnown = o.Bytes+t.bytes, o.Total+size, isKnown && has
		o.Current = lists.AppendNew(o.Current, t.Name)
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
	Meter *Meter
	Name  string
	parts []Part

	hasBegun              bool
	bytes, last, measured int64
}

func (m *Meter) Transfer(name string, parts ...Part) *transfer {
	return &transfer{Meter: m, Name: name, parts: parts}
}

func (t *transfer) size() (size int64, isKnown bool) {
	size, isKnown = t.Meter.sizeOf(t.parts)
	return cmp.Or(t.measured, size), isKnown || t.measured > 0
}

// Count takes a growing count, which may start over.
func (t *transfer) Count(bytes int64) {
	m := t.Meter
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

// Counting returns a function that counts each progress before it passes it on.
func (t *transfer) Counting(next func(ports.StoreProgress)) func(ports.StoreProgress) {
	return func(p ports.StoreProgress) {
		t.Count(p.Bytes)
		next(p)
	}
}

// Measure replaces the expected size, unless total is 0.
func (t *transfer) Measure(total int64) {
	t.Meter.mu.Lock()
	defer t.Meter.mu.Unlock()
	t.measured = cmp.Or(total, t.measured)
}

// End counts the parts as done, except those that are left to another transfer.
func (t *transfer) End(left ...Part) {
	m := t.Meter
	m.mu.Lock()
	defer m.mu.Unlock()
	t.parts = slices.DeleteFunc(slices.Clone(t.parts), func(p Part) bool { return slices.Contains(left, p) || !t.hasBegun && !m.waiting[p] })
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

// TransferName names the sources of one transfer.
func TransferName(parts []Part) string {
	if len(parts) == 1 {
		return parts[0].Source
	}
	return fmt.Sprintf("%d sources of %s", len(parts), parts[0].Node)
}
