package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/system"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// hostMemoryBytesPerImageHolder limits the idle containers that protect a restore's images from a prune to one per this many
// bytes of host memory. Each container has a shim process of several megabytes, and they are still running while the
// applications start.
const hostMemoryBytesPerImageHolder = 40 << 20

// protectLoadedImagesFromPrune starts a holder, an idle container that prevents a prune, for each of h.UnusedLoadedImageRefs
// that has none. Two tags of one image get a holder each, because the containerd store keeps only the tags that
// containers were created with. running lists the running holders of the same owner.
func (c *Client) protectLoadedImagesFromPrune(
	ctx context.Context, h PruneProtection, running []container.Summary, sleep SleepProgramFinder,
) error {
	missing := lists.Filter(lists.AppendIfAbsent(nil, h.UnusedLoadedImageRefs...), func(reference string) bool {
		// Docker lists a container with its image's ID once the tag has moved to another image.
		return !slices.ContainsFunc(running, func(s container.Summary) bool { return s.Image == reference })
	})
	if len(missing) == 0 {
		return nil
	}
	var finding sync.WaitGroup
	defer finding.Wait()
	sleep = sync.OnceValues(sleep)
	finding.Go(func() { _, _ = sleep() })
	var info system.Info
	var images []Image
	err := keepalive.Pipeline(ctx, func(ctx context.Context) (err error) {
		info, err = call(ctx, c, "info", c.api.Info)
		return err
	}, func(ctx context.Context) (err error) {
		images, err = keepalive.Map(ctx, missing, c.InspectImage)
		return err
	})
	if err != nil {
		return err
	}
	started := lists.Count(running, func(s container.Summary) bool {
		return !strings.HasPrefix(s.Image, emptyImageTagPrefix)
	})
	allowed := min(len(missing), max(0, int(info.MemTotal/hostMemoryBytesPerImageHolder)-started))
	errs := parallel.Map(missing[:allowed], maxParallelHolderOperations, func(reference string) error {
		found := images[slices.Index(missing, reference)]
		if found.ID == "" {
			return fmt.Errorf("the image %s has been removed since it was loaded", reference)
		}
		return c.do(ctx, "start a holder for "+reference, func(ctx context.Context) error {
			return c.startHolderIfUnprotected(ctx, h.Owner,
				pruneProtectedObjects{image: reference, imageID: found.ID}, nil, sleep)
		})
	})
	if unheld := missing[allowed:]; len(unheld) > 0 {
		errs = append(errs, fmt.Errorf("the host has too little memory for a holder of %s", words.List(unheld)))
	}
	return errors.Join(errs...)
}
