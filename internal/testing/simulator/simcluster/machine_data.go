package simcluster

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/world/host"
)

// asidePrefix begins the names of the directories that hold replaced data.
const asidePrefix = ".requeen-"

func (l *login) OpenSource(ctx context.Context, _ string, source host.DataSource) (stream *host.DataStream, err error) {
	err = l.do(ctx, "OpenSource", func(m *machine) error {
		if m.find(source.Path) == nil {
			return fmt.Errorf("%s does not exist", source.Path)
		}
		stream = &host.DataStream{ReadCloser: io.NopCloser(m.packSource(source))}
		return nil
	})
	return stream, err
}

func (m *machine) packSource(source host.DataSource) *bytes.Buffer {
	return m.find(source.Path).pack("./", func(name string) bool {
		return strings.Contains(name, asidePrefix) || host.IsExcluded(name, source.Exclude)
	})
}

func (l *login) OpenPausedCopy(ctx context.Context, machineID string, c host.PausedCopyRequest) (io.ReadCloser, error) {
	return l.OpenSource(ctx, machineID, host.DataSource{Path: c.Directory, Exclude: c.ExcludePatterns})
}

func (l *login) ChangedFiles(ctx context.Context, _ string, _ []string, _ time.Time) ([]string, error) {
	return nil, l.ping(ctx, "ChangedFiles") // no time passes while a source is read
}

func (l *login) ReadyData(ctx context.Context, _ host.DataRestore) error {
	return l.ping(ctx, "ReadyData")
}

func (m *machine) restoreRecord(id string) *state.HostRestore {
	return lists.FindPointer(m.records.DataRestores, func(r *state.HostRestore) bool { return r.ID == id })
}

func (m *machine) isRestored(id string) bool {
	record := m.restoreRecord(id)
	return record != nil && record.Phase == state.RestoreDone
}

func (m *machine) beginRestore(record state.HostRestore) {
	if m.restoreRecord(record.ID) == nil {
		m.records.DataRestores = append(m.records.DataRestores, record)
		slices.SortFunc(m.records.DataRestores, func(a, b state.HostRestore) int { return strings.Compare(a.ID, b.ID) })
	}
}

func (m *machine) asidesOf(restore string) (paths []string) {
	for _, a := range m.records.SetAsides {
		if a.Restore == restore {
			paths = append(paths, a.Path)
		}
	}
	return paths
}

// replace puts a directory in a restore's place, and sets the former content aside. A mount point can't be renamed,
// so there the entries move.
func (m *machine) replace(r host.DataRestore, dir *inode, isLeftBehind bool) {
	old, aside := m.makeDirectory(r.Place), r.Place+asidePrefix+r.ID
	if r.Place == simulator.SharePath && m.hasShare {
		old.entries, dir.entries = dir.entries, old.entries
		old, aside = dir, path.Join(r.Place, asidePrefix+r.ID)
	} else {
		m.find(path.Dir(r.Place)).entries[path.Base(r.Place)] = dir
	}
	if !old.isEmpty() {
		m.find(path.Dir(aside)).entries[path.Base(aside)] = old
		m.records.SetAsides = append(m.records.SetAsides, state.SetAside{Path: aside, DataOf: r.Place, Restore: r.ID, Cluster: r.Cluster,
			ChangedAt: time.Now(), IsLeftBehind: isLeftBehind})
	}
	record := m.restoreRecord(r.ID)
	record.Phase, record.DoneAt = state.RestoreDone, time.Now().UTC()
	record.Directory = m.find(r.Place).identity()
}

