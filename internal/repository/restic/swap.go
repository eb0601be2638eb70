package restic

import (
	"encoding/binary"
	"io"
)

// zeroStandIn is the byte value that is exchanged with zero in a tar stream before restic stores it. Runs of this value
// are rare.
//
// restic ends a chunk at the first run of 64 zeros after 512 KiB. Nearly every database page has such a run, so all
// chunks would have the same size, and one changed page could shift the boundaries of all later chunks. After the
// exchange, the content decides where chunks end.
const zeroStandIn = 0o365

// swapped maps zero and zeroStandIn to each other, and every other byte to itself.
var swapped = func() (table [256]byte) {
	for b := range table {
		table[b] = byte(b)
	}
	table[0], table[zeroStandIn] = zeroStandIn, 0
	return table
}()

// swap copies from into to, and exchanges each zero byte with zeroStandIn and vice versa. It processes eight bytes at a
// time.
func swap(to, from []byte) {
	const (
		eachByte = 0x0101010101010101
		lowBits  = 0x7f * eachByte
	)
	for ; len(from) >= 8 && len(to) >= 8; to, from = to[8:], from[8:] {
		word := binary.LittleEndian.Uint64(from)
		other := word ^ zeroStandIn*eachByte
		// The top bit of each byte of stays is set if that byte is neither zero nor zeroStandIn.
		stays := (word&lowBits + lowBits | word) & (other&lowBits + lowBits | other)
		binary.LittleEndian.PutUint64(to, word^(^stays>>7&eachByte)*zeroStandIn)
	}
	for i, b := range from {
		to[i] = swapped[b]
	}
}

// SwapReader exchanges zero bytes with a rare byte value while it reads, which improves restic's deduplication. The
// exchange is its own inverse, so it both encodes a tar archive for the file StreamName and decodes it.
type SwapReader struct{ io.Reader }

func (s SwapReader) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	swap(p, p[:n])
	return n, err
}

// SwapWriter exchanges zero bytes with a rare byte value, as SwapReader does, and writes the result to To.
type SwapWriter struct {
	To     io.Writer
	buffer []byte
}

func (s *SwapWriter) Write(p []byte) (int, error) {
	if len(s.buffer) < len(p) {
		s.buffer = make([]byte, len(p))
	}
	swap(s.buffer, p)
	return s.To.Write(s.buffer[:len(p)])
}
