package restic

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/helper/staging"
)

// Tree reads one backed-up directory or file from a snapshot, without running restic. It implements staging.Source.
type Tree struct {
	*snapshotIndex
	// Below is the subdirectory of the source that Listing returns, or "" for the whole source.
	Below string
	// IsFile reports that the source is a single file instead of a directory. HasStream reports that the source's
	// folder also contains a tar stream, which is ignored.
	IsFile, HasStream bool

	folder   string
	isShared bool // other Trees use the same pack cache, so Listing must keep it

	listing    []staging.Directory
	known      map[string]staging.Subtree
	linked     map[changes.FileID]staging.Position
	lastLinked int // the length of the listing when the last file with hard links was added
}

// snapshotIndex holds the locations of all trees and data chunks. All Trees of one snapshot share it.
type snapshotIndex struct {
	mu sync.Mutex // held while directories are read
	composer
	snapshot string
	chunks   map[staging.ChunkID]chunkPlace
}

// chunkPlace is a compact form of a data blob's location. It saves memory, since the locations of all chunks are kept.
type chunkPlace struct {
	pack                         string
	offset, length, uncompressed uint32
}

// Tree reads the repository's key and index, and returns a reader of the source in a snapshot's folder.
func (r Repository) Tree(ctx context.Context, snapshot, folder string) (*Tree, error) {
	t := &Tree{folder: folder, snapshotIndex: &snapshotIndex{
		composer: composer{trees: trees{Repository: r, places: map[string]place{}}, tops: map[string]directory{}},
		snapshot: snapshot, chunks: map[staging.ChunkID]chunkPlace{},
	}}
	if err := t.readKey(ctx); err != nil {
		return nil, err
	}
	return t, t.eachBlob(ctx, func(at place) {
		if at.Type == treeBlob {
			t.places[at.ID] = at
		} else {
			t.chunks[chunkID(at.ID)] = chunkPlace{at.pack, uint32(at.Offset), uint32(at.Length), uint32(at.Uncompressed)}
		}
	})
}

func chunkID(id string) staging.ChunkID {
	raw, _ := hex.DecodeString(id) // an invalid ID matches no chunk
	return staging.ChunkID(raw)
}

// placeOf returns the location of a data chunk, or an ErrDamaged if no index lists it.
func (t *Tree) placeOf(id staging.ChunkID) (place, error) {
	at, name := t.chunks[id], hex.EncodeToString([]byte(id))
	if !IsID(at.pack) {
		return place{}, fmt.Errorf("%w: no index has the blob %.8s", ErrDamaged, name)
	}
	return place{at.pack, indexBlob{name, "data", int64(at.offset), int64(at.length), int64(at.uncompressed)}}, nil
}

// Sibling returns the Tree of another folder in the same snapshot, without reading the index again.
func (t *Tree) Sibling(folder string) *Tree {
	return &Tree{snapshotIndex: t.snapshotIndex, folder: folder, isShared: true}
}

// Top returns restic's JSON entry for the source's root directory or file. It returns nil unless the folder has exactly
// one entry, of the kind that IsFile specifies.
func (t *Tree) Top(ctx context.Context) ([]byte, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	folder, err := t.directoryOf(ctx, t.snapshot, t.folder)
	if t.HasStream {
		delete(folder, StreamName)
	}
	if top := slices.Collect(maps.Values(folder)); len(top) == 1 && (top[0].fields().Subtree == "") == t.IsFile {
		return top[0], err
	}
	return nil, err
}

// Listing returns all directories of the source with their entries, and reads no file contents. It does not descend
// into a directory whose subtree in known, which is keyed by path, is unchanged.
func (t *Tree) Listing(ctx context.Context, known map[string]staging.Subtree) ([]staging.Directory, error) {
	top, err := t.Top(ctx)
	if top == nil {
		return nil, cmp.Or(err, fmt.Errorf("the snapshot %.8s holds something else than one directory", t.snapshot))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	self := node(top).fields()
	for name := range strings.FieldsFuncSeq(t.Below, func(r rune) bool { return r == '/' }) {
		content, err := t.directory(ctx, self.Subtree)
		if err != nil {
			return nil, err
		}
		if self = content[name].fields(); self.Subtree == "" {
			return nil, fmt.Errorf("the snapshot %.8s has no directory %s", t.snapshot, t.Below)
		}
	}
	t.known = known
	t.linked = map[changes.FileID]staging.Position{}
	t.lastLinked = 0
	defer func() { t.listing, t.known, t.linked = nil, nil, nil }()
	if t.IsFile {
		t.listing = []staging.Directory{{Path: "."}}
		err = t.listFile(0, staging.TreeName, self)
	} else {
		err = t.list(ctx, ".", self)
	}
	if !t.isShared {
		t.packs = nil
	}
	return t.listing, err
}

// list appends the directory dir, whose own node is self, and all its subdirectories to the listing.
func (t *Tree) list(ctx context.Context, dir string, self nodeFields) error {
	index := len(t.listing)
	t.listing = append(t.listing, staging.Directory{Path: dir, Self: stagedFile("", self)})
	if known := t.known[dir]; known.ID == self.Subtree && known.Directories > 0 {
		t.listing[index].Subtree = known
		t.listing = append(t.listing, make([]staging.Directory, known.Directories-1)...)
		return nil
	}
	content, err := t.directory(ctx, self.Subtree)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(content)) {
		n := content[name].fields()
		_, isStorable := tarTypes[n.Type]
		switch {
		case slices.Contains([]string{"", ".", ".."}, name) || strings.Contains(name, "/"):
			err = fmt.Errorf("%q is no name of a file", name)
		case n.Type == nodeTypes[fs.ModeDir]:
			t.listing[index].Below = append(t.listing[index].Below, name)
			err = t.list(ctx, path.Join(dir, name), n)
		case isStorable:
			err = t.listFile(index, name, n)
		}
		if err != nil {
			return err
		}
	}
	if t.lastLinked <= index {
		t.listing[index].Subtree = staging.Subtree{ID: self.Subtree, Directories: len(t.listing) - index}
	}
	return ctx.Err()
}

