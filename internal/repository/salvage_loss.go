package repository

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

const (
	// maxLostFilesListed is the maximum number of lost files that one message lists.
	maxLostFilesListed = 10
	// maxOlderBackupsSearched is the maximum number of older backups that are searched for a lost file.
	maxOlderBackupsSearched = 60
)

// PartialLossError is the ErrDigest for a source of which only some files are lost. It gives access to the readable files.
type PartialLossError struct {
	error
	Readable *SalvagedSource
}

func (e *PartialLossError) Unwrap() error { return e.error }

// damageCause returns the description of the damage, without the generic prefix of restic.ErrDamaged.
func (s *SalvagedSource) damageCause() string {
	return strings.TrimPrefix(s.FirstDamageErr.Error(), restic.ErrDamaged.Error()+": ")
}

// QuotedLostPath returns the quoted path of a lost file for messages. A directory's path ends in a slash.
func QuotedLostPath(l LostEntry) string {
	if l.IsDirectory {
		l.Path += "/"
	}
	return fmt.Sprintf("%q", l.Path)
}

// DescribeLoss returns a message that lists the lost files of the source d, and the other repositories that could not be
// read.
func (s *SalvagedSource) DescribeLoss(d state.BackupData) string {
	text := "No copy of backup " + s.backup.ID + " has an undamaged version of " +
		words.Few(lists.Map(s.Lost, QuotedLostPath), maxLostFilesListed) + "."
	if s.IsAllLost() {
		text = "No copy of backup " + s.backup.ID + " has an undamaged version of this data: " + s.damageCause() + "."
	}
	for _, err := range s.CopyAccessErrors {
		text += " Another repository could not be read: " + words.Sentence(err.Error())
	}
	if len(s.Lost) > maxLostFilesListed {
		text += " To list all of them: requeen backup files " + s.backup.ID + " " + words.Argument(d.ID()) + "."
	}
	return text
}

// LossError returns the error that reports the lost files of the source d, with the commands that retrieve older
// versions. It is a *PartialLossError unless the whole source is lost.
func (s *SalvagedSource) LossError(ctx context.Context, d state.BackupData) error {
	if s.IsAllLost() {
		remedy, restore := s.SuggestLastIntactBackup(ctx, d)
		return &repoerr.Error{Kind: repoerr.ErrDigest, Code: diag.BackupDamaged, URL: s.repo.url,
			What: d.ID() + " can't be read", Why: s.DescribeLoss(d), Remedy: remedy, Restore: restore}
	}
	err := s.repo.refuse(repoerr.ErrDigest, "a part of "+d.ID()+" can't be read", s.DescribeLoss(d),
		s.SuggestOlderVersions(ctx, d, downloadFilesCommand), nil)
	return &PartialLossError{err, s}
}

// olderBackupsWithSource returns the backups of the same swarm that are older than reference and hold a trusted copy of
// a source. It returns at most maxOlderBackupsSearched, newest first.
func (r *Repository) olderBackupsWithSource(ctx context.Context, reference state.Backup, source string) []state.Backup {
	all, _ := r.List(ctx) // if listing fails, the message suggests no older backup
	all = lists.Filter(all, func(b state.Backup) bool {
		isEarlier := b.SwarmID == reference.SwarmID && b.TakenAt.Before(reference.TakenAt)
		return isEarlier && b.Problem == nil && !b.IsUndo() && b.HoldsWhole(source)
	})
	return all[:min(len(all), maxOlderBackupsSearched)]
}

// salvageFromOlderBackup salvages the given paths of a source from the older backup b. It returns nil if b does not
// store the source in restic, or if salvaging fails.
func (s *SalvagedSource) salvageFromOlderBackup(
	ctx context.Context, b state.Backup, source string, paths []string,
) *SalvagedSource {
	d, scope := *b.Source(source), restic.SalvageScope{Paths: paths}
	switch b.SnapshotOf(d).Repository {
	case "":
		return nil
	case s.object.Snapshot.Repository:
		scope.KnownLostBlobIDs = s.LostBlobIDs
	}
	older, _ := s.repo.buildSalvagedSnapshot(ctx, b.ID, d, scope, s.repo.opts.Reads)
	return older
}

// listedLostPaths returns the paths of those lost files that DescribeLoss lists by name.
func (s *SalvagedSource) listedLostPaths() []string {
	return lists.Map(s.Lost[:min(len(s.Lost), maxLostFilesListed)], func(l LostEntry) string { return l.Path })
}

