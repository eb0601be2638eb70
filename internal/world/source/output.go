package source

import (
	"bytes"
)

// commandOutput is how much of what a command wrote is told.
const commandOutput = 2 << 10

// Head keeps the beginning of what is written to it.
type Head struct{ bytes.Buffer }

// Write takes all of p and keeps as much as there is room for.
func (b *Head) Write(p []byte) (int, error) {
	if room := commandOutput - b.Len(); room > 0 {
		b.Buffer.Write(p[:min(room, len(p))])
	}
	return len(p), nil
}

// Tail keeps the last Max bytes that were written to it.
type Tail struct {
	Max  int
	Kept []byte
}

// Write takes all of p.
func (t *Tail) Write(p []byte) (int, error) {
	t.Kept = append(t.Kept, p[max(0, len(p)-t.Max):]...)
	t.Kept = t.Kept[max(0, len(t.Kept)-t.Max):]
	return len(p), nil
}

// LastWords is how many bytes are kept of what a command says.
const LastWords = 600
