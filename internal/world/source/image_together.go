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

// The new images of a node are saved in one call, so that the engine and restic read a shared layer once. The helper
// splits that archive into pieces on the host's disk. The snapshot joins them to one archive for each image.

// piecesDir is the helper's directory for the pieces.
const piecesDir = "pieces"

// togetherLimit bounds the sum of the sizes of images that are saved in one call, which reports no progress.
const togetherLimit = 16 << 30

// imagesRequest asks the helper for the pieces of images.
type imagesRequest struct {
	Node, Socket string
	IDs          map[string]string // by folder
}

// hasRoomToSpare reports whether saving images leaves most of the host's disk to the databases' tools.
func (b *batch) hasRoomToSpare(images []*item) bool {
	share := (b.helper.free - changes.Reserve) / 10
	for _, it := range images {
		share -= it.newImage.Bytes
	}
	return share > 0
}

// saveTogether saves those images in one call that find room on the host's disk, and returns their archives by folder.
func (b *batch) saveTogether(ctx context.Context, images []*item) map[string]imagetar.Archive {
	if len(images) == 0 {
		return nil
	}
	room := min(togetherLimit, (b.helper.free-changes.Reserve)/4) // the classic store takes as much again
	q := imagesRequest{Node: b.node, IDs: map[string]string{}}
	for _, it := range images {
		if it.newImage.Bytes <= room {
			room, q.IDs[it.folder.Name] = room-it.newImage.Bytes, it.newImage.ID
		}
	}
	var saved answer
	if socket, err := b.doors.EngineSocket(ctx, b.node); err == nil && len(q.IDs) > 0 {
		q.Socket = socket
		saved, _ = b.helper.call(ctx, request{Images: &q})
	}
	return saved.Archives
}

// addImages adds the images that no earlier backup has. Those that saveTogether has not brought are saved one by one.
// So a faulty image costs only itself the backup.
func (b *batch) addImages(ctx context.Context, images []*item, saved map[string]imagetar.Archive) {
	parallel.Each(images, sourcesAtOnce, func(it *item) {
		a, isSaved := saved[it.folder.Name]
		if !isSaved {
			it.err = b.addStream(ctx, it, stream{Request: it.req}, it.newImage.Bytes)
			return
		}
		it.folder.From, it.folder.Holds, it.folder.Pieces = piecesDir, restic.StreamName, a.Pieces
		it.out.Data.Stream, it.out.Data.Files, it.out.Data.Bytes = true, a.Files, a.Bytes
		b.moved(1)
	})
}

// saveImages returns the archives of images, by their folders.
func (h *hostHelper) saveImages(ctx context.Context, q imagesRequest) (map[string]imagetar.Archive, error) {
	pool, err := host.NewOwnPool(q.Node, q.Socket)
	if err != nil {
		return nil, err
	}
	defer func() { _ = pool.Close() }()
	dir := path.Join(h.dir, piecesDir)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	ids := slices.Compact(slices.Sorted(maps.Values(q.IDs)))
	var byID map[string]imagetar.Archive
	var moved atomic.Int64
	err = New(h.doors(pool)).MovesImage(ctx, q.Node, moved.Load, func(ctx context.Context, c *engine.Client) error {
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
			}{&restic.SwapWriter{To: file}, file}, err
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
			archives[folder], h.streams[folder] = a, piecesDir
		}
	}
	return archives, nil
}
