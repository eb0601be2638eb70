package restic

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
)

// MarkerFileName is the name of a marker file in which requeen records the state of a restic repository. restic never sees these
// files, and no restore depends on them.
type MarkerFileName string

// These are the marker files that a restic repository can have.
const (
	// MarkUploading is set from the start of an upload until a backup's manifest refers to the uploaded snapshot.
	MarkUploading MarkerFileName = "requeen-uploading"
	// MarkDamaged marks a damaged repository, and its file describes the damage. Such a repository gets no new
	// snapshots and is not pruned.
	MarkDamaged MarkerFileName = "requeen-damaged"
	// MarkRetired marks a repository that gets no new snapshots. Its node starts a new repository with the next backup.
	MarkRetired MarkerFileName = "requeen-retired"
	// MarkSuspect marks a repository whose files may have been overwritten. It gets no new snapshots until all of its
	// files have been read back.
	MarkSuspect MarkerFileName = "requeen-suspect"
	// MarkPasswordExposed marks a repository whose password may be known to others than the recipients to whom its
	// backups are encrypted.
	MarkPasswordExposed MarkerFileName = "requeen-foreign"

	// pruneDueMark marks a repository from which snapshots were removed, but whose unused data is not yet pruned.
	pruneDueMark MarkerFileName = "requeen-released"
	// deletionProbeMark is written and removed at once, to test whether the storage allows deleting new files.
	deletionProbeMark MarkerFileName = "requeen-probe"
)

// Marks lists the names in a repository's root directory, which include its marker files and its config file.
type Marks []string

// Has reports whether the marker file mark exists.
func (m Marks) Has(mark MarkerFileName) bool { return slices.Contains(m, string(mark)) }

// HasConfig reports whether the repository was created completely, that is, whether its config file is listed.
func (m Marks) HasConfig() bool { return m.Has(configFile) }

// IsClosedToNewSnapshots reports whether the repository must get no new snapshots, because it is damaged, retired or
// suspect.
func (m Marks) IsClosedToNewSnapshots() bool {
	return m.Has(MarkDamaged) || m.Has(MarkRetired) || m.Has(MarkSuspect)
}

// Marks lists the repository's root directory, which holds its marker files.
func (r Repository) Marks(ctx context.Context) (Marks, error) {
	return r.Store.ListNames(ctx, r.Prefix)
}

// SetMark writes a marker file with text as its content. A write that the storage declines is not an error, because it
// means that the file already exists and can't be replaced.
func (r Repository) SetMark(ctx context.Context, mark MarkerFileName, text string) error {
	if err := store.WriteAll(ctx, r.Store, r.Prefix+string(mark), []byte(text+"\n")); !errors.Is(err, store.ErrChangeDeclined) {
		return err
	}
	return nil
}

// ClearMark removes a marker file.
func (r Repository) ClearMark(ctx context.Context, mark MarkerFileName) error {
	return r.Store.Remove(ctx, r.Prefix+string(mark))
}

// RecordedDamageError returns the damage that the marker file MarkDamaged records, as an ErrDamaged. It returns nil if that
// file does not exist.
func (r Repository) RecordedDamageError(ctx context.Context) error {
	if marks, err := r.Marks(ctx); err == nil && !marks.Has(MarkDamaged) { // A bucket needs two requests to miss a file.
		return nil
	}
	text, err := store.ReadAll(ctx, r.Store, r.Prefix+string(MarkDamaged), store.MaxMetadataObjectBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return recordedDamageError(strings.Join(strings.Fields(string(text)), " "))
}

// recordedDamageError is an ErrDamaged with the message that was recorded when the damage was first found.
type recordedDamageError string

func (d recordedDamageError) Error() string { return string(d) }
func (d recordedDamageError) Unwrap() error { return ErrDamaged }

// MarkIfDamaged returns err unchanged. If err is an ErrDamaged, it first tries to record err in the marker file
// MarkDamaged.
func (r Repository) MarkIfDamaged(ctx context.Context, err error) error {
	if errors.Is(err, ErrDamaged) {
		// Writing the marker must not recreate the directory of a repository that was removed.
		if marks, _ := r.uncached().Marks(ctx); len(marks) > 0 && !marks.Has(MarkDamaged) {
			_ = r.SetMark(ctx, MarkDamaged, err.Error())
		}
	}
	return err
}
