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

// These are the files in which an engine looks up the images of an archive.
const (
	// classicManifestFileName is the list of images that Docker's classic image store reads.
	classicManifestFileName = "manifest.json"
	// ociIndexFileName is the list of images that the containerd image store reads, together with ociLayoutFileName.
	ociIndexFileName  = "index.json"
	ociLayoutFileName = "oci-layout"
)

// maxJSONDocumentBytes is the maximum size in bytes of an image's manifest, index or configuration. Registries have the
// same limit.
const maxJSONDocumentBytes = 4 << 20

// tarBlockSize is the size in bytes of a tar archive's blocks.
const tarBlockSize = 512

// tarPaddingBytes returns the number of bytes that fill a file of the given size up to a whole tar block.
func tarPaddingBytes(size int64) int64 { return -size & (tarBlockSize - 1) }

// ociDescriptor is an OCI descriptor, which refers to a file of the archive by its content digest.
type ociDescriptor struct{ Digest string }

func (d ociDescriptor) blobPath() string { return "blobs/" + strings.Replace(d.Digest, ":", "/", 1) }

// CreatePieceFunc opens a new file to which Split writes one piece of an archive. The names are consecutive numbers.
type CreatePieceFunc func(name string) (io.WriteCloser, error)

// archiveFile describes one file of an image archive. A link has a target, a JSON document is kept in memory, and any
// other file is stored in pieces.
type archiveFile struct {
	linkTarget  string
	jsonContent []byte
	// jsonContentDigest is the SHA-256 digest of a JSON document's contents.
	jsonContentDigest string
	// pieceNames names the two stored pieces of the file: its tar header, and its padded content.
	pieceNames []string
	// totalPieceBytes is the total size of the file's pieces.
	totalPieceBytes int64
}

// parsedArchive indexes the files of an image archive that has been read.
type parsedArchive struct {
	createPiece CreatePieceFunc
	pieceCount  int
	filesByName map[string]archiveFile
}

// readArchive adds all files of an archive to c. It reads the stream to its very end, because a reader may report
// corruption only there.
func (c *parsedArchive) readArchive(archive io.Reader) error {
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
		case tar.TypeSymlink: // Before Docker 25, a layer that the archive already contains is a symbolic link.
			c.filesByName[name] = archiveFile{linkTarget: path.Join(path.Dir(name), header.Linkname)}
		case tar.TypeLink:
			c.filesByName[name] = archiveFile{linkTarget: path.Clean(header.Linkname)}
		case tar.TypeReg:
			file.Reset(in)
			if c.filesByName[name], err = c.readFile(name, header.Size, file); err != nil {
				return err
			}
		}
	}
}

func (c *parsedArchive) readFile(name string, size int64, file *bufio.Reader) (m archiveFile, err error) {
	first, err := file.Peek(1)
	if err != nil && !errors.Is(err, io.EOF) {
		return m, err
	}
	if size == 0 || size <= maxJSONDocumentBytes && startsLikeJSON(first[0]) {
		m.jsonContent, err = io.ReadAll(file)
		m.jsonContentDigest = fmt.Sprintf("sha256:%x", sha256.Sum256(m.jsonContent))
		return m, err
	}
	// The header is a separate piece, so that a reader can skip the content without fetching any of it.
	var header bytes.Buffer
	if err := tar.NewWriter(&header).WriteHeader(fileHeader(name, size)); err != nil {
		return m, err
	}
	for _, content := range []io.Reader{&header, io.MultiReader(file, bytes.NewReader(make([]byte, tarPaddingBytes(size))))} {
		piece, n, err := c.writePiece(content)
		if err != nil {
			return m, err
		}
		m.pieceNames = append(m.pieceNames, piece)
		m.totalPieceBytes += n
	}
	return m, nil
}

func startsLikeJSON(first byte) bool { return first == '{' || first == '[' }
func fileHeader(name string, size int64) *tar.Header {
	return &tar.Header{Name: name, Mode: 0o644, Size: size}
}

func (c *parsedArchive) writePiece(content io.Reader) (name string, size int64, err error) {
	c.pieceCount++
	name = strconv.Itoa(c.pieceCount)
	out, err := c.createPiece(name)
	if err != nil {
		return "", 0, err
	}
	size, err = io.Copy(out, content)
	return name, size, cmp.Or(err, out.Close())
}

// addReachableFiles adds the named file to set, along with all files that it refers to as a link, an index or a
// manifest. It skips files that the archive lacks, because an index also lists platforms that were not saved.
func (c *parsedArchive) addReachableFiles(name string, set map[string]bool) {
	m, isThere := c.filesByName[name]
	if !isThere || set[name] {
		return
	}
	set[name] = true
	c.addReachableFiles(m.linkTarget, set)
	var document struct {
		Config            ociDescriptor
		Manifests, Layers []ociDescriptor
	}
	if json.Unmarshal(m.jsonContent, &document) != nil {
		return
	}
	for _, d := range append(append(document.Manifests, document.Layers...), document.Config) {
		c.addReachableFiles(d.blobPath(), set)
	}
}

// hasFileContent reports whether the archive contains the named file's content, either directly or through one link.
func (c *parsedArchive) hasFileContent(name string) bool {
	m, isThere := c.filesByName[name]
	if m.linkTarget != "" {
		m, isThere = c.filesByName[m.linkTarget]
	}
	return isThere && m.linkTarget == ""
}
