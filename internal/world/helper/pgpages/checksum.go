package pgpages

import (
	"encoding/binary"
	"slices"
)

// PostgreSQL treats a page as rows of 32 words, and hashes each column with a variant of
// FNV-1a. These values and the columns' seeds are part of its file format.
const (
	columns  = 32
	wordSize = 4
	rowSize  = columns * wordSize
	fnvPrime = 16777619

	checksumOffset = 8 // checksumOffset is the position of the 16-bit checksum in a page's header.
)

var columnSeeds = [columns]uint32{
	0x5B1F36E9, 0xB8525960, 0x02AB50AA, 0x1DE66D2A, 0x79FF467A, 0x9BB9F8A3, 0x217E7CD2, 0x83E13D2C,
	0xF8D4474F, 0xE39EB970, 0x42C6AE16, 0x993216FA, 0x7B093B5D, 0x98DAFF3C, 0xF718902A, 0x0B1C9CDB,
	0xE58F764B, 0x187636BC, 0x5D7B3BB1, 0xE73DE7DE, 0x92BEC979, 0xCCA6C0B2, 0x304A0979, 0x85AA43D4,
	0x783125BB, 0x6CA8EAA2, 0xE407EAC6, 0x4B5CFC3E, 0x9FBF8C76, 0x15CA20BE, 0xF2CA9FD3, 0x959BD756,
}

// pageOrder decodes the numbers in a page. The pages of a copy may come from another machine, but requeen's hosts are
// all little-endian.
var pageOrder = binary.LittleEndian

type columnHashes [columns]uint32

func (h *columnHashes) addRow(row *[rowSize]byte) {
	for i := range h {
		mixed := h[i] ^ pageOrder.Uint32(row[i*wordSize:])
		h[i] = mixed*fnvPrime ^ mixed>>17
	}
}

// checksum returns the checksum that a page must have as the given block of its relation.
func checksum(page []byte, block uint32) uint16 {
	hashes := columnHashes(columnSeeds)
	header := [rowSize]byte(page)
	pageOrder.PutUint16(header[checksumOffset:], 0)
	hashes.addRow(&header)
	for rest := page[rowSize:]; len(rest) > 0; rest = rest[rowSize:] {
		hashes.addRow((*[rowSize]byte)(rest))
	}
	var zeros [rowSize]byte
	hashes.addRow(&zeros)
	hashes.addRow(&zeros)
	folded := block
	for _, hash := range hashes {
		folded ^= hash
	}
	return uint16(folded%65535 + 1)
}

// isValid reports whether a page has the right checksum, or is a new page. A new page has only zeros, and no checksum.
func isValid(page []byte, block uint32) bool {
	if stored := pageOrder.Uint16(page[checksumOffset:]); stored != 0 {
		return stored == checksum(page, block)
	}
	return !slices.ContainsFunc(page, func(b byte) bool { return b != 0 })
}

// walPositionOf returns the WAL position of a page's last change.
func walPositionOf(page []byte) uint64 {
	return uint64(pageOrder.Uint32(page))<<32 | uint64(pageOrder.Uint32(page[wordSize:]))
}
