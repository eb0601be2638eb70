package restore

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// imageBatch holds the images that are loaded together on one node, from one repository.
type imageBatch struct {
	effects  *Effects
	repo     *repository.Repository
	loads    []ports.ImageLoad
	held     []state.BackupData // the backup's record of each load
	node     *nodeImageLoads
	progress func(int, ports.StoreProgress)
}

// StageImages transfers the images that one node lacks over a connection of their own, and tags none.
func (e *Effects) StageImages(ctx context.Context, loads []ports.ImageLoad, progress func(int, ports.StoreProgress)) error {
	h, err := e.Reach.Host(loads[0].Node)
	if err != nil {
		return err
	}
	h.UseSeparateBulkConnections()
	transfers, release := reach.WithBulkConnection(ctx)
	defer release()
	return e.withImageBatch(ctx, loads, progress, func(b imageBatch) error {
		return b.loadMissingUntagged(ctx, transfers, &b.node.failedStagings)
	})
}

// LoadImages transfers the images that one node lacks, syncs the node's disks once, and then tags the images. It
// returns the results of the leading loads that it has completed, and leaves the rest to LoadImage.
func (e *Effects) LoadImages(
	ctx context.Context, loads []ports.ImageLoad, progress func(int, ports.StoreProgress),
) (done []ports.ImageLoaded, _ error) {
	err := e.withImageBatch(ctx, loads, progress, func(b imageBatch) (err error) {
		if err = b.loadMissingUntagged(ctx, ctx, &b.node.loadErrorsByImageID); err == nil {
			done, err = b.tagLeading(ctx)
		}
		return err
	})
	if err != nil { // the tags may not have reached the disk
		return nil, err
	}
	return done, nil
}

// withImageBatch finds the images in their backups, and calls use. It does not call it if a power failure has left
// incomplete images on the node.
func (e *Effects) withImageBatch(
	ctx context.Context, loads []ports.ImageLoad, progress func(int, ports.StoreProgress), use func(imageBatch) error,
) (err error) {
	first := loads[0]
	b := imageBatch{effects: e, loads: loads, node: e.layers.forNode(first.Node), progress: progress}
	defer func() { b.node.recordSyncFailure(err) }()
	if torn, err := e.incompleteImageIDs(ctx, first); err != nil || len(torn) > 0 {
		return err
	}
	if b.repo, err = e.Reach.OpenRepositoryForRestore(ctx, first.Repository); err != nil {
		return err
	}
	defer func() { _ = b.repo.Close() }()
	for _, l := range loads {
		held, err := e.findBackedUpImage(ctx, b.repo, l)
		if err != nil {
			return err
		}
		if err := b.node.earlierFailure(held.Image.ID); err != nil {
			return err
		}
		b.held = append(b.held, held)
	}
	return use(b)
}

// underGuard calls use while the node's guard is held, with the answers about all images of the batch at hand.
func (b imageBatch) underGuard(ctx context.Context, use func(context.Context, imageTagger) error) error {
	var references []string
	for i, l := range b.loads {
		image := *b.held[i].Image
		references = append(references, newTagAssignment(l, image).tag, b.node.imageIDOnNode(image.ID))
		if state.IsImmutableImageReference(image.Reference) {
			references = append(references, image.Reference)
		}
	}
	first := b.loads[0]
	return b.effects.Reach.GuardedEngine(ctx, first.Node, guardForTagChanges(first),
		func(ctx context.Context, c *engine.Client) error {
			return use(ctx, inspectTogether(ctx, c, references))
		})
}

// tagLeading tags the images up to the first that the node lacks.
func (b imageBatch) tagLeading(ctx context.Context) (done []ports.ImageLoaded, _ error) {
	err := b.underGuard(ctx, func(ctx context.Context, c imageTagger) error {
		for i, l := range b.loads {
			image := *b.held[i].Image
			if b.node.mustSendAgain(image.ID) {
				return nil
			}
			out, err := newTagAssignment(l, image).tagIfAlreadyOnNode(ctx, c, b.node.imageIDOnNode(image.ID))
			if err != nil || !isImageOnNode(out) {
				return err
			}
			done = append(done, out)
		}
		return nil
	})
	return done, err
}

