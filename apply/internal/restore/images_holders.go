package restore

import (
	"cmp"
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// No container uses a loaded image until its workload starts. Until then a holder, which is a placeholder container,
// protects the image from a prune.

// pruneProtectionReferenceFunc returns the tag or ID by which a loaded image is protected from a prune, or "" to leave it
// unprotected.
type pruneProtectionReferenceFunc func(ports.ImageLoad, ports.ImageLoaded) string

// finalTag returns the tag that a load gives its image. It does so even if the image was already present, because an
// interrupted run may have loaded it.
func (t *task) finalTag(l ports.ImageLoad, _ ports.ImageLoaded) string {
	return cmp.Or(l.Tag, restoredImageTag(t.LatestObservation, l.Backup, l.Name))
}

// restoredImageTag returns the tag that a backup's image source gets when it is loaded. The tag depends on the image's
// digest, which the manifest has and the source's name omits.
func restoredImageTag(st *state.State, backup, sourceName string) string {
	for _, repository := range st.Repositories {
		b := lists.Find(repository.Backups, func(b state.Backup) bool { return b.ID == backup })
		if d := b.Source(state.DataImage + "." + sourceName); d != nil && d.Image != nil {
			return state.TagForRestoredImage(d.Image.Reference)
		}
	}
	return state.TagForRestoredImage(state.UnescapeSourceNameWithoutNode(sourceName))
}

// stagedImageID returns the ID of a staged image, which has no tag yet.
func stagedImageID(_ ports.ImageLoad, loaded ports.ImageLoaded) string { return loaded.ID }

// protectImagesFromPrune starts holder containers on the load's node, which protect the referenced images from a prune.
func (t *task) protectImagesFromPrune(ctx context.Context, l ports.ImageLoad, references ...string) error {
	references = lists.Filter(references, func(reference string) bool { return reference != "" })
	if len(references) == 0 {
		return nil
	}
	return t.runner.Services.Stopper.StartHolders(ctx, l.Node, ports.PruneProtectionRequest{RestoreID: l.RestoreID, LoadedImages: references})
}

// protectPrefetchedImages protects the images from a prune that were prefetched to one node, and reports whether it
// has succeeded. Otherwise the step of each image tries again, and reports a failure.
func (t *task) protectPrefetchedImages(ctx context.Context, loads []ports.ImageLoad, loaded []ports.ImageLoaded) bool {
	tags := make([]string, len(loaded))
	for i := range loaded {
		tags[i] = t.finalTag(loads[i], loaded[i])
	}
	return t.protectImagesFromPrune(ctx, loads[0], tags...) == nil
}
