package repository

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/jsonlimit"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// The notes of a restore lie in <cluster>/restored/<ID>.json, where the ID is formed like a backup's. No file is ever
// replaced, so writers need no lock.

const restoreNotesFormatVersion, restoreNotesSuffix = 1, ".json"

type restoreNotesFile struct {
	FormatVersion int                 `json:"format_version"`
	Cluster       string              `json:"cluster"`
	Restores      []state.RestoreNote `json:"restores"`
	Signature     *state.Signature    `json:"signature,omitempty"`
}

// storedRestoreNotes is a file of notes as it was read. data is nil if that has failed.
type storedRestoreNotes struct {
	key   string
	data  []byte
	notes []state.RestoreNote
}

func (r *Repository) restoreNotesPrefix() string {
	return r.clusterKeyPrefix() + layout.RestoresDir + "/"
}

// readRestoreNotes reads the files of notes among some of the cluster's objects.
func (r *Repository) readRestoreNotes(ctx context.Context, objects []store.Object) []storedRestoreNotes {
	idOf := func(o store.Object) string {
		return strings.TrimSuffix(strings.TrimPrefix(o.Key, r.restoreNotesPrefix()), restoreNotesSuffix)
	}
	objects = lists.Filter(objects, func(o store.Object) bool { return layout.IsBackupID(idOf(o)) })
	return parallel.Map(objects, store.MaxConcurrentReads, func(o store.Object) storedRestoreNotes {
		file := storedRestoreNotes{key: o.Key}
		data, err := store.ReadAll(ctx, r.store, o.Key, manifestLimit)
		if err == nil {
			file.data = data
			file.notes, err = r.decodeRestoreNotes(data)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // Otherwise a later restore has removed it since the listing.
			at, _ := layout.ParseBackupIDTime(idOf(o))
			file.notes = []state.RestoreNote{{RevertedPart: state.RevertedPart{OutdatedAt: at}, At: at,
				Doubt: fmt.Sprintf("%s in repository %q can't be read", o.Key, r.name)}}
		}
		return file
	})
}

func (r *Repository) decodeRestoreNotes(data []byte) (_ []state.RestoreNote, err error) {
	doubt := ""
	if len(r.verify) > 0 {
		var forged string
		if data, forged, err = encryption.SignedContent(data, r.verify); err != nil {
			return nil, err
		} else if forged != "" {
			doubt = "no verify_key has signed the note of that restore"
		}
	}
	var file restoreNotesFile
	if err := jsonlimit.Unmarshal(data, &file); err != nil {
		return nil, err
	}
	if file.FormatVersion != restoreNotesFormatVersion || file.Cluster != r.cluster {
		return nil, errors.New("it is of another format or cluster")
	}
	for i := range file.Restores {
		file.Restores[i].Doubt = doubt
	}
	return file.Restores, nil
}

func (r *Repository) listRestoreNotes(ctx context.Context) ([]storedRestoreNotes, error) {
	objects, err := store.Uncached(r.store).List(ctx, r.restoreNotesPrefix())
	return r.readRestoreNotes(ctx, objects), err
}

// NoteRestores stores the notes of one restore. Without the signing key they are stored unsigned, so that a recovery at
// least asks about them. It then removes the files whose notes are all replaced, or are older than the oldest backup.
func (r *Repository) NoteRestores(ctx context.Context, notes []state.RestoreNote, oldestBackup time.Time) error {
	file := restoreNotesFile{FormatVersion: restoreNotesFormatVersion, Cluster: r.cluster, Restores: notes}
	data, err := json.MarshalIndent(file, "", "  ")
	if key, _ := r.opts.signer(); key != nil && err == nil {
		if file.Signature, err = encryption.Sign(data, key); err == nil {
			data, err = json.MarshalIndent(file, "", "  ")
		}
	}
	if err != nil {
		return err
	}
	earlier, _ := r.listRestoreNotes(ctx) // A file that stays does no harm.
	if err := r.writeRestoreNotes(ctx, layout.NewBackupID(notes[0].At, rand.Reader)+restoreNotesSuffix, data); err != nil {
		return err
	}
	isNeeded := func(old state.RestoreNote) bool {
		replaces := func(n state.RestoreNote) bool { return n.ID == old.ID && n.Epoch == old.Epoch }
		return !old.OutdatedAt.Before(oldestBackup) && !slices.ContainsFunc(notes, replaces)
	}
	for _, old := range earlier {
		if !slices.ContainsFunc(old.notes, isNeeded) && r.store.Remove(ctx, old.key) != nil {
			break // The storage may forbid deletions.
		}
	}
	return nil
}

// CopyRestoreNotes stores another repository's notes on the restores since a backup, with their signatures.
func (r *Repository) CopyRestoreNotes(ctx context.Context, from *Repository, since state.Backup) error {
	files, err := from.listRestoreNotes(ctx)
	if err != nil {
		return repoerr.Failed(from.url, "its notes on restores can't be listed", "", "check read access to the repository", err)
	}
	isLater := func(n state.RestoreNote) bool { return !n.OutdatedAt.Before(since.TakenAt) }
	for _, file := range files {
		switch {
		case !slices.ContainsFunc(file.notes, isLater):
		case file.data == nil:
			return repoerr.Failed(from.url, file.key+" can't be read", "", "check read access to the repository", nil)
		default:
			if err := r.writeRestoreNotes(ctx, path.Base(file.key), file.data); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *Repository) writeRestoreNotes(ctx context.Context, name string, data []byte) error {
	err := r.addNote(ctx, r.restoreNotesPrefix()+name, data)
	if errors.Is(err, fs.ErrExist) { // An earlier copy has stored it.
		return nil
	}
	for _, dir := range []string{r.restoreNotesPrefix(), r.clusterKeyPrefix()} {
		if err == nil {
			err = r.store.SyncDirectory(ctx, dir)
		}
	}
	if err != nil {
		return repoerr.Failed(r.url, "the note of a restore can't be stored", "", "check write access to the repository", err)
	}
	return nil
}
