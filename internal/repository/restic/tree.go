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

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/helper/staging"
)

// SourceReader reads one backed-up directory or file from a snapshot, without running restic. It implements staging.Source.
type SourceReader struct {
	*snapshotIndex
	// Subdirectory is the subdirectory of the source that Listing returns, or "" for the whole source.
	Subdirectory string
	// IsFile reports that the source is a single file instead of a directory. HasIgnoredTarStream reports that the source's
	// folder also contains a tar stream, which is ignored.
	IsFile, HasIgnoredTarStream bool

	folder          string
	sharesPackCache bool // other readers use the same pack cache, so Listing must keep it

	listing               []staging.Directory
	knownSubtrees         map[string]staging.Subtree
	firstPositionByFileID map[changes.FileID]staging.Position
	// listingLenAtLastHardLink is the number of directories that were listed when the last file with hard links was
	// added. A directory that contains such a file gets no reusable Subtree.
	listingLenAtLastHardLink int
}

// snapshotIndex holds the locations of all trees and data chunks. The readers of a snapshot share it.
type snapshotIndex struct {
	mu sync.Mutex // held while directories are read
	snapshotComposer
	snapshot string
	chunks   map[staging.ChunkID]chunkLocation
}

// chunkLocation is a compact form of a data blob's location. It saves memory, since the locations of all chunks are
// kept.
type chunkLocation struct {
	packID                       string
	offset, length, uncompressed uint32
}

// OpenSourceReader reads the repository's key and index, and returns a reader of the source in a snapshot's folder.
func (r Repository) OpenSourceReader(ctx context.Context, snapshot, folder string) (*SourceReader, error) {
	t := &SourceReader{folder: folder, snapshotIndex: &snapshotIndex{
		snapshotComposer: snapshotComposer{
			treeStore:         treeStore{Repository: r, treeLocationsByID: map[string]blobLocation{}},
			rootsBySnapshotID: map[string]directory{},
		},
		snapshot: snapshot, chunks: map[staging.ChunkID]chunkLocation{},
	}}
	r.prefetch(ctx, snapshot)
	if err := t.loadMasterKey(ctx); err != nil {
		return nil, err
	}
	return t, t.forEachIndexedBlob(ctx, func(at blobLocation) {
		if at.Type == treeBlobType {
			t.treeLocationsByID[at.ID] = at
		} else {
			t.chunks[chunkID(at.ID)] = chunkLocation{at.packID, uint32(at.Offset), uint32(at.Length), uint32(at.Uncompressed)}
		}
	})
}

func chunkID(id string) staging.ChunkID {
	raw, _ := hex.DecodeString(id) // an invalid ID matches no chunk
	return staging.ChunkID(raw)
}

// locateChunk returns the location of a data chunk, or an ErrDamaged if no index lists it.
func (t *SourceReader) locateChunk(id staging.ChunkID) (blobLocation, error) {
	at, name := t.chunks[id], hex.EncodeToString([]byte(id))
	if !IsID(at.packID) {
		return blobLocation{}, fmt.Errorf("%w: no index has the blob %.8s", ErrDamaged, name)
	}
	return blobLocation{at.packID, indexBlob{name, "data", int64(at.offset), int64(at.length), int64(at.uncompressed)}}, nil
}

// ForFolder returns the SourceReader of another folder in the same snapshot, without reading the index again.
func (t *SourceReader) ForFolder(folder string) *SourceReader {
	return &SourceReader{snapshotIndex: t.snapshotIndex, folder: folder, sharesPackCache: true}
}

// RootEntryJSON returns restic's JSON entry for the source's root directory or file. It returns nil unless the folder has exactly
// one entry, of the kind that IsFile specifies.
func (t *SourceReader) RootEntryJSON(ctx context.Context) ([]byte, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	folder, err := t.readTopLevelDirectory(ctx, t.snapshot, t.folder)
	if t.HasIgnoredTarStream {
		delete(folder, StreamFileName)
	}
	if top := slices.Collect(maps.Values(folder)); len(top) == 1 && (top[0].fields().Subtree == "") == t.IsFile {
		return top[0], err
	}
	return nil, err
}

