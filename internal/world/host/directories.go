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

// ContainerPath is a path of the host, without links, that a running container mounts.
type ContainerPath struct{ Container, Path string }

// DirectoryReport is what a host says of directories.
type DirectoryReport struct {
	// Identities has no entry for a path that the host has not answered for.
	Identities map[string]state.DirectoryIdentity
	// MountedLate are the mounts whose containers lack the file system that the host has at the path now.
	MountedLate []ContainerPath
	// HasMounts reports that all mount tables have arrived. Otherwise MountedLate is empty.
	HasMounts bool
}

// Directories identifies directories on the host's own disks, and checks which file systems containers have.
func (h *Host) Directories(ctx context.Context, paths []string, mounts []ContainerPath) DirectoryReport {
	command := ssh.Command{Script: scripts.Directories, Stdin: pathLines(paths), Root: true}
	for _, m := range mounts {
		command.Args = append(command.Args, m.Container)
	}
	return parseDirectories(h.linesUntil(ctx, command), mounts)
}

func parseDirectories(lines []string, mounts []ContainerPath) DirectoryReport {
	report := DirectoryReport{Identities: map[string]state.DirectoryIdentity{}}
	tables := map[string][]mountEntry{}
	for _, line := range lines {
		owner, rest, _ := strings.Cut(line, " ")
		if line == "complete" {
			report.HasMounts = true
		} else if owner != "directory" {
			tables[owner] = append(tables[owner], parseMount(rest))
		} else if fields := strings.SplitN(rest, " ", 3); len(fields) == 3 {
			report.Identities[fields[2]] = state.DirectoryIdentity{Inode: fields[0], BornAt: birthTime(fields[1])}
		}
	}
	for _, m := range mounts {
		if report.HasMounts && lacksFileSystem(tables[m.Container], mountOf(m.Path, tables["host"])) {
			report.MountedLate = append(report.MountedLate, m)
		}
	}
	return report
}

// birthTime parses stat's %.9W. It returns the zero time if the file system or stat knows none.
func birthTime(text string) time.Time {
	whole, fraction, _ := strings.Cut(text, ".")
	seconds, err := strconv.ParseInt(whole, 10, 64)
	if err != nil || seconds <= 0 {
		return time.Time{}
	}
	nanoseconds, _ := strconv.ParseInt(fraction, 10, 64) // not every stat prints them
	return time.Unix(seconds, nanoseconds).UTC()
}

// lacksFileSystem reports whether a container's mount table shows that it does not have a file system of the host.
func lacksFileSystem(table []mountEntry, wanted mountEntry) bool {
	// The table of a sandboxed runtime, such as a virtual machine, says nothing about the container's mounts.
	isOfContainer := slices.ContainsFunc(table, func(m mountEntry) bool { return m.point == "/etc/hostname" })
	isWanted := func(m mountEntry) bool {
		isMountedAgain := slices.Contains(networkSystems, m.kind) && m.kind == wanted.kind && m.source == wanted.source
		return m.device == wanted.device || isMountedAgain
	}
	return isOfContainer && wanted.point != "" && !slices.ContainsFunc(table, isWanted)
}

// ListedFile is a regular file below a directory.
type ListedFile struct {
	Path     string // relative to the directory
	Size     int64
	Modified time.Time
}

// mostListedFiles bounds the memory of one listing.
const mostListedFiles = 50_000

// ListFiles lists the regular files below a directory, as far as the host gets within the limit.
func (h *Host) ListFiles(ctx context.Context, dir string, limit time.Duration) (files []ListedFile, isComplete bool) {
	args := []string{strconv.FormatFloat(limit.Seconds(), 'f', 3, 64), strconv.Itoa(mostListedFiles), dir}
	out, _ := h.Output(ctx, ssh.Command{Script: scripts.ListFiles, Args: args, Root: true}) // it is incomplete then
	records := strings.Split(out, "\x00")
	for _, record := range records[:len(records)-1] {
		isComplete = record == "complete"
		fields := strings.SplitN(record, " ", 3)
		if size, err := strconv.ParseInt(fields[0], 10, 64); err == nil && len(fields) == 3 {
			files = append(files, ListedFile{Path: fields[2], Size: size, Modified: unixTime(fields[1])})
		}
	}
	return files, isComplete
}
