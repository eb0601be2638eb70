package specdiff

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
)

// DifferingFieldPaths returns the sorted paths of the fields in which two specs differ.
func DifferingFieldPaths(a, b state.Spec) (paths []string) {
	for _, f := range fields(a.Fields, b.Fields) {
		paths = append(paths, f.Path)
	}
	return paths
}

// fieldsChangedByRestore lists the spec fields that a restore may change on purpose. The restore checks images and
// tasks separately, when it waits for the services.
var fieldsChangedByRestore = []string{"image", "constraints", "replicas", "force-update"}

// DifferencesAfterRestore returns the paths of the fields in which the spec of a restored service or container differs
// from the backed-up spec. Changes that a restore makes on purpose are ignored.
func DifferencesAfterRestore(backedUp, live state.Spec) []string {
	hasNamedVolumes := differsOnlyByNamedVolumes(backedUp, live)
	paths := slices.DeleteFunc(DifferingFieldPaths(backedUp, live), func(path string) bool {
		_, isHeld := backedUp.Fields[path]
		isFromImage := backedUp.Kind == state.ContainerIDPrefix && !isHeld // a substitute for a lost image has its own defaults
		isAdapted := slices.Contains(fieldsChangedByRestore, path) || strings.HasPrefix(path, "labels.io.requeen.")
		isNamedVolume := hasNamedVolumes && strings.HasPrefix(path, "mounts")
		return isFromImage || isAdapted || isNamedVolume
	})
	return append(paths, live.DanglingSince(backedUp)...)
}

// differsOnlyByNamedVolumes reports whether a service's mounts differ from the backup, and the only difference is that
// named volumes replace anonymous ones.
func differsOnlyByNamedVolumes(backedUp, live state.Spec) bool {
	was, is := mountsByTarget(backedUp), mountsByTarget(live)
	for target, mount := range is {
		named := state.ServiceVolume{Service: live.Name, Target: target}.Named()
		if mount != was[target] && !strings.HasPrefix(mount, "volume "+named+" ") {
			return false
		}
		delete(was, target)
	}
	return len(was) == 0 && backedUp.Fields["mounts"].Value != live.Fields["mounts"].Value
}

func mountsByTarget(s state.Spec) map[string]string {
	mounts := map[string]string{}
	for mount := range strings.SplitSeq(s.Fields["mounts"].Value, ", ") {
		if _, target, found := strings.Cut(strings.TrimSuffix(mount, " read-only"), " -> "); found {
			mounts[strings.TrimSuffix(target, "/")] = mount
		}
	}
	return mounts
}
