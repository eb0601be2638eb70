package restic

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
)

// Mark is the name of a marker file in which requeen records the state of a restic repository. restic never sees these
// files, and no restore depends on them.
type Mark string

// These are the marker files that a restic repository can have.
const (
	// Uploading is set from the start of an upload until a backup's manifest refers to the uploaded snapshot.
	Uploading Mark = "requeen-uploading"
	// Damaged marks a damaged repository, and its file describes the damage. Such a repository gets no new snapshots
	// and is not pruned.
	Damaged Mark = "requeen-damaged"
	// Retired marks a repository that gets no new snapshots. Its node starts a new repository with the next backup.
	Retired Mark = "requeen-retired"
	// Suspect marks a repository whose files may have been overwritten. It gets no new snapshots until all of its files
	// have been read back.
	Suspect Mark = "requeen-suspect"
	// Foreign marks a repository whose password may be known to others than the recipients to whom its backups are
	// encrypted.
	Foreign Mark = "requeen-foreign"

	// released marks a repository from which snapshots were removed, but whose unused data is not yet pruned.
	released Mark = "requeen-released"
	// probe is written and removed at once, to test whether the storage allows deleting new files.
	probe Mark = "requeen-probe"
)

// Marks lists the names in a repository's root directory, which include its marker files and its config file.
type Marks []string

// Has reports whether the marker file mark exists.
func (m Marks) Has(mark Mark) bool { return slices.Contains(m, string(mark)) }

// Exists reports whether the repository was created completely, that is, whether its config file is listed.
func (m Marks) Exists() bool { return m.Has(configFile) }

// IsClosed reports whether the repository must get no new snapshots, because it is damaged, retired or suspect.
func (m Marks) IsClosed() bool { return m.Has(Damaged) || m.Has(Retired) || m.Has(Suspect) }

// Marks lists the repository's root directory, which holds its marker files.
func (r Repository) Marks(ctx context.Context) (Marks, error) { return r.Store.Names(ctx, r.Prefix) }

// Set writes a marker file with text as its content. A write that the storage declines is not an error, because it
// means that the file already exists and can't be replaced.
func (r Repository) Set(ctx context.Context, mark Mark, text string) error {
	if err := store.WriteAll(ctx, r.Store, r.Prefix+string(mark), []byte(text+"\n")); !errors.Is(err, store.ErrDeclined) {
		return err
	}
	return nil
}

// Clear removes a marker file.
func (r Repository) Clear(ctx context.Context, mark Mark) error {
	return r.Store.Remove(ctx, r.Prefix+string(mark))
}

// Damage returns the damage that the marker file Damaged records, as an ErrDamaged. It returns nil if that file does
// not exist.
func (r Repository) Damage(ctx context.Context) error {
	text, err := store.ReadAll(ctx, r.Store, r.Prefix+string(Damaged), store.RecordLimit)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return damage(strings.Join(strings.Fields(string(text)), " "))
}

// damage is an ErrDamaged with the message that was recorded when the damage was first found.
type damage string

func (d damage) Error() string { return string(d) }
func (d damage) Unwrap() error { return ErrDamaged }

// NoteDamage returns err unchanged. If err is an ErrDamaged, it first tries to record err in the marker file Damaged.
func (r Repository) NoteDamage(ctx context.Context, err error) error {
	if errors.Is(err, ErrDamaged) {
		// Writing the marker must not recreate the directory of a repository that was removed.
		if marks, _ := r.Marks(ctx); len(marks) > 0 && !marks.Has(Damaged) {
			_ = r.Set(ctx, Damaged, err.Error())
		}
	}
	return err
}
