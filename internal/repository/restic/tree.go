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

// Tree is a source's directory in a snapshot, as a staging.Source.
type Tree struct {
	*snapshotIndex
	// Below is the path of the directory that is listed, "" for the source's top.
	Below string
	// IsFile reports that the source is a single file, and HasStream that a stream lies beside it.
	IsFile, HasStream bool

	folder   string
	isShared bool // other trees need the packs that were read

	listing    []staging.Directory
	known      map[string]staging.Subtree
	linked     map[changes.FileID]staging.Position
	lastLinked int // the length of the listing at the last file with hard links
}

// snapshotIndex is shared by the trees of one snapshot.
type snapshotIndex struct {
	mu sync.Mutex // for reading directories
	composer
	snapshot string
	chunks   map[staging.ChunkID]chunkPlace
}

// chunkPlace is a place in less memory, since a tree keeps those of all chunks.
type chunkPlace struct {
	pack                         string
	offset, length, uncompressed uint32
}

// Tree reads the index for the directory in a folder of a snapshot.
func (r Repository) Tree(ctx context.Context, snapshot, folder string) (*Tree, error) {
	t := &Tree{folder: folder, snapshotIndex: &snapshotIndex{composer: composer{trees: trees{Repository: r, places: map[string]place{}}, tops: map[string]directory{}},
		snapshot: snapshot, chunks: map[staging.ChunkID]chunkPlace{}}}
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
	raw, _ := hex.DecodeString(id) // no chunk matches another text
	return staging.ChunkID(raw)
}

func (t *Tree) placeOf(id staging.ChunkID) (place, error) {
	at, name := t.chunks[id], hex.EncodeToString([]byte(id))
	if !IsID(at.pack) {
		return place{}, fmt.Errorf("%w: no index has the blob %.8s", ErrDamaged, name)
	}
	return place{at.pack, indexBlob{name, "data", int64(at.offset), int64(at.length), int64(at.uncompressed)}}, nil
}

// Sibling returns the tree in another folder of the snapshot, without reading the index again.
func (t *Tree) Sibling(folder string) *Tree {
	return &Tree{snapshotIndex: t.snapshotIndex, folder: folder, isShared: true}
}

// Top returns restic's record of the source's directory or file, nil where the folder has none.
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

// Listing returns all directories. It reads no file's content, and no subtree that is known.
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
	t.known, t.linked, t.lastLinked = known, map[changes.FileID]staging.Position{}, 0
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
	if first, isKnown := t.linked[n.linkedID()]; isKnown && slices.Equal(t.listing[first.Directory].Files[first.File].Chunks, f.Chunks) {
		f.FirstName, f.Chunks = &first, nil
	} else if n.linkedID() != (changes.FileID{}) {
		t.linked[n.linkedID()] = staging.Position{Directory: index, File: len(t.listing[index].Files)}
	}
	t.listing[index].Files = append(t.listing[index].Files, f)
	return nil
}

func stagedFile(name string, n nodeFields) staging.File {
	f := staging.File{Name: name, Mode: n.Mode &^ fs.ModeType, UID: n.UID, GID: n.GID, Modified: n.Modified.UTC(), Target: cmp.Or(string(n.RawTarget), n.Target), Device: n.Device}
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

// runSize bounds the bytes of one request for neighbouring blobs.
const runSize = 2 << 20

// Fetch reads chunks in the order in which they are stored, and neighbours with one request.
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

// runsOf returns the places of chunks, in groups that lie in a row.
func (t *Tree) runsOf(ids []staging.ChunkID) (runs [][]place, err error) {
	places := make([]place, len(ids))
	for i, id := range ids {
		if places[i], err = t.placeOf(id); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(places, func(a, b place) int { return cmp.Or(strings.Compare(a.pack, b.pack), cmp.Compare(a.Offset, b.Offset)) })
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

// readRun returns the stored bytes of a run, with zeros for those that can't be read. readBlob finds out why.
func (t *Tree) readRun(ctx context.Context, run []place) []byte {
	first, last := run[0], run[len(run)-1]
	sealed := make([]byte, last.Offset+last.Length-first.Offset)
	if in, _, err := t.Store.OpenRange(ctx, t.Repository.key(dataDir, first.pack), first.Offset, int64(len(sealed))); err == nil {
		_, _ = io.ReadFull(in, sealed)
		_ = in.Close()
	}
	return sealed
}
