package host

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// Mounter is one process of a mount namespace.
type Mounter struct {
	PID, Command string
	Cgroup       string // has the ID of its container
	mounts       []mountEntry
}

// Mounters returns, for each place, the processes that have mounted it or a part of it. They would keep the old
// data after a restore. A copy of one of the host's own mounts does not count: every container that watches a disk has those.
func (h *Host) Mounters(ctx context.Context, machineID string, places []string) ([][]Mounter, error) {
	out, err := h.Output(ctx, ssh.Command{Script: scripts.Mounters, Args: append([]string{machineID}, places...), Root: true})
	if err != nil {
		return nil, h.refused(err)
	}
	mounters := parseMounters(out)
	if len(mounters) != len(places) {
		return nil, fmt.Errorf("%s does not report who has mounted %s", h.Target().Name, strings.Join(places, ", "))
	}
	return mounters, nil
}

// parseMounters reads what mounters.sh prints.
func parseMounters(text string) [][]Mounter {
	files := map[string][]string{}
	var pids []string
	name := ""
	for line := range strings.SplitSeq(text, "\n") {
		if header, is := strings.CutPrefix(line, "==> "); is {
			name = strings.TrimSuffix(header, " <==")
			if pid, is := strings.CutSuffix(name, "/mountinfo"); is {
				pids = append(pids, pid)
			}
		} else if line != "" {
			files[name] = append(files[name], line)
		}
	}
	onHost := lists.Map(files["host"], parseMount)
	all := lists.Map(pids, func(pid string) Mounter {
		return Mounter{PID: pid, Command: strings.Join(files[pid+"/comm"], ""), Cgroup: strings.Join(files[pid+"/cgroup"], "\n"), mounts: lists.Map(files[pid+"/mountinfo"], parseMount)}
	})
	return lists.Map(files["places"], func(place string) []Mounter {
		at := locationOf(place, onHost)
		return lists.Filter(all, func(p Mounter) bool {
			return slices.ContainsFunc(p.mounts, func(m mountEntry) bool { return m.top().liesIn(at) && isOwnMount(m, p.mounts, onHost) })
		})
	})
}

// location is a path in a file system, which is the same in every namespace.
type location struct{ device, path string }

func (l location) liesIn(dir location) bool {
	return l.device != "" && l.device == dir.device && state.Within(l.path, dir.path)
}

// top returns what is mounted. NFS has that path in its source.
func (m mountEntry) top() location {
	if _, exported, is := strings.Cut(m.source, ":/"); is && (m.kind == "nfs" || m.kind == "nfs4") && m.root == "/" {
		return location{m.device, path.Clean("/" + exported)}
	}
	return location{m.device, m.root}
}

func locationOf(file string, mounts []mountEntry) location {
	on := mountOf(file, mounts)
	return location{on.device, path.Join(on.top().path, strings.TrimPrefix(file, on.point))}
}

// covered returns the directory that a mount hides.
func (m mountEntry) covered(mounts []mountEntry) location {
	above := locationOf(path.Dir(m.point), mounts)
	return location{above.device, path.Join(above.path, path.Base(m.point))}
}

// isOwnMount reports whether a mount was made for its namespace. The copy of a volume's mount may outlast the host's.
// systemd mounts a directory on itself to change its options.
func isOwnMount(m mountEntry, mounts, onHost []mountEntry) bool {
	covered := m.covered(mounts)
	isVolume := path.Base(covered.path) == "_data" && slices.ContainsFunc(onHost, func(o mountEntry) bool { return o.device == covered.device && o.kind != "overlay" })
	isCopy := slices.ContainsFunc(onHost, func(o mountEntry) bool { return o.device == m.device && o.covered(onHost) == covered })
	return !isVolume && !isCopy && covered != m.top()
}
