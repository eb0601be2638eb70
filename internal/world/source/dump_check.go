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

// packedForms are how the output of zstd, xz, bzip2 and lz4 begins.
var packedForms = []string{"\x28\xb5\x2f\xfd", "\xfd7zXZ", "BZh", "\x04\x22\x4d\x18"}

// dumpEdge is how far from its beginning and from its end a dump has those words.
const dumpEdge = 200

// checkDump reads a dump to its end, and refuses one that is empty or truncated. A pipe into gzip hides both
// from the exit status.
func checkDump(r io.Reader) error {
	in := bufio.NewReader(r)
	head, _ := in.Peek(dumpEdge)
	if bytes.HasPrefix(head, []byte{0x1f, 0x8b, 8}) {
		plain, err := gzip.NewReader(in)
		if err != nil {
			return fmt.Errorf("the dump is truncated: %w", err)
		}
		return checkDump(plain)
	}
	head = bytes.Clone(head)
	tail := Tail{Max: dumpEdge}
	if _, err := io.Copy(&tail, in); err != nil {
		return fmt.Errorf("the dump is truncated: %w", err)
	}
	isPackedNothing := len(head) < 64 && slices.ContainsFunc(packedForms, func(magic string) bool { return bytes.HasPrefix(head, []byte(magic)) })
	if isPackedNothing || len(bytes.TrimSpace(head)) == 0 && len(head) < dumpEdge {
		return errors.New("the dump is empty")
	}
	for _, kind := range database.Kinds() {
		at := bytes.Index(head, []byte(kind.DumpMarks.Begin))
		begins := at == 0 || at > 0 && head[at-1] == '\n'
		if begins && !bytes.Contains(tail.Kept, []byte(kind.DumpMarks.End)) {
			return fmt.Errorf("the dump is truncated: it lacks the end of a dump of %s", kind.Title)
		}
	}
	return nil
}
