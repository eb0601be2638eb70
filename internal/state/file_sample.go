package state

import (
	"crypto/sha256"
	"encoding/hex"
	"iter"
	"math/bits"
	"path"
	"sort"
	"strconv"
	"strings"
)

// FileSample is a pseudo-random sample of a directory's files that does not depend on the order in which they are
// listed. Each file is encoded as eight hexadecimal digits: six from the SHA-256 of its base name, and two for the bit
// length of its size. The entries are sorted, and a backup keeps the first sixteen.
type FileSample string

const (
	sampleNameDigits       = 6  // hexadecimal digits for the hash of a file's name
	sampleEntryDigits      = 8  // hexadecimal digits of a whole entry
	maxBackupSampleEntries = 16 // the most entries in the sample of a backup
)

// SampledFile is one entry of a FileSample: a hash of a file's base name, followed by its approximate size.
type SampledFile string

// NewSampledFile returns the FileSample entry for a file with the given path and size.
func NewSampledFile(name string, size int64) SampledFile {
	sum := sha256.Sum256([]byte(path.Base(name)))
	sum[sampleNameDigits/2] = byte(bits.Len64(uint64(size)))
	return SampledFile(hex.EncodeToString(sum[:sampleEntryDigits/2]))
}

// NameHash returns the hash of the file's base name, without the digits for its size.
func (f SampledFile) NameHash() string { return string(f[:sampleNameDigits]) }

// sizeBitLength returns the bit length of the file's size.
func (f SampledFile) sizeBitLength() int64 {
	length, _ := strconv.ParseInt(string(f[sampleNameDigits:]), 16, 64) // a damaged entry counts as an empty file
	return length
}

// Len returns the number of files in the sample.
func (s FileSample) Len() int { return len(s) / sampleEntryDigits }

func (s FileSample) entryAt(index int) SampledFile {
	return SampledFile(s[index*sampleEntryDigits:][:sampleEntryDigits])
}

// Files returns an iterator over the sample's entries, in sorted order.
func (s FileSample) Files() iter.Seq[SampledFile] {
	return func(yield func(SampledFile) bool) {
		for i := range s.Len() {
			if !yield(s.entryAt(i)) {
				return
			}
		}
	}
}

// searchByName returns the index of the entry with the same name hash as f, or else the index at which f would be
// inserted.
func (s FileSample) searchByName(f SampledFile) (index int, found bool) {
	return sort.Find(s.Len(), func(i int) int { return strings.Compare(f.NameHash(), s.entryAt(i).NameHash()) })
}

// With returns the sample with f added, without a limit on its length. Of several files with the same name, it keeps
// the largest.
func (s FileSample) With(f SampledFile) FileSample {
	index, found := s.searchByName(f)
	before, after := s[:index*sampleEntryDigits], s[index*sampleEntryDigits:]
	switch {
	case !found:
		return before + FileSample(f) + after
	case f > s.entryAt(index):
		return before + FileSample(f) + after[sampleEntryDigits:]
	}
	return s
}

// Offer returns the sample with f added, truncated to the sixteen entries that a backup keeps.
func (s FileSample) Offer(f SampledFile) FileSample {
	if index, _ := s.searchByName(f); index >= maxBackupSampleEntries {
		return s
	}
	s = s.With(f)
	return s[:min(s.Len(), maxBackupSampleEntries)*sampleEntryDigits]
}

// Lacking returns how many files of an earlier sample are missing from s, or have shrunk to about a third of their size
// or less.
func (s FileSample) Lacking(earlier FileSample) (count int) {
	for f := range earlier.Files() {
		if index, found := s.searchByName(f); !found || s.entryAt(index).sizeBitLength() < f.sizeBitLength()-1 {
			count++
		}
	}
	return count
}

// TruncatedToRangeOf returns the entries of s that the sample of a later backup would contain if their files still existed.
// It drops the entries that new files have pushed off the end of the later sample, if that sample is full.
func (s FileSample) TruncatedToRangeOf(later FileSample) FileSample {
	if later.Len() < maxBackupSampleEntries {
		return s
	}
	end, found := s.searchByName(later.entryAt(later.Len() - 1))
	if found {
		end++
	}
	return s[:end*sampleEntryDigits]
}
