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

// SyncDisks makes what requeen and the engine have written on hosts survive a power cut. A drill keeps nothing.
func (room *Effects) SyncDisks(ctx context.Context, hosts []state.Host) error {
	return errors.Join(parallel.Map(hosts, parallel.All, func(h state.Host) error { return room.syncDisks(ctx, h) })...)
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

// tornImages returns the images whose loads a reboot or a failed sync has interrupted, by their IDs in backups.
// The host is asked once, and again after a load has failed.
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

// failedLoadSync bounds the sync after a load that has failed or was interrupted.
const failedLoadSync = 5 * time.Second

// loadDurably calls load and syncs, so that no image gets a tag before it is on the disk. An engine reuses the layers
// that it has, also torn ones of which no image is left. So after a power cut an image is loaded, removed with its
// layers, and loaded again. stored has several images only where none is torn.
func (room *Effects) loadDurably(ctx context.Context, l ports.ImageLoad, stored, torn []string, load func() (string, error)) (id string, err error) {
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
					return fmt.Errorf("a reboot or a disk error has interrupted the load of the image, so its files may be empty. Remove it on %s, with its containers: %w", l.Node, err)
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
	if err != nil { // asking syncs the failed load, so that a later reboot is not taken for its cause
		asking, cancel := context.WithTimeout(context.WithoutCancel(ctx), failedLoadSync)
		defer cancel()
		_, unsynced := h.Disks(dataRootOf(l.Host)).TornImages(asking)
		room.layers.of(l.Node).noteSync(errors.Join(unsynced, err))
	}
	return id, err
}
