package repository

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"time"

	"gocloud.dev/blob"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository/repoerr"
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
	until := "until its retention policy lets go of it"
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
			Detail: e.Cause.Error(), Remedy: "remove it when that time is over; requeen apply does so where a keep block says it"}
	}
	return ok
}

// retention are the words of the services for what a policy or a hold keeps as it is.
var retention = regexp.MustCompile(`(?i)retention|immutable|worm|legal ?hold|active .*hold|object ?lock`)

// retained tells that a storage refused to replace or remove an object since a retention
// policy or a hold is on it.
func retained(err error) bool {
	a, ok := answered(err)
	return ok && a.keeps()
}

func (a answer) keeps() bool {
	return a.status >= 400 && a.status < 500 && !a.wantsChecksum() && retention.MatchString(a.code+" "+named.ReplaceAllString(a.message, ""))
}

// named are the words of a message that name something, such as a bucket called
// worm-backups, or the right to look at a retention.
var named = regexp.MustCompile(`\S*[^\s.][-/:_.][^\s.]\S*`)

// wantsChecksum tells of a bucket with an object lock, which takes no object without.
func (a answer) wantsChecksum() bool { return strings.Contains(a.message, "Content-MD5") }

// declined tells that a storage refused a change for good, as it does where a policy keeps
// what is there, or where the credentials may add objects and no more.
func declined(err error) bool {
	if retained(err) {
		return true
	}
	a, ok := answered(err)
	return ok && (a.status == http.StatusForbidden || a.status == http.StatusMethodNotAllowed || a.status == http.StatusConflict || a.status == http.StatusPreconditionFailed)
}

// keptUntil is until when a listed object can't be removed, where the service tells that in
// its listings.
func keptUntil(o *blob.ListObject) time.Time {
	var google googleObject
	if !o.As(&google) {
		return time.Time{}
	}
	return google.kept()
}

// manifestKept is until when a backup's manifest can't be removed, and the backup with it.
func manifestKept(prefix string, there []object) time.Time {
	for _, o := range there {
		if o.key == prefix+manifestName {
			return o.kept
		}
	}
	return time.Time{}
}

// refusedPrefix begins the name of an object beside a manifest that tells when its storage
// refused to remove it, so that no plan of any machine tries that again at once.
const refusedPrefix = "kept-"

// noteRefused leaves word of that where the storage does not tell until when it keeps a backup.
func (r *Repository) noteRefused(ctx context.Context, id string) {
	_ = r.store.createOnce(ctx, r.key(id, refusedPrefix+r.clock.now().UTC().Format(checksTime)), []byte("kept by a retention policy\n"))
}

// removalRefused is when the storage last refused to remove a backup, as far as that was noted.
func removalRefused(prefix string, there []object) (last time.Time) {
	for _, o := range there {
		if text, ok := strings.CutPrefix(o.key, prefix+refusedPrefix); ok {
			if at, err := time.Parse(checksTime, text); err == nil && at.After(last) {
				last = at
			}
		}
	}
	return last
}
