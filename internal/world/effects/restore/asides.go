package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/scaling"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// Aside is a directory that a recovery set aside, or laid beside its place, on a
// host.
type Aside struct {
	Cluster string // the cluster block's label
	Token   uint64 // the number of the lock that is held
	Node    string // the node's name in the configuration
	// Host is the node's host as it was last seen; its machine is checked again in
	// the shell that removes.
	Host state.Host
	Path string
	// Restore is the restore of data that left it, "" of a swarm's state.
	Restore string
	// Place is where those data were, and Exclude are the patterns that the restored backup had there.
	Place   string
	Exclude []string
}

// asideList has the data that the restores of one run have set aside.
type asideList struct {
	mu  sync.Mutex
	all []Aside
}

func (l *asideList) add(node string, r host.DataRestore, paths []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, dir := range paths {
		place, _, _ := strings.Cut(dir, ".requeen-"+r.ID) // without links
		l.all = append(l.all, Aside{Node: node, Path: dir, Restore: r.ID, Place: path.Clean(place), Exclude: r.Exclude})
	}
}

// Asides returns the data that the run has set aside, once it has ended.
func (e *Effects) Asides() []Aside { return e.asides.all }

// ExcludedFileIn returns a file of set-aside data that patterns leave out of backups, or "".
func (e *Effects) ExcludedFileIn(ctx context.Context, a Aside, patterns []string) (file string, _ error) {
	h, err := e.Reach.Host(a.Node)
	if err != nil || len(patterns) == 0 {
		return "", err
	}
	err = e.Reach.WithRestoreTargetMounted(ctx, h, a.Node, a.Restore, func(host.MountedVolume) (err error) {
		file, err = h.FindExcludedFile(ctx, a.Path, a.Place, patterns)
		return err
	})
	return file, err
}

// RemoveUnneeded is RemoveAside that returns, as a clause, why one stays that a process uses or that holds a repository.
func (e *Effects) RemoveUnneeded(ctx context.Context, a Aside) (needed string, _ error) {
	err := e.RemoveAside(ctx, a)
	if refusal, is := errors.AsType[*ssh.Error](err); is && errors.Is(err, host.ErrNeeded) {
		return strings.TrimSuffix(refusal.Diagnostic.Detail, "."), nil
	}
	return "", err
}

// RemoveAside removes one. A directory of another name, or of a recovery that
// still holds the host, is refused with host's errors; one that is gone is no
// error.
func (e *Effects) RemoveAside(ctx context.Context, a Aside) error {
	h, err := e.Reach.Host(a.Node)
	if err != nil {
		return err
	}
	if a.Restore != "" {
		return e.Reach.WithRestoreTargetMounted(ctx, h, a.Node, a.Restore, func(in host.MountedVolume) error {
			return h.RemoveMountedAside(ctx, host.Guard{Cluster: a.Cluster, Token: a.Token, MachineID: a.Host.MachineID}, a.Restore, a.Path, in)
		})
	}
	return h.RemoveAside(ctx, host.AsideRemoval{Cluster: a.Cluster, Token: a.Token, MachineID: a.Host.MachineID,
		SwarmDir: a.Host.SwarmDir.Path, Path: a.Path})
}

// SetAside sets aside a host's copy of a volume or directory, as a restore does, and leaves an empty one in its place.
// It returns the directories that hold the copy, none for a file or an empty or missing place, and a
// *ports.DataUsedError while a container uses it. id has the form of a restore's ID, and is no restore's. After an
// interruption it can be called with the same id or another.
func (e *Effects) SetAside(ctx context.Context, at ports.Shape, id, source string) (paths []string, err error) {
	d := ports.DataRestore{Shape: at, RestoreID: id, Replace: true}
	d.Kind, d.Name, _ = strings.Cut(source, ".")
	switch d.Kind {
	case state.DataVolume:
		d.Volume = state.UnescapeSourceNameWithoutNode(d.Name)
	case state.DataDirectory:
		d.Path = state.UnescapeSourceNameWithoutNode(d.Name)
	default:
		return nil, fmt.Errorf("%s is neither a volume nor a directory", source)
	}
	h, err := e.Reach.Host(at.Node)
	if err != nil {
		return nil, err
	}
	recorded := d
	_, recorded.Name, _ = strings.Cut(state.SetAsideSourceID(source), ".")
	err = e.inExistingPlace(ctx, h, d, func(place reach.DataLocation) error {
		if why := whyNotOwnCopy(d, place); why != "" {
			return fmt.Errorf("%s: %s is not set aside, because %s", at.Node, source, why)
		}
		r := hostRestore(recorded, place)
		r.Unused = func(ctx context.Context) error { return e.checkTargetUnused(ctx, d, place) }
		used := r.Unused(ctx)
		if used == nil {
			paths, err = h.SetDataAside(ctx, r)
			return err
		}
		if seen, err := h.LookData(ctx, r); err == nil && (!seen.Filled || isFile(d)) {
			return nil
		}
		return used
	})
	return paths, err
}

// whyNotOwnCopy returns, as a clause, why a place holds more than one host's copy of a service's data, or "".
func whyNotOwnCopy(d ports.DataRestore, place reach.DataLocation) string {
	storage := cmp.Or(d.Host.Storage, &state.Storage{})
	v, p := cmp.Or(storage.Volume(d.Volume), &state.LocalVolume{}), cmp.Or(storage.Path(place.Path), &state.LocalPath{})
	dir, root := cmp.Or(p.Real, place.Path), d.Host.Engine.DataRoot
	isHostPath := d.Kind == state.DataDirectory || place.IsBindVolume
	switch {
	case v.Shared || p.Server != "":
		return "it is on a file server that other hosts also use"
	case isHostPath && (!applications.MayHoldApplicationData(dir, root) || state.IsPathWithin(root, dir)):
		return "it belongs to the host or its engine"
	}
	return ""
}

// isFile reports whether a directory source was observed to be a single file.
func isFile(d ports.DataRestore) bool {
	p := cmp.Or(d.Host.Storage, &state.Storage{}).Path(d.Path)
	return p != nil && p.Kind == state.PathFile
}

// setLogsAside keeps stopped containers from replaying their SQLite logs onto restored files that they mount alone.
func (e *Effects) setLogsAside(ctx context.Context, d ports.DataRestore, held state.BackupData) error {
	hasSQLite := slices.ContainsFunc(held.Databases, func(db state.Database) bool { return db.Kind == state.SQLite })
	if d.Kind != state.DataDirectory || d.OnlyStage || !held.File && !hasSQLite {
		return nil
	}
	isRestored := func(source string) bool { // an excluded file stays, and needs its log
		return state.IsPathWithin(source, d.Path) && (source == d.Path || !host.IsExcluded(strings.TrimPrefix(source, d.Path+"/"), held.Exclude))
	}
	return e.Reach.OnEngineFor(ctx, d.Node, scaling.ContainerOperationTimeout, func(ctx context.Context, c *engine.Client) error {
		logs, err := c.FindContainerLayerLogs(ctx, isRestored, database.SQLiteLogSuffixes...)
		for _, log := range logs {
			if err == nil && !log.IsContainerRunningOrPaused {
				err = c.CopyAndTruncateDatabaseLog(ctx, log, ".requeen-"+d.RestoreID)
			}
		}
		return err
	})
}
