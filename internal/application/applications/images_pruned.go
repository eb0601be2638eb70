package applications

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// addImagesOnlyInBackups adds a source for each image in the newest backups that no node has any more, but that a stopped
// service or a container still refers to. A new backup reuses such an image from the previous backup.
func (f *sourceFinder) addImagesOnlyInBackups() {
	isFound := map[string]bool{}
	for key := range f.sources {
		isFound[key.subject] = isFound[key.subject] || key.kind == state.DataImage
	}
	for _, d := range f.PreviouslyDiscoveredSources {
		if d.Image == nil || isFound[d.Image.Reference] {
			continue
		}
		n := f.nodeByName(d.Node)
		users := f.usersOfImage(d.Image, n)
		if len(users) == 0 {
			continue
		}
		isFound[d.Image.Reference] = true
		s := f.ensureSource(sourceKey{kind: state.DataImage, node: d.Node, subject: d.Image.Reference, variant: d.Image.ID})
		s.ImageID = d.Image.ID
		s.Bytes = d.Bytes
		s.IsImageOnlyInBackups = true
		if n == nil || n.observedStorage() == nil {
			s.UnreadableReason = d.Node + " was not checked"
		}
		for _, u := range users {
			s.addUser(u)
		}
	}
}

// usersOfImage returns the services that refer to a backed-up image, and the standalone containers on n that were
// created from the image if n no longer has it. n may be nil.
func (f *sourceFinder) usersOfImage(image *state.BackupImage, n *Node) (list []workloadUsingSource) {
	runsIt := func(t state.PlannedTask) bool { return t.Image == image.Reference }
	for i := range f.Swarm.Applications {
		if a := &f.Swarm.Applications[i]; a.Image == image.Reference || slices.ContainsFunc(a.Tasks, runsIt) {
			list = append(list, userForService(a))
		}
	}
	if n == nil || n.observedStorage() == nil || n.observedStorage().Resolve(image.Reference) != nil {
		return list
	}
	for _, c := range n.observedStorage().Containers {
		if c.IsStandalone() && c.ImageID == image.ID && n.observedStorage().Resolve(c.ImageID) == nil {
			list = append(list, f.userForRecreation(&c))
		}
	}
	return list
}

// PrunedImageForNextBackup returns a pruned image as the next backup of a block will see it, and reports whether the
// block's newest backup lists the image. newest may be nil. If that backup lacks the image's data, the source is marked
// unreadable, so that the next backup reports it missing too and retention keeps the last copy.
func (s Source) PrunedImageForNextBackup(newest *state.Backup) (_ Source, isListed bool) {
	if newest == nil {
		return s, false
	}
	at := slices.IndexFunc(newest.Data, func(d state.BackupData) bool {
		return d.Image != nil && d.Image.Reference == s.VolumePathOrImageReference
	})
	if at >= 0 && newest.Data[at].Missing {
		s.UnreadableReason = "no node that was checked has it any more"
	}
	return s, at >= 0
}
