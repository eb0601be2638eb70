// Package selection parses and formats the names with which -only and -exclude select the parts of a backup.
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

// PathsInside returns the paths that parts name below the directory dir on a node.
func PathsInside(parts []string, dir, node string) (paths []string) {
	for _, part := range parts {
		name, isPath := strings.CutPrefix(part, state.DataDirectory+".")
		_, on, _ := strings.Cut(name, "@")
		name = state.UnescapeSourceNameWithoutNode(name)
		if !isPath || dir == "" {
			continue
		}
		if cmp.Or(on, node) == node && strings.HasPrefix(name, dir+"/") {
			paths = append(paths, name)
		}
	}
	return paths
}

// MaxPartsInMessage is the maximum number of a backup's parts that a message lists.
const MaxPartsInMessage = 20

// SelectablePartNames returns the names that -only accepts for the swarm, sources, databases and containers in a
// backup's manifest.
func SelectablePartNames(b *state.Backup) []string {
	parts := []string{PartSwarm}
	for _, d := range b.Data {
		parts = append(parts, d.ID())
		for _, db := range d.Databases {
			parts = lists.AppendIfAbsent(parts, state.DatabaseIDPrefix+"."+db.Name)
		}
	}
	for _, c := range b.Containers {
		parts = append(parts, c.ID())
	}
	return parts
}

// BackupHasMatchingPart reports whether a backup lists a source or container whose ID satisfies wanted.
func BackupHasMatchingPart(b *state.Backup, wanted func(id string) bool) bool {
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return wanted(d.ID()) }) ||
		slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool { return wanted(c.ID()) })
}

// PartSwarm names the swarm itself among the parts of a backup.
const PartSwarm = state.SwarmPart

// IsStackSelector reports whether a part has the form stack.NAME.
func IsStackSelector(part string) bool { return strings.HasPrefix(part, "stack.") }

// NamesDeploymentPanelPath reports whether a part names the folder or route file that a deployment panel, such as Dokploy, keeps
// for one of a backup's services. Manifests do not list these paths.
func NamesDeploymentPanelPath(b *state.Backup, part string) bool {
	return slices.ContainsFunc(b.TaskImages, func(i state.TaskImage) bool {
		stack, _, _ := strings.Cut(i.Service, "_")
		return slices.Contains(slices.Concat(panels.ApplicationPaths(i.Service), panels.ApplicationPaths(stack)),
			strings.TrimPrefix(part, state.DataDirectory+"."))
	})
}

// MaxNamesInWarning is the maximum number of applications or sources that a warning lists by name.
const MaxNamesInWarning = 8

// SelectAllMissingParts is the value of -only that selects every object, volume, directory and image of a backup that the running
// swarm lacks.
const SelectAllMissingParts = "missing"

// ObjectKindsInDependencyOrder lists the kinds of swarm objects that can be restored individually, in dependency order.
var ObjectKindsInDependencyOrder = []string{"network", "config", "secret", "service"}

// SelectsSwarmObjects reports whether a part selects individual objects of the swarm, as secret.NAME, stack.NAME,
// application.NAME and "missing" do.
func SelectsSwarmObjects(part string) bool {
	if part == SelectAllMissingParts {
		return true
	}
	kind, _, hasName := strings.Cut(part, ".")
	return hasName && (kind == "stack" || IsApplicationSelector(part) || slices.Contains(ObjectKindsInDependencyOrder, kind))
}

// SplitRename splits a part such as secret.old=new into the pattern and the new name. The new name is "" if the part has
// none.
func SplitRename(part string) (pattern, as string) {
	pattern, as, _ = strings.Cut(part, "=")
	return pattern, as
}

// MatchesObject reports whether a pattern matches an object by the object's own name, its stack or its application.
func MatchesObject(pattern string, s state.Spec) bool {
	return slices.ContainsFunc(SelectorsOfSwarmObject(s), func(part string) bool {
		return state.AnyPatternMatchesID([]string{pattern}, part)
	})
}

// IsObjectExcluded reports whether any pattern in exclude matches an object.
func IsObjectExcluded(exclude []string, s state.Spec) bool {
	return slices.ContainsFunc(exclude, func(pattern string) bool { return MatchesObject(pattern, s) })
}

