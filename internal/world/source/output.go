package source

import (
	"bytes"
)

// maxOutputHeadBytes is the number of bytes that are kept from the beginning of a command's output, for use in
// messages.
const maxOutputHeadBytes = 2 << 10

// HeadBuffer is a writer that keeps only the first 2 KiB of what is written to it.
type HeadBuffer struct{ bytes.Buffer }

// Write keeps as much of p as fits, and always reports that all of p was written.
func (b *HeadBuffer) Write(p []byte) (int, error) {
	if spaceLeft := maxOutputHeadBytes - b.Len(); spaceLeft > 0 {
		b.Buffer.Write(p[:min(spaceLeft, len(p))])
	}
	return len(p), nil
}

// TailBuffer is a writer that keeps only the last MaxBytes bytes that were written to it, in Kept.
type TailBuffer struct {
	MaxBytes int
	Kept     []byte
}

// Write appends p, and discards all but the last MaxBytes bytes. It never fails.
func (t *TailBuffer) Write(p []byte) (int, error) {
	t.Kept = append(t.Kept, p[max(0, len(p)-t.MaxBytes):]...)
	t.Kept = t.Kept[max(0, len(t.Kept)-t.MaxBytes):]
	return len(p), nil
}

// MaxOutputTailBytes is the number of bytes that are kept from the end of a command's output, for use in error messages.
const MaxOutputTailBytes = 600
