package source

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/requeen/requeen/internal/application/database"
)

// compressionMagicNumbers lists the magic numbers at the start of zstd, xz, bzip2 and lz4 data.
var compressionMagicNumbers = []string{"\x28\xb5\x2f\xfd", "\xfd7zXZ", "BZh", "\x04\x22\x4d\x18"}

// dumpMarkerSearchBytes is the number of bytes at the start and at the end of a dump that are searched for the dump tool's
// header and trailer.
const dumpMarkerSearchBytes = 200

// checkDumpComplete reads a dump to EOF, and returns an error if the dump is empty or truncated. The command's exit status
// hides both faults when the dump is piped into gzip.
func checkDumpComplete(r io.Reader) error {
	in := bufio.NewReader(r)
	head, _ := in.Peek(dumpMarkerSearchBytes)
	if bytes.HasPrefix(head, []byte{0x1f, 0x8b, 8}) {
		plain, err := gzip.NewReader(in)
		if err != nil {
			return fmt.Errorf("the dump is truncated: %w", err)
		}
		return checkDumpComplete(plain)
	}
	head = bytes.Clone(head)
	tail := TailBuffer{MaxBytes: dumpMarkerSearchBytes}
	if _, err := io.Copy(&tail, in); err != nil {
		return fmt.Errorf("the dump is truncated: %w", err)
	}
	if isEmptyDump(head) {
		return errors.New("the dump is empty")
	}
	for _, kind := range database.Kinds() {
		if firstOccurrenceStartsLine(head, kind.DumpMarkers.Begin) && !bytes.Contains(tail.Kept, []byte(kind.DumpMarkers.End)) {
			return fmt.Errorf("the dump is truncated: the end marker of a %s dump is missing", kind.DisplayName)
		}
	}
	return nil
}

// isEmptyDump reports whether a dump that starts with head contains only white space, or is compressed data too short
// to have any content.
func isEmptyDump(head []byte) bool {
	hasMagic := func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) }
	if len(head) < 64 && slices.ContainsFunc(compressionMagicNumbers, hasMagic) {
		return true
	}
	return len(bytes.TrimSpace(head)) == 0 && len(head) < dumpMarkerSearchBytes
}

// firstOccurrenceStartsLine reports whether the first occurrence of prefix in text is at the start of a line.
func firstOccurrenceStartsLine(text []byte, prefix string) bool {
	at := bytes.Index(text, []byte(prefix))
	if at < 0 {
		return false
	}
	return at == 0 || text[at-1] == '\n'
}
