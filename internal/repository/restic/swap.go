package restic

import (
	"encoding/binary"
	"io"
)

// zeroSubstituteByte is the byte value that is exchanged with zero in a tar stream before restic stores it. Runs of
// this value are rare.
//
// restic ends a chunk at the first run of 64 zeros after 512 KiB. Nearly every database page has such a run, so all
// chunks would have the same size, and one changed page could shift the boundaries of all later chunks. After the
// exchange, the content decides where chunks end.
const zeroSubstituteByte = 0o365

// zeroSwapTable maps zero and zeroSubstituteByte to each other, and every other byte to itself.
var zeroSwapTable = func() (table [256]byte) {
	for b := range table {
		table[b] = byte(b)
	}
	table[0], table[zeroSubstituteByte] = zeroSubstituteByte, 0
	return table
}()

// swapZeroBytes copies from into to, and exchanges each zero byte with zeroSubstituteByte and vice versa. It processes
// eight bytes at a time.
func swapZeroBytes(to, from []byte) {
	const (
		eachByte = 0x0101010101010101
		lowBits  = 0x7f * eachByte
	)
	for ; len(from) >= 8 && len(to) >= 8; to, from = to[8:], from[8:] {
		word := binary.LittleEndian.Uint64(from)
		other := word ^ zeroSubstituteByte*eachByte
		// The top bit of each byte of stays is set if that byte is neither zero nor zeroSubstituteByte.
		stays := (word&lowBits + lowBits | word) & (other&lowBits + lowBits | other)
		binary.LittleEndian.PutUint64(to, word^(^stays>>7&eachByte)*zeroSubstituteByte)
	}
	for i, b := range from {
		to[i] = zeroSwapTable[b]
	}
}

// ZeroSwapReader exchanges zero bytes with a rare byte value while it reads, which improves restic's deduplication. The
// exchange is its own inverse, so it both encodes a tar archive for the file StreamFileName and decodes it.
type ZeroSwapReader struct{ io.Reader }

func (s ZeroSwapReader) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	swapZeroBytes(p, p[:n])
	return n, err
}

// ZeroSwapWriter exchanges zero bytes with a rare byte value, as ZeroSwapReader does, and writes the result to To.
type ZeroSwapWriter struct {
	To     io.Writer
	buffer []byte
}

func (s *ZeroSwapWriter) Write(p []byte) (int, error) {
	if len(s.buffer) < len(p) {
		s.buffer = make([]byte, len(p))
	}
	swapZeroBytes(s.buffer, p)
	return s.To.Write(s.buffer[:len(p)])
}
