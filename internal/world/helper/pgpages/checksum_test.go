package pgpages

import "testing"

// patternPage returns a page with a fixed content and no valid checksum.
func patternPage(size int) []byte {
	page := make([]byte, size)
	for i := range page {
		page[i] = byte(i % 251)
	}
	return page
}

// The expected values are from page_checksum in PostgreSQL's pageinspect extension.
func TestChecksumsAreThoseOfPostgreSQL(t *testing.T) {
	for block, want := range map[uint32]uint16{0: 7648, 1: 7647, 131072: 7646, 4000000000: 40900} {
		if have := checksum(patternPage(8192), block); have != want {
			t.Errorf("block %d has the checksum %d, want %d", block, have, want)
		}
	}
}

func TestOnlyAPageOfZerosNeedsNoChecksum(t *testing.T) {
	page := make([]byte, 8192)
	if !isValid(page, 7) {
		t.Error("a new page is invalid")
	}
	if page[8191] = 1; isValid(page, 7) {
		t.Error("a page whose header was overwritten with zeros is valid")
	}
}
