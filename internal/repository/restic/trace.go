package restic

import (
	"cmp"
	"context"
	"encoding/json"
	"regexp"
	"slices"

	"github.com/requeen/requeen/internal/repository/store"
)

// Trace finds the folders of snapshots that need a lost blob. It reads each tree once.
type Trace struct {
	composer
	IsPartial bool            // only the named packs were read
	readable  map[string]bool // blobs
	isWhole   map[string]bool // by tree
}

// shortID matches the ID of a pack or a blob in a message, and captures as much as restic prints of one.
var shortID = regexp.MustCompile(`\b([0-9a-f]{8})[0-9a-f]*\b`)

// NewTrace compares the rebuilt index with the packs. It decrypts the packs that the text of a finding names, also by a blob,
// and all packs of a repository of up to readLimit bytes.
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
		if err := t.addPack(ctx, pack, blobs[pack.Name], !t.IsPartial || named[pack.Name[:8]] || hasNamedBlob); err != nil {
			return nil, err
		}
	}
	return t, err
}

// addPack notes the blobs that a pack still holds.
func (t *Trace) addPack(ctx context.Context, pack entry, blobs []indexBlob, reads bool) (err error) {
	var content []byte
	if reads {
		if content, err = store.ReadAll(ctx, t.Store, t.Repository.key(dataDir, pack.Name), mostFile); err != nil && !isDamage(err) {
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
		if t.readable[b.ID] = true; b.Type == treeBlob {
			t.places[b.ID] = place{pack.Name, b}
		}
	}
	return nil
}

// IsWhole reports whether all blobs of a snapshot's folder were found. The folder "" is its top.
func (t *Trace) IsWhole(ctx context.Context, snapshot, folder string) bool {
	dir, err := t.directoryOf(ctx, snapshot, folder)
	return err == nil && t.isWholeDirectory(ctx, dir)
}

func (t *Trace) isWholeDirectory(ctx context.Context, dir directory) bool {
	for _, n := range dir {
		f := n.fields()
		var content []string
		_ = json.Unmarshal(f.Content, &content) // only a file has any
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
