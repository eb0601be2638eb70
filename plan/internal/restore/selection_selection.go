package restore

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/panels"
	"github.com/requeen/requeen/internal/state"
)

func isStack(part string) bool { return strings.HasPrefix(part, "stack.") }

// hasPanelPath reports whether a part is a panel's folder or route file for one of a backup's services. No manifest lists those.
func hasPanelPath(b *state.Backup, part string) bool {
	return slices.ContainsFunc(b.TaskImages, func(i state.TaskImage) bool {
		stack, _, _ := strings.Cut(i.Service, "_")
		return slices.Contains(slices.Concat(panels.PathsOf(i.Service), panels.PathsOf(stack)), strings.TrimPrefix(part, state.DataDirectory+"."))
	})
}

// mostNamed is how many applications or sources of a newer backup a plan names.
const mostNamed = 8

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
	return part == PartMissing || named && (kind == "stack" || isApplication(part) || slices.Contains(ObjectKinds, kind))
}

// Renamed takes a part apart that gives an object another name: secret.old=new.
func Renamed(part string) (pattern, as string) {
	pattern, as, _ = strings.Cut(part, "=")
	return pattern, as
}

// names tells whether a pattern names an object, by itself, its stack or its application.
func names(pattern string, s state.Spec) bool {
	if isApplication(pattern) {
		return ownerOf(s) != "" && state.NamedBy([]string{pattern}, ApplicationPrefix+ownerOf(s))
	}
	return state.NamedBy([]string{pattern}, s.Part()) || s.Stack() != "" && state.NamedBy([]string{pattern}, "stack."+s.Stack())
}

// excluded tells whether somebody wants an object to stay away.
func excluded(exclude []string, s state.Spec) bool {
	return slices.ContainsFunc(exclude, func(pattern string) bool { return names(pattern, s) })
}

// SecretsToCompare are the secrets of a backup that are asked for, or that a service refers to which
// is, each with the name of the living one whose value decides what becomes of it.
func SecretsToCompare(only, exclude []string, parts *state.Parts) map[string]string {
	names := map[string]string{}
	asked, _ := askedObjects(only, exclude, parts)
	for _, s := range asked {
		if s.Kind == "secret" {
			names[s.Name] = s.Name
			if as := newName(only, s); find(parts.Live, "secret."+as) != nil {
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

// newName is the name that an object is to get, "" for its own.
func newName(only []string, s state.Spec) string {
	for _, part := range only {
		if pattern, as := Renamed(part); as != "" && names(pattern, s) {
			return as
		}
	}
	return ""
}

// askedObjects are the objects that are asked for by name, and the patterns that name none.
func askedObjects(only, exclude []string, parts *state.Parts) (list []state.Spec, nothing []string) {
	for _, part := range only {
		pattern, _ := Renamed(part)
		found := !IsObject(part) || pattern == PartMissing || isApplication(part) // which may have only containers
		for _, s := range parts.Held {
			if !slices.Contains(ObjectKinds, s.Kind) || (!names(pattern, s) && (pattern != PartMissing || counterpart(parts.Live, s, s.Name) != nil)) {
				continue
			}
			found = true
			if !excluded(exclude, s) && find(list, s.Part()) == nil {
				list = append(list, s)
			}
		}
		if !found {
			nothing = append(nothing, part)
		}
	}
	return list, nothing
}

func find(list []state.Spec, part string) *state.Spec {
	for i := range list {
		if list[i].Part() == part {
			return &list[i]
		}
	}
	return nil
}

// counterpart is what a living swarm has in the place of an object that is to have a name. It has one ingress network,
// whatever that is called.
func counterpart(live []state.Spec, s state.Spec, name string) *state.Spec {
	at := slices.IndexFunc(live, func(o state.Spec) bool { return o.Kind == s.Kind && o.Fields["ingress"].Value != "" })
	if s.Fields["ingress"].Value != "" && at >= 0 {
		return &live[at]
	}
	return find(live, s.Kind+"."+name)
}

func storedName(part string) string {
	old, _ := Renamed(part)
	return old
}

// partFlags returns the flags that name parts of a backup.
func partFlags(only, exclude []string) []string {
	return slices.Concat(lists.Map(only, func(part string) string { return "-only=" + part }), lists.Map(exclude, func(part string) string { return "-exclude=" + part }))
}

// This file finds the parts of a backup that application.NAME stands for.

// ApplicationPrefix begins the name of a stack, a Compose project, or a service or container on its own.
const ApplicationPrefix = "application."

func isApplication(part string) bool { return strings.HasPrefix(part, ApplicationPrefix) }

// ownerOf returns the application of an object, "" for none.
func ownerOf(s state.Spec) string {
	if s.Kind == "service" {
		return cmp.Or(s.Stack(), s.Name)
	}
	return s.Stack()
}

func isService(s state.Spec) bool { return s.Kind == "service" }

// MostApplications is how many names of applications a message lists.
const MostApplications = 50

// liveContainer is a container outside the swarm with its node.
type liveContainer struct {
	*state.LocalContainer
	node *cluster.Node
}

func (c liveContainer) id() string { return state.ContainerID(c.Name, c.node.Declared.Name) }

// liveContainers returns the containers outside the swarm, of the nodes that were observed.
func (p *Planner) liveContainers() (list []liveContainer) {
	for _, n := range p.cluster.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		for i := range n.Host.Storage.Containers {
			if c := &n.Host.Storage.Containers[i]; c.IsStandalone() {
				list = append(list, liveContainer{c, n})
			}
		}
	}
	return list
}
