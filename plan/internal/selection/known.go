package selection

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// Known is the set of part names that -exclude accepts: everything that any backup holds, and everything that the
// applications use. A name therefore stays valid after the run that excluded it, and with another backup.
type Known struct {
	parts map[string]bool
	// unlistedPatterns holds patterns for parts that may exist although nothing lists them, such as the paths in a
	// directory.
	unlistedPatterns map[string]bool
}

// CollectKnownParts collects the part names in a cluster's backups, interrupted restores and live workloads.
func CollectKnownParts(c *cluster.Cluster) Known {
	k := Known{parts: map[string]bool{PartSwarm: true}, unlistedPatterns: map[string]bool{}}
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

// Parts returns the sorted names of all listed parts.
func (k Known) Parts() []string { return slices.Sorted(maps.Keys(k.parts)) }

// Has reports whether a pattern matches a listed part. A pattern for a whole kind, such as image.*, always matches,
// because it can't contain a mistyped name.
func (k Known) Has(pattern string) bool {
	_, name, _ := strings.Cut(pattern, ".")
	return name == "*" || slices.ContainsFunc(k.Parts(), func(part string) bool {
		return state.AnyPatternMatches([]string{StoredName(pattern)}, StoredName(part))
	})
}

// MayHave reports whether a pattern may name a part that exists without being listed, such as a path in a directory.
func (k Known) MayHave(pattern string) bool {
	return state.AnyPatternMatches(slices.Collect(maps.Keys(k.unlistedPatterns)), StoredName(pattern))
}

func (k Known) add(parts ...string) {
	for _, part := range parts {
		k.parts[part] = true
	}
}

func (k Known) addBackup(b *state.Backup) {
	k.add(PartsOf(b)...)
	for _, d := range b.Data {
		if d.Dump != nil {
			k.add(state.DatabaseIDKind + "." + d.Dump.Service)
		}
		if d.Kind == state.DataDirectory && d.Found {
			d.Path = d.Subject()
			k.addOwnedPaths(d, d.Owned)
		}
	}
	for _, e := range b.Excluded {
		k.add(state.DataDirectory + "." + state.SourceName(e.Path, e.Node))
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
func (k Known) addOwnedPaths(outer state.BackupData, owned []state.OwnedPath) {
	k.addDirectory(outer.Path)
	for _, o := range owned {
		for dir := o.Path; dir != path.Dir(dir); dir = path.Dir(dir) {
			k.add(outer.InnerID(dir))
		}
	}
}

// addDirectory records that any path below dir may be a part.
func (k Known) addDirectory(dir string) {
	if dir != "" {
		k.unlistedPatterns[state.DataDirectory+"."+state.SourceName(dir, "")+"/*"] = true
	}
}

func (k Known) addObjects(opened state.Parts) {
	for _, s := range slices.Concat(opened.Held, opened.Live) {
		k.add(ObjectParts(s)...)
		k.add(slices.Concat(s.Needs, s.Dangling)...)
		k.addImageAndMounts(s.Fields["image"].Value, s.Binds)
		for _, name := range s.Volumes {
			k.addMount(state.DataVolume, name)
		}
	}
	for _, a := range slices.Concat(opened.HeldAttachments, opened.LiveAttachments) {
		k.add(AttachmentParts(a)...)
	}
	for _, used := range opened.HeldUses {
		k.add(state.ApplicationIDs(used)...)
	}
	for _, used := range opened.LiveUses {
		k.add(state.ApplicationIDs(used)...)
	}
}

func (k Known) addLiveParts(c *cluster.Cluster) {
	for _, s := range c.Sources.All {
		k.add(s.ID())
		k.addDirectory(s.Path)
	}
	for _, s := range c.Sources.Inventory().Sources {
		k.add(s.ID())
	}
	k.addDatabases(c.Sources.Inventory().DatabasesWithoutVolume)
	for _, name := range c.Sources.ApplicationNames() {
		k.add(ApplicationPrefix + name)
	}
	for _, o := range LiveContainers(c.Membership) {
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
				k.addDirectory(v.Mountpoint)
			}
		}
	}
}

func (k Known) addDatabases(list []state.Database) {
	for _, db := range list {
		k.add(state.DatabaseIDKind + "." + db.Name)
	}
}

func (k Known) addServices(list []state.Application) {
	for _, a := range list {
		k.addImageAndMounts(a.Image, a.Mounts)
		k.unlistedPatterns[state.DataVolume+"."+state.SourceName(state.ServiceVolume{Service: a.Name}.String(),
			"")+"*"] = true
	}
}

// addImageAndMounts adds the image and the mounted sources of a service or a container.
func (k Known) addImageAndMounts(image string, mounts []state.DataMount) {
	if tag, _, _ := strings.Cut(image, "@"); tag != "" {
		k.add(state.DataImage+"."+state.SourceName(image, ""), state.DataImage+"."+state.SourceName(tag, ""))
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
func (k Known) addMount(kind, source string) {
	fixed, _, isTemplate := strings.Cut(source, "{{")
	if id := kind + "." + state.SourceName(fixed, ""); isTemplate {
		k.unlistedPatterns[id+"*"] = true
	} else {
		k.parts[id], k.unlistedPatterns[id+"@*"] = true, true
	}
}

// ObjectParts returns the part names that select a swarm object: its own name, and the names of its stack and its
// application.
func ObjectParts(s state.Spec) []string {
	parts := []string{s.Part()}
	if s.Stack() != "" {
		parts = append(parts, "stack."+s.Stack())
	}
	if ApplicationNameOf(s) != "" {
		parts = append(parts, ApplicationPrefix+ApplicationNameOf(s))
	}
	return parts
}

// AttachmentParts returns the part names that select the attachment of a service or container to a network.
func AttachmentParts(a state.Attachment) []string {
	return []string{a.Part(), ApplicationPrefix + a.Application, "stack." + a.Application, "network." + a.Network}
}

// ApplicableExcludes returns the values of -exclude to use in a suggested command that restores the given objects. It
// omits the object patterns that match none of those objects, because that command would reject them.
func ApplicableExcludes(exclude []string, objects []state.Spec, attachments []state.Attachment) []string {
	k := Known{parts: map[string]bool{}, unlistedPatterns: map[string]bool{}}
	k.addObjects(state.Parts{Held: objects, HeldAttachments: attachments})
	return slices.DeleteFunc(slices.Clone(exclude), func(pattern string) bool {
		return SelectsSwarmObjects(pattern) && !IsApplication(pattern) && !k.Has(pattern)
	})
}
