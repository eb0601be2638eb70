package repository

import (
	"context"
	"errors"
	"io/fs"
	"strings"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// A probe shows that two machines reach the same repository: one writes it, and the other finds it. It is a small
// object in the cluster's directory, named after the backup block and a random token. Every probe has a new name,
// because a storage may refuse to replace an object.

func scheduleProbeNamePrefix(backup string) string { return ".requeen-rehearsal=" + backup + "=" }

// PutScheduleProbe stores a probe object with a random token, so that the host which runs the schedule of a backup block can
// confirm that it reaches the same repository.
func (r *Repository) PutScheduleProbe(ctx context.Context, backup, token string) error {
	if err := store.WriteAll(ctx, r.store, r.clusterKeyPrefix()+scheduleProbeNamePrefix(backup)+token,
		[]byte(token)); err != nil {
		return repoerr.Failed(r.url, "it can't be written to", "", "check write access to the repository", err)
	}
	return nil
}

// HasScheduleProbe reports whether the probe that PutScheduleProbe has stored with these arguments exists. It creates
// nothing, and returns false for a directory whose disk is not mounted.
func (r *Repository) HasScheduleProbe(ctx context.Context, backup, token string) (bool, error) {
	text, err := store.ReadAll(ctx, r.store, r.clusterKeyPrefix()+scheduleProbeNamePrefix(backup)+token,
		store.MaxMetadataObjectBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, repoerr.ErrNotMounted) {
		return false, repoerr.Failed(r.url, "it can't be read", "", "check read access to the repository", err)
	}
	return err == nil && string(text) == token, nil
}

// RemoveScheduleProbes removes all probe objects of a backup block, including those of interrupted runs. It ignores errors,
// because a leftover probe is harmless.
func (r *Repository) RemoveScheduleProbes(ctx context.Context, backup string) {
	names, _ := r.store.ListNames(ctx, r.clusterKeyPrefix())
	for _, name := range names {
		if strings.HasPrefix(name, scheduleProbeNamePrefix(backup)) {
			_ = r.store.Remove(ctx, r.clusterKeyPrefix()+name)
		}
	}
}
