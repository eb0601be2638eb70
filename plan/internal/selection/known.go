package selection

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// ExcludablePartNames is the set of part names that -exclude accepts: everything that any backup holds, and everything that the
// applications use. A name therefore stays valid after the run that excluded it, and with another backup.
type ExcludablePartNames struct {
	listedPartNames map[string]bool
	// patternsOfUnlistedParts holds patterns for parts that may exist although nothing lists them, such as the paths in a
	// directory.
	patternsOfUnlistedParts map[string]bool
}

// CollectKnownParts collects the part names in a cluster's backups, interrupted restores and live workloads.
func CollectKnownParts(c *cluster.Cluster) ExcludablePartNames {
	k := ExcludablePartNames{listedPartNames: map[string]bool{PartSwarm: true}, patternsOfUnlistedParts: map[string]bool{}}
	for _, r := range c.Observed.Repositories {
		for i := range r.Backups {
			k.addBackup(&r.Backups[i])
		}
	}
	for _, opened := range c.Observed.Parts {
		k.addObjects(opened)
	}
	for _, answer := range c.Observed.Owned {
		k.addOwnedPaths(answer.Outer, answer.Paths)
	}
	for _, r := range cluster.PendingRestores(c.Observed) {
		k.add(r.Sources...)
	}
	k.addLiveParts(c)
	return k
}

// SortedNames returns the sorted names of all listed parts.
func (k ExcludablePartNames) SortedNames() []string {
	return slices.Sorted(maps.Keys(k.listedPartNames))
}

// MatchesListedPart reports whether a pattern matches a listed part. A pattern for a whole kind, such as image.*, always matches,
// because it can't contain a mistyped name.
func (k ExcludablePartNames) MatchesListedPart(pattern string) bool {
	_, name, _ := strings.Cut(pattern, ".")
	return name == "*" || slices.ContainsFunc(k.SortedNames(), func(part string) bool {
		return state.AnyPatternMatchesID([]string{PartNameWithoutRename(pattern)}, PartNameWithoutRename(part))
	})
}

// MayMatchUnlistedPart reports whether a pattern may name a part that exists without being listed, such as a path in a directory.
func (k ExcludablePartNames) MayMatchUnlistedPart(pattern string) bool {
	return state.AnyPatternMatchesID(slices.Collect(maps.Keys(k.patternsOfUnlistedParts)), PartNameWithoutRename(pattern))
}

func (k ExcludablePartNames) add(parts ...string) {
	for _, part := range parts {
		k.listedPartNames[part] = true
	}
}

func (k ExcludablePartNames) addBackup(b *state.Backup) {
	k.add(SelectablePartNames(b)...)
	for _, d := range b.Data {
		if d.Dump != nil {
			k.add(state.DatabaseIDPrefix + "." + d.Dump.Service)
		}
		if d.Kind == state.DataDirectory && d.Found {
			d.Path = d.Subject()
			k.addOwnedPaths(d, d.Owned)
		}
	}
	for _, e := range b.Excluded {
		k.add(state.DataDirectory + "." + state.DiscoveredSourceName(e.Path, e.Node))
	}
	for _, c := range b.Containers {
		k.addImageAndMounts(c.Image, c.Mounts)
	}
	for _, i := range b.TaskImages {
		k.add("service." + i.Service)
		k.addImageAndMounts(i.Reference, nil)
	}
	for name := range b.Applications {
		k.add(ApplicationPrefix + name)
	}
	k.addDatabases(b.Homeless)
	if b.Opening != nil && b.Opening.Store != nil {
		k.addServices(b.Opening.Store.Applications)
	}
}

// addOwnedPaths adds the paths that applications own in the directory outer, and their parent folders.
func (k ExcludablePartNames) addOwnedPaths(outer state.BackupData, owned []state.OwnedPath) {
	k.allowAnyPathBelow(outer.Path)
	for _, o := range owned {
		for dir := o.Path; dir != path.Dir(dir); dir = path.Dir(dir) {
			k.add(outer.InnerID(dir))
		}
	}
}

// allowAnyPathBelow records that any path below dir may be a part.
func (k ExcludablePartNames) allowAnyPathBelow(dir string) {
	if dir != "" {
		k.patternsOfUnlistedParts[state.DataDirectory+"."+state.DiscoveredSourceName(dir, "")+"/*"] = true
	}
}

