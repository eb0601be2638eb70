package restic

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strconv"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// FolderDigests returns the digests of the entries in the given top-level folders of a snapshot. A source whose
// changes.Summary has its folder's digest is one in which restic would find nothing to read.
func (r Repository) FolderDigests(ctx context.Context, snapshot string, folders []string) ([]changes.Digest, error) {
	w := &snapshotComposer{treeStore: treeStore{Repository: r}, rootsBySnapshotID: map[string]directory{}}
	if err := w.loadMasterKey(ctx); err != nil {
		return nil, err
	}
	if err := w.loadTreeLocations(ctx); err != nil {
		return nil, err
	}
	root, err := w.readTopLevelDirectory(ctx, snapshot, "")
	if err != nil {
		return nil, err
	}
	digests := make([]changes.Digest, len(folders))
	for i, folder := range folders {
		err := w.walkEntries(ctx, root[folder].fields().Subtree, "", func(name string, f *nodeFields) error {
			digests[i].Add(changes.Metadata{
				Path: name, Permissions: f.Mode.Perm(), UID: f.UID, GID: f.GID, Inode: f.Inode, Size: f.Size,
				Modified: f.Modified, Changed: f.Changed,
			})
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return digests, nil
}

// walkEntries calls visit for each entry at any depth below the tree with an ID, whose path is dir. The ID "" has no
// entries.
func (t *treeStore) walkEntries(
	ctx context.Context, id, dir string, visit func(name string, f *nodeFields) error,
) error {
	if id == "" {
		return nil
	}
	var tree struct {
		Nodes []nodeFields `json:"nodes"`
	}
	text, err := t.readTree(ctx, id)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, &tree); err != nil {
		return err
	}
	for i := range tree.Nodes {
		f := &tree.Nodes[i]
		name, err := strconv.Unquote(`"` + f.Name + `"`)
		if err != nil {
			return err
		}
		name = path.Join(dir, name)
		if err := visit(name, f); err != nil {
			return err
		}
		if err := t.walkEntries(ctx, f.Subtree, name, visit); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// CheckRepeatedSnapshot is CheckSnapshotStructure for a snapshot whose trees restic has checked before, so that only
// the storage can have damaged them. It starts restic only to diagnose a failure.
func (r Repository) CheckRepeatedSnapshot(ctx context.Context, snapshot string) error {
	store.Relist(ctx, r.Store, r.Prefix)
	if r.verifyStructure(ctx, snapshot) == nil {
		return nil
	}
	return r.CheckSnapshotStructure(ctx, snapshot)
}

// verifyStructure returns an error unless all index files and the snapshot's trees can be read, every indexed pack has
// the right size, and the index lists the content of every file.
func (r Repository) verifyStructure(ctx context.Context, snapshot string) error {
	t := &treeStore{Repository: r, treeLocationsByID: map[string]blobLocation{}}
	if err := t.loadMasterKey(ctx); err != nil {
		return err
	}
	// A blob's ID is hashed to halve its size. Unlike decoding it, that can't fail.
	hasDataBlob, packSizes := map[[sha256.Size]byte]bool{}, map[string]int64{}
	err := t.forEachIndexedBlob(ctx, func(at blobLocation) {
		packSizes[at.packID] += at.bytesInPack()
		if at.Type == treeBlobType {
			t.treeLocationsByID[at.ID] = at
		} else {
			hasDataBlob[sha256.Sum256([]byte(at.ID))] = true
		}
	})
	if err != nil {
		return err
	}
	if err := r.verifyPackSizes(ctx, packSizes); err != nil {
		return err
	}
	root, err := t.readRootTreeID(ctx, snapshot)
	if err != nil {
		return err
	}
	return t.walkEntries(ctx, root, "", func(name string, f *nodeFields) error {
		for _, id := range f.blobIDs() {
			if !hasDataBlob[sha256.Sum256([]byte(id))] {
				return fmt.Errorf("no index has the content of %s", name)
			}
		}
		return nil
	})
}

// These are the sizes in bytes of the parts of a pack's header, as restic's design document describes them.
const (
	packHeaderOverheadBytes = 16 + 16 + 4         // the nonce, the authentication tag and the header's length
	packHeaderEntryBytes    = 1 + 4 + sha256.Size // a blob's type, length and ID
	uncompressedLengthBytes = 4                   // only in the entry of a compressed blob
)

// bytesInPack returns the size of a blob together with its entry in the pack's header.
func (b indexBlob) bytesInPack() int64 {
	if b.Uncompressed > 0 {
		return b.Length + packHeaderEntryBytes + uncompressedLengthBytes
	}
	return b.Length + packHeaderEntryBytes
}

// verifyPackSizes returns an error unless each pack in blobBytesByPackID exists, and has just the size for its blobs.
func (r Repository) verifyPackSizes(ctx context.Context, blobBytesByPackID map[string]int64) error {
	packs, err := r.listResticFiles(ctx, dataDir)
	if err != nil {
		return err
	}
	intact := 0
	for _, pack := range packs {
		if bytes, isIndexed := blobBytesByPackID[pack.Name]; isIndexed && pack.Size == bytes+packHeaderOverheadBytes {
			intact++
		}
	}
	if intact != len(blobBytesByPackID) {
		return errors.New("a pack is missing, or has another size than the index says")
	}
	return nil
}
