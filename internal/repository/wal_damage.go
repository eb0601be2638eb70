package repository

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// Whoever finds a batch damaged stores a note beside it, and a later check that finds it intact stores another one. The
// notes of a batch are numbered, and the last one counts. So a listing shows the damage, and a storage that only lets
// objects be added can hold both results.

const damagedNoteWord, intactNoteWord = "damaged", "intact"

var walNoteSuffixPattern = regexp.MustCompile(`^\.([0-9]{1,9})\.(` + damagedNoteWord + `|` + intactNoteWord + `)$`)

type walNote struct {
	number    int
	isDamaged bool
}

// orLater returns the note that a file's suffix names if that has a higher number, and else n.
func (n walNote) orLater(suffix string) walNote {
	if parts := walNoteSuffixPattern.FindStringSubmatch(suffix); parts != nil {
		if number, _ := strconv.Atoi(parts[1]); number > n.number {
			return walNote{number: number, isDamaged: parts[2] == damagedNoteWord}
		}
	}
	return n
}

// lastWALNote returns the last note of a batch among the files of its stream, or the zero value.
func lastWALNote(objects []store.Object, b state.WALBatch) (last walNote) {
	stem := batchName(b)
	for _, o := range objects {
		if suffix, isOfBatch := strings.CutPrefix(path.Base(o.Key), stem); isOfBatch {
			last = last.orLater(suffix)
		}
	}
	return last
}

// WALDamageError reports that a repository's copy of a batch is damaged.
type WALDamageError struct {
	Cause error
	// Unrecorded is why the repository has no note of the damage, or nil if it has one.
	Unrecorded error
}

func (e *WALDamageError) Error() string {
	if e.Unrecorded != nil {
		return fmt.Sprintf("%v. The damage could not be recorded: %v", e.Cause, e.Unrecorded)
	}
	return e.Cause.Error()
}

func (e *WALDamageError) Unwrap() error { return e.Cause }

// recordDamage notes that a batch is damaged, and returns the error for that.
func (w WALArchive) recordDamage(ctx context.Context, s *state.WALStream, b state.WALBatch, cause error) error {
	return &WALDamageError{Cause: cause, Unrecorded: w.recordCheck(ctx, s, b, true)}
}

// recordCheck stores the result of a check, unless the batch's last note has that result already.
func (w WALArchive) recordCheck(ctx context.Context, s *state.WALStream, b state.WALBatch, isDamaged bool) error {
	objects, err := store.Uncached(w.repo.store).List(ctx, w.streamPrefix(s))
	if err != nil {
		return err
	}
	last := lastWALNote(objects, b)
	if last.isDamaged == isDamaged {
		return nil
	}
	word := intactNoteWord
	if isDamaged {
		word = damagedNoteWord
	}
	// Two runs that find the same write the same object, so neither fails.
	key := fmt.Sprintf("%s%s.%d.%s", w.streamPrefix(s), batchName(b), last.number+1, word)
	return w.repo.addNote(ctx, key, []byte(word+"\n"))
}

// CheckBatch reads a batch back and records the result. It needs no identity. Damage is a *WALDamageError.
func (w WALArchive) CheckBatch(ctx context.Context, s *state.WALStream, b state.WALBatch) error {
	m, err := w.Manifest(ctx, s, b)
	if err == nil {
		err = w.VerifyBatch(ctx, m)
	}
	if err != nil || !b.IsDamaged {
		return err
	}
	return w.RecordIntact(ctx, s, b)
}

// RecordIntact takes back the note of a batch's damage, once the batch has been read back or stored again.
func (w WALArchive) RecordIntact(ctx context.Context, s *state.WALStream, b state.WALBatch) error {
	if err := w.recordCheck(ctx, s, b, false); err != nil {
		return w.failed(w.streamPrefix(s)+batchName(b)+" is intact again, but that can't be recorded", err)
	}
	return nil
}