func (l *login) RestoreData(ctx context.Context, r host.DataRestore, open func(context.Context) (io.ReadCloser, error)) (done host.DataRestored, err error) {
	var dir *inode
	err = l.change(ctx, "RestoreData begin", r.MachineID, r.Guard().Token, func(m *machine) {
		dir = m.staged[r.ID] // a second replay might get further than the first
		isEmpty := m.find(r.Place).isEmpty()
		done.Before, done.Asides = m.isRestored(r.ID), m.asidesOf(r.ID)
		if done.Kept = !done.Before && r.Fill && !isEmpty; !done.Kept {
			m.beginRestore(state.HostRestore{ID: r.ID, Cluster: r.Cluster, Place: r.Place, Phase: state.RestoreBegun, WasEmpty: isEmpty})
		}
	})
	if err != nil || done.Before || done.Kept {
		return done, err
	}
	if dir == nil {
		if dir, err = l.unpackAndPrepare(ctx, r, open); err != nil {
			return done, err
		}
	}
	err = l.change(ctx, "RestoreData unpack", r.MachineID, r.Guard().Token, func(m *machine) {
		if m.restoreRecord(r.ID).Phase = state.RestoreUnpacked; r.Prepare != nil {
			m.staged[r.ID] = dir
		}
	})
	if err == nil && r.OnlyStage {
		l.stagedData.Store(r.ID, dir)
	}
	if err != nil || r.OnlyStage {
		return done, err
	}
	if err := r.Unused(ctx); err != nil {
		return done, err
	}
	err = l.change(ctx, "RestoreData finish", r.MachineID, r.Guard().Token, func(m *machine) {
		m.replace(r, dir, false)
		delete(m.staged, r.ID)
		done.Asides = m.asidesOf(r.ID)
	})
	return done, err
}

// SwapStaged makes the calls of RestoreData, so that a script's fault has the same meaning for both.
func (l *login) SwapStaged(ctx context.Context, all []host.DataRestore, unused func(context.Context) error) (asides [][]string, _ error) {
	for _, r := range all {
		isStaged := false
		err := l.change(ctx, "RestoreData begin", r.MachineID, r.Guard().Token, func(m *machine) {
			isStaged = m.restoreRecord(r.ID) != nil && !m.isRestored(r.ID)
		})
		if err != nil || !isStaged {
			return nil, cmp.Or(err, host.ErrGuard)
		}
	}
	if err := unused(ctx); err != nil {
		return nil, err
	}
	for _, r := range all {
		dir, _ := l.stagedData.Load(r.ID)
		var own []string
		err := l.change(ctx, "RestoreData finish", r.MachineID, r.Guard().Token, func(m *machine) {
			m.replace(r, dir.(*inode), false)
			delete(m.staged, r.ID)
			own = m.asidesOf(r.ID)
		})
		if err != nil {
			return asides, err
		}
		asides = append(asides, own)
	}
	return asides, nil
}

type archiveOpener = func(context.Context) (io.ReadCloser, error)

func unpackData(ctx context.Context, r host.DataRestore, open archiveOpener) (*inode, error) {
	if r.Snapshot != nil && r.Snapshot.WithConnection != nil {
		return restoreSnapshot(ctx, r.Snapshot)
	}
	archive, err := open(ctx)
	if err != nil {
		return nil, err
	}
	dir, err := unpack(archive)
	return dir, errors.Join(err, archive.Close())
}

func (l *login) unpackAndPrepare(ctx context.Context, r host.DataRestore, open archiveOpener) (*inode, error) {
	dir, err := unpackData(ctx, r, open)
	if err != nil || r.Prepare == nil {
		return dir, err
	}
	err = l.change(ctx, "RestoreData locate", r.MachineID, r.Guard().Token, func(m *machine) { m.staging.entries[r.ID] = dir })
	if err != nil {
		return nil, err
	}
	return dir, r.Prepare(ctx, host.StagedData{Path: path.Join(stagingPath, r.ID), AddWAL: l.addWAL})
}

func (l *login) addWAL(ctx context.Context, directory string, archive io.Reader) error {
	added, err := unpack(archive)
	if err != nil {
		return err
	}
	return l.do(ctx, "AddWAL", func(m *machine) error {
		maps.Copy(m.find(directory).entries, added.entries)
		return nil
	})
}

func (l *login) SetDataAside(ctx context.Context, r host.DataRestore) (asides []string, err error) {
	if err := r.Unused(ctx); err != nil {
		return nil, err
	}
	err = l.change(ctx, "SetDataAside", r.MachineID, r.Guard().Token, func(m *machine) {
		if !m.isRestored(r.ID) && !m.find(r.Place).isEmpty() {
			m.beginRestore(state.HostRestore{ID: r.ID, Cluster: r.Cluster, Place: r.Place, IsPartial: true})
			m.replace(r, newDirectory(), true)
		}
		asides = m.asidesOf(r.ID)
	})
	return asides, err
}

