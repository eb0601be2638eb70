package cluster

import (
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// ImageDigestsOfUnpinnedTags returns the digests of the images that tasks run, for services that name only a tag. It
// leaves out an image without a digest, which can only be restored from the backup, where its ID is recorded.
func (w *Workloads) ImageDigestsOfUnpinnedTags() (list []state.TaskImage) {
	for _, n := range w.membership.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		for _, task := range n.Host.Storage.Containers {
			a, image := w.ServiceByName(task.Service), n.Host.Storage.Resolve(task.ImageID)
			if a == nil || image == nil || !runsTagWithoutDigest(task, a.ImageIn(task)) {
				continue
			}
			prefix := state.ImageRepository(state.TagForRestoredImage(a.ImageIn(task))) + "@"
			repoDigest := lists.Find(image.Digests, func(d string) bool { return strings.HasPrefix(d, prefix) })
			digest := strings.TrimPrefix(repoDigest, prefix)
			if n.Host.Engine.ContainerdImages {
				digest = image.ID
			}
			if digest != "" {
				list = lists.AppendIfAbsent(list,
					state.TaskImage{Service: a.Name, Reference: a.ImageIn(task), ID: image.ID, Digest: digest})
			}
		}
	}
	return list
}

// runsTagWithoutDigest reports whether a task is running, and was created from a tag that is not pinned to a digest. The
// engine shows an image ID in place of a tag that has moved to another image.
func runsTagWithoutDigest(task state.LocalContainer, reference string) bool {
	isSameTag := state.IsImageID(task.Image) || state.TagForRestoredImage(task.Image) == state.TagForRestoredImage(reference)
	return task.Running && !state.IsImmutableImageReference(reference) && isSameTag
}
