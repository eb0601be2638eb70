package restore

import (
	"cmp"
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// SendHelper puts the helper on a node's host.
func (room *Room) SendHelper(ctx context.Context, node string) error {
	return room.Reach.OnHost(node, func(h *host.Host) error {
		h.SeparateBulk() // the steps of the recovery run meanwhile
		_, err := h.EnsureHelper(ctx)
		return err
	})
}

// LoadImages transfers the images that a node lacks, syncs its disks once, and then sets the tags. After a power cut
// it leaves all images to LoadImage.
func (room *Room) LoadImages(ctx context.Context, loads []ports.ImageLoad, progress func(int, ports.StoreProgress)) (done []ports.ImageLoaded, err error) {
	first := loads[0]
	defer func() { room.layers.of(first.Node).noteSync(err) }()
	if torn, err := room.tornImages(ctx, first); err != nil || len(torn) > 0 {
		return nil, err
	}
	repo, err := room.Reach.RepositoryToRestore(ctx, first.Repository)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	held := make([]state.BackupData, len(loads))
	for i, l := range loads {
		if held[i], err = room.heldImage(ctx, repo, l); err != nil {
			return nil, err
		}
		if err := room.layers.of(l.Node).failure(held[i].Image.ID); err != nil {
			return nil, err
		}
	}
	if err := room.transferImages(ctx, repo, loads, held, progress); err != nil {
		return nil, err
	}
	err = room.Reach.GuardedEngine(ctx, first.Node, tagGuard(first), func(ctx context.Context, c *engine.Client) error {
		for i, l := range loads {
			out, err := newImageTag(l, *held[i].Image).tagExisting(ctx, c, room.layers.of(l.Node).idOf(held[i].Image.ID))
			if err != nil || !isOnNode(out) {
				return err
			}
			done = append(done, out)
		}
		return nil
	})
	if err != nil { // the tags may not be synced
		return nil, err
	}
	return done, nil
}

// transferImages loads the lacking images without their tags.
func (room *Room) transferImages(ctx context.Context, repo *repository.Repository, loads []ports.ImageLoad, held []state.BackupData, progress func(int, ports.StoreProgress)) error {
	var lacking []int
	var ids []string
	first := loads[0]
	err := room.Reach.GuardedEngine(ctx, first.Node, tagGuard(first), func(ctx context.Context, c *engine.Client) error {
		for i, l := range loads {
			image := *held[i].Image
			found, err := newImageTag(l, image).tagExisting(ctx, withoutTags{c}, image.ID)
			if err != nil {
				return err
			}
			if !isOnNode(found) && !slices.Contains(ids, image.ID) && keepsID(image, l.Host) {
				lacking, ids = append(lacking, i), append(ids, image.ID)
			}
		}
		return nil
	})
	if err != nil || len(lacking) == 0 {
		return err
	}
	layers := room.layers.of(first.Node)
	var failure error // the images before it are still synced
	_, err = room.loadDurably(ctx, first, ids, nil, func() (id string, _ error) {
		for _, i := range lacking {
			stored := held[i].Image.ID
			if id, failure = room.streamImage(ctx, repo, loads[i], held[i], false, func(p ports.StoreProgress) { progress(i, p) }); failure != nil {
				layers.failures.Store(stored, failure)
				break
			}
			if layers.ids.Store(stored, id); id != stored {
				break // see keepsID
			}
		}
		return id, nil
	})
	return cmp.Or(err, failure)
}

// keepsID reports whether an image gets its former ID on a host. After a power cut, torn images are found by that ID.
func keepsID(image state.BackupImage, on state.Host) bool {
	return image.Store != "" && (image.Store == state.StoreContainerd) == on.Engine.ContainerdImages
}
