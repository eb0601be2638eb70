package restore

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
)

// salvagedSource is the readable part of a damaged source in a backup. The run caches it, because finding it requires
// reading the whole source.
type salvagedSource struct {
	*repository.SalvagedSource
	lossMessage string // a message that names the lost files and their older versions; "" if there is none
	refusalErr  error  // the reason why the readable part must not be restored, or nil
}

// restoreOrSalvage restores a source on a host. If its restic snapshot of files turns out to be damaged, it restores
// the files that are still readable, provided that an incomplete restore is permitted. Sources that are stored as a
// stream handle damage by themselves.
func (e *Effects) restoreOrSalvage(
	ctx context.Context, repo *repository.Repository, h host.Machine, d ports.DataRestore, held state.BackupData,
	r host.DataRestore, progress func(ports.StoreProgress),
) (host.DataRestored, error) {
	reads := func(n int64) { progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: n}) }
	known, _ := e.salvaged.Load(salvageCacheKey(d))
	s, isKnown := known.(salvagedSource)
	if !isKnown {
		done, err := h.RestoreData(ctx, r, openCounted(repo.OpenSource, d.Backup, held, progress))
		if r.Snapshot == nil || !reach.MatchesAnyError(err, []error{host.ErrUnpack, repoerr.ErrDigest, repoerr.ErrUnavailable}) {
			return done, err
		}
		if held.Inside != nil { // an inner source's archive is completed from other repositories, or fails
			r.Snapshot = nil
			return h.RestoreData(ctx, r, openCounted(repo.OpenSource, d.Backup, held, progress))
		}
		if s, err = e.salvageAndCacheSource(ctx, repo, d, held, err, reads); err != nil {
			return done, err
		}
	}
	place, err := h.LookData(ctx, r)
	if err == nil {
		err = s.checkRestorePermitted(d, place.Filled)
	}
	if err != nil {
		return host.DataRestored{}, err
	}
	r.Snapshot.Tree.Source = s.SourceTree(held)
	r.IsIncomplete = len(s.Lost) > 0
	serve := func(ctx context.Context, run func(context.Context, host.ResticConnection) error) error {
		return s.ServeSnapshotToHost(ctx, reads, func(ctx context.Context, password string, conn io.ReadWriter) error {
			return run(ctx, host.ResticConnection{PasswordAndStorageSettings: password, Conn: conn})
		})
	}
	r.Snapshot = &host.ResticSnapshot{
		ID: s.SnapshotID, Tree: r.Snapshot.Tree, TopLevelDataFolder: held.Folder, WithConnection: serve,
	}
	return h.RestoreData(ctx, r, nil)
}

// verifyOrSalvage verifies a restic snapshot of files without unpacking it. A damaged snapshot passes if restoring only
// its readable files is permitted.
func (e *Effects) verifyOrSalvage(
	ctx context.Context, repo *repository.Repository, d ports.DataRestore, held state.BackupData,
) error {
	err := repo.VerifySourceBeforeRestore(ctx, d.Backup, held)
	if !errors.Is(err, repoerr.ErrDigest) {
		return err
	}
	s, err := e.salvageAndCacheSource(ctx, repo, d, held, err, nil)
	if err != nil {
		return err
	}
	return s.checkRestorePermitted(d, true)
}

func salvageCacheKey(d ports.DataRestore) [4]string {
	return [4]string{d.Repository, d.Backup, d.Kind, d.Name}
}

// salvageAndCacheSource finds and caches the readable part of a source after reading it has failed. If the source is not
// damaged, it returns the original failure.
func (e *Effects) salvageAndCacheSource(
	ctx context.Context, repo *repository.Repository, d ports.DataRestore, held state.BackupData,
	failure error, reads func(int64),
) (s salvagedSource, err error) {
	if s.SalvagedSource, err = repo.SalvageSource(ctx, d.Backup, held, failure, reads); err != nil {
		return s, err
	}
	switch {
	case s.IsAllLost():
		s.refusalErr = s.LossError(ctx, held)
	case slices.ContainsFunc(s.Lost, func(l repository.LostEntry) bool { return mayBelongToDatabase(held, l) }):
		remedy, restore := s.SuggestLastIntactBackup(ctx, held)
		s.refusalErr = diag.Diagnostic{
			Severity: diag.Error, Code: diag.BackupDamaged, Summary: "A database in " + held.ID() + " is damaged",
			Detail: s.DescribeLoss(held) + " A database is not restored with a file missing.",
			Remedy: remedy, Restore: restore,
		}
	case len(s.Lost) > 0:
		s.lossMessage = s.DescribeLoss(held) + " " + s.SuggestOlderVersions(ctx, held, restoreFilesCommand)
	}
	if ctx.Err() == nil {
		e.salvaged.Store(salvageCacheKey(d), s)
	}
	return s, ctx.Err()
}

// restoreFilesCommand returns the requeen command line that restores the given files of a source from a backup.
func restoreFilesCommand(backup string, d state.BackupData, paths []string) string {
	return cmdline.ApplyRestore(backup, d.ID()).WithFiles(paths...).String()
}

// checkRestorePermitted returns nil if the readable part of the source may be restored, and otherwise the reason
// against it. The caller sets isFilled if the target already has data.
func (s *salvagedSource) checkRestorePermitted(d ports.DataRestore, isFilled bool) error {
	switch {
	case s.lossMessage == "":
		return s.refusalErr
	case d.Incomplete == nil:
		return errors.New(s.lossMessage)
	}
	return d.Incomplete(s.lossMessage, isFilled && d.Replace)
}

// mayBelongToDatabase reports whether a lost file or directory may belong to a database.
func mayBelongToDatabase(held state.BackupData, l repository.LostEntry) bool {
	overlaps := func(dir string) bool {
		dir, lost := path.Join("/", dir), "/"+l.Path
		return dir == "/" || state.IsPathWithin(lost, dir) || state.IsPathWithin(dir, lost)
	}
	isOwner := func(db state.Database) bool {
		if db.Kind == database.SQLite { // the backup does not record its files
			return l.IsDirectory
		}
		return overlaps(db.Directory)
	}
	if isSQLiteFile(l) || slices.ContainsFunc(held.Databases, isOwner) {
		return true
	}
	return slices.ContainsFunc(held.Instances, func(i state.Instance) bool { return overlaps(i.Directory) })
}

// isSQLiteFile reports whether a lost file may belong to a SQLite database, judging by its name, its first bytes and
// the log files next to it.
func isSQLiteFile(l repository.LostEntry) bool {
	_, hasSQLiteName := database.MayBeSQLite(l.Path)
	isThumbnails := strings.EqualFold(path.Base(l.Path), "Thumbs.db")
	if hasSQLiteName && !isThumbnails {
		return true
	}
	return database.IsSQLite(l.FirstBytes) || slices.ContainsFunc(database.SQLiteLogSuffixes, l.HasSiblingWithSuffix)
}
