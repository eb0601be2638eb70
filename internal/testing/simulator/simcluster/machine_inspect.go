package simcluster

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/world/host"
)

func (l *login) Probe(ctx context.Context, _ host.ProbeOptions) (host.Facts, error) {
	return ask(ctx, l, "Probe", func(m *machine) host.Facts {
		h := m.copyOfRecords()
		m.restarts.describe(&h)
		h.MachineID, h.Hostname, h.BootID, h.System, h.Restic = m.machineID, m.hostname, m.bootID, "linux/amd64", resticVersion
		h.HostKey, h.HostKeys, h.Access.User, h.Access.Port = l.HostKey(), []string{l.HostKey()}, "root", 22
		h.Service = state.Service{Unit: "docker.service", ActiveState: "inactive", FileState: "enabled"}
		if m.isEngineUp {
			h.Service.ActiveState = "active"
		}
		for _, r := range lists.Filter(h.Recoveries, func(r state.HostRecovery) bool { return r.Held }) {
			h.Service.Holds = append(h.Service.Holds, "/var/lib/requeen/recoveries/"+r.ID+"/hold")
		}
		const space = 100 << 30
		h.SwarmDir = state.SwarmDir{Presence: state.Present, Path: swarmPath, Bytes: 1 << 20, Managers: m.node.peers,
			HasRaft: m.node.log != nil, HasStateFile: m.node.isActive,
			TotalBytes: space, FreeBytes: space, FreeInode: space, RootTotalBytes: space, RootFreeBytes: space}
		facts := host.Facts{DataRoot: dataRoot, RootTold: true, Socket: engineSocket}
		if certificates := m.node.certificates; certificates != nil {
			facts.CertificatePEM = []byte(certificates.read("swarm-node.crt"))
			h.SwarmDir.HasKey, h.SwarmDir.HasRootCA = true, true
			h.SwarmDir.RootCASHA256 = state.RootCADigest([]byte(certificates.read("swarm-root-ca.crt")))
		}
		if m.node.isActive {
			facts.StateFile = fmt.Appendf(nil, `{"ListenAddr": "0.0.0.0:2377", "AdvertiseAddr": %q}`, m.managerAddress())
		}
		facts.Host = h
		return facts
	})
}

// copyOfRecords returns the host's records in slices of their own, since requeen keeps and edits its observations.
func (m *machine) copyOfRecords() state.Host {
	h := m.records
	h.Runs, h.Recoveries, h.DataRestores = slices.Clone(h.Runs), slices.Clone(h.Recoveries), slices.Clone(h.DataRestores)
	h.Schedules, h.Access.Grants, h.Access.Keys = slices.Clone(h.Schedules), slices.Clone(h.Access.Grants), slices.Clone(h.Access.Keys)
	h.UndoChanges, h.UnchangedUndos = m.undosWithChanges(), m.unchangedUndos()
	h.SetAsides = lists.Filter(h.SetAsides, func(a state.SetAside) bool { return m.find(a.Path) != nil })
	return h
}

func (l *login) InspectPaths(ctx context.Context, paths []string) host.PathReport {
	report := host.PathReport{Paths: lists.Map(paths, func(name string) state.LocalPath { return state.LocalPath{Path: name} })}
	_ = l.do(ctx, "Paths", func(m *machine) error { // without an answer the paths have no kind
		report.Paths = lists.Map(paths, m.describePath)
		return nil
	})
	return report
}

func (m *machine) describePath(name string) state.LocalPath {
	p := state.LocalPath{Path: name, Real: name, Kind: state.PathDirectory, Mount: "/", Owner: "0:0", Mode: "755"}
	if m.isOnShare(name) {
		p.Mount, p.Server = simulator.SharePath, "nas:/share"
	}
	switch found := m.find(name); {
	case found == nil:
		p.Kind, p.Owner, p.Mode = state.PathMissing, "", ""
	case found.entries == nil:
		p.Kind = state.PathFile
	case found.isEmpty():
		p.Kind = state.PathEmpty
	}
	return p
}

func (l *login) MeasureSizes(ctx context.Context, paths []string, limit time.Duration) map[string]int64 {
	sizes := map[string]int64{}
	for i, measured := range l.MeasureDirectories(ctx, paths, limit) {
		sizes[paths[i]] = measured.Bytes
	}
	return sizes
}

func (l *login) MeasureDirectories(ctx context.Context, dirs []string, _ time.Duration) []state.LocalCopy {
	copies := make([]state.LocalCopy, len(dirs))
	_ = l.do(ctx, "MeasureCopies", func(m *machine) error { // without an answer the copies are not measured
		for i, name := range dirs {
			if dir := m.find(name); name != "" && dir != nil {
				copies[i].IsEmpty = dir.isEmpty()
				copies[i].Bytes, copies[i].ChangedAt = dir.usage()
			}
		}
		return nil
	})
	return copies
}

func (dir *inode) identity() state.DirectoryIdentity {
	return state.DirectoryIdentity{Inode: fmt.Sprint(dir.number), BornAt: dir.born.UTC()}
}