// Listing returns all directories of the source with their entries, and reads no file contents. It does not descend
// into a directory whose subtree in known, which is keyed by path, is unchanged.
func (t *SourceReader) Listing(ctx context.Context, known map[string]staging.Subtree) ([]staging.Directory, error) {
	top, err := t.RootEntryJSON(ctx)
	if top == nil {
		return nil, cmp.Or(err, fmt.Errorf("the snapshot %.8s holds something other than one directory", t.snapshot))
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	self := rawNode(top).fields()
	for name := range strings.FieldsFuncSeq(t.Subdirectory, func(r rune) bool { return r == '/' }) {
		content, err := t.readDirectory(ctx, self.Subtree)
		if err != nil {
			return nil, err
		}
		if self = content[name].fields(); self.Subtree == "" {
			return nil, fmt.Errorf("the snapshot %.8s has no directory %s", t.snapshot, t.Subdirectory)
		}
	}
	t.knownSubtrees = known
	t.firstPositionByFileID = map[changes.FileID]staging.Position{}
	t.listingLenAtLastHardLink = 0
	defer func() { t.listing, t.knownSubtrees, t.firstPositionByFileID = nil, nil, nil }()
	if t.IsFile {
		t.listing = []staging.Directory{{Path: "."}}
		err = t.addFileToListing(0, staging.StagedTreeDirName, self)
	} else {
		err = t.addDirectoryToListing(ctx, ".", self)
	}
	if !t.sharesPackCache {
		t.packCache = nil
	}
	return t.listing, err
}

// addDirectoryToListing appends the directory dir, whose own node is self, and all its subdirectories to the listing.
func (t *SourceReader) addDirectoryToListing(ctx context.Context, dir string, self nodeFields) error {
	index := len(t.listing)
	t.listing = append(t.listing, staging.Directory{Path: dir, Self: toStagingFile("", self)})
	if known := t.knownSubtrees[dir]; known.ID == self.Subtree && known.Directories > 0 {
		t.listing[index].Subtree = known
		t.listing = append(t.listing, make([]staging.Directory, known.Directories-1)...)
		return nil
	}
	content, err := t.readDirectory(ctx, self.Subtree)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(content)) {
		n := content[name].fields()
		_, isStorable := tarTypeByNodeType[n.Type]
		switch {
		case slices.Contains([]string{"", ".", ".."}, name) || strings.Contains(name, "/"):
			err = fmt.Errorf("%q is not a valid file name", name)
		case n.Type == nodeTypeByFileMode[fs.ModeDir]:
			t.listing[index].Below = append(t.listing[index].Below, name)
			err = t.addDirectoryToListing(ctx, path.Join(dir, name), n)
		case isStorable:
			err = t.addFileToListing(index, name, n)
		}
		if err != nil {
			return err
		}
	}
	if t.listingLenAtLastHardLink <= index {
		t.listing[index].Subtree = staging.Subtree{ID: self.Subtree, Directories: len(t.listing) - index}
	}
	return ctx.Err()
}

// addFileToListing adds a file to the directory at index in the listing. A further hard link to a listed file refers to
// that file, and gets no chunks.
func (t *SourceReader) addFileToListing(index int, name string, n nodeFields) error {
	f := toStagingFile(name, n)
	for _, id := range n.blobIDs() {
		at, err := t.locateChunk(chunkID(id))
		if err != nil {
			return err
		}
		f.Chunks = append(f.Chunks, staging.Chunk{ID: chunkID(id), Size: at.plaintextSize()})
	}
	if n.hardLinkID() != (changes.FileID{}) {
		t.listingLenAtLastHardLink = len(t.listing)
	}
	first, isKnown := t.firstPositionByFileID[n.hardLinkID()]
	if isKnown && slices.Equal(t.listing[first.Directory].Files[first.File].Chunks, f.Chunks) {
		f.FirstName, f.Chunks = &first, nil
	} else if n.hardLinkID() != (changes.FileID{}) {
		t.firstPositionByFileID[n.hardLinkID()] = staging.Position{Directory: index, File: len(t.listing[index].Files)}
	}
	t.listing[index].Files = append(t.listing[index].Files, f)
	return nil
}

