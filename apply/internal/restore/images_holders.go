package restore

import (
	"cmp"
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// No container uses a loaded image until its workload starts, so a holder protects the image from a prune meanwhile.

// imageReference returns the reference by which to hold an image after its load, or "" for no holder.
type imageReference func(ports.ImageLoad, ports.ImageLoaded) string

// finalTag returns the tag that a load gives its image. An image that was present is held too: an interrupted run may
// have loaded it.
func finalTag(l ports.ImageLoad, _ ports.ImageLoaded) string {
	return cmp.Or(l.Tag, state.LocalTag(state.SourceSubject(l.Name)))
}

// stagedID returns the ID of a staged image, which has no tag yet.
func stagedID(_ ports.ImageLoad, loaded ports.ImageLoaded) string { return loaded.ID }

// holdImages starts the holders of images that one restore has loaded on one node.
func (t *task) holdImages(ctx context.Context, l ports.ImageLoad, references ...string) error {
	references = lists.Filter(references, func(reference string) bool { return reference != "" })
	if len(references) == 0 {
		return nil
	}
	return t.Optional.StartHolders(ctx, l.Node, ports.Hold{Restore: l.RestoreID, LoadedImages: references})
}

// holdPrefetched holds the images that one node has got ahead of their steps.
func (t *task) holdPrefetched(ctx context.Context, loads []ports.ImageLoad, loaded []ports.ImageLoaded) {
	tags := make([]string, len(loaded))
	for i := range loaded {
		tags[i] = finalTag(loads[i], loaded[i])
	}
	_ = t.holdImages(ctx, loads[0], tags...) // the step of each image tries again, and reports a failure
}
