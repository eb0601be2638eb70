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

func dockerDataRoot(h state.Host) string { return cmp.Or(h.Engine.DataRoot, "/var/lib/docker") }

// SyncDisks flushes what requeen and Docker have written on the hosts to their disks, so that it survives a power
// failure. It does nothing in a drill's sandbox, whose data is discarded.
func (e *Effects) SyncDisks(ctx context.Context, hosts []state.Host) error {
	syncHost := func(h state.Host) error { return e.syncHostDisks(ctx, h) }
	return errors.Join(parallel.Map(hosts, parallel.Unlimited, syncHost)...)
}

func (e *Effects) syncHostDisks(ctx context.Context, seen state.Host) error {
	h, err := e.Reach.Host(seen.Name)
	if err != nil || e.Reach.InDrillSandbox {
		return err
	}
	if err = h.Disks(dockerDataRoot(seen)).Sync(ctx, e.Began); errors.Is(err, host.ErrDiskSyncFailed) {
		return fmt.Errorf("%w: %w", ports.ErrDisk, err)
	}
	return err
}

// incompleteImageIDs returns the IDs, as in the backup, of the images that may be incomplete on a node's disk, because
// a reboot or a failed sync interrupted their load. The result is cached until a load fails or repairs them.
func (e *Effects) incompleteImageIDs(ctx context.Context, l ports.ImageLoad) ([]string, error) {
	known := &e.layers.forNode(l.Node).incompleteImageIDs
	if ids := known.Load(); ids != nil {
		return *ids, nil
	}
	h, err := e.Reach.Host(l.Node)
	if err != nil || e.Reach.InDrillSandbox {
		return nil, err
	}
	ids, err := h.Disks(dockerDataRoot(l.Host)).PossiblyCorruptImages(ctx)
	if err == nil {
		known.Store(&ids)
	}
	return ids, err
}

// failedLoadSyncTimeout is the timeout for the disk sync that follows a failed or interrupted image load.
const failedLoadSyncTimeout = 5 * time.Second

// loadImageAndSyncDisks calls load and then syncs the node's disks, so that no image is tagged before it is on disk. An engine
// reuses the layers that it has, even incomplete ones that belong to no image. So if torn lists incomplete images, the
// image is loaded, removed together with its layers, and loaded again. The list backupIDs may name several images only
// if torn is empty.
func (e *Effects) loadImageAndSyncDisks(
	ctx context.Context, l ports.ImageLoad, backupIDs, torn []string, load func() (string, error),
) (id string, err error) {
	h, err := e.Reach.Host(l.Node)
	if err != nil {
		return "", err
	}
	if e.Reach.InDrillSandbox {
		return load()
	}
	known := &e.layers.forNode(l.Node).incompleteImageIDs
	err = h.Disks(dockerDataRoot(l.Host)).LoadImagesAndSync(ctx, backupIDs, func() (err error) {
		if id, err = load(); err != nil || len(torn) == 0 {
			return err
		}
		err = e.Reach.OnEngineFor(ctx, l.Node, reach.SlowEngineCallTimeout, func(ctx context.Context, c *engine.Client) error {
			for _, image := range lists.AppendIfAbsent(slices.Clone(torn), id) {
				isOwn := image == id && slices.Contains(torn, backupIDs[0])
				if err := c.RemoveUntaggedImage(ctx, image); err != nil && isOwn {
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
		asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), failedLoadSyncTimeout)
		defer cancel()
		_, unsynced := h.Disks(dockerDataRoot(l.Host)).PossiblyCorruptImages(asking)
		e.layers.forNode(l.Node).recordSyncFailure(errors.Join(unsynced, err))
	}
	return id, err
}
