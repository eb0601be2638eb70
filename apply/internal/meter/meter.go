// Package meter adds up the bytes of concurrent transfers to report the overall progress of a run.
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

// UnknownSize is the expected size of a part whose size is not known in advance.
const UnknownSize = -1

// byteOverrunToleranceDivisor is the divisor that lets a byte count exceed its expected total by a fiftieth, because restic also
// transfers its index and its directories.
const byteOverrunToleranceDivisor = 50

// SourceTransferKey identifies the data of one source that one step transfers from or to one node.
type SourceTransferKey struct {
	StepID       int
	Source, Node string
}

// Meter adds up the progress of a run's transfers, which may be concurrent.
type Meter struct {
	Estimated, Compressed bool // Estimated and Compressed are copied to ports.Overall.

	mu                  sync.Mutex
	expectedBytesByPart map[SourceTransferKey]int64 // expectedBytesByPart holds the expected bytes of each part.
	unstartedParts      map[SourceTransferKey]bool  // unstartedParts holds the parts whose transfer has not begun.
	running             []*transfer
	// finishedBytes is the size of the completed transfers, and transferredBytes counts the bytes that were actually
	// transferred.
	finishedBytes, transferredBytes int64
}

func New() *Meter {
	return &Meter{expectedBytesByPart: map[SourceTransferKey]int64{}, unstartedParts: map[SourceTransferKey]bool{}}
}

// AddExpectedBytes adds a part to the total. size may be UnknownSize.
func (m *Meter) AddExpectedBytes(p SourceTransferKey, size int64) {
	m.expectedBytesByPart[p], m.unstartedParts[p] = size, true
}

// DropUnstartedPartsOfStep removes the parts from the total that a step has not begun to transfer.
func (m *Meter) DropUnstartedPartsOfStep(step int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.unstartedParts, func(p SourceTransferKey, _ bool) bool { return p.StepID == step })
}

// expectedSize returns the sum of the parts' expected sizes, and whether all of these sizes are known.
func (m *Meter) expectedSize(parts []SourceTransferKey) (size int64, isKnown bool) {
	isKnown = true
	for _, p := range parts {
		size, isKnown = size+max(0, m.expectedBytesByPart[p]), isKnown && m.expectedBytesByPart[p] != UnknownSize
	}
	return size, isKnown
}

// OverallProgress returns the combined progress of all transfers. Its Total is 0 while a size is unknown, or once the expected
// total is clearly exceeded.
func (m *Meter) OverallProgress() *ports.Overall {
	m.mu.Lock()
	defer m.mu.Unlock()
	total, isKnown := m.expectedSize(slices.Collect(maps.Keys(m.unstartedParts)))
	o := &ports.Overall{
		Bytes:      m.finishedBytes,
		Total:      m.finishedBytes + total,
		Moved:      m.transferredBytes,
		Estimated:  m.Estimated,
		Compressed: m.Compressed,
	}
	for _, t := range m.running {
		size, has := t.size()
		o.Bytes, o.Total, isKnown = o.Bytes+t.accumulatedBytes, o.Total+size, isKnown && has
		o.Current = lists.AppendIfAbsent(o.Current, t.Name)
	}
	isOutgrown := o.Bytes > o.Total+o.Total/byteOverrunToleranceDivisor
	if o.Total = max(o.Total, o.Bytes); !isKnown || isOutgrown {
		o.Total = 0
	}
	return o
}

// transfer tracks parts that share one byte count. It begins at its first count. So a transfer whose parts were already
// transferred adds nothing to the total, and a transfer that repeats them adds their size again.
type transfer struct {
	Meter *Meter
	Name  string
	parts []SourceTransferKey

	hasBegun           bool
	accumulatedBytes   int64 // accumulatedBytes is the sum of all increases of the count.
	lastReportedBytes  int64 // lastReportedBytes is the most recent count.
	measuredTotalBytes int64 // measuredTotalBytes replaces the expected size, unless it is 0.
}

func (m *Meter) NewTransfer(name string, parts ...SourceTransferKey) *transfer {
	return &transfer{Meter: m, Name: name, parts: parts}
}

func (t *transfer) size() (size int64, isKnown bool) {
	size, isKnown = t.Meter.expectedSize(t.parts)
	return cmp.Or(t.measuredTotalBytes, size), isKnown || t.measuredTotalBytes > 0
}

// SetByteCount records the transfer's cumulative byte count, which may start again from zero.
func (t *transfer) SetByteCount(bytes int64) {
	m := t.Meter
	m.mu.Lock()
	defer m.mu.Unlock()
	if !t.hasBegun {
		t.hasBegun, m.running = true, append(m.running, t)
		for _, p := range t.parts {
			delete(m.unstartedParts, p)
		}
	}
	more := max(0, bytes-t.lastReportedBytes)
	t.lastReportedBytes, t.accumulatedBytes, m.transferredBytes = bytes, t.accumulatedBytes+more, m.transferredBytes+more
}

// WrapProgress returns a progress callback that records the byte count and then calls next.
func (t *transfer) WrapProgress(next func(ports.StoreProgress)) func(ports.StoreProgress) {
	return func(p ports.StoreProgress) {
		t.SetByteCount(p.Bytes)
		next(p)
	}
}

// SetTotalSize replaces the transfer's expected size with total, unless total is 0.
func (t *transfer) SetTotalSize(total int64) {
	t.Meter.mu.Lock()
	defer t.Meter.mu.Unlock()
	t.measuredTotalBytes = cmp.Or(total, t.measuredTotalBytes)
}

// FinishAllPartsExcept counts the transfer's parts as done, except those in left, which wait for another transfer.
func (t *transfer) FinishAllPartsExcept(left ...SourceTransferKey) {
	m := t.Meter
	m.mu.Lock()
	defer m.mu.Unlock()
	t.parts = slices.DeleteFunc(slices.Clone(t.parts), func(p SourceTransferKey) bool {
		return slices.Contains(left, p) || !t.hasBegun && !m.unstartedParts[p]
	})
	for _, p := range t.parts {
		delete(m.unstartedParts, p)
	}
	for _, p := range left {
		m.unstartedParts[p] = true
	}
	size, _ := t.size()
	m.finishedBytes += max(size, t.accumulatedBytes)
	m.running = slices.DeleteFunc(m.running, func(o *transfer) bool { return o == t })
}

// TransferName returns the display name of a transfer: its only source, or the number of sources and their node.
func TransferName(parts []SourceTransferKey) string {
	if len(parts) == 1 {
		return parts[0].Source
	}
	return fmt.Sprintf("%d sources on %s", len(parts), parts[0].Node)
}
