package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/internal/world/effects/wal"
	"github.com/requeen/requeen/schema"
)

// withWALUpToNamedTime adds the stored WAL that brings a database to the time that an argument names. It returns h as it
// is if the argument is no time, or if no point_in_time block names the database.
func (s *Commands) withWALUpToNamedTime(
	ctx context.Context, open catalog.Catalog, h storedDatabase, argument string,
) (storedDatabase, error) {
	target, isTime := state.ParseBackupCutoffTime(argument, s.Now().Local())
	block := open.Config.WALBackup(h.db.Name)
	if !isTime || block == nil || h.source.Dump != nil {
		return h, nil
	}
	target = state.ReplayTarget(argument, target)
	base, _ := walchain.BaseIn(h.backupID, h.source, h.db.Name) // Without a base there is no route.
	var err error
	repositories := withOtherPlaces(h.repo, open, block)
	if h.replay, err = wal.FindReplay(ctx, h.db.Name, base, target, repositories...); errors.Is(err, wal.ErrNoRoute) {
		return h, diag.Diagnostic{Severity: diag.Error, Code: diag.TimeNotRestorable,
			Summary: fmt.Sprintf("%s can't be dumped as of %s", h.db.Name, words.Second(target.UTC())),
			Detail:  fmt.Sprintf("The stored WAL does not lead from backup %s to that time.", h.backupID),
			Remedy: "To dump that backup without WAL, name its ID. If the time is very recent, first run: " +
				"requeen backup wal " + block.Name}
	}
	if err == nil {
		_, _ = fmt.Fprintf(s.Err, "The WAL of %s is replayed up to %s.\n", h.db.Name, words.Second(target.UTC()))
	}
	return h, err
}

// withOtherPlaces returns a repository, followed by the other open ones in which a backup block stores its WAL. block may
// be nil.
func withOtherPlaces(first *repository.Repository, open catalog.Catalog, block *schema.Backup) []*repository.Repository {
	others := lists.Filter(open.RepositoriesInConfigOrder(), func(r *repository.Repository) bool {
		return r != first && block != nil && block.HasPlace(r.Name())
	})
	return append([]*repository.Repository{first}, others...)
}
