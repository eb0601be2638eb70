package restore

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/host"
)

// StageData lays the data of a volume or directory beside their place.
func (room *Room) StageData(ctx context.Context, d ports.DataRestore, progress func(ports.StoreProgress)) error {
	if d.OnlyStage = room.canStage(ctx, d); !d.OnlyStage {
		return room.ReadyData(ctx, d)
	}
	_, err := room.RestoreData(ctx, d, progress)
	return err
}

// canStage reports whether a place can be reached before the run's first step. A step may have to start its engine,
// and a plugin may mount a volume on one node at a time.
func (room *Room) canStage(ctx context.Context, d ports.DataRestore) bool {
	if d.Dump != nil || d.Host.MachineID == "" || d.Host.Engine.Answered != state.Present {
		return false
	}
	if d.Kind != state.DataVolume {
		return true
	}
	if v, err := room.Reach.Volume(ctx, d.Node, d.Volume); err != nil || v.Looked != state.Absent {
		return err == nil && v.Driver == "local"
	}
	repo, err := room.Reach.RepositoryToRestore(ctx, d.Repository)
	if err != nil {
		return false
	}
	defer func() { _ = repo.Close() }()
	held, _, err := room.Contents.HeldData(ctx, repo, d)
	return err == nil && contents.VolumeAsHeld(d, held).Driver == "local"
}

// treeOf returns the files of a source for a restore that fetches only those which differ. A part of a server's
// database is of no use, so all of one is set aside.
func treeOf(repo *repository.Repository, backup string, held state.BackupData, progress func(ports.StoreProgress)) *host.Tree {
	hasServer := len(held.Instances) > 0 || slices.ContainsFunc(held.Databases, func(db state.Database) bool { return db.Kind != state.SQLite })
	return &host.Tree{Source: repo.Tree(backup, held), Copies: hasServer,
		Progress: func(bytes int64) { progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: bytes}) }}
}