// LiveSecretNameByRequestedSecret returns the secrets of a backup that are requested, or that a requested service
// refers to. It maps the name of each to the name of the live secret whose value it must be compared with.
func LiveSecretNameByRequestedSecret(only, exclude []string, parts *state.Parts) map[string]string {
	names := map[string]string{}
	asked, _ := RequestedObjects(only, exclude, parts)
	for _, s := range asked {
		if s.Kind == "secret" {
			names[s.Name] = s.Name
			if as := RequestedNewObjectName(only, s); FindObjectByPartName(parts.Live, "secret."+as) != nil {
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

// RequestedNewObjectName returns the name that an OLD=NEW part in only gives to an object, or "" if the object keeps its name.
func RequestedNewObjectName(only []string, s state.Spec) string {
	for _, part := range only {
		if pattern, as := SplitRename(part); as != "" && MatchesObject(pattern, s) {
			return as
		}
	}
	return ""
}

// RequestedObjects returns the objects of a backup that only selects and exclude does not, and the parts in only that
// match no object.
func RequestedObjects(only, exclude []string, parts *state.Parts) (list []state.Spec, unmatched []string) {
	for _, part := range only {
		pattern, _ := SplitRename(part)
		// An application may consist of containers only, and have no objects.
		found := !SelectsSwarmObjects(part) || pattern == SelectAllMissingParts || IsApplicationSelector(part)
		for _, s := range parts.Held {
			if !slices.Contains(ObjectKindsInDependencyOrder, s.Kind) {
				continue
			}
			isSelected := MatchesObject(pattern, s) ||
				pattern == SelectAllMissingParts && CollidingLiveObject(parts.Live, s, s.Name) == nil
			if !isSelected {
				continue
			}
			found = true
			if !IsObjectExcluded(exclude, s) && FindObjectByPartName(list, s.Part()) == nil {
				list = append(list, s)
			}
		}
		if !found {
			unmatched = append(unmatched, part)
		}
	}
	return list, unmatched
}

// FindObjectByPartName returns the object in list that has a part name such as service.web, or nil.
func FindObjectByPartName(list []state.Spec, part string) *state.Spec {
	for i := range list {
		if list[i].Part() == part {
			return &list[i]
		}
	}
	return nil
}

// CollidingLiveObject returns the live object that s would collide with if it were restored under name, or nil. A swarm has
// only one ingress network, so an ingress network matches the live one regardless of its name.
func CollidingLiveObject(live []state.Spec, s state.Spec, name string) *state.Spec {
	at := slices.IndexFunc(live, func(o state.Spec) bool { return o.Kind == s.Kind && o.Fields["ingress"].Value != "" })
	if s.Fields["ingress"].Value != "" && at >= 0 {
		return &live[at]
	}
	return FindObjectByPartName(live, s.Kind+"."+name)
}

// PartNameWithoutRename returns the name that a part has in a backup, which is the part without any =NEW suffix.
func PartNameWithoutRename(part string) string {
	old, _ := SplitRename(part)
	return old
}

// OnlyAndExcludeFlags returns one -only or -exclude argument for each value.
func OnlyAndExcludeFlags(only, exclude []string) []string {
	return slices.Concat(lists.Map(only, func(part string) string { return "-only=" + part }),
		lists.Map(exclude, func(part string) string { return "-exclude=" + part }))
}

// ApplicationPrefix starts the part name of an application: a stack, a Compose project, or a service or container that
// belongs to neither.
const ApplicationPrefix = "application."

// IsApplicationSelector reports whether a part has the form application.NAME.
func IsApplicationSelector(part string) bool { return strings.HasPrefix(part, ApplicationPrefix) }

// ApplicationNameOf returns the name of the application that an object belongs to, or "" if it belongs to none.
func ApplicationNameOf(s state.Spec) string {
	if s.Kind == "service" {
		return cmp.Or(s.Stack(), s.Name)
	}
	return s.Stack()
}

// IsService reports whether an object is a service.
func IsService(s state.Spec) bool { return s.Kind == "service" }

// MaxApplicationsInMessage is the maximum number of application names that a message lists.
const MaxApplicationsInMessage = 50

// LiveStandaloneContainer is an existing standalone container, which is not a swarm task, together with its node.
type LiveStandaloneContainer struct {
	*state.LocalContainer
	Node *cluster.Node
}

// PartName returns the container's part name, which consists of its name and its node's name. It is not Docker's
// container ID.
func (c LiveStandaloneContainer) PartName() string {
	return state.ContainerID(c.Name, c.Node.Declared.Name)
}

// LiveStandaloneContainers returns the standalone containers of all nodes whose storage was observed.
func LiveStandaloneContainers(membership *cluster.Membership) (list []LiveStandaloneContainer) {
	for _, n := range membership.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		for i := range n.Host.Storage.Containers {
			if c := &n.Host.Storage.Containers[i]; c.IsStandalone() {
				list = append(list, LiveStandaloneContainer{c, n})
			}
		}
	}
	return list
}
