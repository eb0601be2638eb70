package host

import (
	"context"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// PathReport describes what a host has at a list of paths.
type PathReport struct {
	// HasMountTable reports whether the host's mount table has arrived, which is the first part of the host's answer.
	HasMountTable bool

	// Paths has one entry for each requested path, in the order of the request.
	Paths []state.LocalPath
	// RootOwnedSymlinksByPath holds, for each path, the symbolic links that lead to it. A path has no entry if any of
	// its links belongs to a user other than root, because a restore does not follow such a link.
	RootOwnedSymlinksByPath map[string][]state.Link
	// LinkedPaths lists the paths that have an entry in Links, with the modification times of their links.
	LinkedPaths []state.LinkedPath
	// ParentsNotOwnedByRoot lists the parent directories of the paths that are not owned by root:root.
	ParentsNotOwnedByRoot []state.Parent
	// NestedDataMountPoints lists the mount points below the paths whose file systems can hold data. Each begins with
	// the path as it was requested, without resolving symbolic links.
	NestedDataMountPoints []string
}

// InspectPaths returns the kind, owner, symbolic links and file system of each path. If the host does not answer for a path
// before ctx ends, that path's Kind is empty.
func (h *Host) InspectPaths(ctx context.Context, paths []string) PathReport {
	lines := h.outputLinesIgnoringErrors(ctx, ssh.Command{
		Script: scripts.InspectPaths, Stdin: pathsAsInputLines(paths), Root: true,
	})
	return parsePathReport(paths, lines)
}

// pathsAsInputLines returns the paths as a script's input, one per line. A path that contains a line break or a NUL
// becomes an empty line.
func pathsAsInputLines(paths []string) *strings.Reader {
	var input strings.Builder
	for _, p := range paths {
		if strings.ContainsAny(p, "\x00\n\r") {
			p = "" // The empty line keeps the numbering of the other paths.
		}
		input.WriteString(p + "\n")
	}
	return strings.NewReader(input.String())
}

// parseIndex parses text as an index into a list of the given length. ok is false if text is no such index.
func parseIndex(text string, length int) (index int, ok bool) {
	index, err := strconv.Atoi(text)
	return index, err == nil && index >= 0 && index < length
}

// parsePathReport builds the report for paths from the lines that paths.sh has printed.
func parsePathReport(paths, lines []string) PathReport {
	r := PathReport{
		Paths:                   lists.Map(paths, func(p string) state.LocalPath { return state.LocalPath{Path: p} }),
		RootOwnedSymlinksByPath: map[string][]state.Link{},
	}
	var mounts []mountEntry
	var hasOthersLink []string
	modified := map[string]time.Time{} // The key is the path of a link.
	for _, line := range lines {
		word, rest, _ := strings.Cut(line, " ")
		if word == "mount" {
			mounts = append(mounts, parseMount(rest))
			r.HasMountTable = true
			continue
		}
		index := word
		switch word {
		case "owner", "link", "target", "modified":
			index, rest, _ = strings.Cut(rest, " ")
		}
		number, ok := parseIndex(index, len(paths))
		if !ok {
			continue
		}
		p, links := &r.Paths[number], r.RootOwnedSymlinksByPath[paths[number]]
		switch first, second, _ := strings.Cut(rest, " "); word {
		case "owner":
			if mode, dir, _ := strings.Cut(second, " "); p.Owner == "" {
				p.Owner, p.Mode = first, mode
			} else if first != "0:0" {
				r.ParentsNotOwnedByRoot = lists.AppendIfAbsent(r.ParentsNotOwnedByRoot, state.Parent{
					Path: dir, Owner: first, Mode: mode,
				})
			}
		case "link":
			r.RootOwnedSymlinksByPath[p.Path] = append(links, state.Link{Path: second})
			if first != "0" {
				hasOthersLink = append(hasOthersLink, p.Path)
			}
		case "target":
			if len(links) > 0 {
				links[len(links)-1].Target = rest
			}
		case "modified":
			if seconds, err := strconv.ParseInt(rest, 10, 64); err == nil && len(links) > 0 {
				modified[links[len(links)-1].Path] = time.Unix(seconds, 0).UTC()
			}
		default:
			p.Kind, p.Real = first, second
		}
	}
	for _, p := range hasOthersLink {
		delete(r.RootOwnedSymlinksByPath, p)
	}
	for i := range r.Paths {
		if p := &r.Paths[i]; p.Kind != "" {
			addFileSystemInfo(p, mounts)
			r.NestedDataMountPoints = lists.AppendIfAbsent(r.NestedDataMountPoints, nestedDataMountPoints(*p, mounts)...)
			if links := r.RootOwnedSymlinksByPath[p.Path]; len(links) > 0 {
				seen := lists.Map(links, func(l state.Link) state.SeenLink {
					return state.SeenLink{Link: l, ModifiedAt: modified[l.Path]}
				})
				r.LinkedPaths = append(r.LinkedPaths, state.LinkedPath{Path: p.Path, Real: p.Real, Kind: p.Kind, Links: seen})
			}
		}
	}
	return r
}

// nestedDataMountPoints returns the mount points below the directory p whose file systems can hold data. An archive of the
// directory does not include their contents.
func nestedDataMountPoints(p state.LocalPath, mounts []mountEntry) (list []string) {
	for _, m := range mounts {
		below, isBelow := strings.CutPrefix(m.mountPoint, p.Real+"/")
		if !isBelow {
			continue
		}
		top := mountContaining(m.mountPoint, mounts)
		holdsData := !slices.Contains(inMemoryFileSystems, top.fsType) &&
			!slices.Contains(fileSystemsWithoutUserData, top.fsType)
		if holdsData && top.device != mountContaining(path.Dir(m.mountPoint), mounts).device {
			list = append(list, path.Join(p.Path, below))
		}
	}
	return list
}

// MeasureSizes returns the total size in bytes of the files at each path, by path. A path that the host can't measure within
// limit has no entry.
func (h *Host) MeasureSizes(ctx context.Context, paths []string, limit time.Duration) map[string]int64 {
	const script = `timeout -s KILL "$1" du --summarize --bytes --count-links --dereference-args --files0-from=- 2>/dev/null; true`
	sizes := map[string]int64{}
	seconds := strconv.FormatFloat(limit.Seconds(), 'f', 3, 64)
	input := strings.NewReader(strings.Join(paths, "\x00"))
	command := ssh.Command{Script: script, Args: []string{seconds}, Stdin: input, Root: true}
	for _, line := range h.outputLinesIgnoringErrors(ctx, command) {
		number, path, _ := strings.Cut(line, "\t")
		if size, err := strconv.ParseInt(number, 10, 64); err == nil {
			sizes[path] = size
		}
	}
	return sizes
}

// DiskUsage returns the bytes that a path occupies on its file system, not counting the holes of sparse files. It
// returns 0 if the host can't measure them within limit.
func (h *Host) DiskUsage(ctx context.Context, path string, limit time.Duration) int64 {
	const script = `timeout -s KILL "$1" du --summarize --block-size=1 --one-file-system --dereference-args -- "$2" 2>/dev/null; true`
	// On a network share whose server is gone, du can't even be killed.
	ctx, cancel := context.WithTimeout(ctx, limit+5*time.Second)
	defer cancel()
	seconds := strconv.FormatFloat(limit.Seconds(), 'f', 3, 64)
	lines := h.outputLinesIgnoringErrors(ctx, ssh.Command{Script: script, Args: []string{seconds, path}, Root: true})
	number, _, _ := strings.Cut(strings.Join(lines, ""), "\t")
	size, _ := strconv.ParseInt(number, 10, 64)
	return size
}

// outputLinesIgnoringErrors runs a command, and returns the complete lines that it has printed by the time it ends or
// ctx ends. It ignores errors, so the caller must treat anything that is missing from the output as unknown.
func (h *Host) outputLinesIgnoringErrors(ctx context.Context, c ssh.Command) []string {
	out, _ := h.Output(ctx, c)
	lines := strings.Split(out, "\n")
	return lines[:len(lines)-1]
}

// mountEntry is one parsed line of /proc/PID/mountinfo.
type mountEntry struct{ device, rootInFileSystem, mountPoint, fsType, source string }

var mountInfoUnescaper = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

func parseMount(line string) mountEntry {
	before, after, _ := strings.Cut(line, " - ")
	place, system := strings.Fields(before), strings.Fields(after)
	if len(place) < 5 || len(system) < 2 {
		return mountEntry{}
	}
	return mountEntry{
		device: place[2], rootInFileSystem: mountInfoUnescaper.Replace(place[3]),
		mountPoint: mountInfoUnescaper.Replace(place[4]),
		fsType:     system[0], source: mountInfoUnescaper.Replace(system[1]),
	}
}

var (
	inMemoryFileSystems = []string{"tmpfs", "ramfs", "devtmpfs", "proc", "sysfs", "cgroup", "cgroup2"}
	// fileSystemsWithoutUserData are the file system types that expose the kernel, or hold images of containers and
	// packages.
	fileSystemsWithoutUserData = []string{
		"binfmt_misc", "bpf", "configfs", "debugfs", "devpts", "efivarfs", "fuse.fuse-overlayfs", "fuse.lxcfs",
		"fusectl", "hugetlbfs", "mqueue", "nfsd", "nsfs", "overlay", "pstore", "rpc_pipefs", "securityfs", "selinuxfs",
		"squashfs", "tracefs",
	}
	networkFileSystems = []string{
		"nfs", "nfs4", "cifs", "smb3", "ceph", "fuse.ceph-fuse", "fuse.glusterfs", "fuse.sshfs", "fuse.rclone",
		"fuse.juicefs", "fuse.seaweedfs",
	}
)

// mountContaining returns the mount that contains path, or the zero value if none does. Of several mounts at one mount
// point, it returns the last, which hides the others.
func mountContaining(path string, mounts []mountEntry) (on mountEntry) {
	for _, m := range mounts {
		contains := m.mountPoint != "" && state.IsPathWithin(path, m.mountPoint)
		if contains && len(m.mountPoint) >= len(on.mountPoint) {
			on = m
		}
	}
	return on
}

// addFileSystemInfo sets p.Mount to the mount point of the path's file system. For a network share it also sets
// p.Server, and it marks an existing path on an in-memory file system as special.
func addFileSystemInfo(p *state.LocalPath, mounts []mountEntry) {
	on := mountContaining(p.Real, mounts)
	p.Mount = on.mountPoint
	switch {
	case slices.Contains(inMemoryFileSystems, on.fsType) && p.Kind != state.PathMissing:
		p.Kind = state.PathSpecial
	case slices.Contains(networkFileSystems, on.fsType):
		share := on.source
		// Each node may name a different server of the storage cluster.
		if on.fsType == "fuse.glusterfs" || on.fsType == "ceph" {
			share = share[strings.LastIndexByte(share, ':')+1:]
		}
		p.Server = on.fsType + " " + share + " " + on.rootInFileSystem
	}
}
