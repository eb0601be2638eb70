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
func Split(archive io.Reader, ids []string, create Create) (map[string]Archive, error) {
	c := &contents{create: create, members: map[string]member{}}
	if err := c.read(archive); err != nil {
		return nil, err
	}
	all, err := c.lists()
	if err != nil {
		return nil, err
	}
	archives, claimed := map[string]Archive{}, map[int]bool{}
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		image := selection{files: map[string]bool{}}
		for i, m := range all.manifests {
			if c.isManifestOf(m.value, id) {
				claimed[i] = true
				image.manifests = append(image.manifests, m.text)
				c.reach(m.value.file(), image.files)
			}
		}
		if len(image.manifests) == 0 && all.index != nil {
			c.selectUnlisted(id, &image)
		}
		if !c.selectEntry(all.entries, id, &image) {
			continue
		}
		if archives[id], err = c.archiveOf(image, all.index); err != nil {
			return nil, err
		}
	}
	if len(claimed) < len(all.manifests) {
		return nil, errors.New("the archive's index lists something that belongs to none of its images")
	}
	return archives, nil
}

// entry is one image's element in manifest.json. Its fields hold the names of files in the archive.
type entry struct {
	Config string
	Layers []string
}

// listed is a parsed element of a JSON list, together with its original text. The text preserves the fields that T does
// not declare.
type listed[T entry | descriptor] struct {
	value T
	text  json.RawMessage
}

func (l *listed[T]) UnmarshalJSON(text []byte) error {
	l.text = slices.Clone(text)
	return json.Unmarshal(text, &l.value)
}

// lists holds an archive's two lists of images, from manifest.json and index.json.
type lists struct {
	entries   []listed[entry]
	manifests []listed[descriptor]
	// index holds the top-level fields of index.json. It is nil for archives from before Docker 25.
	index map[string]json.RawMessage
}

func (c *contents) lists() (all lists, err error) {
	err = json.Unmarshal(c.members[manifestFile].text, &all.entries)
	if index, isThere := c.members[indexFile]; err == nil && isThere {
		if err = json.Unmarshal(index.text, &all.index); err == nil {
			err = json.Unmarshal(all.index["manifests"], &all.manifests)
		}
	}
	if err != nil {
		return all, fmt.Errorf("the archive's list of images can't be read: %w", err)
	}
	return all, nil
}

// selection collects the files and list elements of an archive that belong to one image.
type selection struct {
	files     map[string]bool
	entry     json.RawMessage
	manifests []json.RawMessage
}

// isManifestOf reports whether d, an element of index.json, describes the image with the given ID. In the containerd
// store, an image's ID is the element's digest. In the classic store, it is the digest of the image's configuration.
func (c *contents) isManifestOf(d descriptor, id string) bool {
	if d.Digest == id {
		return true
	}
	var manifest struct{ Config descriptor }
	return json.Unmarshal(c.members[d.file()].text, &manifest) == nil && manifest.Config.Digest == id
}

// selectUnlisted searches the archive for the manifest of an image that index.json does not list, and adds it and its
// files to image. Of several untagged images, Docker's classic store lists only the last.
func (c *contents) selectUnlisted(id string, image *selection) {
	for _, name := range slices.Sorted(maps.Keys(c.members)) {
		m := c.members[name]
		d := descriptor{m.digest}
		if d.Digest == id || d.file() != name {
			continue
		}
		if c.isManifestOf(d, id) {
			element := fmt.Appendf(nil, `{"mediaType":%q,"digest":%q,"size":%d}`, manifestType, d.Digest, len(m.text))
			image.manifests = append(image.manifests, element)
			c.reach(name, image.files)
			return
		}
	}
}

// manifestType is the media type of the manifests that Docker's classic image store writes.
const manifestType = "application/vnd.oci.image.manifest.v1+json"

// selectEntry adds the manifest.json entry of the image with the given ID to image, along with the entry's files. It
// reports whether it found an entry whose layers are all in the archive.
func (c *contents) selectEntry(entries []listed[entry], id string, image *selection) bool {
	for _, e := range entries {
		config := path.Clean(e.value.Config)
		isOfImage := image.files[config] || c.members[config].digest == id
		if !isOfImage || slices.ContainsFunc(e.value.Layers, func(name string) bool { return !c.has(path.Clean(name)) }) {
			continue
		}
		for _, name := range append(e.value.Layers, config) {
			c.reach(path.Clean(name), image.files)
		}
		image.entry = e.text
		return true
	}
	return false
}

// archiveOf returns the archive of the selected image. It writes the archive's last piece, which contains the JSON
// documents, the links and the lists of images.
func (c *contents) archiveOf(image selection, index map[string]json.RawMessage) (a Archive, err error) {
	var last bytes.Buffer
	out := tar.NewWriter(&last)
	write := func(header *tar.Header, text []byte) {
		err = errors.Join(err, out.WriteHeader(header))
		_, _ = out.Write(text) // Close reports a file that is too short.
		a.Files++
	}
	document := func(name string, text []byte) { write(fileHeader(name, int64(len(text))), text) }
	for _, name := range slices.Sorted(maps.Keys(image.files)) {
		switch m := c.members[name]; {
		case m.pieces != nil:
			a.Pieces = append(a.Pieces, m.pieces...)
			a.Files++
			a.Bytes += m.bytes
		case m.target != "":
			target, unrelated := filepath.Rel(path.Dir(name), m.target)
			err = errors.Join(err, unrelated)
			write(&tar.Header{Typeflag: tar.TypeSymlink, Name: name, Mode: 0o777, Linkname: target}, nil)
		default:
			document(name, m.text)
		}
	}
	if len(image.manifests) > 0 {
		own := maps.Clone(index)
		own["manifests"], _ = json.Marshal(image.manifests) // Valid JSON always marshals.
		text, _ := json.Marshal(own)
		document(indexFile, text)
		document(layoutFile, c.members[layoutFile].text)
	}
	document(manifestFile, slices.Concat([]byte("["), image.entry, []byte("]\n")))
	if err = errors.Join(err, out.Close()); err != nil {
		return a, err
	}
	piece, size, err := c.addPiece(&last)
	a.Pieces = append(a.Pieces, piece)
	a.Bytes += size
	return a, err
}
