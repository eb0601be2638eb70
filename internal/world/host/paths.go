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

// PathReport is what a host says of paths.
type PathReport struct {
	// HasMounts reports that the host has begun to answer, with its mount table.
	HasMounts bool

	Paths []state.LocalPath // in the order of the question
	// Links lead to the paths, by path. Where one belongs to another user than root, the path has none: a restore
	// follows no such link.
	Links map[string][]state.Link
	// Linked are the paths that have Links, with the times of those.
	Linked []state.LinkedPath
	// Parents are the directories above the paths that are not root's.
	Parents []state.Parent
	// Nested are the other file systems below the paths that can hold data, each named by way of its path.
	Nested []string
}

// Paths reports what lies at each of the paths. One for which the host gives no answer before ctx ends has no Kind.
func (h *Host) Paths(ctx context.Context, paths []string) PathReport {
	return parsePaths(paths, h.linesUntil(ctx, ssh.Command{Script: scripts.Paths, Stdin: pathLines(paths), Root: true}))
}

// pathLines returns a line for each path, an empty one for a path that fits in no line.
func pathLines(paths []string) *strings.Reader {
	var input strings.Builder
	for _, p := range paths {
		if strings.ContainsAny(p, "\x00\n\r") {
			p = "" // it keeps its number
		}
		input.WriteString(p + "\n")
	}
	return strings.NewReader(input.String())
}

