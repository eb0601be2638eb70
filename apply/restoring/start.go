package restoring

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Standing is how far a restore has come.
type Standing struct {
	Services []state.Application // all of the swarm
	Waiting  []string            // the names of those that wait for the restore
	// Back and Pending are the restore's sources that are in their places, and the others.
	Back, Pending []*plan.DataRestore
	// Aliases are the other names of directories that services mount.
	Aliases map[string][]string
}

// Startable returns the waiting services whose application needs nothing that is pending, and the sources that they
// use. An application is a stack, or a service on its own.
func (s Standing) Startable() (services, sources []string) {
	isBlocked := map[string]bool{}
	for i := range s.Services {
		a := &s.Services[i]
		if slices.ContainsFunc(s.Pending, func(source *plan.DataRestore) bool { return s.Needs(a, source) }) {
			isBlocked[applicationOf(a)] = true
		}
	}
	for i := range s.Services {
		a := &s.Services[i]
		if isBlocked[applicationOf(a)] || !slices.Contains(s.Waiting, a.Name) {
			continue
		}
		services = append(services, a.Name)
		for _, source := range s.Back {
			if id := source.Kind + "." + source.Name; s.Needs(a, source) && !slices.Contains(sources, id) {
				sources = append(sources, id)
			}
		}
	}
	return services, sources
}

// Directories returns the paths of hosts that services mount, sorted.
func (s Standing) Directories() (dirs []string) {
	for _, a := range s.Services {
		for _, m := range a.Mounts {
			if path.IsAbs(m.Directory()) {
				dirs = append(dirs, m.Directory())
			}
		}
	}
	return lists.Set(dirs)
}

func applicationOf(a *state.Application) string { return cmp.Or(a.Stack, "service "+a.Name) }

// Needs reports whether a service uses a source on any node, or is declared to wait for it.
func (s Standing) Needs(a *state.Application, source *plan.DataRestore) bool {
	switch {
	case slices.Contains(source.Services, a.Name):
		return true
	case source.Dump != nil:
		return source.Dump.Service == a.Name
	case source.Volume != "":
		return a.MountsVolume(source.Volume) || bindsVolume(a, source.Volume)
	case source.Path != "":
		return s.withAliases(a).UsesPath(source.Path)
	}
	return false
}

// bindsVolume reports whether a service mounts a volume's files by their path below an engine's data root.
func bindsVolume(a *state.Application, volume string) bool {
	return slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool { return strings.Contains(m.Directory()+"/", "/volumes/"+volume+"/") })
}

// withAliases returns a service that also mounts its directories by their other names.
func (s Standing) withAliases(a *state.Application) *state.Application {
	mounts := slices.Clone(a.Mounts)
	for _, m := range a.Mounts {
		for _, alias := range s.Aliases[m.Directory()] {
			mounts = append(mounts, state.DataMount{Type: state.MountBind, Source: alias, ReadOnly: m.ReadOnly})
		}
	}
	return &state.Application{Mounts: mounts}
}
