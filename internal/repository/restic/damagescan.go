package restic

import (
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"slices"

	"github.com/requeen/requeen/internal/repository/store"
)

// DamageScan determines which folders of which snapshots are affected by damage, because they need an unreadable blob.
// It reads each tree only once.
type DamageScan struct {
	snapshotComposer
	SkippedSomePacks bool            // only the packs that the error message names were read, so there may be more damage
	intactBlobIDs    map[string]bool // the IDs of the blobs that are believed to be intact
	isTreeIntact     map[string]bool // caches by tree ID whether everything below a tree is intact
}

// shortIDPattern matches a pack or blob ID in an error message, and captures the first eight digits, which is all that
// restic usually prints.
var shortIDPattern = regexp.MustCompile(`\b([0-9a-f]{8})[0-9a-f]*\b`)

// ScanDamage rebuilds the index, and compares it with the packs to find the intact blobs. It reads all packs if they
// total at most readLimit bytes. Otherwise it reads only the packs that the error message finding names, directly or by
// one of their blobs, and checks just the sizes of the others.
func (r Repository) ScanDamage(ctx context.Context, finding string, readLimit int64) (*DamageScan, error) {
	t := &DamageScan{
		snapshotComposer: snapshotComposer{
			treeStore:         treeStore{Repository: r, treeLocationsByID: map[string]blobLocation{}},
			rootsBySnapshotID: map[string]directory{},
		},
		intactBlobIDs: map[string]bool{}, isTreeIntact: map[string]bool{},
	}
	if err := cmp.Or(r.verifyKeyAndConfig(ctx), t.loadMasterKey(ctx)); err != nil {
		return nil, err
	}
	index := &repositoryCopy{treeStore: treeStore{Repository: r}}
	if err := index.rebuildIndex(ctx, t.masterKey, func(int64) {}); err != nil {
		return nil, err
	}
	blobs := map[string][]indexBlob{} // keyed by pack ID
	groupByPack := func(at blobLocation) { blobs[at.packID] = append(blobs[at.packID], at.indexBlob) }
	if err := index.visitAllBlobs(ctx, groupByPack); err != nil {
		return nil, err
	}
	packs, err := r.listResticFiles(ctx, dataDir)
	for _, pack := range packs {
		readLimit -= pack.Size
	}
	t.SkippedSomePacks = readLimit < 0
	named := map[string]bool{}
	for _, found := range shortIDPattern.FindAllStringSubmatch(finding, -1) {
		named[found[1]] = true
	}
	for _, pack := range packs {
		hasNamedBlob := slices.ContainsFunc(blobs[pack.Name], func(b indexBlob) bool { return IsID(b.ID) && named[b.ID[:8]] })
		mustRead := !t.SkippedSomePacks || named[pack.Name[:8]] || hasNamedBlob
		if err := t.recordIntactBlobs(ctx, pack, blobs[pack.Name], mustRead); err != nil {
			return nil, err
		}
	}
	return t, err
}

// recordIntactBlobs records which of a pack's blobs are intact. Unless mustRead is set, it only checks that they lie
// within the pack's size.
func (t *DamageScan) recordIntactBlobs(ctx context.Context, pack fileEntry, blobs []indexBlob, mustRead bool) (err error) {
	var content []byte
	if mustRead {
		content, err = store.ReadAll(ctx, t.Store, t.fileKey(dataDir, pack.Name), maxInMemoryFileBytes)
		if err != nil && !isSingleFileDamage(err) {
			return err
		}
		pack.Size = int64(len(content))
	}
	hasChanged := mustRead && contentID(content) != pack.Name
	for _, b := range blobs {
		if b.Offset < 0 || b.Length < 0 || b.Length > pack.Size-b.Offset {
			continue
		}
		if hasChanged {
			if _, err := t.masterKey.decryptBlob(b, content[b.Offset:][:b.Length]); err != nil {
				continue
			}
		}
		t.intactBlobIDs[b.ID] = true
		if b.Type == treeBlobType {
			t.treeLocationsByID[b.ID] = blobLocation{pack.Name, b}
		}
	}
	return nil
}

// IsFolderIntact reports whether all blobs that a snapshot's folder needs are intact. The folder "" is the whole
// snapshot.
func (t *DamageScan) IsFolderIntact(ctx context.Context, snapshot, folder string) bool {
	dir, err := t.readTopLevelDirectory(ctx, snapshot, folder)
	return err == nil && t.isDirectoryIntact(ctx, dir)
}

func (t *DamageScan) isDirectoryIntact(ctx context.Context, dir directory) bool {
	for _, n := range dir {
		f := n.fields()
		var content []string
		_ = json.Unmarshal(f.Content, &content) // only a regular file has content
		if _, isKnown := t.isTreeIntact[f.Subtree]; !isKnown {
			below, err := t.readDirectory(ctx, f.Subtree)
			t.isTreeIntact[f.Subtree] = err == nil && t.isDirectoryIntact(ctx, below)
		}
		if !t.isTreeIntact[f.Subtree] || slices.ContainsFunc(content, func(id string) bool { return !t.intactBlobIDs[id] }) {
			return false
		}
	}
	return true
}
