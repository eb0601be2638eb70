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

// MountingProcess describes one process that represents its mount namespace.
type MountingProcess struct {
	PID, Command string
	// CgroupFileContent is the content of /proc/PID/cgroup, which contains the ID of the process's container.
	CgroupFileContent string
	mounts            []mountEntry
}

// FindMountingProcesses returns, for each path, the processes that have mounted that path or something below it. Such a process
// would keep the old data after a restore. A mount that only mirrors one of the host's own mounts does not count,
// because every container that monitors a disk has those.
func (h *Host) FindMountingProcesses(ctx context.Context, machineID string, paths []string) ([][]MountingProcess, error) {
	args := append([]string{machineID}, paths...)
	out, err := h.Output(ctx, ssh.Command{Script: scripts.PrintMountTables, Args: args, Root: true})
	if err != nil {
		return nil, h.refused(err)
	}
	mounters := parseMountingProcesses(out)
	if len(mounters) != len(paths) {
		return nil, fmt.Errorf("%s did not report which processes have mounted %s", h.Target().Name,
			strings.Join(paths, ", "))
	}
	return mounters, nil
}

// parseMountingProcesses parses the output of mounters.sh. It returns, for each path in the output, the processes that
// have mounted it.
func parseMountingProcesses(text string) [][]MountingProcess {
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
	all := lists.Map(pids, func(pid string) MountingProcess {
		return MountingProcess{
			PID:               pid,
			Command:           strings.Join(files[pid+"/comm"], ""),
			CgroupFileContent: strings.Join(files[pid+"/cgroup"], "\n"),
			mounts:            lists.Map(files[pid+"/mountinfo"], parseMount),
		}
	})
	return lists.Map(files["places"], func(place string) []MountingProcess {
		at := fileSystemPathOf(place, onHost)
		return lists.Filter(all, func(p MountingProcess) bool {
			return slices.ContainsFunc(p.mounts, func(m mountEntry) bool {
				return m.mountedDirectory().isWithin(at) && isNamespaceSpecificMount(m, p.mounts, onHost)
			})
		})
	})
}

// fileSystemPath identifies a file by its device and its path within that file system. Unlike an absolute path, it is
// the same in every mount namespace.
type fileSystemPath struct{ device, path string }

func (l fileSystemPath) isWithin(dir fileSystemPath) bool {
	if l.device == "" || l.device != dir.device {
		return false
	}
	return state.IsPathWithin(l.path, dir.path)
}

// mountedDirectory returns the location of the directory that the mount makes visible. For NFS, that path is in the
// mount's source.
func (m mountEntry) mountedDirectory() fileSystemPath {
	isNFS := m.fsType == "nfs" || m.fsType == "nfs4"
	if _, exported, hasExport := strings.Cut(m.source, ":/"); hasExport && isNFS && m.rootInFileSystem == "/" {
		return fileSystemPath{m.device, path.Clean("/" + exported)}
	}
	return fileSystemPath{m.device, m.rootInFileSystem}
}

func fileSystemPathOf(file string, mounts []mountEntry) fileSystemPath {
	on := mountContaining(file, mounts)
	return fileSystemPath{on.device, path.Join(on.mountedDirectory().path, strings.TrimPrefix(file, on.mountPoint))}
}

// directoryHiddenByMount returns the location of the directory that the mount hides. mounts is the table that m belongs to.
func (m mountEntry) directoryHiddenByMount(mounts []mountEntry) fileSystemPath {
	above := fileSystemPathOf(path.Dir(m.mountPoint), mounts)
	return fileSystemPath{above.device, path.Join(above.path, path.Base(m.mountPoint))}
}

// isNamespaceSpecificMount reports whether m was mounted specifically for its namespace, whose table is mounts. That
// excludes a mount inherited from the host, and the inherited mount of a Docker volume, which may outlast the host's.
// It also excludes a directory that is mounted on itself, as systemd does to change mount options.
func isNamespaceSpecificMount(m mountEntry, mounts, onHost []mountEntry) bool {
	covered := m.directoryHiddenByMount(mounts)
	isVolume := path.Base(covered.path) == "_data" && slices.ContainsFunc(onHost, func(o mountEntry) bool {
		return o.device == covered.device && o.fsType != "overlay"
	})
	isCopy := slices.ContainsFunc(onHost, func(o mountEntry) bool {
		return o.device == m.device && o.directoryHiddenByMount(onHost) == covered
	})
	if isVolume || isCopy {
		return false
	}
	return covered != m.mountedDirectory()
}
