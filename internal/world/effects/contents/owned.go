package contents

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// RestorableApplicationPaths returns, with their sizes, the paths that applications own inside the backed-up directory
// q.Outer, and that are missing on the node or were selected by the user. It adds what it observes of those paths to
// storage, which may be nil.
func (reader *Reader) RestorableApplicationPaths(
	ctx context.Context, q state.OwnedQuery, storage *state.Storage,
) ([]state.OwnedPath, error) {
	objects, err := reader.ObjectsOf(ctx, q.Repository, q.Backup)
	if err != nil {
		return nil, err
	}
	repo, err := reader.Reach.OpenRepositoryForRestore(ctx, q.Repository)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	b, err := repo.GetBackup(ctx, q.Backup)
	var definitions map[string]engine.Definition
	if err == nil && slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool { return !c.Missing }) {
		definitions, err = ReadStoredJSON[map[string]engine.Definition](ctx, repo, b.ID,
			state.ContainerDefinitionsArchiveName, state.ContainerDefinitionsFileName)
	}
	if err != nil {
		return nil, err
	}
	owned := ApplicationPathsIn(&b, q.Outer, objects, definitions)
	onHost := func(o state.OwnedPath) string { return path.Join(q.Outer.Path, o.Path) }
	if storage == nil { // The paths are still observed, but only for this query.
		storage = &state.Storage{}
	}
	reader.observeUnknownPaths(ctx, q.Node, storage, lists.Map(owned, onHost))
	owned = lists.Filter(owned, func(o state.OwnedPath) bool {
		kind := state.ObservedPathKind(storage, onHost(o))
		isThere := kind == state.PathDirectory || kind == state.PathFile
		if !isThere {
			return true
		}
		return o.IsNamedBy(q.Parts) || state.AnyPatternMatchesID(q.Parts, q.Outer.InnerID(o.Path))
	})
	if len(owned) == 0 {
		return nil, nil
	}
	holder := cmp.Or(q.Outer.Earlier, q.Backup)
	outer, _, err := findBackedUpSource(ctx, repo, ports.DataRestore{Backup: holder, Kind: q.Outer.Kind, Name: q.Outer.Name})
	if err != nil {
		return nil, err
	}
	return repo.MeasurePathsInSource(ctx, holder, outer, owned)
}

// observeUnknownPaths inspects those of the paths on a node that storage does not know yet, and adds the results to
// storage.
func (reader *Reader) observeUnknownPaths(ctx context.Context, node string, storage *state.Storage, paths []string) {
	paths = lists.Filter(paths, func(p string) bool { return storage.Path(p) == nil })
	if h, err := reader.Reach.Host(node); err == nil && len(paths) > 0 {
		ctx, cancel := context.WithTimeout(ctx, reach.EngineCallTimeout)
		defer cancel()
		storage.Paths = append(storage.Paths, h.InspectPaths(ctx, paths).Paths...)
		slices.SortFunc(storage.Paths, func(a, b state.LocalPath) int { return strings.Compare(a.Path, b.Path) })
	}
}

// ApplicationPathsIn returns the paths inside the backed-up directory or volume outer that belong to individual
// applications of the backup. It omits paths that the backup holds as separate sources.
func ApplicationPathsIn(
	b *state.Backup, outer state.BackupData, objects *swarmobjects.Objects, definitions map[string]engine.Definition,
) []state.OwnedPath {
	node := lists.Find(b.Nodes, func(n state.BackupNode) bool { return n.Name == outer.Node })
	owners := applications.CandidateFileOwners{Hostname: node.Hostname}
	if outer.Kind == state.DataVolume {
		owners.Volume, owners.VolumeDirectory = outer.Subject(), outer.Path
	}
	if !outer.Shared {
		owners.NodeID = outer.NodeID
	}
	for _, a := range swarmobjects.Applications(objects.Services, nil) {
		a.Tasks = objects.Tasks[a.Name]
		owners.Services = append(owners.Services, a)
	}
	for _, held := range b.Containers {
		if held.Node == outer.Node || outer.Shared {
			c := state.LocalContainer{Name: held.Name, Project: held.Application, Mounts: held.Mounts}
			c.ProjectDirectory, c.ProjectFiles = definitions[held.ID()].ComposeProjectPaths()
			owners.Containers = append(owners.Containers, c)
		}
	}
	// The recorded paths add the files that only a Compose file names, and applications that a partial backup omits.
	for _, o := range outer.Owned {
		for _, name := range o.Applications {
			owners.Containers = append(owners.Containers,
				state.LocalContainer{Project: name, ProjectFiles: []string{path.Join(outer.Path, o.Path)}})
		}
	}
	return lists.Filter(owners.ApplicationOwnedPathsBelow(outer.Path), func(o state.OwnedPath) bool {
		return b.Source(outer.InnerID(o.Path)) == nil
	})
}
