package repository

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// errOtherForm is for a manifest that this program would write otherwise.
var errOtherForm = errors.New("it was written by another version of requeen, and is left as it is")

// record changes what a manifest says of later looks at its backup; what was said
// when it was made, and its signature, stay. The manifest is replaced in one effect:
// whoever reads it meanwhile has the old or the new one, and after an error the old
// one.
//
// Two may do so at once, and who writes last would undo what the other one has written
// since the manifest was read. So each leaves a note beside it before it reads it to
// write it, and looks for notes afterwards: where there is a new one it writes again, with
// what that tells.
func (r *Repository) record(ctx context.Context, id string, change func(*state.Backup) bool) error {
	if r.opts.AsOf != "" {
		return errPast
	}
	w := recorder{repo: r, id: id, change: change}
	again, err := w.begin(ctx)
	for again && err == nil {
		again, err = w.write(ctx)
	}
	if err == nil {
		return nil
	}
	w.takeBack(ctx)
	return repoerr.Failed(r.url, "the manifest of backup "+id+" can't be changed", "It is as it was, and status does not know the result", "fix what the message names, then verify it again", err)
}

// recorder is a change of what a manifest says of later looks.
type recorder struct {
	repo   *Repository
	id     string
	change func(*state.Backup) bool
	there  []store.Object // what lay under the ID before the manifest was read
	note   string         // the key of its own note, "" before it has one
	told   []byte         // what that says
}

// begin leaves the note, where the change is one.
func (w *recorder) begin(ctx context.Context) (changed bool, err error) {
	_, c, changed, err := w.read(ctx)
	if err != nil || !changed {
		return false, err
	}
	return true, w.tell(ctx, c)
}

// read gives the manifest with what the notes of others tell and with the change, what a note says of that,
// and whether the change is one.
func (w *recorder) read(ctx context.Context) (m state.Backup, c laterChecks, changed bool, err error) {
	if w.there, err = w.repo.store.List(ctx, w.repo.backupPrefix(w.id)); err != nil {
		return m, c, false, err
	}
	data, err := store.ReadAll(ctx, w.repo.store, w.repo.key(w.id, layout.ManifestName), manifestLimit)
	if err == nil {
		err = json.Unmarshal(data, &m)
	}
	if err != nil {
		return m, c, false, err
	}
	if same, err := encodeManifest(m); err != nil || !bytes.Equal(same, data) {
		return m, c, false, errors.Join(err, errOtherForm)
	}
	others := slices.DeleteFunc(slices.Clone(w.there), func(o store.Object) bool { return o.Key == w.note })
	if c.TakenBack, err = w.repo.addChecks(ctx, &m, w.id, others); err != nil {
		return m, c, false, err
	}
	damage := foundDamage(&m)
	changed = w.change(&m)
	if !damage.IsZero() && foundDamage(&m).IsZero() {
		c.TakenBack = damage
	}
	c.OpenedAt, c.Checked = m.OpenedAt, m.Checked
	return m, c, changed, nil
}

// tell leaves a note that is newer than all others.
func (w *recorder) tell(ctx context.Context, c laterChecks) error {
	text, err := c.encode()
	if err != nil || bytes.Equal(text, w.told) {
		return err
	}
	w.note, w.told = w.repo.key(w.id, w.repo.newNote(w.id, w.there)), text
	return store.WriteAll(ctx, w.repo.store, w.note, text)
}

// write writes the manifest, and tells whether somebody else has left a note since it was read. Where the
// storage keeps it as it is the newest note tells all.
func (w *recorder) write(ctx context.Context) (again bool, err error) {
	prefix := w.repo.backupPrefix(w.id)
	m, c, _, err := w.read(ctx)
	if err != nil {
		return false, err
	}
	data, err := encodeManifest(m)
	if err == nil {
		err = store.WriteAll(ctx, w.repo.store, prefix+layout.ManifestName, data)
	}
	kept := errors.Is(err, store.ErrDeclined)
	if kept {
		err = w.tell(ctx, c)
	}
	if err != nil {
		return false, err
	}
	now, err := w.repo.store.List(ctx, prefix)
	if err == nil && w.repo.holdsAny(w.there, m) && !w.repo.holdsAny(now, m) { // somebody has removed it meanwhile
		err = errors.Join(w.repo.store.Remove(ctx, prefix+layout.ManifestName), fs.ErrNotExist)
	}
	if err != nil {
		return false, err
	}
	for _, o := range notes(prefix, now) {
		known := slices.ContainsFunc(w.there, func(t store.Object) bool { return t.Key == o.Key })
		again = again || !known && o.Key != w.note
	}
	if again {
		return true, nil
	}
	if err := w.repo.store.Settle(ctx, prefix); err != nil || kept {
		return false, err
	}
	w.repo.dropNotes(ctx, prefix, now, w.note)
	return false, nil
}

// takeBack removes the note of a change that failed, and the place of a backup that is not there any more.
func (w *recorder) takeBack(ctx context.Context) {
	if w.note == "" {
		return
	}
	ctx, cancel := wait.Cleanup(ctx)
	defer cancel()
	if w.repo.store.Remove(ctx, w.note) == nil {
		_ = w.repo.store.Tidy(ctx, w.repo.backupPrefix(w.id))
	}
}

// holdsAny tells whether any object of a backup is there.
func (r *Repository) holdsAny(there []store.Object, b state.Backup) bool {
	return slices.ContainsFunc(b.Stored, func(o state.StoredObject) bool {
		return slices.ContainsFunc(there, func(t store.Object) bool { return t.Key == r.key(b.ID, o.Name) })
	})
}
