package repository

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

const (
	// mostNamed is how many lost files a message names.
	mostNamed = 10
	// mostOlder is in how many older backups a lost file is searched.
	mostOlder = 60
)

// PartialError is the ErrDigest of a source of which some files are lost.
type PartialError struct {
	error
	Rest *Salvaged
}

func (e *PartialError) Unwrap() error { return e.error }

func (s *Salvaged) cause() string {
	return strings.TrimPrefix(s.Damage.Error(), restic.ErrDamaged.Error()+": ")
}

// LossName returns the quoted path of a loss. That of a directory ends in a slash.
func LossName(l Loss) string {
	if l.IsDirectory {
		l.Path += "/"
	}
	return fmt.Sprintf("%q", l.Path)
}

// LossText returns sentences that name the lost files of the source d.
func (s *Salvaged) LossText(d state.BackupData) string {
	text := "No copy of backup " + s.backup.ID + " has " + words.Few(lists.Map(s.Lost, LossName), mostNamed) + " undamaged."
	if s.IsAllLost() {
		text = "No copy of backup " + s.backup.ID + " has it undamaged: " + s.cause() + "."
	}
	for _, err := range s.CopyErrors {
		text += " Another repository could not be read: " + words.Sentence(err.Error())
	}
	if len(s.Lost) > mostNamed {
		text += " All are listed by: requeen backup files " + s.backup.ID + " " + words.Argument(d.ID()) + "."
	}
	return text
}

// LossError returns the error for the lost files of the source d, with the way to older versions.
func (s *Salvaged) LossError(ctx context.Context, d state.BackupData) error {
	if s.IsAllLost() {
		return s.repo.refuse(repoerr.ErrDigest, d.ID()+" can't be read", s.LossText(d), s.LastWholeCopy(ctx, d), nil)
	}
	return &PartialError{s.repo.refuse(repoerr.ErrDigest, "a part of "+d.ID()+" can't be read", s.LossText(d), s.OlderVersions(ctx, d, getCommand), nil), s}
}

// olderHolders returns the earlier backups with a good copy of a source, the newest first.
func (r *Repository) olderHolders(ctx context.Context, than state.Backup, source string) []state.Backup {
	all, _ := r.List(ctx) // the message then offers none
	all = lists.Filter(all, func(b state.Backup) bool {
		isEarlier := b.SwarmID == than.SwarmID && b.TakenAt.Before(than.TakenAt)
		return isEarlier && b.Problem == nil && !b.IsUndo() && b.HoldsWhole(source)
	})
	return all[:min(len(all), mostOlder)]
}

// inOlder salvages some paths of a source in another backup. It returns nil if restic does not hold them.
func (s *Salvaged) inOlder(ctx context.Context, b state.Backup, source string, paths []string) *Salvaged {
	d, scope := *b.Source(source), restic.Scope{Paths: paths}
	switch b.SnapshotOf(d).Repository {
	case "":
		return nil
	case s.object.Snapshot.Repository:
		scope.Unreadable = s.Unreadable
	}
	older, _ := s.repo.salvage(ctx, b.ID, d, scope, s.repo.opts.Reads)
	return older
}

func (s *Salvaged) namedPaths() []string {
	return lists.Map(s.Lost[:min(len(s.Lost), mostNamed)], func(l Loss) string { return l.Path })
}

// OlderVersions returns sentences with the commands for the newest readable versions of the files that LossText names.
func (s *Salvaged) OlderVersions(ctx context.Context, d state.BackupData, command func(backup string, d state.BackupData, paths []string) string) string {
	var offers []string
	left := s.namedPaths()
	for _, b := range s.repo.olderHolders(ctx, s.backup, d.ID()) {
		older := s.inOlder(ctx, b, d.ID(), left)
		if older == nil || len(older.Found) == 0 {
			continue
		}
		offers = append(offers, "For the version of "+words.Time(b.TakenAt)+": "+command(b.ID, d, older.Found))
		if left = slices.DeleteFunc(left, func(p string) bool { return slices.Contains(older.Found, p) }); len(left) == 0 {
			break
		}
	}
	if len(offers) == 0 {
		return "No readable older version was found"
	}
	return strings.Join(offers, "\n")
}

// getCommand returns the command that writes files of a backup to this machine.
func getCommand(backup string, d state.BackupData, paths []string) string {
	return "requeen backup files -out older " + backup + " " + strings.Join(lists.Map(append([]string{d.ID()}, paths...), words.Argument), " ")
}

// LastWholeCopy returns a sentence with the command that restores the newest earlier copy of which all is readable.
func (s *Salvaged) LastWholeCopy(ctx context.Context, d state.BackupData) string {
	for _, b := range s.repo.olderHolders(ctx, s.backup, d.ID()) {
		isWhole := func(paths []string) bool {
			older := s.inOlder(ctx, b, d.ID(), paths)
			return older != nil && len(older.Lost) == 0
		}
		o, _ := find(b, b.Source(d.ID()).Object)
		isWholeArchive := !o.InRestic() && s.repo.checkStored(ctx, b.ID, o) == nil
		if isWholeArchive || isWhole(s.namedPaths()) && (s.IsAllLost() || isWhole(nil)) {
			return fmt.Sprintf("Its last whole copy is of %s. To restore that: requeen apply -restore=%s -only=%s", words.Time(b.TakenAt), b.ID, words.Argument(d.ID()))
		}
	}
	return "No whole older copy was found"
}

// VerifyRoot returns an ErrDigest if no copy has the key or the snapshot file of an object in restic.
func (r *Repository) VerifyRoot(ctx context.Context, id string, o state.StoredObject) error {
	failure := r.restic(o.Snapshot.Repository, "").Holds(ctx, o.Snapshot.ID)
	if errors.Is(failure, restic.ErrDamaged) && r.opts.Salvage != nil {
		s, err := r.salvage(ctx, id, state.BackupData{Object: o.Name}, restic.Scope{Paths: []string{""}, NamesOnly: true}, nil)
		if err != nil || s.ID != "" {
			return err
		}
	}
	if failure != nil {
		return r.resticFailed("checking "+o.Snapshot.Repository+" for backup "+id, failure)
	}
	return nil
}

// VerifyRoots returns an ErrDigest if all snapshots of a backup are lost, and an earlier backup has one.
func (r *Repository) VerifyRoots(ctx context.Context, b state.Backup) (lost error) {
	for _, o := range lists.Filter(b.Stored, state.StoredObject.InRestic) {
		if lost = r.VerifyRoot(ctx, b.ID, o); !errors.Is(lost, repoerr.ErrDigest) {
			return nil
		}
	}
	if lost == nil || len(b.Data) == 0 {
		return nil
	}
	for _, older := range r.olderHolders(ctx, b, b.Data[0].ID()) {
		if slices.ContainsFunc(older.Stored, func(o state.StoredObject) bool { return o.InRestic() && r.VerifyRoot(ctx, older.ID, o) == nil }) {
			return lost
		}
	}
	return nil
}
