package restic

import (
	"context"
	"path"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/helper/packs"
)

const (
	// maxConcurrentLargeReads is the number of files that are read into memory at once, unless all of them are small.
	maxConcurrentLargeReads = 4
	// maxSmallFilesBytes is the total size up to which files count as small.
	maxSmallFilesBytes = 8 << 20
	// maxSmallIndexBytes is the total size of the index files that take only a few megabytes once they are decoded.
	maxSmallIndexBytes = 1 << 20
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

// HasSmallIndex reports whether the index takes so little memory that many repositories may be read at once.
func (r Repository) HasSmallIndex(ctx context.Context) bool {
	files, err := r.listResticFiles(ctx, indexDir)
	return err == nil && totalSize(files) <= maxSmallIndexBytes
}

// prefetch reads the config, the keys, the index and the files of some snapshots into the command's view, all at once.
// It leaves out an index that the view could not hold. Whoever needs a file reports its failure.
func (r Repository) prefetch(ctx context.Context, snapshots ...string) {
	if !store.IsCached(r.Store) {
		return
	}
	var reading sync.WaitGroup
	reading.Go(func() { _, _ = r.Exists(ctx) })
	for _, dir := range []string{keysDir, indexDir} {
		reading.Go(func() {
			if files, err := r.listResticFiles(ctx, dir); err == nil && totalSize(files) <= maxSmallFilesBytes {
				r.prefetchFiles(ctx, dir, files)
			}
		})
	}
	for _, id := range lists.Filter(snapshots, IsID) {
		reading.Go(func() { _, _ = r.readVerifiedFile(ctx, snapshotsDir, id) })
	}
	reading.Wait()
}

func (r Repository) prefetchFiles(ctx context.Context, dir string, files []fileEntry) {
	parallel.Each(files, store.MaxConcurrentRequests, func(f fileEntry) { _, _ = r.readVerifiedFile(ctx, dir, f.Name) })
}

// PreloadSnapshot reads the index and the upper directories of a snapshot into the command's view, if they are small. It
// returns the packs of those directories, the root's first.
func (r Repository) PreloadSnapshot(ctx context.Context, snapshot string) (treePacks []packs.FileEntry) {
	if !store.IsCached(r.Store) || !r.HasSmallIndex(ctx) {
		return nil
	}
	r.prefetch(ctx, snapshot)
	w := &snapshotComposer{treeStore: treeStore{Repository: r}, rootsBySnapshotID: map[string]directory{}}
	if snapshot == "" || w.loadMasterKey(ctx) != nil || w.loadTreeLocations(ctx) != nil {
		return nil
	}
	root, err := w.readRootTreeID(ctx, snapshot)
	if err != nil {
		return nil
	}
	sizeByPackID := map[string]int64{}
	for _, at := range w.treeLocationsByID {
		sizeByPackID[at.packID] += at.bytesInPack()
	}
	// Each turn reads the packs of one level: the root, the sources' folders, and the sources' own directories.
	for level, depth := []string{root}, 0; depth < 3; depth++ {
		if depth > 0 {
			level = w.subtreesOf(ctx, level)
		}
		all := slices.Clone(treePacks)
		for _, id := range level {
			if pack := w.treeLocationsByID[id].packID; IsID(pack) {
				all = lists.AppendIfAbsent(all, fileEntry{Name: pack, Size: sizeByPackID[pack]})
			}
		}
		if totalSize(all) > maxSmallIndexBytes {
			break
		}
		r.prefetchFiles(ctx, dataDir, all[len(treePacks):])
		treePacks = all
	}
	return treePacks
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