// parsePaths reads what paths.sh prints.
func parsePaths(paths, lines []string) PathReport {
	r := PathReport{Paths: lists.Map(paths, func(p string) state.LocalPath { return state.LocalPath{Path: p} }), Links: map[string][]state.Link{}}
	var mounts []mountEntry
	var hasOthersLink []string
	modified := map[string]time.Time{} // by the path of a link
	for _, line := range lines {
		word, rest, _ := strings.Cut(line, " ")
		if word == "mount" {
			mounts, r.HasMounts = append(mounts, parseMount(rest)), true
			continue
		}
		index := word
		if word == "owner" || word == "link" || word == "target" || word == "modified" {
			index, rest, _ = strings.Cut(rest, " ")
		}
		number, err := strconv.Atoi(index)
		if err != nil || number < 0 || number >= len(paths) {
			continue
		}
		p, links := &r.Paths[number], r.Links[paths[number]]
		switch first, second, _ := strings.Cut(rest, " "); word {
		case "owner":
			if mode, dir, _ := strings.Cut(second, " "); p.Owner == "" {
				p.Owner, p.Mode = first, mode
			} else if first != "0:0" {
				r.Parents = lists.AppendNew(r.Parents, state.Parent{Path: dir, Owner: first, Mode: mode})
			}
		case "link":
			if r.Links[p.Path] = append(links, state.Link{Path: second}); first != "0" {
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
		delete(r.Links, p)
	}
	for i := range r.Paths {
		if p := &r.Paths[i]; p.Kind != "" {
			locate(p, mounts)
			r.Nested = lists.AppendNew(r.Nested, nestedIn(*p, mounts)...)
			if links := r.Links[p.Path]; len(links) > 0 {
				seen := lists.Map(links, func(l state.Link) state.SeenLink { return state.SeenLink{Link: l, ModifiedAt: modified[l.Path]} })
				r.Linked = append(r.Linked, state.LinkedPath{Path: p.Path, Real: p.Real, Kind: p.Kind, Links: seen})
			}
		}
	}
	return r
}

// nestedIn returns the file systems below a directory that its archive lacks, and that can hold data.
func nestedIn(p state.LocalPath, mounts []mountEntry) (list []string) {
	for _, m := range mounts {
		below, isBelow := strings.CutPrefix(m.point, p.Real+"/")
		if !isBelow {
			continue
		}
		top := mountOf(m.point, mounts)
		holdsData := !slices.Contains(memorySystems, top.kind) && !slices.Contains(systemsWithoutData, top.kind)
		if holdsData && top.device != mountOf(path.Dir(m.point), mounts).device {
			list = append(list, path.Join(p.Path, below))
		}
	}
	return list
}

// Sizes returns the bytes in those of the paths that the host can count within the limit.
func (h *Host) Sizes(ctx context.Context, paths []string, limit time.Duration) map[string]int64 {
	const script = `timeout -s KILL "$1" du --summarize --bytes --count-links --dereference-args --files0-from=- 2>/dev/null; true`
	sizes := map[string]int64{}
	seconds := strconv.FormatFloat(limit.Seconds(), 'f', 3, 64)
	for _, line := range h.linesUntil(ctx, ssh.Command{Script: script, Args: []string{seconds}, Stdin: strings.NewReader(strings.Join(paths, "\x00")), Root: true}) {
		number, path, _ := strings.Cut(line, "\t")
		if size, err := strconv.ParseInt(number, 10, 64); err == nil {
			sizes[path] = size
		}
	}
	return sizes
}

// DiskUsage returns the bytes that a path takes on its file system, without holes. It returns 0 where the host
// can't count them within the limit.
func (h *Host) DiskUsage(ctx context.Context, path string, limit time.Duration) int64 {
	const script = `timeout -s KILL "$1" du --summarize --block-size=1 --one-file-system --dereference-args -- "$2" 2>/dev/null; true`
	ctx, cancel := context.WithTimeout(ctx, limit+5*time.Second) // a share whose server is gone lets nothing be killed
	defer cancel()
	lines := h.linesUntil(ctx, ssh.Command{Script: script, Args: []string{strconv.FormatFloat(limit.Seconds(), 'f', 3, 64), path}, Root: true})
	number, _, _ := strings.Cut(strings.Join(lines, ""), "\t")
	size, _ := strconv.ParseInt(number, 10, 64)
	return size
}

// linesUntil returns the whole lines that a command has printed when it ends or ctx does. What it has
// not printed is unknown to the caller, whatever the reason.
func (h *Host) linesUntil(ctx context.Context, c ssh.Command) []string {
	out, _ := h.Output(ctx, c)
	lines := strings.Split(out, "\n")
	return lines[:len(lines)-1]
}

// mountEntry is a line of the kernel's mount table.
type mountEntry struct{ device, root, point, kind, source string }

var mountEscapes = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

func parseMount(line string) mountEntry {
	before, after, _ := strings.Cut(line, " - ")
	place, system := strings.Fields(before), strings.Fields(after)
	if len(place) < 5 || len(system) < 2 {
		return mountEntry{}
	}
	return mountEntry{device: place[2], root: mountEscapes.Replace(place[3]), point: mountEscapes.Replace(place[4]), kind: system[0], source: mountEscapes.Replace(system[1])}
}

var (
	memorySystems = []string{"tmpfs", "ramfs", "devtmpfs", "proc", "sysfs", "cgroup", "cgroup2"}
	// systemsWithoutData show the kernel, or are the images of containers and packages.
	systemsWithoutData = []string{"binfmt_misc", "bpf", "configfs", "debugfs", "devpts", "efivarfs", "fuse.fuse-overlayfs", "fuse.lxcfs", "fusectl", "hugetlbfs",
		"mqueue", "nfsd", "nsfs", "overlay", "pstore", "rpc_pipefs", "securityfs", "selinuxfs", "squashfs", "tracefs"}
	networkSystems = []string{"nfs", "nfs4", "cifs", "smb3", "ceph", "fuse.ceph-fuse", "fuse.glusterfs", "fuse.sshfs", "fuse.rclone", "fuse.juicefs", "fuse.seaweedfs"}
)

// mountOf returns the mount that a path lies on. Of several at one point the last hides the others.
func mountOf(path string, mounts []mountEntry) (on mountEntry) {
	for _, m := range mounts {
		if m.point != "" && state.Within(path, m.point) && len(m.point) >= len(on.point) {
			on = m
		}
	}
	return on
}

// locate adds the file system that a path lies on.
func locate(p *state.LocalPath, mounts []mountEntry) {
	on := mountOf(p.Real, mounts)
	p.Mount = on.point
	switch {
	case slices.Contains(memorySystems, on.kind) && p.Kind != state.PathMissing:
		p.Kind = state.PathSpecial
	case slices.Contains(networkSystems, on.kind):
		share := on.source
		if on.kind == "fuse.glusterfs" || on.kind == "ceph" { // each node may name another server of the cluster
			share = share[strings.LastIndexByte(share, ':')+1:]
		}
		p.Server = on.kind + " " + share + " " + on.root
	}
}
