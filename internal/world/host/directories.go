package host

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// ContainerMountSource pairs a running container's ID with a host path that it mounts. The path has its symbolic links
// resolved.
type ContainerMountSource struct{ ContainerID, HostPath string }

// DirectoryIdentityReport holds the identities of directories on a host, and the container mounts that are out of date.
type DirectoryIdentityReport struct {
	// IdentityByPath holds the inode and birth time of each directory, by path. It has no entry for a path that the host
	// has not reported.
	IdentityByPath map[string]state.DirectoryIdentity
	// StaleMounts lists the mounts whose container does not have the file system that the host now has at that path, as
	// when the host mounted a disk after the container had started.
	StaleMounts []ContainerMountSource
	// HasAllMountTables reports whether all mount tables have arrived. If not, no mount was checked, and none is listed.
	HasAllMountTables bool
}

// IdentifyDirectories returns the inode and birth time of the directories at paths, which are on the host's local disks. It
// also checks whether the container of each mount has the file system that the host has at that path now.
func (h *Host) IdentifyDirectories(ctx context.Context, paths []string, mounts []ContainerMountSource) DirectoryIdentityReport {
	command := ssh.Command{Script: scripts.IdentifyDirectories, Stdin: pathsAsInputLines(paths), Root: true}
	for _, m := range mounts {
		command.Args = append(command.Args, m.ContainerID)
	}
	return parseDirectories(h.outputLinesIgnoringErrors(ctx, command), mounts)
}

// overlayFileSystem is the type number of overlayfs, which may give a directory another inode number at each mount.
const overlayFileSystem = "794c7630"

func parseDirectories(lines []string, mounts []ContainerMountSource) DirectoryIdentityReport {
	report := DirectoryIdentityReport{IdentityByPath: map[string]state.DirectoryIdentity{}}
	tables := map[string][]mountEntry{}
	for _, line := range lines {
		owner, rest, _ := strings.Cut(line, " ")
		switch owner {
		case "complete":
			report.HasAllMountTables = true
		case "directory":
			if fields := strings.SplitN(rest, " ", 3); len(fields) == 3 {
				report.IdentityByPath[fields[2]] = state.DirectoryIdentity{Inode: fields[0], BornAt: parseBirthTime(fields[1])}
			}
		case "filesystem":
			kind, path, _ := strings.Cut(rest, " ")
			if bornAt := report.IdentityByPath[path].BornAt; kind == overlayFileSystem && !bornAt.IsZero() {
				report.IdentityByPath[path] = state.DirectoryIdentity{BornAt: bornAt}
			}
		default:
			tables[owner] = append(tables[owner], parseMount(rest))
		}
	}
	for _, m := range mounts {
		if report.HasAllMountTables &&
			containerLacksFileSystem(tables[m.ContainerID], mountContaining(m.HostPath, tables["host"])) {
			report.StaleMounts = append(report.StaleMounts, m)
		}
	}
	return report
}

// parseBirthTime parses the output of stat's format %.9W. It returns the zero time if the file system or stat has no
// birth time.
func parseBirthTime(text string) time.Time {
	whole, fraction, _ := strings.Cut(text, ".")
	seconds, err := strconv.ParseInt(whole, 10, 64)
	if err != nil || seconds <= 0 {
		return time.Time{}
	}
	nanoseconds, _ := strconv.ParseInt(fraction, 10, 64) // Not every stat prints a fraction.
	return time.Unix(seconds, nanoseconds).UTC()
}

// containerLacksFileSystem reports whether a container's mount table proves that the container does not have the file
// system of the host's mount wanted.
func containerLacksFileSystem(table []mountEntry, wanted mountEntry) bool {
	// The table of a sandboxed runtime, such as a virtual machine, does not show the container's mounts.
	isOfContainer := slices.ContainsFunc(table, func(m mountEntry) bool { return m.mountPoint == "/etc/hostname" })
	isWanted := func(m mountEntry) bool {
		hasSameSource := m.fsType == wanted.fsType && m.source == wanted.source
		isMountedAgain := slices.Contains(networkFileSystems, m.fsType) && hasSameSource
		return m.device == wanted.device || isMountedAgain
	}
	if !isOfContainer || wanted.mountPoint == "" {
		return false
	}
	return !slices.ContainsFunc(table, isWanted)
}

// ListedFile describes a regular file that ListFiles has found below a directory.
type ListedFile struct {
	// RelativePath is relative to the listed directory.
	RelativePath string
	Size         int64
	Modified     time.Time
}

// maxListedFiles is the largest number of files in one listing. It limits the memory that a listing takes.
const maxListedFiles = 50_000

// FileListing holds the regular files below a directory.
type FileListing struct {
	Files []ListedFile
	// IsComplete is false if the listing has failed, run out of time or reached the maximum number of files.
	IsComplete bool
}

// ListFiles returns a listing for each of some absolute paths. They share the time limit and the maximum number of files.
func (h *Host) ListFiles(ctx context.Context, dirs []string, limit time.Duration) []FileListing {
	args := append([]string{strconv.FormatFloat(limit.Seconds(), 'f', 3, 64), strconv.Itoa(maxListedFiles)}, dirs...)
	// After an error, the output lacks the record "complete".
	out, _ := h.Output(ctx, ssh.Command{Script: scripts.ListFiles, Args: args, Root: true})
	listings, at := make([]FileListing, len(dirs)), 0
	records := strings.Split(out, "\x00")
	for _, record := range records[:len(records)-1] {
		if record == "next" {
			at++
		}
		if record == "next" || at >= len(dirs) {
			continue
		}
		listing := &listings[at]
		listing.IsComplete = record == "complete"
		fields := strings.SplitN(record, " ", 3)
		if size, err := strconv.ParseInt(fields[0], 10, 64); err == nil && len(fields) == 3 {
			listing.Files = append(listing.Files, ListedFile{RelativePath: fields[2], Size: size, Modified: unixTime(fields[1])})
		}
	}
	return listings
}
