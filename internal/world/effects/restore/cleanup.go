package restore

import (
	"context"
	"errors"
	"path"
	"strings"
	"sync"

	"github.com/requeen/requeen/internal/state"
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
func (room *Room) Asides() []Aside { return room.asides.all }

// ExcludedFileIn returns a file of set-aside data that patterns leave out of backups, or "".
func (room *Room) ExcludedFileIn(ctx context.Context, a Aside, patterns []string) (file string, _ error) {
	h, err := room.Reach.Host(a.Node)
	if err != nil || len(patterns) == 0 {
		return "", err
	}
	err = room.Reach.InRestoredVolume(ctx, h, a.Node, a.Restore, func(host.MountedVolume) (err error) {
		file, err = h.ExcludedFileIn(ctx, a.Path, a.Place, patterns)
		return err
	})
	return file, err
}

// RemoveUnneeded is RemoveAside that returns, as a clause, why one stays that a process uses or that holds a repository.
func (room *Room) RemoveUnneeded(ctx context.Context, a Aside) (needed string, _ error) {
	err := room.RemoveAside(ctx, a)
	if refusal, is := errors.AsType[*ssh.Error](err); is && errors.Is(err, host.ErrNeeded) {
		return strings.TrimSuffix(refusal.Diagnostic.Detail, "."), nil
	}
	return "", err
}

// RemoveAside removes one. A directory of another name, or of a recovery that
// still holds the host, is refused with host's errors; one that is gone is no
// error.
func (room *Room) RemoveAside(ctx context.Context, a Aside) error {
	h, err := room.Reach.Host(a.Node)
	if err != nil {
		return err
	}
	if a.Restore != "" {
		return room.Reach.InRestoredVolume(ctx, h, a.Node, a.Restore, func(in host.MountedVolume) error {
			return h.RemoveMountedAside(ctx, host.Guard{Cluster: a.Cluster, Token: a.Token, MachineID: a.Host.MachineID}, a.Restore, a.Path, in)
		})
	}
	return h.RemoveAside(ctx, host.AsideRemoval{Cluster: a.Cluster, Token: a.Token, MachineID: a.Host.MachineID,
		SwarmDir: a.Host.SwarmDir.Path, Path: a.Path})
}
