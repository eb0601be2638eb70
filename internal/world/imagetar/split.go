package imagetar

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"path/filepath"
	"slices"
)

// Archive describes the tar archive of one image, which is stored in pieces.
type Archive struct {
	// Pieces names the pieces that form the archive when they are concatenated. Images that share a layer share its
	// pieces.
	Pieces []string
	// Files is the number of files in the archive, and Bytes is the archive's size.
	Files, Bytes int64
}

// Split reads an archive of the images with the given IDs, stores it in pieces through create, and returns an archive
// for each image, by ID. It omits an image that is incomplete in the input.
func Split(archive io.Reader, ids []string, create CreatePieceFunc) (map[string]Archive, error) {
	c := &parsedArchive{createPiece: create, filesByName: map[string]archiveFile{}}
	if err := c.readArchive(archive); err != nil {
		return nil, err
	}
	all, err := c.parseImageLists()
	if err != nil {
		return nil, err
	}
	archives, claimed := map[string]Archive{}, map[int]bool{}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		image := singleImageContents{files: map[string]bool{}}
		for i, m := range all.indexManifests {
			if c.isManifestOf(m.parsed, id) {
				claimed[i] = true
				image.indexManifests = append(image.indexManifests, m.raw)
				c.addReachableFiles(m.parsed.blobPath(), image.files)
			}
		}
		if len(image.indexManifests) == 0 && all.indexFields != nil {
			c.selectUnlistedManifest(id, &image)
		}
		if !c.selectCompleteManifestEntry(all.manifestEntries, id, &image) {
			continue
		}
		if archives[id], err = c.buildImageArchive(image, all.indexFields); err != nil {
			return nil, err
		}
	}
	if len(claimed) < len(all.indexManifests) {
		return nil, errors.New("the archive's index lists something that belongs to none of its images")
	}
	return archives, nil
}

// entry is one image's element in manifest.json. Its fields hold the names of files in the archive.
type entry struct {
	Config string
	Layers []string
}

// parsedWithRawJSON is a parsed element of a JSON list, together with its original text. The text preserves the fields
// that T does not declare.
type parsedWithRawJSON[T entry | ociDescriptor] struct {
	parsed T
	raw    json.RawMessage
}

func (l *parsedWithRawJSON[T]) UnmarshalJSON(text []byte) error {
	l.raw = slices.Clone(text)
	return json.Unmarshal(text, &l.parsed)
}

// imageLists holds an archive's two lists of images, from manifest.json and index.json.
type imageLists struct {
	manifestEntries []parsedWithRawJSON[entry]
	indexManifests  []parsedWithRawJSON[ociDescriptor]
	// indexFields holds the top-level fields of index.json. It is nil for archives from before Docker 25.
	indexFields map[string]json.RawMessage
}

func (c *parsedArchive) parseImageLists() (all imageLists, err error) {
	err = json.Unmarshal(c.filesByName[classicManifestFileName].jsonContent, &all.manifestEntries)
	if index, isThere := c.filesByName[ociIndexFileName]; err == nil && isThere {
		if err = json.Unmarshal(index.jsonContent, &all.indexFields); err == nil {
			err = json.Unmarshal(all.indexFields["manifests"], &all.indexManifests)
		}
	}
	if err != nil {
		return all, fmt.Errorf("the archive's list of images can't be read: %w", err)
	}
	return all, nil
}

// singleImageContents collects the files and list elements of an archive that belong to one image.
type singleImageContents struct {
	files          map[string]bool
	manifestEntry  json.RawMessage
	indexManifests []json.RawMessage
}

// isManifestOf reports whether d, an element of index.json, describes the image with the given ID. In the containerd
// store, an image's ID is the element's digest. In the classic store, it is the digest of the image's configuration.
func (c *parsedArchive) isManifestOf(d ociDescriptor, id string) bool {
	if d.Digest == id {
		return true
	}
	var manifest struct{ Config ociDescriptor }
	return json.Unmarshal(c.filesByName[d.blobPath()].jsonContent, &manifest) == nil && manifest.Config.Digest == id
}

