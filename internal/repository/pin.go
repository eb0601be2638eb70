package repository

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// A pin is an object beside the manifest, which stays as it was signed and as programs of before know
// it. The newest such object tells whether the backup is pinned, by its name alone: a storage that lets
// nobody remove an object gets one that says that it is not.

const (
	pinPrefix   = "pinned-"
	unpinPrefix = "unpinned-"
)

// pinTold is when somebody pinned a backup or let go of it last, by the name of that object; all are
// those that tell it.
func pinTold(prefix string, there []store.Object) (name string, at time.Time, all []string) {
	for _, o := range there {
		own := strings.TrimPrefix(o.Key, prefix)
		text, pinned := strings.CutPrefix(own, pinPrefix)
		if !pinned {
			if text, pinned = strings.CutPrefix(own, unpinPrefix); !pinned {
				continue
			}
		}
		told, err := time.Parse(checksTime, text)
		if err != nil {
			continue
		}
		if all = append(all, own); !told.Before(at) {
			name, at = own, told
		}
	}
	return name, at, all
}

// pinOf is the pin of a backup, nil where it has none. One whose object can't be read keeps the backup
// all the same.
func (r *Repository) pinOf(ctx context.Context, id string, there []store.Object) *state.Pin {
	name, at, _ := pinTold(r.backupKeyPrefix(id), there)
	if !strings.HasPrefix(name, pinPrefix) {
		return nil
	}
	pin := state.Pin{At: at}
	if data, err := store.ReadAll(ctx, r.store, r.backupFileKey(id, name), store.MaxMetadataObjectBytes); err == nil {
		_ = json.Unmarshal(data, &pin)
	}
	if !pin.Until.IsZero() && r.clock.Now().After(pin.Until) {
		return nil
	}
	return &pin
}

// Pin keeps a backup from being removed by rules, whatever they say, until Unpin. One that is pinned
// already gets the new reason.
func (r *Repository) Pin(ctx context.Context, id string, pin state.Pin) error {
	var text bytes.Buffer
	if err := json.NewEncoder(&text).Encode(pin); err != nil {
		return err
	}
	return r.tellPin(ctx, id, pinPrefix, text.Bytes())
}

// Unpin lets the rules have a backup again. One that is not pinned stays as it is.
func (r *Repository) Unpin(ctx context.Context, id string) error {
	return r.tellPin(ctx, id, unpinPrefix, []byte("not pinned any more\n"))
}

func (r *Repository) tellPin(ctx context.Context, id, prefix string, text []byte) error {
	b, err := r.GetBackup(ctx, id)
	if err != nil || prefix == unpinPrefix && b.Pinned == nil {
		return err
	}
	wrong := func(err error) error {
		return repoerr.Failed(r.url, "the pin of backup "+id+" can't be changed",
			"The backup and its pin are unchanged", "check write access to the repository, then run the command again", err)
	}
	there, err := r.store.List(ctx, r.backupKeyPrefix(id))
	if err != nil {
		return wrong(err)
	}
	_, last, old := pinTold(r.backupKeyPrefix(id), there)
	at := r.clock.Now().UTC().Truncate(time.Millisecond)
	if !at.After(last) { // told by a clock that is ahead of this one
		at = last.Add(time.Millisecond)
	}
	name := prefix + at.Format(checksTime)
	err = r.addNote(ctx, r.backupFileKey(id, name), text)
	if prefix == unpinPrefix && errors.Is(err, syscall.ENOSPC) { // a backup that may go makes room
		err = nil
		for _, o := range old {
			err = errors.Join(err, r.store.Remove(ctx, r.backupFileKey(id, o)))
		}
		if err == nil {
			return nil
		}
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return wrong(err)
	}
	if err := r.store.SyncDirectory(ctx, r.backupKeyPrefix(id)); err != nil {
		return wrong(err)
	}
	var stays error // what stays does not count beside the newer one
	for _, o := range old {
		stays = errors.Join(stays, r.store.Remove(ctx, r.backupFileKey(id, o)))
	}
	if prefix == unpinPrefix && stays == nil {
		_ = r.store.Remove(ctx, r.backupFileKey(id, name)) // nothing is left that it contradicts
	}
	return nil
}

// addNote writes a small object for whose name nobody competes, so a storage without
// conditional writes gets a plain write.
func (r *Repository) addNote(ctx context.Context, key string, text []byte) error {
	err := r.store.CreateOnce(ctx, key, text)
	if errors.Is(err, repoerr.ErrNoConditionalWrites) {
		return store.WriteAll(ctx, r.store, key, text)
	}
	return err
}

// pinnedAs pins a copy where the backup that it is of is pinned.
func (r *Repository) pinnedAs(ctx context.Context, pin *state.Pin, b state.Backup) (state.Backup, error) {
	if pin == nil || b.Pinned != nil {
		return b, nil
	}
	b.Pinned = pin
	return b, r.Pin(ctx, b.ID, *pin)
}