// SuggestOlderVersions returns a message with the commands that retrieve the newest readable versions of the lost files that
// DescribeLoss lists. command formats one such command for a backup and its paths.
func (s *SalvagedSource) SuggestOlderVersions(
	ctx context.Context, d state.BackupData, command func(backup string, d state.BackupData, paths []string) string,
) string {
	var offers []string
	left := s.listedLostPaths()
	for _, b := range s.repo.olderBackupsWithSource(ctx, s.backup, d.ID()) {
		older := s.salvageFromOlderBackup(ctx, b, d.ID(), left)
		if older == nil || len(older.RecoveredPaths) == 0 {
			continue
		}
		offers = append(offers, "For the version of "+words.Time(b.TakenAt)+": "+command(b.ID, d, older.RecoveredPaths))
		left = slices.DeleteFunc(left, func(p string) bool { return slices.Contains(older.RecoveredPaths, p) })
		if len(left) == 0 {
			break
		}
	}
	if len(offers) == 0 {
		return "No readable older version was found"
	}
	return strings.Join(offers, "\n")
}

// downloadFilesCommand returns the requeen command that downloads the given paths of a backup's source to this machine.
func downloadFilesCommand(backup string, d state.BackupData, paths []string) string {
	arguments := lists.Map(append([]string{d.ID()}, paths...), words.Argument)
	return "requeen backup files -out older " + backup + " " + strings.Join(arguments, " ")
}

// SuggestLastIntactBackup returns the restore of the source d from the newest older backup in which it is completely
// readable, and a message that recommends it. If there is none, the restore is nil and the message says so.
func (s *SalvagedSource) SuggestLastIntactBackup(ctx context.Context, d state.BackupData) (string, *cmdline.Restore) {
	for _, b := range s.repo.olderBackupsWithSource(ctx, s.backup, d.ID()) {
		isWhole := func(paths []string) bool {
			older := s.salvageFromOlderBackup(ctx, b, d.ID(), paths)
			return older != nil && len(older.Lost) == 0
		}
		o, _ := find(b, b.Source(d.ID()).Object)
		isWholeArchive := !o.InRestic() && s.repo.checkStored(ctx, b.ID, o) == nil
		// Trying the lost paths first rules most backups out without reading all of the source.
		if isWholeArchive || isWhole(s.listedLostPaths()) && (s.IsAllLost() || isWhole(nil)) {
			restore := cmdline.ApplyRestore(b.ID, d.ID())
			return fmt.Sprintf("Its last complete copy is from %s. To restore that: %s",
				words.Time(b.TakenAt), restore), &restore
		}
	}
	return "No complete older copy was found", nil
}

// VerifySnapshotOpenable returns an ErrDigest if the key or the snapshot file that an object in restic needs is
// damaged, and can't be salvaged from any copy.
func (r *Repository) VerifySnapshotOpenable(ctx context.Context, id string, o state.StoredObject) error {
	failure := r.resticRepository(o.Snapshot.Repository, "").VerifyKeyAndSnapshotFile(ctx, o.Snapshot.ID)
	if errors.Is(failure, restic.ErrDamaged) && r.opts.Salvage != nil {
		noFiles := restic.SalvageScope{Paths: []string{""}, NamesOnly: true}
		s, err := r.buildSalvagedSnapshot(ctx, id, state.BackupData{Object: o.Name}, noFiles, nil)
		if err != nil || s.SnapshotID != "" {
			return err
		}
	}
	if failure != nil {
		return r.wrapResticError("checking "+o.Snapshot.Repository+" for backup "+id, failure)
	}
	return nil
}

// ErrIfOnlyOlderBackupOpens returns an ErrDigest if every restic snapshot of a backup has lost its key or snapshot file, while an
// older backup still has a usable snapshot. It returns nil in all other cases.
func (r *Repository) ErrIfOnlyOlderBackupOpens(ctx context.Context, b state.Backup) (lost error) {
	for _, o := range lists.Filter(b.Stored, state.StoredObject.InRestic) {
		if lost = r.VerifySnapshotOpenable(ctx, b.ID, o); !errors.Is(lost, repoerr.ErrDigest) {
			return nil
		}
	}
	if lost == nil || len(b.Data) == 0 {
		return nil
	}
	for _, older := range r.olderBackupsWithSource(ctx, b, b.Data[0].ID()) {
		isUsable := func(o state.StoredObject) bool {
			return o.InRestic() && r.VerifySnapshotOpenable(ctx, older.ID, o) == nil
		}
		if slices.ContainsFunc(older.Stored, isUsable) {
			return lost
		}
	}
	return nil
}
