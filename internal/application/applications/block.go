package applications

import (
	"cmp"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// SourcesIncludedBy returns the discovered sources that a backup block includes through its applications block, or nil if it has
// no applications block. A source inside an included directory is merged into that directory, unless it needs a copy of
// its own.
func (inv *Inventory) SourcesIncludedBy(block schema.Backup) (list []Source) {
	if block.Applications == nil {
		return nil
	}
	var excluded []Source
	for _, s := range inv.Sources {
		switch {
		case s.NodeLacksConnection || s.ExplicitlyDeclaringDataBlock(block) != nil:
		case inv.IsExcluded(s, block.Applications):
			excluded = append(excluded, s)
		default:
			list = append(list, s)
		}
	}
	list = mergeNestedSources(list)
	// A declared directory is left out of the discovered directory around it, because a restore uses its own copy.
	for _, d := range block.Data {
		if !d.Found && d.Kind == schema.DataDirectory {
			excluded = append(excluded, Source{
				Kind: state.DataDirectory, ReadFromNodeName: d.Node, VolumePathOrImageReference: d.Path,
			})
		}
	}
	for i := range list {
		if s := &list[i]; s.Kind != state.DataImage {
			excludedPatterns := inv.excludePatternsFor(*s, block.Applications, excluded)
			s.ExcludeFilePatterns = slices.Concat(block.Applications.ExcludeFiles, excludedPatterns)
		}
	}
	return list
}

// DirectoryArchiveContains reports whether the archive of the directory s contains the path of inner. An archive does
// not extend through symbolic links or into other file systems.
func (s Source) DirectoryArchiveContains(inner Source) bool {
	if s.Kind != state.DataDirectory || inner.Kind != state.DataDirectory {
		return false
	}
	if !state.IsPathWithin(inner.VolumePathOrImageReference, s.VolumePathOrImageReference) {
		return false
	}
	isOnSameShare := s.IsOnNetworkShare && s.networkShare == inner.networkShare
	if s.ReadFromNodeName != inner.ReadFromNodeName && !isOnSameShare {
		return false
	}
	if s.mountPoint != inner.mountPoint {
		return false
	}
	hasNoLink := strings.TrimPrefix(inner.VolumePathOrImageReference, s.VolumePathOrImageReference) ==
		strings.TrimPrefix(inner.realPath, s.realPath)
	areRealPathsUnknown := s.realPath == "" && inner.realPath == ""
	return hasNoLink || areRealPathsUnknown
}

// ExplicitlyDeclaringDataBlock returns the volume or directory block of a backup block that explicitly covers the
// source's data, or nil if there is none.
func (s Source) ExplicitlyDeclaringDataBlock(block schema.Backup) *schema.Data {
	if at := slices.IndexFunc(block.Data, s.isDeclaredBy); at >= 0 {
		return &block.Data[at]
	}
	return nil
}

func (s Source) isDeclaredBy(d schema.Data) bool {
	switch {
	case d.Kind == schema.DataDatabase:
		return false
	case d.Found || s.Kind == state.DataImage:
		return false
	case d.Node != s.ReadFromNodeName && !s.IsOnNetworkShare:
		return false
	case d.Kind == schema.DataVolume:
		return s.Kind == state.DataVolume && d.Volume == s.VolumePathOrImageReference
	case s.Kind == state.DataVolume:
		return s.bindDevicePath == d.Path
	case s.VolumePathOrImageReference == d.Path:
		return true
	case !state.IsPathWithin(s.VolumePathOrImageReference, d.Path) || len(d.Exclude) > 0:
		return false
	}
	// A directory's archive contains neither the file systems mounted inside it nor the targets of links that leave it.
	isOnOtherDisk := s.mountPoint != d.Path && state.IsPathWithin(s.mountPoint, d.Path)
	linksOutside := s.realPath != "" && s.realPath != s.VolumePathOrImageReference && !state.IsPathWithin(s.realPath, d.Path)
	return !isOnOtherDisk && !linksOutside
}

// IsExcluded reports whether a source is deliberately not backed up: because of a label, because of the applications
// block a, or because it lies in a backup repository. A nil block has the default settings.
func (inv *Inventory) IsExcluded(s Source, a *schema.Applications) bool {
	if a == nil {
		a = &schema.Applications{Images: schema.ImagesAll}
	}
	isContainerIncluded := func(name string) bool { return IncludesContainer(a, name, s.ReadFromNodeName) }
	switch {
	case s.IsExcludedByLabel:
		return true
	case state.AnyPatternMatchesID(a.Exclude, s.ID()) || state.AnyPatternMatchesID(a.Exclude, s.idWithNode()):
		return true
	case s.isOnlyForRecreatingContainers && !slices.ContainsFunc(s.Containers, isContainerIncluded):
		return true
	case s.Kind == state.DataImage:
		if s.OnlyInRegistry || a.Images == schema.ImagesNone {
			return true
		}
		return a.Images == schema.ImagesLocal && s.IsInExternalRegistry
	case s.hostPath() == "":
		return false
	}
	containsSource := func(dir string) bool { return state.IsPathWithin(s.hostPath(), dir) }
	return slices.ContainsFunc(inv.excludedDirectoriesOnNode(a, s.ReadFromNodeName), containsSource)
}

// IncludesContainer reports whether an applications block backs up the standalone container with this name on this node.
func IncludesContainer(a *schema.Applications, name, node string) bool {
	return !a.NoContainers && !state.AnyPatternMatchesID(a.Exclude, state.ContainerID(name, node))
}

// idWithNode returns the source's ID in the form KIND.NAME@NODE, even if the source's name does not include its node.
func (s Source) idWithNode() string {
	return s.Kind + "." + s.nameWithoutSuffix() + "@" + s.ReadFromNodeName
}

// hostPath returns the host path of a directory source, or of a volume that binds a host directory. It returns "" for
// any other source.
func (s Source) hostPath() string {
	if s.Kind == state.DataDirectory {
		return s.VolumePathOrImageReference
	}
	return s.bindDevicePath
}

// excludedDirectoriesOnNode returns the directories on a node that are excluded together with their contents: the file://
// repositories, and the directories that the block's exclude list names without a wildcard.
func (inv *Inventory) excludedDirectoriesOnNode(a *schema.Applications, node string) []string {
	return append(FileRepositoryDirectories(inv.config), literalDirectoryPaths(a.Exclude, node)...)
}

// literalDirectoryPaths returns the directories on a node that source patterns, such as "directory./srv/data@node1",
// name without a wildcard.
func literalDirectoryPaths(patterns []string, node string) (paths []string) {
	for _, pattern := range patterns {
		name, isPath := strings.CutPrefix(pattern, state.DataDirectory+".")
		_, on, _ := strings.Cut(name, "@")
		if isPath && !strings.ContainsAny(name, "*?[") && cmp.Or(on, node) == node {
			paths = append(paths, path.Clean(state.UnescapeSourceNameWithoutNode(name)))
		}
	}
	return paths
}

// FileRepositoryDirectories returns the directories of the configuration's file:// repositories.
func FileRepositoryDirectories(cfg *schema.Config) (paths []string) {
	for _, r := range cfg.Repositories {
		if u, err := url.Parse(r.URL); err == nil && u.Scheme == "file" && path.IsAbs(u.Path) {
			paths = append(paths, path.Clean(u.Path))
		}
	}
	return paths
}

var globEscaper = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// excludePatternsFor returns exclude patterns for the paths below the source s that are excluded by name, or that are
// backed up as separate sources. A path that only a label excludes stays in the copy, because the enclosing directory
// belongs to another application.
func (inv *Inventory) excludePatternsFor(s Source, a *schema.Applications, excluded []Source) (patterns []string) {
	paths := slices.Concat(inv.excludedDirectoriesOnNode(a, s.ReadFromNodeName), s.nestedSourcePaths)
	for _, o := range excluded {
		if o.Kind == state.DataDirectory && o.ReadFromNodeName == s.ReadFromNodeName && !o.IsExcludedByLabel {
			paths = append(paths, o.VolumePathOrImageReference)
		}
	}
	for _, p := range paths {
		if dir := s.hostPath(); dir != "" && p != dir && state.IsPathWithin(p, dir) {
			patterns = insertSortedUnique(patterns, globEscaper.Replace(strings.TrimPrefix(p, dir)))
		}
	}
	return patterns
}

// DiscoveredSourcesOfNewestBackups returns the automatically discovered sources that the newest backup of each block lists,
// including those whose data the backup lacks.
func DiscoveredSourcesOfNewestBackups(cluster string, repositories []state.Repository) []state.BackupData {
	return slices.DeleteFunc(NewestBackupSources(cluster, repositories), func(d state.BackupData) bool { return !d.Found })
}

// NewestBackupSources returns all sources that the newest backup of each backup block lists, ordered by block name.
func NewestBackupSources(cluster string, repositories []state.Repository) (list []state.BackupData) {
	newest := NewestValidBackupByBlock(cluster, repositories)
	for _, block := range slices.Sorted(maps.Keys(newest)) {
		list = append(list, newest[block].Data...)
	}
	return list
}

// NewestValidBackupByBlock returns the newest valid, regular backup of each of a cluster's backup blocks, keyed by block name.
func NewestValidBackupByBlock(cluster string, repositories []state.Repository) map[string]*state.Backup {
	newest := map[string]*state.Backup{}
	for _, r := range repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			isRegular := b.Problem == nil && b.Kind == state.KindRegular && b.Cluster == cluster
			if !isRegular {
				continue
			}
			if newest[b.Backup] == nil || b.TakenAt.After(newest[b.Backup].TakenAt) {
				newest[b.Backup] = b
			}
		}
	}
	return newest
}
