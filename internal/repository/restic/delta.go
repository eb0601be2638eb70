package restic

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/helper/changes"
)

// Difference is what a restored copy of a source lacks of a folder in a snapshot.
type Difference struct {
	Folder string
	// IsStream reports that the folder has a stream. It may have the source's files beside it.
	IsStream bool
	// From is the To of the difference that has made the copy, nil where there is no copy.
	From []byte

	// To is restic's record of the source's directory or file, nil where the folder has none.
	To []byte
	// Edit turns the copy into the source. It is nil where they are the same.
	Edit *changes.Edit
	// Files and Bytes are those of the delta. They are not counted where Edit replaces all.
	Files, Bytes int64
}

// Delta is a snapshot that has only the entries which edits need. It exists in memory.
type Delta struct {
	Repository
	ID string
}

// Delta compares copies with a snapshot, and fills in their differences. It writes nothing to the store. A copy whose
// directories were pruned is replaced.
func (r Repository) Delta(ctx context.Context, snapshot string, list []*Difference) (Delta, error) {
	r.Store = overlay{Store: r.Store, added: map[string][]byte{}}
	added, err := r.serve(ctx, Access{}, func(ctx context.Context, s *server) error {
		d := &differ{composer: composer{trees: trees{Repository: r, server: s, places: map[string]place{}}, tops: map[string]directory{}},
			sizes: map[blobKey]int32{}}
		if err := d.readKey(ctx); err != nil {
			return err
		}
		if err := d.eachBlob(ctx, d.noteBlob); err != nil {
			return err
		}
		return d.write(ctx, snapshot, list)
	})
	if err != nil {
		return Delta{}, err
	}
	return Delta{r, added.Snapshots[0]}, nil
}

type differ struct {
	composer
	sizes map[blobKey]int32 // of the blobs of files

	// Of one source.

	files, bytes int64
	linked       map[changes.FileID]bool // the files with several names that the delta has
	relinks      bool                    // the delta gets all names of those
}

// blobKey is the first half of a blob's ID.
type blobKey [16]byte

func keyOf(id string) (key blobKey) {
	_, _ = hex.Decode(key[:], []byte(id[:min(len(id), 2*len(key))])) // another text has no size
	return key
}

func (d *differ) noteBlob(at place) {
	if at.Type == treeBlob {
		d.places[at.ID] = at
	} else {
		d.sizes[keyOf(at.ID)] = int32(at.size())
	}
}

func (d *differ) write(ctx context.Context, snapshot string, list []*Difference) error {
	top := directory{}
	for _, source := range list {
		content, err := d.compareSource(ctx, snapshot, source)
		if err != nil {
			return err
		}
		id, err := d.addTree(ctx, content.text())
		if err != nil {
			return err
		}
		top[source.Folder] = folderNode(source.Folder).with("subtree", quoted(id))
	}
	id, err := d.addTree(ctx, top.text())
	if err == nil {
		err = d.finish(ctx)
	}
	if err != nil {
		return err
	}
	text, _ := json.Marshal(snapshotFile{Time: madeUpTime, Tree: id, Paths: []string{"/"}}) // of texts and a time
	return d.writeJSON(ctx, snapshotsDir, text)
}

// compareSource returns the content of a source's folder in the delta.
func (d *differ) compareSource(ctx context.Context, snapshot string, source *Difference) (directory, error) {
	folder, err := d.directoryOf(ctx, snapshot, source.Folder)
	if source.IsStream {
		delete(folder, StreamName)
	}
	if err != nil || len(folder) != 1 {
		return nil, err
	}
	name := slices.Collect(maps.Keys(folder))[0]
	source.To, source.Edit = folder[name], &changes.Edit{Name: []byte(name)}
	if source.From == nil {
		return folder, nil
	}
	d.files, d.bytes, d.linked, d.relinks = 0, 0, map[changes.FileID]bool{}, false
	edit, n, err := d.compare(ctx, name, source.From, source.To)
	if err == nil && len(d.linked) > 0 { // restic links only the names that it restores in one run
		d.files, d.bytes, d.relinks = 0, 0, true
		edit, n, err = d.compare(ctx, name, source.From, source.To)
	}
	if errors.Is(err, ErrDamaged) || errors.Is(err, fs.ErrNotExist) {
		return folder, nil
	}
	if source.Edit, source.Files, source.Bytes = edit, d.files, d.bytes; edit == nil {
		return nil, err
	}
	return directory{name: n}, err
}

// compare returns the edit that turns an entry into another, nil for none, and its node in the delta. old may be nil.
func (d *differ) compare(ctx context.Context, name string, old, now node) (*changes.Edit, node, error) {
	was, is := old.fields(), now.fields()
	edit := &changes.Edit{Name: []byte(name)}
	if was.Subtree != "" && is.Subtree != "" {
		content, below, err := d.compareDirectories(ctx, was.Subtree, is.Subtree)
		if err != nil || len(below) == 0 && was.looksLike(is) {
			return nil, nil, err
		}
		id, err := d.addTree(ctx, content.text())
		edit.Action, edit.Below = changes.Merge, below
		return edit, now.with("subtree", quoted(id)), err
	}
	oldBlobs, blobs := was.blobs(), is.blobs()
	isRelinked := d.relinks && d.linked[is.linkedID()]
	if was.looksLike(is) && slices.Equal(oldBlobs, blobs) && !isRelinked {
		return nil, nil, nil
	}
	if was.isLoneFile() && is.isLoneFile() {
		if patch, can := d.patch(edit, now, oldBlobs, blobs); can {
			return edit, patch, nil
		}
	}
	return edit, now, d.count(ctx, is)
}

