package repository

import (
	"context"
	"errors"
	"io/fs"
	"strings"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// A probe shows that two machines have the same repository: one writes it, the other finds it. It is a small
// object among the cluster's own, named by the backup block and a random word. Each has a new name, since a
// storage may refuse to replace an object.

func probePrefix(backup string) string { return ".requeen-rehearsal=" + backup + "=" }

// PutProbe writes a probe for the schedule of a backup block.
func (r *Repository) PutProbe(ctx context.Context, backup, word string) error {
	if err := store.WriteAll(ctx, r.store, r.clusterPrefix()+probePrefix(backup)+word, []byte(word)); err != nil {
		return repoerr.Failed(r.url, "nothing can be stored there", "", "fix what the message names", err)
	}
	return nil
}

// HasProbe reports whether a probe is there. It creates nothing. A directory whose disk is not mounted has none.
func (r *Repository) HasProbe(ctx context.Context, backup, word string) (bool, error) {
	text, err := store.ReadAll(ctx, r.store, r.clusterPrefix()+probePrefix(backup)+word, store.RecordLimit)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, repoerr.ErrNotMounted) {
		return false, repoerr.Failed(r.url, "it can't be read", "", "fix what the message names", err)
	}
	return err == nil && string(text) == word, nil
}

// DropProbes removes the probes of a backup block, also those of interrupted runs. One that stays does no harm.
func (r *Repository) DropProbes(ctx context.Context, backup string) {
	names, _ := r.store.Names(ctx, r.clusterPrefix())
	for _, name := range names {
		if strings.HasPrefix(name, probePrefix(backup)) {
			_ = r.store.Remove(ctx, r.clusterPrefix()+name)
		}
	}
}
