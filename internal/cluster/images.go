package cluster

import (
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// TaskImages returns the images that the tasks of services run, where a service names only a tag and the image has a
// digest. An image without a digest can only come back from the backup, which then records its ID.
func (w *Workloads) TaskImages() (list []state.TaskImage) {
	for _, n := range w.membership.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		for _, task := range n.Host.Storage.Containers {
			a, image := w.Application(task.Service), n.Host.Storage.Resolve(task.ImageID)
			if a == nil || image == nil || !runsTag(task, a.ImageIn(task)) {
				continue
			}
			prefix := state.ImageRepository(state.LocalTag(a.ImageIn(task))) + "@"
			digest := strings.TrimPrefix(lists.Find(image.Digests, func(d string) bool { return strings.HasPrefix(d, prefix) }), prefix)
			if n.Host.Engine.ContainerdImages {
				digest = image.ID
			}
			if digest != "" {
				list = lists.AppendNew(list, state.TaskImage{Service: a.Name, Reference: a.ImageIn(task), ID: image.ID, Digest: digest})
			}
		}
	}
	return list
}

// runsTag reports whether a task runs and was made from a tag. An engine shows an ID in place of a tag that has moved.
func runsTag(task state.LocalContainer, reference string) bool {
	isSameTag := state.IsImageID(task.Image) || state.LocalTag(task.Image) == state.LocalTag(reference)
	return task.Running && !state.IsPinned(reference) && isSameTag
}
