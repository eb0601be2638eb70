package simcluster

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"iter"
	"maps"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// inode is a file or a directory. The methods that read accept a nil inode, which is a missing path.
type inode struct {
	entries  map[string]*inode // nil for a file
	content  string
	modified time.Time
	born     time.Time // of a directory
	number   int64     // of a directory
}

var lastInodeNumber atomic.Int64

func newDirectory() *inode {
	return &inode{entries: map[string]*inode{}, modified: time.Now(), born: time.Now(), number: lastInodeNumber.Add(1)}
}

func components(name string) []string {
	return strings.FieldsFunc(path.Clean("/"+name), func(r rune) bool { return r == '/' })
}

func (n *inode) find(name string) *inode {
	for _, part := range components(name) {
		if n != nil {
			n = n.entries[part]
		}
	}
	return n
}

func (n *inode) makeAll(dir string) *inode {
	for _, part := range components(dir) {
		if n.entries[part] == nil {
			n.entries[part] = newDirectory()
		}
		n = n.entries[part]
	}
	return n
}

func (n *inode) write(name, content string) *inode {
	file, dir := &inode{content: content, modified: time.Now()}, n.makeAll(path.Dir(name))
	dir.entries[path.Base(name)], dir.modified = file, file.modified
	return file
}

func (n *inode) read(name string) string {
	if file := n.find(name); file != nil {
		return file.content
	}
	return ""
}

func (n *inode) remove(name string) {
	if parent := n.find(path.Dir(name)); parent != nil {
		delete(parent.entries, path.Base(name))
	}
}

// copy returns a new directory with the same files and times.
func (n *inode) copy() *inode {
	copied := newDirectory()
	for name, file := range n.files() {
		copied.write(name, file.content).modified = file.modified
	}
	return copied
}

func (n *inode) isEmpty() bool { return n == nil || len(n.entries) == 0 }

// walk visits all entries below a directory in the order of their names, until visit returns false.
func (n *inode) walk(prefix string, visit func(string, *inode) bool) bool {
	if n == nil {
		return true
	}
	for _, name := range slices.Sorted(maps.Keys(n.entries)) {
		if !visit(prefix+name, n.entries[name]) || !n.entries[name].walk(prefix+name+"/", visit) {
			return false
		}
	}
	return true
}

func (n *inode) files() iter.Seq2[string, *inode] {
	return func(yield func(string, *inode) bool) {
		n.walk("", func(name string, entry *inode) bool { return entry.entries != nil || yield(name, entry) })
	}
}

func (n *inode) fileNames() (names []string) {
	for name := range n.files() {
		names = append(names, name)
	}
	return names
}

// usage returns the size of a directory's files, and the time of the last write.
func (n *inode) usage() (size int64, written time.Time) {
	for _, file := range n.files() {
		size += int64(len(file.content))
		if file.modified.After(written) {
			written = file.modified
		}
	}
	return size, written
}

// pack returns a tar archive of a directory, whose names begin with prefix. isExcluded may be nil.
func (n *inode) pack(prefix string, isExcluded func(name string) bool) *bytes.Buffer {
	var packed bytes.Buffer
	archive := tar.NewWriter(&packed)
	add := func(name string, entry *inode) bool {
		if name != "" && isExcluded != nil && isExcluded(name) {
			return true
		}
		header := &tar.Header{Name: prefix + name, Mode: 0o600, Size: int64(len(entry.content)), ModTime: entry.modified}
		if entry.entries != nil {
			header.Typeflag, header.Mode, header.Name = tar.TypeDir, 0o700, strings.TrimSuffix(header.Name, "/")+"/"
		}
		must(archive.WriteHeader(header))
		mustGet(io.WriteString(archive, entry.content))
		return true
	}
	if prefix != "" {
		add("", n)
	}
	n.walk("", add)
	must(archive.Close())
	return &packed
}

// unpack reads a tar archive into a new directory. It reads the stream to its end, where a digest is checked.
func unpack(stream io.Reader) (*inode, error) {
	dir, archive := newDirectory(), tar.NewReader(stream)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, stream)
			return dir, err
		}
		if err != nil {
			return nil, err
		}
		content, err := io.ReadAll(archive)
		switch {
		case err != nil:
			return nil, err
		case header.Typeflag == tar.TypeDir:
			dir.makeAll(header.Name)
		default:
			dir.write(header.Name, string(content)).modified = header.ModTime
		}
	}
}
