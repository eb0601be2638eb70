package planning

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// DataKinds are the kinds of a backup's parts other than the swarm and its objects.
var DataKinds = []string{state.DataVolume, state.DataDirectory, state.DataImage, state.DatabaseIDPrefix, state.ContainerIDPrefix}

func isVolumeOrDirectory(part string) bool {
	return strings.HasPrefix(part, state.DataVolume+".") || strings.HasPrefix(part, state.DataDirectory+".")
}

// checkPartNames returns an error for a value of -only or -exclude that can't name a part of a backup.
func (r Request) checkPartNames() error {
	for i, part := range slices.Concat(r.Only, r.Exclude) {
		if isInOnly := i < len(r.Only); isValidPart(part, isInOnly) {
			continue
		}
		return flagError(fmt.Sprintf("%q is not a part of a backup", part),
			"You can use the swarm, a volume, directory, image or container of the backup, "+
				"or a single object of the swarm. requeen contacted nothing.",
			"use application.NAME, swarm, volume.NAME, directory.NAME, directory./PATH, image.NAME, database.NAME, "+
				"container.NAME, secret.NAME, config.NAME, network.NAME, service.NAME, stack.NAME or missing (-only). "+
				"* is a wildcard; NAME@NODE picks the copy of one node; "+
				"secret.OLD=NEW renames a secret, config, volume or directory. "+
				"To see what a backup contains: requeen backup show")
	}
	return nil
}

func isValidPart(part string, isInOnly bool) bool {
	pattern, newName := plan.Renamed(part)
	if _, err := path.Match(pattern, ""); err != nil {
		return false
	}
	kind, name, _ := strings.Cut(pattern, ".")
	isKeyword := pattern == plan.PartSwarm || pattern == plan.PartMissing && isInOnly
	isNamed := name != "" && (slices.Contains(DataKinds, kind) || plan.IsObject(pattern))
	switch {
	case !isKeyword && !isNamed:
		return false
	case !strings.Contains(part, "="), isVolumeOrDirectory(part): // checkRenames judges the latter
		return true
	case kind != "secret" && kind != "config":
		return false
	}
	return isInOnly && newName != "" && !strings.ContainsAny(pattern, "*?[")
}

// checkPartCombination returns an error for values of -only and -exclude that can't be used together, or with other flags.
func (r Request) checkPartCombination() error {
	namesSwarm := slices.Contains(r.Only, plan.PartSwarm)
	restoresSwarm := (len(r.Only) == 0 || namesSwarm) && !slices.Contains(r.Exclude, plan.PartSwarm)
	namesObjects := slices.ContainsFunc(r.Only, plan.IsObject)
	switch {
	case r.Restore == "" && (len(r.Only) > 0 || !restoresSwarm):
		return flagError("-only and -exclude=swarm need -restore",
			"These flags choose parts for a restore, but there is no -restore.",
			"add "+cmdline.Flag("restore", cmdline.Latest)+", or the ID of a backup")
	case r.SkipBackupBeforeRestore && r.Restore == "":
		return flagError("-skip-backup needs -restore", "Only a restore makes a backup of what it replaces.", "remove -skip-backup")
	case namesObjects && namesSwarm:
		return flagError("-only can't contain both swarm and single objects",
			"Restoring the swarm restores all objects, and removes newer ones.",
			"to restore only the objects into the running swarm, remove swarm")
	case !namesObjects && slices.ContainsFunc(r.Exclude, plan.IsObject):
		return flagError("-exclude with single objects needs -only", "Without -only, the swarm is restored as a whole.",
			"add -only=missing, or -only with what you want to restore")
	case r.Onto != "" && !restoresSwarm:
		return flagError("-onto only works when the swarm is restored", "Data is restored on the node in the configuration.",
			"remove -onto. To restore data on another node, set that node in the volume or directory block, "+
				"or name the old node in replaces of the new one")
	}
	return nil
}

var volumeNamePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{1,254}$`)

// checkRenames returns an error for a volume.OLD=NEW or a directory.OLD=NEW that is malformed, or can't be used with the
// other flags.
func (r Request) checkRenames() error {
	for _, part := range lists.Filter(r.Only, isVolumeOrDirectory) {
		old, into, isRenamed := strings.Cut(part, "=")
		if !isRenamed {
			continue
		}
		subject, node, hasNode := strings.Cut(into, "@")
		place := state.UnescapeSourceNameWithoutNode(into)
		isVolume := strings.HasPrefix(old, state.DataVolume+".")
		why, remedy := "", "use -only=volume.OLD=NEW or -only=directory./OLD=/NEW. NEW@NODE chooses the node"
		switch {
		case place == "", hasNode && node == "", strings.ContainsAny(old+into, "=*?["):
			why = "It needs one name on each side of the equals sign, without wildcards."
		case isVolume && strings.HasPrefix(place, state.DataVolume+"."):
			why = "Only the old name takes the prefix \"volume.\"."
			remedy = "use " + cmdline.Only(old+"="+strings.TrimPrefix(into, state.DataVolume+"."))
		case isVolume && !volumeNamePattern.MatchString(place):
			why = fmt.Sprintf("%q is not the name of a volume.", place)
		case !isVolume && !path.IsAbs(place):
			why = fmt.Sprintf("%q is not an absolute path.", place)
		case subject != state.DiscoveredSourceName(path.Clean(place), ""):
			why = "The new path is not in the normalized form that backups use."
			remedy = "use " + cmdline.Only(old+"="+state.DiscoveredSourceName(path.Clean(place), node))
		case len(r.Files) > 0 || lists.Count(r.Only, isVolumeOrDirectory) < len(r.Only):
			why = "OLD=NEW can be combined only with other volumes and directories, and not with -files."
			remedy = "restore the rest with a separate command"
		default:
			continue
		}
		return flagError(fmt.Sprintf("%q can't be restored", part), why+" requeen contacted nothing.", remedy)
	}
	return nil
}

// newPathsOfRenamedDirectories returns the new path of each directory.OLD=NEW.
func (r Request) newPathsOfRenamedDirectories() (paths []string) {
	for _, part := range r.Only {
		if _, into := state.SplitSourceAndRestoreTarget(part); path.IsAbs(into) {
			paths = append(paths, state.UnescapeSourceNameWithoutNode(into))
		}
	}
	return paths
}

// filePaths returns the values of -files as clean, relative and sorted paths.
func (r Request) filePaths() (paths []string) {
	for _, typed := range r.Files {
		paths = append(paths, path.Clean(strings.TrimLeft(typed, "/")))
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// validateFilesFlag returns an error unless each value of -files is a path within the one volume or directory of -only.
func (r Request) validateFilesFlag() error {
	if len(r.Files) == 0 {
		return nil
	}
	refuse := func(summary, remedy string) error { return flagError(summary, "requeen contacted nothing.", remedy) }
	const find = "to get the complete command, search for the file: requeen backup find NAME"
	hasOneSource := len(r.Only) == 1 && isVolumeOrDirectory(r.Only[0])
	if r.Restore == "" || !hasOneSource || len(r.Exclude) > 0 {
		return refuse("-files needs -restore, one volume or directory in -only, and no -exclude", find)
	}
	for _, p := range r.filePaths() {
		switch {
		case p == ".":
			return refuse("-files needs the path of a file or a folder", "to restore all of "+r.Only[0]+", leave out -files")
		case p == ".." || strings.HasPrefix(p, "../"):
			return refuse(fmt.Sprintf("%q is outside %s", p, r.Only[0]), find)
		case !utf8.ValidString(p):
			return refuse(fmt.Sprintf("%q is not valid UTF-8, so a plan can't store it", p),
				"name the folder that holds it")
		}
	}
	return nil
}
