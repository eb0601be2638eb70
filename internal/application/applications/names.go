package applications

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

var sourceKindSortOrder = map[string]int{state.DataVolume: 0, state.DataDirectory: 1, state.DataImage: 2}

// assignNames gives each source a unique name, and returns the sources sorted by kind and name. If a volume or
// directory exists on several nodes, the copy that holds the current data gets the plain name, or else the copy in use.
// The names of the other copies end in @NODE.
func (f *sourceFinder) assignNames(list []*Source) []Source {
	copies := map[sourceKey][]*Source{}
	for _, s := range list {
		key := sourceKey{kind: s.Kind, subject: s.nameWithoutSuffix()}
		copies[key] = append(copies[key], s)
	}
	var named []Source
	for _, group := range copies {
		main := f.sourceGettingUnsuffixedName(group)
		for _, s := range group {
			switch {
			case s == main && !f.isNameTakenByBlock(s):
				s.Name = s.nameWithoutSuffix()
			case s.Kind == state.DataImage:
				s.Name = s.nameWithoutSuffix() + "@" + imageNameSuffix(s, group)
			default:
				s.Name = s.nameWithoutSuffix() + "@" + s.ReadFromNodeName
			}
			named = append(named, *s)
		}
	}
	slices.SortFunc(named, func(a, b Source) int {
		return cmp.Or(sourceKindSortOrder[a.Kind]-sourceKindSortOrder[b.Kind], cmp.Compare(a.Name, b.Name))
	})
	return named
}

func (s *Source) nameWithoutSuffix() string {
	if s.Kind == state.DataImage {
		tag, _ := state.SplitImage(s.VolumePathOrImageReference)
		return state.DiscoveredSourceName(tag, "")
	}
	return state.DiscoveredSourceName(cmp.Or(s.AnonymousVolumeOwner, s.VolumePathOrImageReference), "")
}

// imageNameSuffix returns the name suffix that distinguishes an image from the others in group, which have the same
// tag. The suffix is the short digest if the image's reference has one and is unique in group, and otherwise a hash of
// the reference and the image ID.
func imageNameSuffix(s *Source, group []*Source) string {
	_, digest := state.SplitImage(s.VolumePathOrImageReference)
	if digest != "" && !slices.ContainsFunc(group, func(o *Source) bool {
		return o != s && o.VolumePathOrImageReference == s.VolumePathOrImageReference
	}) {
		return state.ShortDigest(digest)
	}
	sum := state.SafeFileName(s.VolumePathOrImageReference + "@" + s.ImageID)
	return sum[len(sum)-12:]
}

// sourceGettingUnsuffixedName returns the source in a group of equally named ones that gets the plain name, without a suffix. It
// returns nil if none qualifies, for example because several are in use.
func (f *sourceFinder) sourceGettingUnsuffixedName(group []*Source) *Source {
	if slices.ContainsFunc(group, func(s *Source) bool { return s.isCurrentCopy }) {
		group = slices.DeleteFunc(slices.Clone(group), func(s *Source) bool { return s.IsOutdatedCopyOnOtherNode })
	}
	group = slices.DeleteFunc(slices.Clone(group), func(s *Source) bool {
		isOfJobs := s.Kind == state.DataVolume && !s.IsOnNetworkShare && s.isMountedByRunningContainer && !s.hasLastingUser
		return (s.IsIdle || isOfJobs) && !f.mayTakePlainName(s)
	})
	inUse := slices.DeleteFunc(slices.Clone(group), func(s *Source) bool {
		return !s.isMountedByRunningContainer && !s.isCurrentCopy
	})
	switch {
	case len(group) == 0, len(group) == 1 && group[0].IsOutdatedCopyOnOtherNode:
		return nil
	case len(group) == 1 || group[0].Kind == state.DataImage:
		return group[0]
	case len(inUse) == 1:
		return inUse[0]
	case len(inUse) > 1:
		return nil
	}
	// No copy is in use, as when the service is scaled to 0, so the copy that had the plain name in the newest backup
	// keeps it.
	for _, s := range group {
		hadPlainName := slices.ContainsFunc(f.PreviouslyDiscoveredSources, func(d state.BackupData) bool {
			return d.Kind == s.Kind && d.Name == s.nameWithoutSuffix() && d.Node == s.ReadFromNodeName
		})
		if hadPlainName {
			return s
		}
	}
	return nil
}

// isNameTakenByBlock reports whether the configuration already uses the source's plain name as the label of a volume or
// directory block for different data.
func (f *sourceFinder) isNameTakenByBlock(s *Source) bool {
	return slices.ContainsFunc(f.Config.Backups, func(b schema.Backup) bool {
		return slices.ContainsFunc(b.Data, func(d schema.Data) bool {
			return d.Kind == s.Kind && d.Name == s.nameWithoutSuffix() && !s.isDeclaredBy(d)
		})
	})
}
