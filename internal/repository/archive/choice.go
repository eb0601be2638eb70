package archive

import (
	"bytes"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
)

// Selection selects files and directories of a backed-up volume or directory by path, together with their parent
// directories. It also counts the entries that it selects.
type Selection struct {
	FileCount, Bytes int64      // the number and total size of the selected entries, excluding directories
	SizePerPath      []PathSize // one element for each requested path, in the same order
	CountOnly        bool       // the caller only wants the counts, and writes no archive

	paths, missingPaths []string
	hardLinkErr         *UnselectedLinkTargetError
}

// NewSelection returns a Selection of paths, which must be clean and relative to the root of the backed-up volume or
// directory.
func NewSelection(paths []string) *Selection {
	return &Selection{paths: paths, missingPaths: slices.Clone(paths), SizePerPath: make([]PathSize, len(paths))}
}

// PathSize holds the file type of a requested path, and the number and total size of the entries at or below it.
type PathSize struct {
	Kind           EntryKind
	Entries, Bytes int64
}

// RequestedPaths returns the paths that were passed to NewSelection.
func (c *Selection) RequestedPaths() []string { return c.paths }

// MissingPathsError lists the requested paths that the backup does not contain.
type MissingPathsError struct{ Paths []string }

func (e *MissingPathsError) Error() string {
	return fmt.Sprintf("the backup does not contain %q", e.Paths)
}

// UnselectedLinkTargetError reports a selected hard link whose target was not selected. A tar archive stores the
// content only under the target's name.
type UnselectedLinkTargetError struct{ Path, Target string }

func (e *UnselectedLinkTargetError) Error() string {
	return fmt.Sprintf("%q is a hard link to %q, which is not selected", e.Path, e.Target)
}

func isWithin(name, dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") }

// isSelected reports whether name is one of the requested paths, or is below one.
func (c *Selection) isSelected(name string) bool {
	return slices.ContainsFunc(c.paths, func(p string) bool { return isWithin(name, p) })
}

// AcceptAndCount reports whether an entry belongs in the output: it is at or below a requested path, or is a parent directory
// of one. It also updates the counts, so it must be called once for each entry.
func (c *Selection) AcceptAndCount(e Entry) bool {
	if !c.isSelected(e.Name) {
		return e.Kind == EntryDirectory && slices.ContainsFunc(c.paths, func(p string) bool { return isWithin(p, e.Name) })
	}
	c.missingPaths = slices.DeleteFunc(c.missingPaths, func(p string) bool { return p == e.Name })
	for i, p := range c.paths {
		if size := &c.SizePerPath[i]; isWithin(e.Name, p) {
			size.Entries++
			size.Bytes += e.Size
			if p == e.Name {
				size.Kind = e.Kind
			}
		}
	}
	if target := path.Clean(e.Target); e.Kind == EntrySame && !c.isSelected(target) {
		c.hardLinkErr = &UnselectedLinkTargetError{Path: e.Name, Target: target}
		return false
	}
	if e.Kind != EntryDirectory {
		c.FileCount++
		c.Bytes += e.Size
	}
	return true
}

// Err returns a *MissingPathsError or a *UnselectedLinkTargetError if the selection is incomplete, and nil otherwise. It must
// be called after the last entry was passed to Accept.
func (c *Selection) Err() error {
	if len(c.missingPaths) > 0 {
		return &MissingPathsError{Paths: c.missingPaths}
	}
	if c.hardLinkErr != nil {
		return c.hardLinkErr
	}
	return nil
}

// CopySelectedEntries reads a tar archive, and writes the selected entries as a new one. Entries are copied byte for byte, which
// preserves sparse files and extended attributes. The end-of-archive marker is written only if the input was complete
// and contained every requested path.
func (c *Selection) CopySelectedEntries(to io.Writer, from io.Reader) error {
	var header bytes.Buffer
	tee := &gate{}
	for in := NewEntries(io.TeeReader(from, tee)); ; in.left, in.pad = 0, 0 {
		header.Reset()
		tee.w = &header
		e, err := in.Next()
		if err == io.EOF { //nolint:errorlint // only an unwrapped io.EOF is the end of a stream
			break
		}
		if err != nil {
			return err
		}
		tee.w = io.Discard
		if c.AcceptAndCount(e) {
			tee.w = to
		}
		if _, err := tee.Write(header.Bytes()); err != nil {
			return err
		}
		if _, err := io.CopyN(io.Discard, in.r, in.left+in.pad); err != nil {
			return early(err)
		}
	}
	if err := c.Err(); err != nil {
		return err
	}
	_, err := to.Write(make([]byte, 2*tarBlock))
	return err
}
