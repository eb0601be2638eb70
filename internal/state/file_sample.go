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

// FileSample is a pseudo-random choice of a directory's files that does not depend on the order of a walk. Each file
// is eight hexadecimal digits: six of the SHA-256 of its base name, and two for the bit length of its size. The
// entries are sorted, and a backup keeps the first sixteen.
type FileSample string

const (
	sampleNameDigits  = 6
	sampleEntryDigits = 8
	sampleLength      = 16
)

// SampledFile is one entry of a FileSample.
type SampledFile string

// SampleFile returns the entry for a file.
func SampleFile(name string, size int64) SampledFile {
	sum := sha256.Sum256([]byte(path.Base(name)))
	sum[sampleNameDigits/2] = byte(bits.Len64(uint64(size)))
	return SampledFile(hex.EncodeToString(sum[:sampleEntryDigits/2]))
}

// NameHash returns the part of the entry that stands for the file's name.
func (f SampledFile) NameHash() string { return string(f[:sampleNameDigits]) }

func (f SampledFile) sizeBits() int64 {
	length, _ := strconv.ParseInt(string(f[sampleNameDigits:]), 16, 64) // a damaged entry is an empty file
	return length
}

// Len returns the number of files in the sample.
func (s FileSample) Len() int { return len(s) / sampleEntryDigits }

func (s FileSample) at(index int) SampledFile {
	return SampledFile(s[index*sampleEntryDigits:][:sampleEntryDigits])
}

// Files iterates over the entries.
func (s FileSample) Files() iter.Seq[SampledFile] {
	return func(yield func(SampledFile) bool) {
		for i := range s.Len() {
			if !yield(s.at(i)) {
				return
			}
		}
	}
}

func (s FileSample) search(f SampledFile) (index int, found bool) {
	return sort.Find(s.Len(), func(i int) int { return strings.Compare(f.NameHash(), s.at(i).NameHash()) })
}

// With returns the sample with one more file. Of files with the same name, the largest counts.
func (s FileSample) With(f SampledFile) FileSample {
	index, found := s.search(f)
	before, after := s[:index*sampleEntryDigits], s[index*sampleEntryDigits:]
	switch {
	case !found:
		return before + FileSample(f) + after
	case f > s.at(index):
		return before + FileSample(f) + after[sampleEntryDigits:]
	}
	return s
}

// Offer is With for the sample of a backup, which has a fixed length.
func (s FileSample) Offer(f SampledFile) FileSample {
	if index, _ := s.search(f); index >= sampleLength {
		return s
	}
	s = s.With(f)
	return s[:min(s.Len(), sampleLength)*sampleEntryDigits]
}

// Lacking counts the files of an earlier sample that this one does not have, or has with about a third of their size
// or less.
func (s FileSample) Lacking(earlier FileSample) (count int) {
	for f := range earlier.Files() {
		if index, found := s.search(f); !found || s.at(index).sizeBits() < f.sizeBits()-1 {
			count++
		}
	}
	return count
}

// WithinRangeOf returns the entries that the sample of a later backup would have, if their files were still there.
// New files push the last entries out of a full sample.
func (s FileSample) WithinRangeOf(later FileSample) FileSample {
	if later.Len() < sampleLength {
		return s
	}
	end, found := s.search(later.at(later.Len() - 1))
	if found {
		end++
	}
	return s[:end*sampleEntryDigits]
}