// selectUnlistedManifest searches the archive for the manifest of an image that index.json does not list, and adds it
// and its files to image. Of several untagged images, Docker's classic store lists only the last.
func (c *parsedArchive) selectUnlistedManifest(id string, image *singleImageContents) {
	for _, name := range slices.Sorted(maps.Keys(c.filesByName)) {
		m := c.filesByName[name]
		d := ociDescriptor{m.jsonContentDigest}
		if d.Digest == id || d.blobPath() != name {
			continue
		}
		if c.isManifestOf(d, id) {
			element := fmt.Appendf(nil, `{"mediaType":%q,"digest":%q,"size":%d}`,
				ociManifestMediaType, d.Digest, len(m.jsonContent))
			image.indexManifests = append(image.indexManifests, element)
			c.addReachableFiles(name, image.files)
			return
		}
	}
}

// ociManifestMediaType is the media type of the manifests that Docker's classic image store writes.
const ociManifestMediaType = "application/vnd.oci.image.manifest.v1+json"

// selectCompleteManifestEntry adds the manifest.json entry of the image with the given ID to image, along with the entry's
// files. It reports whether it found an entry whose layers are all in the archive.
func (c *parsedArchive) selectCompleteManifestEntry(
	entries []parsedWithRawJSON[entry], id string, image *singleImageContents,
) bool {
	for _, e := range entries {
		config := path.Clean(e.parsed.Config)
		isOfImage := image.files[config] || c.filesByName[config].jsonContentDigest == id
		isMissing := func(name string) bool { return !c.hasFileContent(path.Clean(name)) }
		if !isOfImage || slices.ContainsFunc(e.parsed.Layers, isMissing) {
			continue
		}
		for _, name := range append(e.parsed.Layers, config) {
			c.addReachableFiles(path.Clean(name), image.files)
		}
		image.manifestEntry = e.raw
		return true
	}
	return false
}

// buildImageArchive returns the archive of the selected image. It writes the archive's last piece, which contains the
// JSON documents, the links and the lists of images.
func (c *parsedArchive) buildImageArchive(image singleImageContents, index map[string]json.RawMessage) (a Archive, err error) {
	var last bytes.Buffer
	out := tar.NewWriter(&last)
	write := func(header *tar.Header, text []byte) {
		err = errors.Join(err, out.WriteHeader(header))
		_, _ = out.Write(text) // Close reports a file that is too short.
		a.Files++
	}
	document := func(name string, text []byte) { write(fileHeader(name, int64(len(text))), text) }
	for _, name := range slices.Sorted(maps.Keys(image.files)) {
		switch m := c.filesByName[name]; {
		case m.pieceNames != nil:
			a.Pieces = append(a.Pieces, m.pieceNames...)
			a.Files++
			a.Bytes += m.totalPieceBytes
		case m.linkTarget != "":
			target, unrelated := filepath.Rel(path.Dir(name), m.linkTarget)
			err = errors.Join(err, unrelated)
			write(&tar.Header{Typeflag: tar.TypeSymlink, Name: name, Mode: 0o777, Linkname: target}, nil)
		default:
			document(name, m.jsonContent)
		}
	}
	if len(image.indexManifests) > 0 {
		own := maps.Clone(index)
		own["manifests"], _ = json.Marshal(image.indexManifests) // Valid JSON always marshals.
		text, _ := json.Marshal(own)
		document(ociIndexFileName, text)
		document(ociLayoutFileName, c.filesByName[ociLayoutFileName].jsonContent)
	}
	document(classicManifestFileName, slices.Concat([]byte("["), image.manifestEntry, []byte("]\n")))
	if err = errors.Join(err, out.Close()); err != nil {
		return a, err
	}
	piece, size, err := c.writePiece(&last)
	a.Pieces = append(a.Pieces, piece)
	a.Bytes += size
	return a, err
}
