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

// Archive is the archive of one image.
type Archive struct {
	// Pieces make the archive when they are joined. Those of a layer are the same for all images that have it.
	Pieces       []string
	Files, Bytes int64
}

// Split reads an archive of the images ids, and returns an archive for each, by its ID. It leaves out an image that
// is not whole there.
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
				claimed[i], image.manifests = true, append(image.manifests, m.text)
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

// entry is an image in manifestFile. Its fields are names of files in the archive.
type entry struct {
	Config string
	Layers []string
}

// listed is an element of a list. Its text has the fields too that are not known here.
type listed[T entry | descriptor] struct {
	value T
	text  json.RawMessage
}

func (l *listed[T]) UnmarshalJSON(text []byte) error {
	l.text = slices.Clone(text)
	return json.Unmarshal(text, &l.value)
}

// lists are an archive's lists of images.
type lists struct {
	entries   []listed[entry]
	manifests []listed[descriptor]
	index     map[string]json.RawMessage // the fields of indexFile, nil before Docker 25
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

// selection is what belongs to one image.
type selection struct {
	files     map[string]bool
	entry     json.RawMessage
	manifests []json.RawMessage
}

// isManifestOf reports whether an element of the index is the image id. In the containerd store the ID is the
// element's digest, in the classic store that of its configuration.
func (c *contents) isManifestOf(d descriptor, id string) bool {
	var manifest struct{ Config descriptor }
	return d.Digest == id || json.Unmarshal(c.members[d.file()].text, &manifest) == nil && manifest.Config.Digest == id
}

// selectUnlisted adds the image's manifest where the index lacks it. Of several images without a tag, the classic
// store lists only the last.
func (c *contents) selectUnlisted(id string, image *selection) {
	for _, name := range slices.Sorted(maps.Keys(c.members)) {
		m := c.members[name]
		if d := (descriptor{m.digest}); d.Digest != id && d.file() == name && c.isManifestOf(d, id) {
			image.manifests = append(image.manifests, fmt.Appendf(nil, `{"mediaType":%q,"digest":%q,"size":%d}`, manifestType, d.Digest, len(m.text)))
			c.reach(name, image.files)
			return
		}
	}
}

// manifestType is that of the manifests which the classic store writes.
const manifestType = "application/vnd.oci.image.manifest.v1+json"

// selectEntry adds the image's entry with its files, and reports whether there is a whole one.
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

// archiveOf writes the last piece of an image, which has its documents, links and lists.
func (c *contents) archiveOf(image selection, index map[string]json.RawMessage) (a Archive, err error) {
	var last bytes.Buffer
	out := tar.NewWriter(&last)
	write := func(header *tar.Header, text []byte) {
		err = errors.Join(err, out.WriteHeader(header))
		_, _ = out.Write(text) // Close reports a file that is too short
		a.Files++
	}
	document := func(name string, text []byte) { write(fileHeader(name, int64(len(text))), text) }
	for _, name := range slices.Sorted(maps.Keys(image.files)) {
		switch m := c.members[name]; {
		case m.pieces != nil:
			a.Pieces, a.Files, a.Bytes = append(a.Pieces, m.pieces...), a.Files+1, a.Bytes+m.bytes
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
		own["manifests"], _ = json.Marshal(image.manifests) // of valid JSON
		text, _ := json.Marshal(own)
		document(indexFile, text)
		document(layoutFile, c.members[layoutFile].text)
	}
	document(manifestFile, slices.Concat([]byte("["), image.entry, []byte("]\n")))
	if err = errors.Join(err, out.Close()); err != nil {
		return a, err
	}
	piece, size, err := c.addPiece(&last)
	a.Pieces, a.Bytes = append(a.Pieces, piece), a.Bytes+size
	return a, err
}