// compareDirectories returns the delta's content of a directory, and the edits of its entries.
func (d *differ) compareDirectories(ctx context.Context, oldID, id string) (content directory, edits []changes.Edit, _ error) {
	if oldID == id && !d.relinks {
		return nil, nil, nil
	}
	old, now, err := d.readPair(ctx, oldID, id)
	if err != nil {
		return nil, nil, err
	}
	content = directory{}
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if now[name] == nil {
			edits = append(edits, changes.Edit{Name: []byte(name), Action: changes.Remove})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(now)) {
		edit, n, err := d.compare(ctx, name, old[name], now[name])
		if err != nil {
			return nil, nil, err
		}
		if edit != nil {
			content[name], edits = n, append(edits, *edit)
		}
	}
	return content, edits, nil
}

// readPair returns two versions of a directory. Unless it relinks, it leaves out the nodes that both have with the
// same text: parsing those would take most of the time.
func (d *differ) readPair(ctx context.Context, oldID, id string) (old, now directory, err error) {
	var pair [2][]json.RawMessage
	versions := map[string]int{}
	for i, id := range []string{oldID, id} {
		text, err := d.readTree(ctx, id)
		if err == nil {
			pair[i], err = splitTree(text)
		}
		if err != nil {
			return nil, nil, err
		}
		for _, n := range pair[i] {
			versions[string(n)]++
		}
	}
	isSkipped := func(n json.RawMessage) bool { return !d.relinks && versions[string(n)] > 1 }
	if old, err = directoryOfNodes(slices.DeleteFunc(pair[0], isSkipped)); err == nil {
		now, err = directoryOfNodes(slices.DeleteFunc(pair[1], isSkipped))
	}
	return old, now, err
}

// count notes an entry that the delta has with all below it.
func (d *differ) count(ctx context.Context, f nodeFields) error {
	if f.Subtree == "" {
		if d.files, d.bytes = d.files+1, d.bytes+int64(f.Size); f.linkedID() != (changes.FileID{}) {
			d.linked[f.linkedID()] = true
		}
		return nil
	}
	content, err := d.directory(ctx, f.Subtree)
	for _, n := range content {
		if err == nil {
			err = d.count(ctx, n.fields())
		}
	}
	return err
}

// patch makes an edit keep the blobs that a file has at the same offsets as before, and returns the node of the others.
// It can't where none is kept, or the index lacks a blob.
func (d *differ) patch(edit *changes.Edit, now node, oldBlobs, blobs []string) (_ node, can bool) {
	var offset, length int64
	oldAt := map[int64]string{}
	for _, id := range oldBlobs {
		if d.sizes[keyOf(id)] <= 0 {
			return nil, false
		}
		oldAt[offset], offset = id, offset+int64(d.sizes[keyOf(id)])
	}
	var ranges []changes.Range
	lacking, offset := []string{}, int64(0)
	for _, id := range blobs {
		size := int64(d.sizes[keyOf(id)])
		if size <= 0 {
			return nil, false
		}
		if oldAt[offset] != id {
			lacking, ranges, length = append(lacking, id), append(ranges, changes.Range{Offset: offset, Length: size}), length+size
		}
		offset += size
	}
	if length == offset {
		return nil, false
	}
	edit.Action, edit.Ranges, edit.Size = changes.Patch, ranges, offset
	d.files, d.bytes = d.files+1, d.bytes+length
	content, _ := json.Marshal(lacking) // of texts
	size, _ := json.Marshal(length)
	return now.with("content", content).with("size", size), true
}

// looksLike reports whether restic restores two entries alike, but for their content.
func (f nodeFields) looksLike(o nodeFields) bool {
	hasSameStatus := f.Type == o.Type && f.Mode == o.Mode && f.UID == o.UID && f.GID == o.GID && f.Modified.Equal(o.Modified)
	hasSameTarget := f.Target == o.Target && bytes.Equal(f.RawTarget, o.RawTarget) && f.Device == o.Device
	return hasSameStatus && hasSameTarget && f.linkedID() == o.linkedID() && maps.Equal(f.attributeValues(), o.attributeValues())
}

func (f nodeFields) attributeValues() map[string]string {
	values := map[string]string{}
	for _, a := range f.Attributes {
		values[a.Name] = string(a.Value)
	}
	return values
}

// linkedID is the same for all names of a file, and zero for what has one name.
func (f nodeFields) linkedID() changes.FileID {
	if f.Type != nodeTypes[0] || f.Links <= 1 {
		return changes.FileID{}
	}
	return changes.FileID{Device: f.DeviceID, Inode: f.Inode}
}

func (f nodeFields) isLoneFile() bool { return f.Type == nodeTypes[0] && f.Links <= 1 }

func (f nodeFields) blobs() (ids []string) {
	_ = json.Unmarshal(f.Content, &ids) // a directory has none
	return ids
}
