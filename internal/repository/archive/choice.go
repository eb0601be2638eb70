package archive

import (
	"bytes"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
)

// Choice picks files and directories of a source by their paths, with the directories above them, and counts them.
type Choice struct {
	Files, Bytes int64  // of what was picked, without directories
	Sizes        []Size // by the index of a path
	OnlyCounts   bool   // no archive is written

	paths, missing []string
	unlinked       *UnlinkedError
}

// NewChoice takes clean paths that are relative to the top of a source.
func NewChoice(paths []string) *Choice {
	return &Choice{paths: paths, missing: slices.Clone(paths), Sizes: make([]Size, len(paths))}
}

// Size is the kind of a chosen path, and how much it holds.
type Size struct {
	Kind           EntryKind
	Entries, Bytes int64
}

// Paths returns the chosen paths.
func (c *Choice) Paths() []string { return c.paths }

// MissingError names the paths that a source lacks.
type MissingError struct{ Paths []string }

func (e *MissingError) Error() string { return fmt.Sprintf("the backup lacks %q", e.Paths) }

// UnlinkedError names a hard link whose content an archive has under a name that was not chosen.
type UnlinkedError struct{ Path, Target string }

func (e *UnlinkedError) Error() string {
	return fmt.Sprintf("%q is a hard link to %q, which is not chosen", e.Path, e.Target)
}

func isWithin(name, dir string) bool { return name == dir || strings.HasPrefix(name, dir+"/") }

func (c *Choice) holds(name string) bool {
	return slices.ContainsFunc(c.paths, func(p string) bool { return isWithin(name, p) })
}

// Takes reports whether an entry is chosen, or is a directory above one that is.
func (c *Choice) Takes(e Entry) bool {
	if !c.holds(e.Name) {
		return e.Kind == EntryDirectory && slices.ContainsFunc(c.paths, func(p string) bool { return isWithin(p, e.Name) })
	}
	c.missing = slices.DeleteFunc(c.missing, func(p string) bool { return p == e.Name })
	for i, p := range c.paths {
		if size := &c.Sizes[i]; isWithin(e.Name, p) {
			if size.Entries, size.Bytes = size.Entries+1, size.Bytes+e.Size; p == e.Name {
				size.Kind = e.Kind
			}
		}
	}
	if target := path.Clean(e.Target); e.Kind == EntrySame && !c.holds(target) {
		c.unlinked = &UnlinkedError{Path: e.Name, Target: target}
		return false
	}
	if e.Kind != EntryDirectory {
		c.Files, c.Bytes = c.Files+1, c.Bytes+e.Size
	}
	return true
}

// Err returns a *MissingError or an *UnlinkedError, or nil. It is for after the last entry.
func (c *Choice) Err() error {
	if len(c.missing) > 0 {
		return &MissingError{Paths: c.missing}
	}
	if c.unlinked != nil {
		return c.unlinked
	}
	return nil
}

// Copy writes the entries that the choice takes as an archive. Each keeps its bytes, and so its holes and attributes.
// The end mark is written only if the source was whole and lacked nothing.
func (c *Choice) Copy(to io.Writer, from io.Reader) error {
	var header bytes.Buffer
	tee := &gate{}
	for in := NewEntries(io.TeeReader(from, tee)); ; in.left, in.pad = 0, 0 {
		header.Reset()
		tee.w = &header
		e, err := in.Next()
		if err == io.EOF { //nolint:errorlint // only the very value is the end of a stream
			break
		}
		if err != nil {
			return err
		}
		if tee.w = io.Discard; c.Takes(e) {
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