// toStagingFile converts the metadata of a tree entry to a staging.File without chunks.
func toStagingFile(name string, n nodeFields) staging.File {
	f := staging.File{
		Name: name, Mode: n.Mode &^ fs.ModeType, UID: n.UID, GID: n.GID, Modified: n.Modified.UTC(),
		Target: cmp.Or(string(n.RawTarget), n.Target), Device: n.Device,
	}
	for mode, kind := range nodeTypeByFileMode {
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

// maxRangeRequestBytes is the size in bytes beyond which no more adjacent blobs are added to one range request.
const maxRangeRequestBytes = 2 << 20

// Fetch calls send with each chunk, in the order in which the chunks are stored. It downloads adjacent chunks with a
// single request. It authenticates and decrypts them, but leaves it to the receiver to decompress them and to compare
// them with their IDs.
func (t *SourceReader) Fetch(ctx context.Context, ids []staging.ChunkID, send func(staging.CompressedChunk) error) error {
	runs, err := t.groupAdjacentChunkLocations(ids)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var coming []chan []byte
	for i, run := range runs {
		for len(coming) < min(i+store.MaxConcurrentReads, len(runs)) {
			next, sealed := runs[len(coming)], make(chan []byte, 1)
			coming = append(coming, sealed)
			go func() { sealed <- t.readAdjacentBlobs(ctx, next) }()
		}
		sealed := <-coming[i]
		for _, at := range run {
			frame, err := t.decryptToFrame(ctx, at, sealed[at.Offset-run[0].Offset:][:at.Length])
			if err == nil {
				err = send(staging.CompressedChunk{ID: chunkID(at.ID), Frame: frame})
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// decryptToFrame decrypts a downloaded blob, and returns its zstd frame. It downloads the blob again if it is not
// authentic, and compresses a blob that restic has stored uncompressed.
func (t *SourceReader) decryptToFrame(ctx context.Context, at blobLocation, sealed []byte) ([]byte, error) {
	stored, err := t.masterKey.decrypt(sealed)
	if err != nil {
		if sealed, err = t.readEncryptedBlob(ctx, at); err == nil {
			stored, err = t.masterKey.decrypt(sealed)
		}
	}
	if err == nil && at.Uncompressed == 0 {
		return archive.CompressAll(stored), nil
	}
	return stored, err
}

// VerifyChunk downloads and decompresses a chunk, and returns an ErrDamaged if its content does not match its ID.
func (t *SourceReader) VerifyChunk(ctx context.Context, id staging.ChunkID) error {
	at, err := t.locateChunk(id)
	if err == nil {
		_, err = t.readBlob(ctx, t.masterKey, at)
	}
	return err
}

// groupAdjacentChunkLocations returns the locations of the chunks in storage order, grouped into runs of adjacent blobs in the
// same pack.
func (t *SourceReader) groupAdjacentChunkLocations(ids []staging.ChunkID) (runs [][]blobLocation, err error) {
	places := make([]blobLocation, len(ids))
	for i, id := range ids {
		if places[i], err = t.locateChunk(id); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(places, func(a, b blobLocation) int {
		return cmp.Or(strings.Compare(a.packID, b.packID), cmp.Compare(a.Offset, b.Offset))
	})
	for i, at := range places {
		follows := i > 0 && at.packID == places[i-1].packID && at.Offset == places[i-1].Offset+places[i-1].Length
		if last := len(runs) - 1; follows && at.Offset-runs[last][0].Offset < maxRangeRequestBytes {
			runs[last] = append(runs[last], at)
		} else {
			runs = append(runs, []blobLocation{at})
		}
	}
	return runs, nil
}

// readAdjacentBlobs downloads adjacent blobs with one request, and returns their encrypted bytes. Bytes that can't be
// read are left zero. Such a blob fails to decrypt, and Fetch then reads it on its own to get the real error.
func (t *SourceReader) readAdjacentBlobs(ctx context.Context, run []blobLocation) []byte {
	first, last := run[0], run[len(run)-1]
	sealed := make([]byte, last.Offset+last.Length-first.Offset)
	in, _, err := t.Store.OpenRange(ctx, t.fileKey(dataDir, first.packID), first.Offset, int64(len(sealed)))
	if err == nil {
		_, _ = io.ReadFull(in, sealed)
		_ = in.Close()
	}
	return sealed
}
