package repository

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// A bucket with a retention policy takes new objects and gives none of the old ones away
// before their time. Nothing here needs to replace or remove one but to take back what was
// stored: the lock's heartbeat then is a row of lock objects, and a backup stays.

// RetainedError is ErrRetained with the backup that its storage keeps.
type RetainedError struct {
	URL   string // of the repository, without credentials
	ID    string
	Until time.Time // zero where the storage does not tell
	Cause error
}

func (e *RetainedError) what() string {
	until := "until its retention period ends"
	if !e.Until.IsZero() {
		until = "until " + e.Until.UTC().Format("2006-01-02 15:04 MST")
	}
	return fmt.Sprintf("the storage keeps backup %s %s", e.ID, until)
}

// Error says what stays, and until when.
func (e *RetainedError) Error() string {
	return fmt.Sprintf("repository %s: %s: %v", e.URL, e.what(), e.Cause)
}

// Unwrap gives ErrRetained and the cause.
func (e *RetainedError) Unwrap() []error { return []error{repoerr.ErrRetained, e.Cause} }

// As makes it a diagnostic.
func (e *RetainedError) As(target any) bool {
	d, ok := target.(*diag.Diagnostic)
	if ok {
		*d = diag.Diagnostic{Severity: diag.Error, Code: diag.BackupsRetained, Summary: "Repository " + e.URL + ": " + e.what(),
			Detail: e.Cause.Error(), Remedy: "remove it after that time; requeen apply does so if a keep block expires it"}
	}
	return ok
}

// manifestKept is until when a backup's manifest can't be removed, and the backup with it.
func manifestKept(prefix string, there []store.Object) time.Time {
	return lists.Find(there, func(o store.Object) bool { return o.Key == prefix+layout.ManifestName }).RetainedUntil
}

// refusedPrefix begins the name of an object beside a manifest that tells when its storage
// refused to remove it, so that no plan of any machine tries that again at once.
const refusedPrefix = "kept-"

// noteRefused leaves word of that where the storage does not tell until when it keeps a backup.
func (r *Repository) noteRefused(ctx context.Context, id string) {
	_ = r.addNote(ctx, r.backupFileKey(id, refusedPrefix+r.clock.Now().UTC().Format(checksTime)), []byte("kept by a retention policy\n"))
}

// removalRefused is when the storage last refused to remove a backup, as far as that was noted.
func removalRefused(prefix string, there []store.Object) (last time.Time) {
	for _, o := range there {
		if text, ok := strings.CutPrefix(o.Key, prefix+refusedPrefix); ok {
			if at, err := time.Parse(checksTime, text); err == nil && at.After(last) {
				last = at
			}
		}
	}
	return last
}
