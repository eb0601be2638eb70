package restoring

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Standing describes the progress of a restore: which sources are in place, and which services wait for it.
type Standing struct {
	Services []state.Application // Services lists all services of the swarm.
	Waiting  []string            // Waiting names the services that are stopped for the restore.
	// Back lists the sources that are already restored, and Pending the remaining ones.
	Back, Pending []*document.DataRestore
	// Aliases maps each directory that a service mounts to its other paths, such as through symlinks.
	Aliases map[string][]string
}

// Startable returns the waiting services whose application needs no pending source, and the IDs of the restored sources
// that they use. An application is a stack, or a standalone service.
func (s Standing) Startable() (services, sources []string) {
	isBlocked := map[string]bool{}
	for i := range s.Services {
		a := &s.Services[i]
		if slices.ContainsFunc(s.Pending, func(source *document.DataRestore) bool { return s.Needs(a, source) }) {
			isBlocked[applicationKey(a)] = true
		}
	}
	for i := range s.Services {
		a := &s.Services[i]
		if isBlocked[applicationKey(a)] || !slices.Contains(s.Waiting, a.Name) {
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

// Directories returns the sorted host paths that the services mount.
func (s Standing) Directories() (dirs []string) {
	for _, a := range s.Services {
		for _, m := range a.Mounts {
			if path.IsAbs(m.Directory()) {
				dirs = append(dirs, m.Directory())
			}
		}
	}
	return lists.SortedUnique(dirs)
}

func applicationKey(a *state.Application) string { return cmp.Or(a.Stack, "service "+a.Name) }

// Needs reports whether a service uses a source on any node, or is declared to wait for it.
func (s Standing) Needs(a *state.Application, source *document.DataRestore) bool {
	switch {
	case slices.Contains(source.Services, a.Name):
		return true
	case source.Dump != nil:
		return source.Dump.Service == a.Name
	case source.Volume != "":
		return a.MountsVolume(source.Volume) || mountsVolumeByHostPath(a, source.Volume)
	case source.Path != "":
		return s.mountsWithAliasPaths(a).UsesPath(source.Path)
	}
	return false
}

// mountsVolumeByHostPath reports whether a service mounts a volume's files by their path below an engine's data root.
func mountsVolumeByHostPath(a *state.Application, volume string) bool {
	return slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool {
		return strings.Contains(m.Directory()+"/", "/volumes/"+volume+"/")
	})
}

// mountsWithAliasPaths returns an application that has only the mounts of a, plus a bind mount for each alias of their
// directories.
func (s Standing) mountsWithAliasPaths(a *state.Application) *state.Application {
	mounts := slices.Clone(a.Mounts)
	for _, m := range a.Mounts {
		for _, alias := range s.Aliases[m.Directory()] {
			mounts = append(mounts, state.DataMount{Type: state.MountBind, Source: alias, ReadOnly: m.ReadOnly})
		}
	}
	return &state.Application{Mounts: mounts}
}

const (
	// WorthUnpacking is the minimum size in bytes at which a single source is unpacked ahead of its step.
	WorthUnpacking = 32 << 20
	// unpackAloneThresholdBytes is the size in bytes from which a source is unpacked on its own, so that no small application
	// waits for it.
	unpackAloneThresholdBytes = 256 << 20
	maxBatchBytes             = 1 << 30
	// maxBatchSources is the maximum number of sources that are unpacked together. It limits the length of restic's
	// command line.
	maxBatchSources = 200
)

// Waves groups each node's restore steps into the batches that are unpacked together, and keeps their order. The result
// is empty if there is only one step, with a small source.
func Waves(steps []document.Step) map[string][][]document.Step {
	waves, bytes := map[string][][]document.Step{}, map[string]int64{}
	for _, s := range steps {
		list, size := waves[s.Node], s.DataRestore.Bytes
		if last := len(list) - 1; last >= 0 && canJoinBatch(list[last], s) && bytes[s.Node]+size <= maxBatchBytes {
			list[last] = append(list[last], s)
			bytes[s.Node] += size
		} else {
			waves[s.Node], bytes[s.Node] = append(list, []document.Step{s}), size
		}
	}
	if len(steps) == 1 && steps[0].DataRestore.Bytes < WorthUnpacking {
		clear(waves)
	}
	return waves
}

func canJoinBatch(wave []document.Step, s document.Step) bool {
	areSmall := max(wave[0].DataRestore.Bytes, s.DataRestore.Bytes) < unpackAloneThresholdBytes
	return areSmall && len(wave) < maxBatchSources && wave[0].Repository == s.Repository
}