func (l *login) IdentifyDirectories(ctx context.Context, paths []string, mounts []host.ContainerMountSource) host.DirectoryIdentityReport {
	report := host.DirectoryIdentityReport{IdentityByPath: map[string]state.DirectoryIdentity{}}
	_ = l.do(ctx, "Directories", func(m *machine) error { // without an answer the directories are not identified
		for _, name := range paths {
			if dir := m.find(name); dir != nil {
				report.IdentityByPath[name] = dir.identity()
			}
		}
		report.HasAllMountTables = len(mounts) > 0
		report.StaleMounts = lists.Filter(mounts, func(p host.ContainerMountSource) bool {
			o := m.container(p.ContainerID)
			return o != nil && o.isRunning && !slices.Contains(o.mounted, m.find(p.HostPath))
		})
		return nil
	})
	return report
}

func (l *login) ListFiles(ctx context.Context, dirs []string, _ time.Duration) []host.FileListing {
	listings := make([]host.FileListing, len(dirs))
	_ = l.do(ctx, "ListFiles", func(m *machine) error { // after a failure no listing is complete
		for i, dir := range dirs {
			for name, file := range m.find(dir).files() {
				if !strings.Contains(name, asidePrefix) {
					listed := host.ListedFile{RelativePath: name, Size: int64(len(file.content)), Modified: file.modified}
					listings[i].Files = append(listings[i].Files, listed)
				}
			}
			listings[i].IsComplete = true
		}
		return nil
	})
	return listings
}

func (l *login) ReadFiles(ctx context.Context, paths []string) map[string][]byte {
	contents := map[string][]byte{}
	_ = l.do(ctx, "ReadFiles", func(m *machine) error { // without an answer the files have no entry
		for _, name := range paths {
			if contents[name] = []byte(m.find(name).read("")); name == "/etc/machine-id" {
				contents[name] = []byte(m.machineID + "\n")
			}
		}
		return nil
	})
	return contents
}

// Beside returns every directory under its own name, since there are no links.
func (l *login) Beside(ctx context.Context, _, _ string, dirs []string) (map[string]string, error) {
	names := map[string]string{}
	for _, dir := range dirs {
		names[dir] = dir
	}
	return names, l.ping(ctx, "Beside")
}

func (l *login) BesideEach(ctx context.Context, machineID string, places, dirs []string) (_ map[string]map[string]string, err error) {
	names := map[string]map[string]string{}
	for _, place := range places {
		if names[place], err = l.Beside(ctx, machineID, place, dirs); err != nil {
			return nil, err
		}
	}
	return names, nil
}

func (l *login) FindMountingProcesses(ctx context.Context, _ string, places []string) ([][]host.MountingProcess, error) {
	return ask(ctx, l, "Mounters", func(m *machine) [][]host.MountingProcess {
		return lists.Map(places, func(place string) (found []host.MountingProcess) {
			for _, o := range m.containers {
				if o.isRunning && slices.Contains(o.mounted, m.find(place)) {
					found = append(found, host.MountingProcess{PID: strconv.Itoa(o.pid), CgroupFileContent: "/docker-" + o.id + ".scope"})
				}
			}
			return found
		})
	})
}

func (l *login) InspectLiveMounts(ctx context.Context, _ string, mounts []state.LiveMount) ([]state.LiveMount, error) {
	return ask(ctx, l, "Inside", func(m *machine) []state.LiveMount {
		return lists.Map(mounts, func(live state.LiveMount) state.LiveMount {
			o := m.container(live.Container)
			if o == nil || !o.isRunning {
				return live
			}
			for i, dir := range o.mounted {
				if dir != nil && o.mounts[i].Destination == live.Target {
					live.IsOutdated, live.ChangedAt = dir != m.find(live.Path), dir.modified
					live.MayBeBelowMount = m.isOnShare(live.Path) && dir == m.root.find(live.Path)
					live.Seen = &state.MountedPlace{HasFiles: !dir.isEmpty()}
				}
			}
			return live
		})
	})
}

func (l *login) FindDatabases(ctx context.Context, dir string) (host.DatabaseReport, error) {
	return ask(ctx, l, "Databases", func(m *machine) host.DatabaseReport {
		found := host.DatabaseReport{Servers: m.databaseServers(), SearchedDirectory: dir, SearchedAt: time.Now()}
		if dir != "" && m.find(dir+"/PG_VERSION") != nil {
			found.DataDirMarkerFiles = []string{"./PG_VERSION"}
		}
		return found
	})
}

func (*login) DiskUsage(context.Context, string, time.Duration) int64 { return 0 }
func (*login) FindErlangNodeDirs(context.Context, []string) ([]host.ErlangNodeDir, error) {
	return nil, nil
}
func (*login) ListeningPorts(context.Context) (map[string][]int, error) { return nil, nil }
func (*login) RegistryLogin(context.Context, string) string             { return "" }
func (*login) CheckFreeSpace(context.Context, string, int64) error      { return nil }

func (l *login) ProgramWithLibraries(ctx context.Context, _ string) (state.Program, error) {
	return state.Program{}, l.ping(ctx, "Program")
}
