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

// TakenBy returns the sources that a block's applications block takes, none where it has no such block.
// A directory takes along what lies in it, except for nested sources.
func (inv *Inventory) TakenBy(block schema.Backup) (list []Source) {
	if block.Applications == nil {
		return nil
	}
	var left []Source
	for _, s := range inv.Sources {
		switch {
		case s.Unconnected || s.DeclaredIn(block) != nil:
		case inv.IsLeftOut(s, block.Applications):
			left = append(left, s)
		default:
			list = append(list, s)
		}
	}
	list = resolveNesting(list)
	for _, d := range block.Data { // its own copy is the one to come back
		if !d.Found && d.Kind == schema.DataDirectory {
			left = append(left, Source{Kind: state.DataDirectory, Node: d.Node, Subject: d.Path})
		}
	}
	for i := range list {
		if s := &list[i]; s.Kind != state.DataImage {
			s.ExcludeFiles = slices.Concat(block.Applications.ExcludeFiles, inv.leftOutOf(*s, block.Applications, left))
		}
	}
	return list
}

// Holds reports whether the archive of a directory has another path in it. Links and other file systems
// lead out of an archive.
func (s Source) Holds(inner Source) bool {
	if s.Kind != state.DataDirectory || inner.Kind != state.DataDirectory || !state.Within(inner.Subject, s.Subject) {
		return false
	}
	samePlace := s.Node == inner.Node || s.Shared && s.server == inner.server
	hasNoLink := strings.TrimPrefix(inner.Subject, s.Subject) == strings.TrimPrefix(inner.real, s.real)
	areUnknown := s.real == "" && inner.real == ""
	return samePlace && s.mount == inner.mount && (hasNoLink || areUnknown)
}

// DeclaredIn returns the volume or directory block that names the same data, nil where there is none.
func (s Source) DeclaredIn(block schema.Backup) *schema.Data {
	if at := slices.IndexFunc(block.Data, s.isDeclaredBy); at >= 0 {
		return &block.Data[at]
	}
	return nil
}

func (s Source) isDeclaredBy(d schema.Data) bool {
	switch {
	case d.Kind == schema.DataDatabase:
		return false
	case d.Found || s.Kind == state.DataImage || d.Node != s.Node && !s.Shared:
		return false
	case d.Kind == schema.DataVolume:
		return s.Kind == state.DataVolume && d.Volume == s.Subject
	case s.Kind == state.DataVolume:
		return s.device == d.Path
	}
	// What is mounted inside a directory is not in its archive.
	isOnOtherDisk := s.mount != d.Path && state.Within(s.mount, d.Path)
	leadsOut := s.real != "" && s.real != s.Subject && !state.Within(s.real, d.Path)
	return s.Subject == d.Path || state.Within(s.Subject, d.Path) && !isOnOtherDisk && !leadsOut && len(d.Exclude) == 0
}

// IsLeftOut reports whether a source is not to be backed up: by a label, by the block, or because it is
// a repository. a may be nil.
func (inv *Inventory) IsLeftOut(s Source, a *schema.Applications) bool {
	if a == nil {
		a = &schema.Applications{Images: schema.ImagesLocal}
	}
	switch {
	case s.Labelled || state.NamedBy(a.Exclude, s.ID()) || state.NamedBy(a.Exclude, s.onNode()):
		return true
	case s.isAccessory && !slices.ContainsFunc(s.Containers, func(name string) bool { return TakesContainer(a, name, s.Node) }):
		return true
	case s.Kind == state.DataImage:
		return s.OnlyInRegistry || a.Images == schema.ImagesNone || a.Images == schema.ImagesLocal && s.Served
	}
	return s.directory() != "" && slices.ContainsFunc(inv.excludedPaths(a, s.Node), func(dir string) bool { return state.Within(s.directory(), dir) })
}

// TakesContainer reports whether a block stores a container outside the swarm.
func TakesContainer(a *schema.Applications, name, node string) bool {
	return !a.NoContainers && !state.NamedBy(a.Exclude, state.ContainerID(name, node))
}

// onNode returns the source's ID with its node, whether or not its name has that.
func (s Source) onNode() string { return s.Kind + "." + s.plainName() + "@" + s.Node }

// directory returns the path of the host that a source stands for, "" for none.
func (s Source) directory() string {
	if s.Kind == state.DataDirectory {
		return s.Subject
	}
	return s.device
}

// excludedPaths returns the directories of a node that are left out with all in them: those that exclude
// names without a wildcard, and repositories.
func (inv *Inventory) excludedPaths(a *schema.Applications, node string) []string {
	return append(RepositoryPaths(inv.config), namedPaths(a.Exclude, node)...)
}

// namedPaths returns the directories of a node that patterns of sources name without a wildcard.
func namedPaths(patterns []string, node string) (paths []string) {
	for _, pattern := range patterns {
		name, isPath := strings.CutPrefix(pattern, state.DataDirectory+".")
		_, on, _ := strings.Cut(name, "@")
		if isPath && !strings.ContainsAny(name, "*?[") && cmp.Or(on, node) == node {
			paths = append(paths, path.Clean(state.SourceSubject(name)))
		}
	}
	return paths
}

// RepositoryPaths returns the directories of the file:// repositories.
func RepositoryPaths(cfg *schema.Config) (paths []string) {
	for _, r := range cfg.Repositories {
		if u, err := url.Parse(r.URL); err == nil && u.Scheme == "file" && path.IsAbs(u.Path) {
			paths = append(paths, path.Clean(u.Path))
		}
	}
	return paths
}

var wildcards = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// leftOutOf returns patterns for what lies in a directory and is left out by its own name, or is nested.
// What only a label leaves out stays in: the directory is another application's.
func (inv *Inventory) leftOutOf(s Source, a *schema.Applications, left []Source) (patterns []string) {
	paths := slices.Concat(inv.excludedPaths(a, s.Node), s.nested)
	for _, o := range left {
		if o.Kind == state.DataDirectory && o.Node == s.Node && !o.Labelled {
			paths = append(paths, o.Subject)
		}
	}
	for _, p := range paths {
		if dir := s.directory(); dir != "" && p != dir && state.Within(p, dir) {
			patterns = with(patterns, wildcards.Replace(strings.TrimPrefix(p, dir)))
		}
	}
	return patterns
}

// Listed returns the found sources of the newest backup of each block, whether it holds them or not.
func Listed(cluster string, repositories []state.Repository) []state.BackupData {
	return slices.DeleteFunc(NewestData(cluster, repositories), func(d state.BackupData) bool { return !d.Found })
}

// NewestData returns all sources of the newest backup of each block.
func NewestData(cluster string, repositories []state.Repository) (list []state.BackupData) {
	newest := NewestBackups(cluster, repositories)
	for _, block := range slices.Sorted(maps.Keys(newest)) {
		list = append(list, newest[block].Data...)
	}
	return list
}

// NewestBackups returns the newest backup of each block, by the block's name.
func NewestBackups(cluster string, repositories []state.Repository) map[string]*state.Backup {
	newest := map[string]*state.Backup{}
	for _, r := range repositories {
		for i := range r.Backups {
			b := &r.Backups[i]
			isRegular := b.Problem == nil && b.Kind == state.KindRegular && b.Cluster == cluster
			if isRegular && (newest[b.Backup] == nil || b.TakenAt.After(newest[b.Backup].TakenAt)) {
				newest[b.Backup] = b
			}
		}
	}
	return newest
}
