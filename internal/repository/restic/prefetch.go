package restic

import (
	"context"
	"path"
	"sync"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/store"
)

const (
	// maxConcurrentLargeReads is the number of files that are read into memory at once, unless all of them are small.
	maxConcurrentLargeReads = 4
	// maxSmallFilesBytes is the total size up to which files count as small.
	maxSmallFilesBytes = 8 << 20
)

// IsImmutableFile reports whether a key of a restic repository is never replaced, and content is not known to be wrong
// for it.
func IsImmutableFile(key string, content []byte) bool {
	name := path.Base(key)
	return name == configFile || IsID(name) && contentID(content) == name
}

// uncached returns a copy of the repository that sends every request to the storage.
func (r Repository) uncached() Repository {
	r.Store = store.Uncached(r.Store)
	return r
}

func totalSize(files []fileEntry) (bytes int64) {
	for _, f := range files {
		bytes += f.Size
	}
	return bytes
}

func concurrentReadsOf(files []fileEntry) int {
	if totalSize(files) <= maxSmallFilesBytes {
		return store.MaxConcurrentRequests
	}
	return maxConcurrentLargeReads
}

// prefetch reads the config, the keys, a small index and the files of some snapshots into the command's view, all at
// once. It reports whether the index is among them. Whoever needs a file reports its failure.
func (r Repository) prefetch(ctx context.Context, snapshots ...string) (hasIndex bool) {
	if !store.IsCached(r.Store) {
		return false
	}
	readIfSmall := func(dir string, files []fileEntry) bool {
		isSmall := totalSize(files) <= maxSmallFilesBytes
		if isSmall {
			parallel.Each(files, store.MaxConcurrentRequests, func(f fileEntry) { _, _ = r.readVerifiedFile(ctx, dir, f.Name) })
		}
		return isSmall
	}
	readDirectory := func(dir string) bool {
		files, err := r.listResticFiles(ctx, dir)
		return err == nil && readIfSmall(dir, files)
	}
	var reading sync.WaitGroup
	reading.Go(func() { _, _ = r.Exists(ctx) })
	reading.Go(func() { readDirectory(keysDir) })
	reading.Go(func() { hasIndex = readDirectory(indexDir) })
	for _, id := range lists.Filter(snapshots, IsID) {
		reading.Go(func() { _, _ = r.readVerifiedFile(ctx, snapshotsDir, id) })
	}
	reading.Wait()
	return hasIndex
}

// PreloadSnapshot reads what a backup needs of its parent snapshot into the command's view, so that this overlaps with
// the work on the host. It leaves out the directories of a repository with a large index, which take much memory.
func (r Repository) PreloadSnapshot(ctx context.Context, snapshot string) {
	if !r.prefetch(ctx, snapshot) || snapshot == "" {
		return
	}
	w := &snapshotComposer{treeStore: treeStore{Repository: r}, rootsBySnapshotID: map[string]directory{}}
	if w.loadMasterKey(ctx) != nil || w.loadTreeLocations(ctx) != nil {
		return
	}
	packSizes := map[string]int64{}
	for _, at := range w.treeLocationsByID {
		packSizes[at.packID] += at.bytesInPack()
	}
	root, err := w.readRootTreeID(ctx, snapshot)
	if err != nil {
		return
	}
	// Each turn reads the packs of one level: the root, the sources' folders, and the sources' own directories.
	isRead, bytes := map[string]bool{}, int64(0)
	for level, depth := []string{root}, 0; depth < 3; depth++ {
		var packs []string
		for _, id := range level {
			if pack := w.treeLocationsByID[id].packID; IsID(pack) && !isRead[pack] {
				packs, isRead[pack] = append(packs, pack), true
				bytes += packSizes[pack]
			}
		}
		if bytes > maxSmallFilesBytes {
			return
		}
		parallel.Each(packs, store.MaxConcurrentRequests, func(id string) { _, _ = r.readVerifiedFile(ctx, dataDir, id) })
		if depth < 2 {
			level = w.subtreesOf(ctx, level)
		}
	}
}

// subtreesOf returns the IDs of the directories in those of the trees that can be read.
func (w *snapshotComposer) subtreesOf(ctx context.Context, trees []string) (ids []string) {
	for _, id := range trees {
		content, _ := w.readDirectory(ctx, id)
		for _, node := range content {
			if subtree := node.fields().Subtree; subtree != "" {
				ids = append(ids, subtree)
			}
		}
	}
	return ids
}
