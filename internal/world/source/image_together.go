package source

import (
	"cmp"
	"context"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"sync/atomic"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/imagetar"
)

// A node's new images are saved in one call, so that the Docker daemon and restic read each shared layer only once. The
// helper splits the resulting archive into pieces on the host's disk, and the snapshot joins the pieces into one
// archive for each image.

// imagePiecesDir is the subdirectory of the helper's work directory that holds the pieces of saved images.
const imagePiecesDir = "pieces"

// maxJointImageSaveBytes limits the total size of the images that are saved in one call, because that call reports no
// progress.
const maxJointImageSaveBytes = 16 << 30

// saveImagesRequest asks the helper to save several images in one call, and to split them into pieces on the host's
// disk.
type saveImagesRequest struct {
	Node, Socket string
	IDs          map[string]string // IDs maps each source folder to the ID of its image.
}

// imagesFitTenthOfFreeSpace reports whether the images need less than a tenth of the host's free disk space, so that they can be
// saved while the databases' tools use the disk too.
func (b *snapshotBatch) imagesFitTenthOfFreeSpace(images []*batchItem) bool {
	share := (b.helper.freeBytes - changes.ReservedFreeBytes) / 10
	for _, it := range images {
		share -= it.imageNotYetBackedUp.Bytes
	}
	return share > 0
}

// saveFittingImagesTogether saves as many of the images as fit on the host's disk in one call, and returns their archives by
// source folder. It returns nil if the call fails.
func (b *snapshotBatch) saveFittingImagesTogether(ctx context.Context, images []*batchItem) map[string]imagetar.Archive {
	if len(images) == 0 {
		return nil
	}
	// The classic image store needs the same amount of space again for its temporary files.
	spaceLeft := min(maxJointImageSaveBytes, (b.helper.freeBytes-changes.ReservedFreeBytes)/4)
	q := saveImagesRequest{Node: b.node, IDs: map[string]string{}}
	for _, it := range images {
		if it.imageNotYetBackedUp.Bytes <= spaceLeft {
			spaceLeft -= it.imageNotYetBackedUp.Bytes
			q.IDs[it.snapshotFolder.Name] = it.imageNotYetBackedUp.ID
		}
	}
	var saved helperResponse
	if socket, err := b.access.EngineSocket(ctx, b.node); err == nil && len(q.IDs) > 0 {
		q.Socket = socket
		saved, _ = b.helper.call(ctx, helperRequest{Images: &q})
	}
	return saved.Archives
}

// addNewImages adds the images that no earlier backup contains to the batch. Any image that is missing from saved is saved
// on its own, so a faulty image fails only its own backup.
func (b *snapshotBatch) addNewImages(ctx context.Context, images []*batchItem, saved map[string]imagetar.Archive) {
	parallel.Each(images, maxConcurrentSources, func(it *batchItem) {
		a, isSaved := saved[it.snapshotFolder.Name]
		if !isSaved {
			it.err = b.addStream(ctx, it, stream{Request: it.req}, it.imageNotYetBackedUp.Bytes)
			return
		}
		it.snapshotFolder.SnapshotDir = imagePiecesDir
		it.snapshotFolder.RequiredEntryName = restic.StreamFileName
		it.snapshotFolder.FileNamesToConcatenate = a.Pieces
		it.result.Data.Stream = true
		it.result.Data.Files, it.result.Data.Bytes = a.Files, a.Bytes
		b.addProgress(1)
	})
}

// saveImages saves the requested images in one call, and splits the result into pieces on the host's disk. It returns
// the archives of the complete images, by source folder.
func (h *helperServer) saveImages(ctx context.Context, q saveImagesRequest) (map[string]imagetar.Archive, error) {
	pool, err := host.NewLocalPool(q.Node, q.Socket)
	if err != nil {
		return nil, err
	}
	defer func() { _ = pool.Close() }()
	dir := path.Join(h.workDir, imagePiecesDir)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	ids := slices.Compact(slices.Sorted(maps.Values(q.IDs)))
	var byID map[string]imagetar.Archive
	var moved atomic.Int64
	err = New(h.newAccess(pool)).RunImageTransfer(ctx, q.Node, moved.Load, func(ctx context.Context, c *engine.Client) error {
		saved, err := c.SaveImage(ctx, ids...)
		if err != nil {
			return err
		}
		defer func() { _ = saved.Close() }()
		byID, err = imagetar.Split(saved, ids, func(name string) (io.WriteCloser, error) {
			moved.Add(1)
			file, err := os.OpenFile(path.Join(dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
			return struct {
				io.Writer
				io.Closer
			}{&restic.ZeroSwapWriter{To: file}, file}, err
		})
		return err
	})
	if err != nil {
		return nil, cmp.Or(os.RemoveAll(dir), err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	archives := map[string]imagetar.Archive{}
	for folder, id := range q.IDs {
		if a, isWhole := byID[id]; isWhole {
			archives[folder] = a
			h.streamPathByFolder[folder] = imagePiecesDir
		}
	}
	return archives, nil
}