func (k ExcludablePartNames) addObjects(opened state.Parts) {
	for _, s := range slices.Concat(opened.Held, opened.Live) {
		k.add(SelectorsOfSwarmObject(s)...)
		k.add(slices.Concat(s.Needs, s.Dangling)...)
		k.addImageAndMounts(s.Fields["image"].Value, s.Binds)
		for _, name := range s.Volumes {
			k.addMount(state.DataVolume, name)
		}
	}
	for _, a := range slices.Concat(opened.HeldAttachments, opened.LiveAttachments) {
		k.add(SelectorsOfNetworkAttachment(a)...)
	}
	for _, used := range opened.HeldUses {
		k.add(state.ApplicationIDs(used)...)
	}
	for _, used := range opened.LiveUses {
		k.add(state.ApplicationIDs(used)...)
	}
}

func (k ExcludablePartNames) addLiveParts(c *cluster.Cluster) {
	for _, s := range c.Sources.All {
		k.add(s.ID())
		k.allowAnyPathBelow(s.Path)
	}
	for _, s := range c.Sources.Inventory().Sources {
		k.add(s.ID())
	}
	k.addDatabases(c.Sources.Inventory().DatabasesWithoutVolume)
	for _, name := range c.Sources.ApplicationNames() {
		k.add(ApplicationPrefix + name)
	}
	for _, o := range LiveStandaloneContainers(c.Membership) {
		k.add(o.PartName())
		k.addImageAndMounts(o.Image, o.Mounts)
	}
	if c.Observed.Swarm != nil {
		k.addServices(c.Observed.Swarm.Applications)
	}
	for _, n := range c.Membership.Nodes {
		if store := n.Host.SwarmDir.Store; store != nil {
			k.addServices(store.Applications)
		}
		if n.Host.Storage != nil {
			for _, v := range n.Host.Storage.Volumes {
				k.allowAnyPathBelow(v.Mountpoint)
			}
		}
	}
}

func (k ExcludablePartNames) addDatabases(list []state.Database) {
	for _, db := range list {
		k.add(state.DatabaseIDPrefix + "." + db.Name)
	}
}

func (k ExcludablePartNames) addServices(list []state.Application) {
	for _, a := range list {
		k.addImageAndMounts(a.Image, a.Mounts)
		k.patternsOfUnlistedParts[state.DataVolume+"."+state.DiscoveredSourceName(state.ServiceVolume{Service: a.Name}.String(),
			"")+"*"] = true
	}
}

// addImageAndMounts adds the image and the mounted sources of a service or a container.
func (k ExcludablePartNames) addImageAndMounts(image string, mounts []state.DataMount) {
	if tag, _, _ := strings.Cut(image, "@"); tag != "" {
		k.add(state.DataImage+"."+state.DiscoveredSourceName(image, ""), state.DataImage+"."+state.DiscoveredSourceName(tag, ""))
	}
	for _, m := range mounts {
		if m.Type == state.MountBind {
			k.addMount(state.DataDirectory, m.Source)
		} else {
			k.addMount(state.DataVolume, m.Source)
		}
	}
}

// addMount adds the volume or directory that a mount refers to. Any node may have a copy of that source, and a name
// with a template matches many names.
func (k ExcludablePartNames) addMount(kind, source string) {
	fixed, _, isTemplate := strings.Cut(source, "{{")
	if id := kind + "." + state.DiscoveredSourceName(fixed, ""); isTemplate {
		k.patternsOfUnlistedParts[id+"*"] = true
	} else {
		k.listedPartNames[id], k.patternsOfUnlistedParts[id+"@*"] = true, true
	}
}

// SelectorsOfSwarmObject returns the part names that select a swarm object: its own name, and the names of its stack and its
// application.
func SelectorsOfSwarmObject(s state.Spec) []string {
	parts := []string{s.Part()}
	if s.Stack() != "" {
		parts = append(parts, "stack."+s.Stack())
	}
	if ApplicationNameOf(s) != "" {
		parts = append(parts, ApplicationPrefix+ApplicationNameOf(s))
	}
	return parts
}

// SelectorsOfNetworkAttachment returns the part names that select the attachment of a service or container to a network.
func SelectorsOfNetworkAttachment(a state.Attachment) []string {
	return []string{a.Part(), ApplicationPrefix + a.Application, "stack." + a.Application, "network." + a.Network}
}

// ExcludesForSuggestedRestore returns the values of -exclude to use in a suggested command that restores the given objects. It
// omits the object patterns that match none of those objects, because that command would reject them.
func ExcludesForSuggestedRestore(exclude []string, objects []state.Spec, attachments []state.Attachment) []string {
	k := ExcludablePartNames{listedPartNames: map[string]bool{}, patternsOfUnlistedParts: map[string]bool{}}
	k.addObjects(state.Parts{Held: objects, HeldAttachments: attachments})
	return slices.DeleteFunc(slices.Clone(exclude), func(pattern string) bool {
		return SelectsSwarmObjects(pattern) && !IsApplicationSelector(pattern) && !k.MatchesListedPart(pattern)
	})
}
