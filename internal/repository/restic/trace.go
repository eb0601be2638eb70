package restic

import (
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"slices"

	"github.com/requeen/requeen/internal/repository/store"
)

// Trace determines which folders of which snapshots are affected by damage, because they need an unreadable blob. It
// reads each tree only once.
type Trace struct {
	composer
	IsPartial bool            // only the packs that the error message names were read, so there may be more damage
	readable  map[string]bool // the IDs of the blobs that are believed to be intact
	isWhole   map[string]bool // caches by tree ID whether everything below a tree is intact
}

// shortID matches a pack or blob ID in an error message, and captures the first eight digits, which is all that restic
// usually prints.
var shortID = regexp.MustCompile(`\b([0-9a-f]{8})[0-9a-f]*\b`)

// NewTrace rebuilds the index, and compares it with the packs to find the intact blobs. It reads all packs if they
// total at most readLimit bytes. Otherwise it reads only the packs that the error message finding names, directly or by
// one of their blobs, and checks just the sizes of the others.
func (r Repository) NewTrace(ctx context.Context, finding string, readLimit int64) (*Trace, error) {
	t := &Trace{composer: composer{trees: trees{Repository: r, places: map[string]place{}}, tops: map[string]directory{}},
		readable: map[string]bool{}, isWhole: map[string]bool{}}
	if err := cmp.Or(r.checkKey(ctx), t.readKey(ctx)); err != nil {
		return nil, err
	}
	index := &salvagedCopy{trees: trees{Repository: r}}
	if err := index.rebuildIndex(ctx, t.key, func(int64) {}); err != nil {
		return nil, err
	}
	blobs := map[string][]indexBlob{} // by pack
	if err := index.visitAll(ctx, func(at place) { blobs[at.pack] = append(blobs[at.pack], at.indexBlob) }); err != nil {
		return nil, err
	}
	packs, err := r.files(ctx, dataDir)
	for _, pack := range packs {
		readLimit -= pack.Size
	}
	t.IsPartial = readLimit < 0
	named := map[string]bool{}
	for _, found := range shortID.FindAllStringSubmatch(finding, -1) {
		named[found[1]] = true
	}
	for _, pack := range packs {
		hasNamedBlob := slices.ContainsFunc(blobs[pack.Name], func(b indexBlob) bool { return IsID(b.ID) && named[b.ID[:8]] })
		mustRead := !t.IsPartial || named[pack.Name[:8]] || hasNamedBlob
		if err := t.addPack(ctx, pack, blobs[pack.Name], mustRead); err != nil {
			return nil, err
		}
	}
	return t, err
}

// addPack records which of a pack's blobs are intact. Unless reads is set, it only checks that they lie within the
// pack's size.
func (t *Trace) addPack(ctx context.Context, pack entry, blobs []indexBlob, reads bool) (err error) {
	var content []byte
	if reads {
		content, err = store.ReadAll(ctx, t.Store, t.Repository.key(dataDir, pack.Name), mostFile)
		if err != nil && !isDamage(err) {
			return err
		}
		pack.Size = int64(len(content))
	}
	hasChanged := reads && idOf(content) != pack.Name
	for _, b := range blobs {
		if b.Offset < 0 || b.Length < 0 || b.Length > pack.Size-b.Offset {
			continue
		}
		if hasChanged {
			if _, err := t.key.openBlob(b, content[b.Offset:][:b.Length]); err != nil {
				continue
			}
		}
		t.readable[b.ID] = true
		if b.Type == treeBlob {
			t.places[b.ID] = place{pack.Name, b}
		}
	}
	return nil
}

// IsWhole reports whether all blobs that a snapshot's folder needs are intact. The folder "" is the whole snapshot.
func (t *Trace) IsWhole(ctx context.Context, snapshot, folder string) bool {
	dir, err := t.directoryOf(ctx, snapshot, folder)
	return err == nil && t.isWholeDirectory(ctx, dir)
}

func (t *Trace) isWholeDirectory(ctx context.Context, dir directory) bool {
	for _, n := range dir {
		f := n.fields()
		var content []string
		_ = json.Unmarshal(f.Content, &content) // only a regular file has content
		if _, isKnown := t.isWhole[f.Subtree]; !isKnown {
			below, err := t.directory(ctx, f.Subtree)
			t.isWhole[f.Subtree] = err == nil && t.isWholeDirectory(ctx, below)
		}
		if !t.isWhole[f.Subtree] || slices.ContainsFunc(content, func(id string) bool { return !t.readable[id] }) {
			return false
		}
	}
	return true
}
