package restic

import (
	"bytes"
	"testing"
)

// No byte may change its neighbour, at any place of a word or behind the last one.
func TestSwapOfEveryPairOfBytes(t *testing.T) {
	for pair := range 1 << 16 {
		from := bytes.Repeat([]byte{byte(pair), byte(pair >> 8)}, 6)
		to := bytes.Clone(from)
		swapZeroBytes(to, to)
		for i, b := range from {
			if to[i] != zeroSwapTable[b] {
				t.Fatalf("%x becomes %x", from, to)
			}
		}
	}
}
