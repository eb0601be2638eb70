package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

func dataRootOf(h state.Host) string { return cmp.Or(h.Engine.DataRoot, "/var/lib/docker") }

// SyncDisks flushes what requeen and Docker have written on the hosts to their disks, so that it survives a power
// failure. It does nothing in a drill's sandbox, whose data is discarded.
func (room *Effects) SyncDisks(ctx context.Context, hosts []state.Host) error {
	syncHost := func(h state.Host) error { return room.syncDisks(ctx, h) }
	return errors.Join(parallel.Map(hosts, parallel.All, syncHost)...)
}

func (room *Effects) syncDisks(ctx context.Context, seen state.Host) error {
	h, err := room.Reach.Host(seen.Name)
	if err != nil || room.Reach.Isolated {
		return err
	}
	if err = h.Disks(dataRootOf(seen)).Sync(ctx, room.Began); errors.Is(err, host.ErrNotSynced) {
		return fmt.Errorf("%w: %w", ports.ErrDisk, err)
	}
	return err
}

// tornImages returns the backup IDs of the images that may be incomplete on a node's disk, because a reboot or a failed
// sync interrupted their load. The result is cached until a load fails or repairs them.
func (room *Effects) tornImages(ctx context.Context, l ports.ImageLoad) ([]string, error) {
	known := &room.layers.of(l.Node).torn
	if ids := known.Load(); ids != nil {
		return *ids, nil
	}
	h, err := room.Reach.Host(l.Node)
	if err != nil || room.Reach.Isolated {
		return nil, err
	}
	ids, err := h.Disks(dataRootOf(l.Host)).TornImages(ctx)
	if err == nil {
		known.Store(&ids)
	}
	return ids, err
}

// failedLoadSync is the timeout for the disk sync that follows a failed or interrupted image load.
const failedLoadSync = 5 * time.Second

// loadDurably calls load and then syncs the node's disks, so that no image is tagged before it is on disk. An engine
// reuses the layers that it has, even incomplete ones that belong to no image. So if torn lists incomplete images, the
// image is loaded, removed together with its layers, and loaded again. The list backupIDs may name several images only
// if torn is empty.
func (room *Effects) loadDurably(
	ctx context.Context, l ports.ImageLoad, stored, torn []string, load func() (string, error),
) (id string, err error) {
	h, err := room.Reach.Host(l.Node)
	if err != nil {
		return "", err
	}
	if room.Reach.Isolated {
		return load()
	}
	known := &room.layers.of(l.Node).torn
	err = h.Disks(dataRootOf(l.Host)).Load(ctx, stored, func() (err error) {
		if id, err = load(); err != nil || len(torn) == 0 {
			return err
		}
		err = room.Reach.OnEngineFor(ctx, l.Node, reach.ForceTimeout, func(ctx context.Context, c *engine.Client) error {
			for _, image := range lists.AppendNew(slices.Clone(torn), id) {
				isOwn := image == id && slices.Contains(torn, stored[0])
				if err := c.RemoveUnnamedImage(ctx, image); err != nil && isOwn {
					return fmt.Errorf("a reboot or a disk error has interrupted the load of the image, "+
						"so its files may be empty. Remove it on %s, with its containers: %w", l.Node, err)
				}
			}
			return nil
		})
		if err == nil {
			id, err = load()
		}
		return err
	})
	if err != nil || len(torn) > 0 {
		known.Store(nil)
	}
	if err != nil {
		// Listing the torn images also syncs the failed load, so that a later reboot is not mistaken for its cause.
		asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), failedLoadSync)
		defer cancel()
		_, unsynced := h.Disks(dataRootOf(l.Host)).TornImages(asking)
		room.layers.of(l.Node).noteSync(errors.Join(unsynced, err))
	}
	return id, err
}
