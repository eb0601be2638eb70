package imagetar

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
)

// The files by which an engine finds the images of an archive.
const (
	manifestFile = "manifest.json" // for the classic store
	indexFile    = "index.json"    // for the containerd store, with layoutFile
	layoutFile   = "oci-layout"
)

// largestDocument bounds a manifest, an index or a configuration, in bytes. Registries have the same limit.
const largestDocument = 4 << 20

// blockSize is the unit of a tar archive.
const blockSize = 512

func padding(size int64) int64 { return -size & (blockSize - 1) }

// descriptor names a file by its content.
type descriptor struct{ Digest string }

func (d descriptor) file() string { return "blobs/" + strings.Replace(d.Digest, ":", "/", 1) }

// Create makes a piece, by a name that is a number.
type Create func(name string) (io.WriteCloser, error)

// member is a file of an archive. A link has a target, a document in JSON has a text, and any other has pieces.
type member struct {
	target string
	text   []byte
	digest string   // of text
	pieces []string // its header, and its padded content
	bytes  int64    // of the pieces
}

// contents is an archive that was read.
type contents struct {
	create  Create
	pieces  int
	members map[string]member
}

// read reads an archive to its end, where damage shows.
func (c *contents) read(archive io.Reader) error {
	in, file := tar.NewReader(archive), bufio.NewReaderSize(nil, 256<<10)
	for {
		header, err := in.Next()
		if err == io.EOF { //nolint:errorlint // only the very value is the end of a stream
			_, err = io.Copy(io.Discard, archive)
			return err
		}
		if err != nil {
			return err
		}
		switch name := path.Clean(header.Name); header.Typeflag {
		case tar.TypeSymlink: // before Docker 25, a layer that the archive has already
			c.members[name] = member{target: path.Join(path.Dir(name), header.Linkname)}
		case tar.TypeLink:
			c.members[name] = member{target: path.Clean(header.Linkname)}
		case tar.TypeReg:
			file.Reset(in)
			if c.members[name], err = c.readFile(name, header.Size, file); err != nil {
				return err
			}
		}
	}
}

func (c *contents) readFile(name string, size int64, file *bufio.Reader) (m member, err error) {
	first, err := file.Peek(1)
	if err != nil && !errors.Is(err, io.EOF) {
		return m, err
	}
	if isDocument := size == 0 || size <= largestDocument && (first[0] == '{' || first[0] == '['); isDocument {
		m.text, err = io.ReadAll(file)
		m.digest = fmt.Sprintf("sha256:%x", sha256.Sum256(m.text))
		return m, err
	}
	var header bytes.Buffer // is a piece of its own, so that a reader can pass over the content without fetching any
	if err := tar.NewWriter(&header).WriteHeader(fileHeader(name, size)); err != nil {
		return m, err
	}
	for _, content := range []io.Reader{&header, io.MultiReader(file, bytes.NewReader(make([]byte, padding(size))))} {
		piece, n, err := c.addPiece(content)
		if err != nil {
			return m, err
		}
		m.pieces, m.bytes = append(m.pieces, piece), m.bytes+n
	}
	return m, nil
}

func fileHeader(name string, size int64) *tar.Header {
	return &tar.Header{Name: name, Mode: 0o644, Size: size}
}

func (c *contents) addPiece(content io.Reader) (name string, size int64, err error) {
	c.pieces++
	name = strconv.Itoa(c.pieces)
	out, err := c.create(name)
	if err != nil {
		return "", 0, err
	}
	size, err = io.Copy(out, content)
	return name, size, cmp.Or(err, out.Close())
}

// reach adds a file to a set, with all files that it names as an index or a manifest. An index also names platforms
// that the archive does not have.
func (c *contents) reach(name string, set map[string]bool) {
	m, isThere := c.members[name]
	if !isThere || set[name] {
		return
	}
	set[name] = true
	c.reach(m.target, set)
	var document struct {
		Config            descriptor
		Manifests, Layers []descriptor
	}
	if json.Unmarshal(m.text, &document) != nil {
		return
	}
	for _, d := range append(append(document.Manifests, document.Layers...), document.Config) {
		c.reach(d.file(), set)
	}
}

// has reports whether the archive has a file's content.
func (c *contents) has(name string) bool {
	m, isThere := c.members[name]
	if m.target != "" {
		m, isThere = c.members[m.target]
	}
	return isThere && m.target == ""
}