func (l *login) LookData(ctx context.Context, r host.DataRestore) (host.DataPlace, error) {
	return ask(ctx, l, "LookData", func(m *machine) host.DataPlace {
		if m.isRestored(r.ID) {
			return host.DataPlace{Replaced: true, Filled: true}
		}
		record, isFilled := m.restoreRecord(r.ID), !m.find(r.Place).isEmpty()
		return host.DataPlace{Filled: isFilled, WasEmpty: isFilled && record != nil && record.WasEmpty}
	})
}

func (l *login) ForgetData(ctx context.Context, r host.DataRestore) (isReplaced bool, err error) {
	err = l.change(ctx, "ForgetData", r.MachineID, r.Guard().Token, func(m *machine) {
		if isReplaced = m.isRestored(r.ID); !isReplaced {
			delete(m.staged, r.ID)
			m.records.DataRestores = slices.DeleteFunc(m.records.DataRestores, func(o state.HostRestore) bool { return o.ID == r.ID })
		}
	})
	return isReplaced, err
}

// RestoreFiles adds the missing files, and replaces those that differ. It sets none aside.
func (l *login) RestoreFiles(ctx context.Context, r host.FilesRestore) (done host.FilesRestoreResult, err error) {
	var archive bytes.Buffer
	if err := r.WriteArchive(&archive); err != nil {
		return done, err
	}
	if err := r.BeforeReplace(); err != nil {
		return done, err
	}
	err = l.change(ctx, "RestoreFiles", r.MachineID, r.Token, func(m *machine) {
		m.beginRestore(state.HostRestore{ID: r.ID, Cluster: r.Cluster, Place: r.TargetDir, Phase: state.RestoreDone, IsPartial: true})
		place := m.makeDirectory(r.TargetDir)
		for name, file := range mustGet(unpack(&archive)).files() {
			switch current := place.find(name); {
			case current == nil:
				done.Added++
			case current.content == file.content:
				done.Unchanged++
				continue
			default:
				done.Replaced++
			}
			place.write(name, file.content).modified = file.modified
		}
	})
	return done, err
}

// Edit has a task change the content of a file at the top of its first writable mount. It returns the former content.
func (c *Cluster) Edit(t simulator.Task, name, content string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	dir := c.host(t.Host).container(t.ID).data()
	former := dir.find(name).content
	dir.write(name, content)
	return former
}

func (l *login) RemoveMountedAside(ctx context.Context, g host.Guard, _, dir string, _ host.MountedVolume) error {
	isMounted := false
	err := l.change(ctx, "RemoveMountedAside", g.MachineID, g.Token, func(m *machine) {
		hasMounted := func(o *container) bool { return o.isRunning && slices.Contains(o.mounted, m.find(dir)) }
		if isMounted = m.find(dir) != nil && slices.ContainsFunc(m.containers, hasMounted); !isMounted {
			m.remove(dir)
		}
	})
	if isMounted {
		return fmt.Errorf("a process has mounted %s: %w", dir, host.ErrNeeded)
	}
	return err
}

func (l *login) MakeDirectory(ctx context.Context, g host.Guard, e state.ExcludedPath) error {
	return l.change(ctx, "MakeDirectory", g.MachineID, g.Token, func(m *machine) { m.makeDirectory(e.Path) })
}

func (*login) RestoredVolume(context.Context, string) (string, error) { return "", nil }
func (*login) FindExcludedFile(context.Context, string, string, []string) (string, error) {
	return "", nil
}
func (*login) MakeLinks(context.Context, host.Guard, []state.Link) error { return nil }

// disks never lose a write.
type disks struct{ login *login }

func (l *login) Disks(string) host.DiskSyncer                                          { return disks{l} }
func (d disks) Sync(ctx context.Context, _ time.Time) error                            { return d.login.ping(ctx, "Sync") }
func (disks) LoadImagesAndSync(_ context.Context, _ []string, load func() error) error { return load() }
func (disks) PossiblyCorruptImages(context.Context) ([]string, error)                  { return nil, nil }
