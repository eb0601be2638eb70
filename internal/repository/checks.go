package repository

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/jsonlimit"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// A note is an object beside a manifest with what later looks at the backup have proved, each under its own
// time. It is there while somebody writes that into the manifest, and stays where the storage lets nobody write
// over one: there the newest tells all.

const (
	checksPrefix = "checked-"
	checksSuffix = ".json"
	checksTime   = "20060102T150405.000Z"
)

// atOnce is how far apart the notes of two may be that write at the same moment, also with a storage that
// answers late.
const atOnce = 10 * time.Minute

// sameMoment tells whether two notes may be of the same moment. The storage's own clock tells it: those of two machines
// may be hours apart.
func sameMoment(a, b store.Object) bool { return a.Modified.Sub(b.Modified).Abs() < atOnce }

// laterChecks are the fields of a manifest that later looks change.
type laterChecks struct {
	OpenedAt time.Time     `json:"opened_at,omitzero"`
	Checked  *state.Checks `json:"checked,omitempty"`
	// TakenBack is when a check found damage that a later one did not: nobody's older word brings it back.
	TakenBack time.Time `json:"taken_back,omitzero"`
}

func (c laterChecks) encode() ([]byte, error) {
	var text bytes.Buffer
	err := json.NewEncoder(&text).Encode(c)
	return text.Bytes(), err
}

// notes are the notes beside a manifest, the newest first. An empty one is a note no more, see dropNotes.
func notes(prefix string, there []store.Object) []store.Object {
	list := slices.DeleteFunc(slices.Clone(there), func(o store.Object) bool {
		return o.Size == 0 || notedAt(o).IsZero() || !strings.HasPrefix(o.Key, prefix+checksPrefix)
	})
	slices.SortFunc(list, func(a, b store.Object) int { return strings.Compare(b.Key, a.Key) })
	return list
}

// notedAt is the time in a note's name, zero for any other object.
func notedAt(o store.Object) time.Time {
	_, text, _ := strings.Cut(o.Key, "/"+checksPrefix)
	if !strings.HasSuffix(text, checksSuffix) || len(text) < len(checksTime) {
		return time.Time{}
	}
	at, _ := time.Parse(checksTime, text[:len(checksTime)])
	return at
}

// newNote is a name that nobody else has, and newer than those that are there: the clocks of two machines differ.
func (r *Repository) newNote(id string, there []store.Object) string {
	at := r.clock.Now().UTC().Truncate(time.Millisecond)
	if all := notes(r.backupKeyPrefix(id), there); len(all) > 0 && !at.After(notedAt(all[0])) {
		at = notedAt(all[0]).Add(time.Millisecond)
	}
	var own [4]byte
	_, _ = rand.Read(own[:]) // which never fails
	return checksPrefix + at.Format(checksTime) + "-" + hex.EncodeToString(own[:]) + checksSuffix
}

// dropNotes removes the notes that a manifest has taken in. Where there is one of somebody else who may be
// writing yet, it and this one's own stay for the next to see.
func (r *Repository) dropNotes(ctx context.Context, prefix string, there []store.Object, own string) {
	all := notes(prefix, there)
	others := slices.ContainsFunc(all, func(o store.Object) bool { return o.Key != own && sameMoment(all[0], o) })
	for _, o := range slices.Backward(all) { // the newest goes last: an older one may tell of damage that it takes back
		if others && sameMoment(all[0], o) {
			continue
		}
		err := r.store.Remove(ctx, o.Key)
		if errors.Is(err, store.ErrChangeDeclined) { // as with credentials that may only add: each listing would read it
			err = store.WriteAll(ctx, r.store, o.Key, nil)
		}
		if err != nil {
			return // what stays says nothing that the manifest does not
		}
	}
}

// addChecks adds what stands beside a manifest to what is in it, and gives which damage that takes back. On add-only
// storage a note is the only record of damage, so a note that the storage does not return is an error.
func (r *Repository) addChecks(ctx context.Context, b *state.Backup, id string, there []store.Object) (takenBack time.Time, _ error) {
	all := notes(r.backupKeyPrefix(id), there)
	for _, o := range all {
		if !sameMoment(all[0], o) {
			continue
		}
		c, err := r.readNote(ctx, o)
		if err != nil {
			return time.Time{}, err
		}
		if c.TakenBack.After(takenBack) {
			takenBack = c.TakenBack
		}
		b.OpenedAt = newest(b.OpenedAt, c.OpenedAt)
		if c.Checked != nil {
			b.Checked = together(b.Checked, c.Checked)
		}
	}
	if at := foundDamage(b); !at.IsZero() && at.Equal(takenBack) {
		b.Checked.Drill = nil
	}
	return takenBack, nil
}

// readNote returns the checks in a note. A corrupt note counts as damage until a later check finds the backup whole.
func (r *Repository) readNote(ctx context.Context, o store.Object) (c laterChecks, _ error) {
	data, err := store.ReadAll(ctx, r.store, o.Key, store.MaxMetadataObjectBytes)
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && len(data) == 0: // see dropNotes: the manifest has it by now
		return c, nil
	case err != nil && !errors.Is(err, repoerr.ErrTooLong):
		return c, fmt.Errorf("%s: %w", o.Key, err)
	case err != nil || jsonlimit.Unmarshal(data, &c) != nil:
		damage := state.Drill{At: notedAt(o), Node: "this machine", Damaged: true,
			Problem: "the result of its last check, " + path.Base(o.Key) + ", is corrupt"}
		return laterChecks{Checked: &state.Checks{Drill: &damage}}, nil
	}
	return c, nil
}

// together are the checks of both.
func together(a, b *state.Checks) *state.Checks {
	if a == nil {
		return b
	}
	c := state.Checks{Objects: newest(a.Objects, b.Objects), Raft: newest(a.Raft, b.Raft), Plan: newest(a.Plan, b.Plan), Boot: newest(a.Boot, b.Boot), Drill: a.Drill, Damage: a.Damage}
	if b.Damage != nil && (a.Damage == nil || b.Damage.At.After(a.Damage.At)) {
		c.Damage = b.Damage
	}
	if b.Drill != nil && (a.Drill == nil || b.Drill.Prevails(a.Drill)) {
		c.Drill = b.Drill
	}
	return &c
}

func newest(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// foundDamage is when a check found an object of a backup damaged, zero where none did. What a drill found of data
// is for another drill to take back.
func foundDamage(b *state.Backup) time.Time {
	if b.Checked == nil || b.Checked.Drill == nil || !b.Checked.Drill.Damaged || len(b.Checked.Drill.Data) > 0 {
		return time.Time{}
	}
	return b.Checked.Drill.At
}
