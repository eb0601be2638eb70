package status

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

// noteImagesNeedingRegistry adds notes on the images that are in no backup, so that a recovery would have to pull them
// from a registry.
func (j *judge) noteImagesNeedingRegistry() {
	if !slices.ContainsFunc(j.needs, func(n *cluster.Need) bool { return n.Block.Applications != nil }) {
		return
	}
	var configured []string
	for _, p := range j.cluster.Sources.Protections(j.needs) {
		tag, _ := state.SplitImage(p.VolumePathOrImageReference)
		switch {
		case p.Kind != state.DataImage || !p.IsExcludedOnPurpose || !j.isUsedByBackedUpWorkload(p.Source):
		case p.OnlyInRegistry:
			text := fmt.Sprintf("Docker on %s can't export the complete image %s, "+
				"so a recovery needs the registry. The registry has the image now.", p.ReadFromNodeName, tag)
			remedy := fmt.Sprintf("To include it in the next backup, run this on %s "+
				"(for a private image, add --user NAME before the image): %s",
				p.ReadFromNodeName, p.ContainerdFetchLayersCommand())
			j.note(unexportableImagesSummary.topicAbout(tag), "", "", text, remedy)
		case slices.ContainsFunc(j.flaws, func(f verdict.Flaw) bool { return slices.Contains(f.Sources, p.ID()) }):
		default:
			configured = lists.AppendIfAbsent(configured, tag)
		}
	}
	if len(configured) > 0 {
		text := fmt.Sprintf("A recovery needs a registry for %s, which the backups leave out.",
			words.Few(configured, maxListedNames))
		j.find(Note, "", "", text,
			"To back up every image, remove images and the image patterns of exclude from the applications block.")
	}
}

// isUsedByBackedUpWorkload reports whether a source is used by a service or container that a recovery would restore.
func (j *judge) isUsedByBackedUpWorkload(s applications.Source) bool {
	takesContainer := func(n *cluster.Need) bool {
		a := n.Block.Applications
		return a != nil && slices.ContainsFunc(s.Containers, func(name string) bool {
			return applications.IncludesContainer(a, name, s.ReadFromNodeName)
		})
	}
	return !s.IsExcludedByLabel && (len(s.Services) > 0 || slices.ContainsFunc(j.needs, takesContainer))
}
