package ssh

import (
	"bytes"
	"io"
	"sync"
)

// tail keeps the beginning and the end of what was written to it, so that a
// talkative command can't fill the memory.
type tail struct {
	mu   sync.Mutex
	max  int
	head []byte
	buf  []byte
}

// Write takes p, always all of it.
func (t *tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := len(p)
	if len(t.head) < t.max {
		k := min(t.max-len(t.head), len(p))
		t.head = append(t.head, p[:k]...)
		p = p[k:]
	}
	t.buf = append(t.buf, p...)
	if len(t.buf) > 2*t.max {
		t.buf = append(t.buf[:0], t.buf[len(t.buf)-t.max:]...)
	}
	return n, nil
}

// String gives what was kept.
func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	end := t.buf
	if len(end) > t.max {
		end = end[len(end)-t.max:]
	}
	return string(t.head) + string(end)
}

// longestLine bounds the memory of a lineFilter.
const longestLine = 1 << 20

// lineFilter passes on the whole lines that takes leaves.
type lineFilter struct {
	takes func(line string) bool
	rest  io.Writer
	begun []byte
}

func (f *lineFilter) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		if f.begun = append(f.begun, line...); line[len(line)-1] != '\n' && len(f.begun) < longestLine {
			continue
		}
		if !f.takes(string(f.begun)) {
			_, _ = f.rest.Write(f.begun) // a tail takes all
		}
		f.begun = f.begun[:0]
	}
	return len(p), nil
}
