// Package repoerr holds the errors of a repository and its parts: their kinds, and a type that says
// what failed and what to do.
package repoerr

import (
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
)

// The kinds of errors, for errors.Is. What is returned is an *Error that wraps
// one of them.
var (
	ErrURL               = errors.New("repository URL not usable")
	ErrRecipients        = errors.New("recipients not usable")
	ErrUnavailable       = errors.New("repository not usable")
	ErrNoSpace           = errors.New("no space left in the repository")
	ErrNotFound          = errors.New("backup not found")
	ErrExists            = errors.New("backup exists already")
	ErrIncomplete        = errors.New("leftovers of an interrupted upload")
	ErrManifest          = errors.New("manifest not usable")
	ErrSignature         = errors.New("signature not usable")
	ErrDigest            = errors.New("stored bytes differ from the manifest")
	ErrNoIdentity        = errors.New("no identity to decrypt with")
	ErrWrongIdentity     = errors.New("identity does not open the backup")
	ErrEncryptedIdentity = errors.New("identity is itself encrypted")
	ErrLocked            = errors.New("locked by another run")
	ErrLockUntrusted     = errors.New("the repository can't hold a lock")
	ErrArchive           = errors.New("archive not usable")
	ErrRetained          = errors.New("kept by the storage's retention policy")
	ErrNoPrivate         = errors.New("no private memory-backed directory")
	ErrTooLong           = errors.New("longer than allowed")
	ErrNoRoom            = errors.New("not enough memory")
)

// ErrNotMounted is an ErrUnavailable of a directory that is not the repository that it was:
// its disk or share is not mounted.
var ErrNotMounted = fmt.Errorf("%w: the directory no longer holds the repository", ErrUnavailable)

// ErrAway marks a failure to reach a storage that may pass by itself.
var ErrAway = errors.New("the server can't be reached")

// ErrNoConditionalWrites is an ErrLockUntrusted of a storage that ignores, refuses or does
// not know conditional writes: it can't hold the lock, and holds backups like any other.
var ErrNoConditionalWrites = fmt.Errorf("%w: it has no conditional writes", ErrLockUntrusted)

// Error says what failed, in which repository, why that matters and what to do.
// It is a diag.Diagnostic for errors.As.
type Error struct {
	Kind    error  // one of the Err variables
	Code    string // RQ code, where there is one
	What    string
	URL     string // without credentials; empty where no repository is involved
	Why     string
	Remedy  string
	Restore *cmdline.Restore // the restore that Remedy recommends, or nil
	Cause   error
}

// Error gives it all in one line.
func (e *Error) Error() string {
	var b strings.Builder
	if e.URL != "" {
		fmt.Fprintf(&b, "repository %s: ", e.URL)
	}
	b.WriteString(e.What)
	if detail := e.detail(); detail != "" {
		b.WriteString(": " + detail)
	}
	if e.Remedy != "" {
		b.WriteString(" (" + e.Remedy + ")")
	}
	return b.String()
}

func (e *Error) detail() string {
	var parts []string
	if e.Cause != nil {
		parts = append(parts, e.Cause.Error())
	}
	if e.Why != "" {
		parts = append(parts, e.Why)
	}
	return strings.Join(parts, ". ")
}

// Unwrap gives the kind and the cause.
func (e *Error) Unwrap() []error {
	list := []error{e.Kind}
	if e.Cause != nil {
		list = append(list, e.Cause)
	}
	return list
}

// As makes it a diagnostic.
func (e *Error) As(target any) bool {
	d, ok := target.(*diag.Diagnostic)
	if !ok {
		return false
	}
	*d = diag.Diagnostic{
		Severity: diag.Error, Code: e.Code, Summary: e.What,
		Detail: words.Sentence(e.detail()), Remedy: e.Remedy, Restore: e.Restore,
	}
	if e.URL != "" {
		d.Summary = "Repository " + e.URL + ": " + e.What
	}
	return true
}

// Trouble is a cause in plain words, which knows better than whoever meets it
// what helps. Foreign words, which could hold a key, are only in err.
type Trouble struct {
	text   string
	Remedy string // "" when it is not known
	err    error
}

// Plain returns err in plain words, with the remedy for it where one is known.
func Plain(text, remedy string, err error) error { return &Trouble{text, remedy, err} }

// Error gives the plain words.
func (t *Trouble) Error() string { return t.text }

// Unwrap gives what the library said.
func (t *Trouble) Unwrap() error { return t.err }

// Failed makes an error of the repository's: no space gets its own kind and
// remedy, an error that says its kind already stays as it is.
func Failed(url, what, why, remedy string, cause error) error {
	var known *Error
	if errors.As(cause, &known) {
		return cause
	}
	remedy = RemedyOf(cause, remedy)
	if IsFull(cause) {
		return &Error{
			Kind: ErrNoSpace, Code: diag.RepositoryUnusable, URL: url, What: what, Cause: cause,
			Why: why,
			Remedy: "free some space or raise the quota, then run the command again; requeen never removes a " +
				"good backup to free space",
		}
	}
	return &Error{
		Kind: ErrUnavailable, Code: diag.RepositoryUnusable, URL: url, What: what, Cause: cause,
		Why: why, Remedy: remedy,
	}
}

// RemedyOf is what helps against a cause, where it knows that better.
func RemedyOf(cause error, remedy string) string {
	var told *Trouble
	if errors.As(cause, &told) && told.Remedy != "" {
		return told.Remedy
	}
	return remedy
}

// IsFull reports whether a disk or a quota has no room left.
func IsFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
