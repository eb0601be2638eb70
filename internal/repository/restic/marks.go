package restic

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
)

// Mark is a small file beside restic's own, which restic never sees. No restore rests on one.
type Mark string

// The marks of a repository.
const (
	// Uploading is there from the start of an upload until a manifest names its snapshot.
	Uploading Mark = "requeen-uploading"
	// Damaged holds what was found. Such a repository is neither added to nor pruned.
	Damaged Mark = "requeen-damaged"
	// Retired says that its source is to begin a new repository.
	Retired Mark = "requeen-retired"
	// Suspect says that files may have been overwritten. The repository is closed until all of them were read back.
	Suspect Mark = "requeen-suspect"
	// Foreign says that other recipients than those of its backups know the password.
	Foreign Mark = "requeen-foreign"

	released Mark = "requeen-released" // snapshots were removed, and their data not yet
	probe    Mark = "requeen-probe"
)

// Marks are the names at the top of a repository.
type Marks []string

// Has reports whether a mark is set.
func (m Marks) Has(mark Mark) bool { return slices.Contains(m, string(mark)) }

// Exists reports whether the repository was made to its end.
func (m Marks) Exists() bool { return m.Has(configFile) }

// IsClosed reports whether the repository's source has to begin a new one.
func (m Marks) IsClosed() bool { return m.Has(Damaged) || m.Has(Retired) || m.Has(Suspect) }

// Marks returns the repository's marks.
func (r Repository) Marks(ctx context.Context) (Marks, error) { return r.Store.Names(ctx, r.Prefix) }

// Set writes a mark. A storage that declines that has it already.
func (r Repository) Set(ctx context.Context, mark Mark, text string) error {
	if err := store.WriteAll(ctx, r.Store, r.Prefix+string(mark), []byte(text+"\n")); !errors.Is(err, store.ErrDeclined) {
		return err
	}
	return nil
}

// Clear removes a mark.
func (r Repository) Clear(ctx context.Context, mark Mark) error {
	return r.Store.Remove(ctx, r.Prefix+string(mark))
}

// Damage returns what the mark Damaged says as an ErrDamaged, or nil where it is not set.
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

// damage is an ErrDamaged that was found earlier, in the words of then.
type damage string

func (d damage) Error() string { return string(d) }
func (d damage) Unwrap() error { return ErrDamaged }

// NoteDamage sets the mark Damaged if err is an ErrDamaged, as far as the storage lets it, and returns err.
func (r Repository) NoteDamage(ctx context.Context, err error) error {
	if errors.Is(err, ErrDamaged) {
		if marks, _ := r.Marks(ctx); len(marks) > 0 && !marks.Has(Damaged) { // a directory that is gone must not come back
			_ = r.Set(ctx, Damaged, err.Error())
		}
	}
	return err
}