// findMissing returns the indexes and IDs of the images that the node lacks. It skips images that would get a different
// ID on the node, and those that this run has loaded.
func (b imageBatch) findMissing(ctx context.Context) (missing []int, ids []string, _ error) {
	if !slices.ContainsFunc(b.held, func(d state.BackupData) bool { return !b.node.isLoaded(d.Image.ID) }) {
		return nil, nil, nil
	}
	err := b.underGuard(ctx, func(ctx context.Context, c imageTagger) error {
		for i, l := range b.loads {
			image := *b.held[i].Image
			found, err := newTagAssignment(l, image).tagIfAlreadyOnNode(ctx, noTagEngine{c}, b.node.imageIDOnNode(image.ID))
			if err != nil {
				return err
			}
			isMissing := !isImageOnNode(found) || b.node.mustSendAgain(image.ID)
			if isMissing && !slices.Contains(ids, image.ID) && wouldKeepImageID(image, l.Host) {
				missing, ids = append(missing, i), append(ids, image.ID)
			}
		}
		return nil
	})
	return missing, ids, err
}

// loadMissingUntagged loads the images that the node lacks, up to the first that fails. It stores that error in
// failures, by the image's ID. transfers is the context for the images' bytes.
func (b imageBatch) loadMissingUntagged(ctx, transfers context.Context, failures *sync.Map) error {
	missing, ids, err := b.findMissing(ctx)
	if err != nil || len(missing) == 0 {
		return err
	}
	var failure error // kept apart, so that the images loaded before it are still synced
	_, err = b.effects.loadImageAndSyncDisks(ctx, b.loads[0], ids, nil, func() (id string, _ error) {
		for _, i := range missing {
			stored := b.held[i].Image.ID
			report := func(p ports.StoreProgress) { b.progress(i, p) }
			if id, failure = b.effects.streamImage(transfers, b.repo, b.loads[i], b.held[i], false, report); failure != nil {
				failures.Store(stored, failure)
				break
			}
			b.node.loadedIDsByBackedUpID.Store(stored, id)
			if id != stored {
				break // after a power failure, an image with an unexpected ID could not be found
			}
		}
		return id, nil
	})
	return cmp.Or(err, failure)
}

// wouldKeepImageID reports whether an image will have the same ID on a host as in the backup, which requires the same kind
// of image store. After a power failure, incompletely written images are found by that ID.
func wouldKeepImageID(image state.BackupImage, on state.Host) bool {
	return image.Store != "" && (image.Store == state.ImageStoreContainerd) == on.Engine.ContainerdImages
}

// inspectedImages is an engine whose answers about some references are known.
type inspectedImages struct {
	imageTagger
	byReference map[string]engine.Image
}

// inspectTogether inspects images in one round trip. Whoever needs an inspection that has failed repeats it.
func inspectTogether(ctx context.Context, c imageTagger, references []string) inspectedImages {
	known := inspectedImages{c, map[string]engine.Image{}}
	_, _ = keepalive.Map(ctx, references, func(ctx context.Context, reference string) (engine.Image, error) {
		found, err := c.InspectImage(ctx, reference)
		if err == nil {
			known.byReference[reference] = found
		}
		return found, err
	})
	return known
}

func (c inspectedImages) InspectImage(ctx context.Context, reference string) (engine.Image, error) {
	if found, isKnown := c.byReference[reference]; isKnown {
		return found, nil
	}
	return c.imageTagger.InspectImage(ctx, reference)
}

func (c inspectedImages) TagImage(ctx context.Context, id, tag string) error {
	delete(c.byReference, tag)
	return c.imageTagger.TagImage(ctx, id, tag)
}