// listFile adds a file to the directory at index in the listing. A further hard link to a listed file refers to that
// file, and gets no chunks.
func (t *Tree) listFile(index int, name string, n nodeFields) error {
	f := stagedFile(name, n)
	for _, id := range n.blobs() {
		at, err := t.placeOf(chunkID(id))
		if err != nil {
			return err
		}
		f.Chunks = append(f.Chunks, staging.Chunk{ID: chunkID(id), Size: at.size()})
	}
	if n.linkedID() != (changes.FileID{}) {
		t.lastLinked = len(t.listing)
	}
	first, isKnown := t.linked[n.linkedID()]
	if isKnown && slices.Equal(t.listing[first.Directory].Files[first.File].Chunks, f.Chunks) {
		f.FirstName, f.Chunks = &first, nil
	} else if n.linkedID() != (changes.FileID{}) {
		t.linked[n.linkedID()] = staging.Position{Directory: index, File: len(t.listing[index].Files)}
	}
	t.listing[index].Files = append(t.listing[index].Files, f)
	return nil
}

// stagedFile converts the metadata of a tree entry to a staging.File without chunks.
func stagedFile(name string, n nodeFields) staging.File {
	f := staging.File{
		Name: name, Mode: n.Mode &^ fs.ModeType, UID: n.UID, GID: n.GID, Modified: n.Modified.UTC(),
		Target: cmp.Or(string(n.RawTarget), n.Target), Device: n.Device,
	}
	for mode, kind := range nodeTypes {
		if kind == n.Type {
			f.Mode |= mode
		}
	}
	for _, a := range n.Attributes {
		if f.Attributes == nil {
			f.Attributes = map[string][]byte{}
		}
		f.Attributes[a.Name] = a.Value
	}
	return f
}

// runSize is the size in bytes beyond which no more adjacent blobs are added to one range request.
const runSize = 2 << 20

// Fetch calls send with the content of each chunk, in the order in which the chunks are stored. It downloads adjacent
// chunks with a single request.
func (t *Tree) Fetch(ctx context.Context, ids []staging.ChunkID, send func([]byte) error) error {
	runs, err := t.runsOf(ids)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var coming []chan []byte
	for i, run := range runs {
		for len(coming) < min(i+store.RequestsAtOnce, len(runs)) {
			next, sealed := runs[len(coming)], make(chan []byte, 1)
			coming = append(coming, sealed)
			go func() { sealed <- t.readRun(ctx, next) }()
		}
		sealed := <-coming[i]
		for _, at := range run {
			plain, err := t.key.openBlob(at.indexBlob, sealed[at.Offset-run[0].Offset:][:at.Length])
			if err != nil {
				plain, err = t.readBlob(ctx, t.key, at)
			}
			if err == nil {
				err = send(plain)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// runsOf returns the locations of the chunks in storage order, grouped into runs of adjacent blobs in the same pack.
func (t *Tree) runsOf(ids []staging.ChunkID) (runs [][]place, err error) {
	places := make([]place, len(ids))
	for i, id := range ids {
		if places[i], err = t.placeOf(id); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(places, func(a, b place) int {
		return cmp.Or(strings.Compare(a.pack, b.pack), cmp.Compare(a.Offset, b.Offset))
	})
	for i, at := range places {
		follows := i > 0 && at.pack == places[i-1].pack && at.Offset == places[i-1].Offset+places[i-1].Length
		if last := len(runs) - 1; follows && at.Offset-runs[last][0].Offset < runSize {
			runs[last] = append(runs[last], at)
		} else {
			runs = append(runs, []place{at})
		}
	}
	return runs, nil
}

// readRun downloads adjacent blobs with one request, and returns their encrypted bytes. Bytes that can't be read are
// left zero. Such a blob fails to decrypt, and Fetch then reads it on its own to get the real error.
func (t *Tree) readRun(ctx context.Context, run []place) []byte {
	first, last := run[0], run[len(run)-1]
	sealed := make([]byte, last.Offset+last.Length-first.Offset)
	in, _, err := t.Store.OpenRange(ctx, t.Repository.key(dataDir, first.pack), first.Offset, int64(len(sealed)))
	if err == nil {
		_, _ = io.ReadFull(in, sealed)
		_ = in.Close()
	}
	return sealed
}
