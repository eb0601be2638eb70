// Package selection reads and writes the names by which -only and -exclude select the parts of a backup.
package selection

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/panels"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// PathsInside returns the paths below a directory of a node that parts name.
func PathsInside(parts []string, dir, node string) (paths []string) {
	for _, part := range parts {
		name, isPath := strings.CutPrefix(part, state.DataDirectory+".")
		_, on, _ := strings.Cut(name, "@")
		if name = state.SourceSubject(name); isPath && dir != "" && cmp.Or(on, node) == node && strings.HasPrefix(name, dir+"/") {
			paths = append(paths, name)
		}
	}
	return paths
}

// MostParts is how many parts of a backup a message lists.
const MostParts = 20

// PartsOf are the parts of a backup, as -only names them.
func PartsOf(b *state.Backup) []string {
	parts := []string{PartSwarm}
	for _, d := range b.Data {
		parts = append(parts, d.ID())
		for _, db := range d.Databases {
			parts = lists.AppendNew(parts, state.DatabasePart+"."+db.Name)
		}
	}
	for _, c := range b.Containers {
		parts = append(parts, c.ID())
	}
	return parts
}

// Holds reports whether a backup lists a wanted source or container.
func Holds(b *state.Backup, wanted func(id string) bool) bool {
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return wanted(d.ID()) }) ||
		slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool { return wanted(c.ID()) })
}

// PartSwarm names the swarm itself among the parts of a backup.
const PartSwarm = "swarm"

// Flags repeats a flag for each of its values.
func Flags(name string, values []string) string {
	return " -" + name + "=" + strings.Join(values, ",")
}

func IsStack(part string) bool { return strings.HasPrefix(part, "stack.") }

// HasPanelPath reports whether a part is a panel's folder or route file for one of a backup's services. No manifest lists those.
func HasPanelPath(b *state.Backup, part string) bool {
	return slices.ContainsFunc(b.TaskImages, func(i state.TaskImage) bool {
		stack, _, _ := strings.Cut(i.Service, "_")
		return slices.Contains(slices.Concat(panels.PathsOf(i.Service), panels.PathsOf(stack)), strings.TrimPrefix(part, state.DataDirectory+"."))
	})
}

// MostNamed is how many applications or sources of a newer backup a plan names.
const MostNamed = 8

// PartMissing names, among the parts of a backup, every object, volume, directory and image that the living
// swarm lacks.
const PartMissing = "missing"

// ObjectKinds are the kinds of objects that come back by themselves, in the order of their
// needs.
var ObjectKinds = []string{"network", "config", "secret", "service"}

// IsObject tells whether a part is about single objects of the swarm: secret.NAME, stack.NAME,
// application.NAME or missing.
func IsObject(part string) bool {
	kind, _, named := strings.Cut(part, ".")
	return part == PartMissing || named && (kind == "stack" || IsApplication(part) || slices.Contains(ObjectKinds, kind))
}

// Renamed takes a part apart that gives an object another name: secret.old=new.
func Renamed(part string) (pattern, as string) {
	pattern, as, _ = strings.Cut(part, "=")
	return pattern, as
}

// Names tells whether a pattern names an object, by itself, its stack or its application.
func Names(pattern string, s state.Spec) bool {
	return slices.ContainsFunc(ObjectParts(s), func(part string) bool { return state.NamedBy([]string{pattern}, part) })
}

// Excluded tells whether somebody wants an object to stay away.
func Excluded(exclude []string, s state.Spec) bool {
	return slices.ContainsFunc(exclude, func(pattern string) bool { return Names(pattern, s) })
}

// SecretsToCompare are the secrets of a backup that are asked for, or that a service refers to which
// is, each with the name of the living one whose value decides what becomes of it.
func SecretsToCompare(only, exclude []string, parts *state.Parts) map[string]string {
	names := map[string]string{}
	asked, _ := AskedObjects(only, exclude, parts)
	for _, s := range asked {
		if s.Kind == "secret" {
			names[s.Name] = s.Name
			if as := NewName(only, s); Find(parts.Live, "secret."+as) != nil {
				names[s.Name] = as
			}
		}
		for _, need := range s.Needs {
			if name, secret := strings.CutPrefix(need, "secret."); secret && names[name] == "" {
				names[name] = name
			}
		}
	}
	return names
}

// NewName is the name that an object is to get, "" for its own.
func NewName(only []string, s state.Spec) string {
	for _, part := range only {
		if pattern, as := Renamed(part); as != "" && Names(pattern, s) {
			return as
		}
	}
	return ""
}

// AskedObjects are the objects that are asked for by name, and the patterns that name none.
func AskedObjects(only, exclude []string, parts *state.Parts) (list []state.Spec, nothing []string) {
	for _, part := range only {
		pattern, _ := Renamed(part)
		found := !IsObject(part) || pattern == PartMissing || IsApplication(part) // which may have only containers
		for _, s := range parts.Held {
			if !slices.Contains(ObjectKinds, s.Kind) || (!Names(pattern, s) && (pattern != PartMissing || Counterpart(parts.Live, s, s.Name) != nil)) {
				continue
			}
			found = true
			if !Excluded(exclude, s) && Find(list, s.Part()) == nil {
				list = append(list, s)
			}
		}
		if !found {
			nothing = append(nothing, part)
		}
	}
	return list, nothing
}

func Find(list []state.Spec, part string) *state.Spec {
	for i := range list {
		if list[i].Part() == part {
			return &list[i]
		}
	}
	return nil
}

// Counterpart is what a living swarm has in the place of an object that is to have a name. It has one ingress network,
// whatever that is called.
func Counterpart(live []state.Spec, s state.Spec, name string) *state.Spec {
	at := slices.IndexFunc(live, func(o state.Spec) bool { return o.Kind == s.Kind && o.Fields["ingress"].Value != "" })
	if s.Fields["ingress"].Value != "" && at >= 0 {
		return &live[at]
	}
	return Find(live, s.Kind+"."+name)
}

func StoredName(part string) string {
	old, _ := Renamed(part)
	return old
}

// PartFlags returns the flags that name parts of a backup.
func PartFlags(only, exclude []string) []string {
	return slices.Concat(lists.Map(only, func(part string) string { return "-only=" + part }), lists.Map(exclude, func(part string) string { return "-exclude=" + part }))
}

// ApplicationPrefix begins the name of a stack, a Compose project, or a service or container on its own.
const ApplicationPrefix = "application."

func IsApplication(part string) bool { return strings.HasPrefix(part, ApplicationPrefix) }

// OwnerOf returns the application of an object, "" for none.
func OwnerOf(s state.Spec) string {
	if s.Kind == "service" {
		return cmp.Or(s.Stack(), s.Name)
	}
	return s.Stack()
}

func IsService(s state.Spec) bool { return s.Kind == "service" }

// MostApplications is how many names of applications a message lists.
const MostApplications = 50

// LiveContainer is a container outside the swarm with its node.
type LiveContainer struct {
	*state.LocalContainer
	Node *cluster.Node
}

func (c LiveContainer) Id() string { return state.ContainerID(c.Name, c.Node.Declared.Name) }

// LiveContainers returns the containers outside the swarm, of the nodes that were observed.
func LiveContainers(membership *cluster.Membership) (list []LiveContainer) {
	for _, n := range membership.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		for i := range n.Host.Storage.Containers {
			if c := &n.Host.Storage.Containers[i]; c.IsStandalone() {
				list = append(list, LiveContainer{c, n})
			}
		}
	}
	return list
}
