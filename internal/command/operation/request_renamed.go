package operation

import (
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

var volumeName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{1,254}$`)

func isVolumeOrDirectory(part string) bool {
	return strings.HasPrefix(part, state.DataVolume+".") || strings.HasPrefix(part, state.DataDirectory+".")
}

// checkRenamed refuses a volume.OLD=NEW or a directory.OLD=NEW that is malformed, or does not go with the other flags.
func (w Request) checkRenamed() error {
	for _, part := range lists.Filter(w.Only, isVolumeOrDirectory) {
		old, into, isRenamed := strings.Cut(part, "=")
		subject, node, hasNode := strings.Cut(into, "@")
		place, isVolume := state.SourceSubject(into), strings.HasPrefix(old, state.DataVolume+".")
		why, remedy := "", "use -only=volume.OLD=NEW or -only=directory./OLD=/NEW. NEW@NODE chooses the node"
		switch {
		case !isRenamed:
			continue
		case place == "" || hasNode && node == "" || strings.ContainsAny(old+into, "=*?["):
			why = "It needs one name on each side of the equals sign, without wildcards."
		case isVolume && strings.HasPrefix(place, state.DataVolume+"."):
			why, remedy = "The kind stands only before the first name.", "use -only="+old+"="+strings.TrimPrefix(into, state.DataVolume+".")
		case isVolume && !volumeName.MatchString(place):
			why = fmt.Sprintf("%q is not the name of a volume.", place)
		case !isVolume && !path.IsAbs(place):
			why = fmt.Sprintf("%q is not an absolute path.", place)
		case subject != state.SourceName(path.Clean(place), ""):
			why, remedy = "The new path is not written as backups write paths.", "use -only="+old+"="+state.SourceName(path.Clean(place), node)
		case len(w.Files) > 0 || lists.Count(w.Only, isVolumeOrDirectory) < len(w.Only):
			why, remedy = "It goes only with other volumes and directories, and not with -files.", "restore the rest by a command of its own"
		default:
			continue
		}
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q can't be restored", part), Detail: why + " requeen contacted nothing.", Remedy: remedy}
	}
	return nil
}

// newPaths returns the paths into which other directories are restored.
func (w Request) newPaths() (paths []string) {
	for _, part := range w.Only {
		if _, into := state.SplitRenamed(part); path.IsAbs(into) {
			paths = append(paths, state.SourceSubject(into))
		}
	}
	return paths
}
