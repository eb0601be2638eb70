package restic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"
)

// Holds proves that the repository exists, and that the file of a snapshot is unchanged. It needs no password.
func (r Repository) Holds(ctx context.Context, snapshot string) error {
	exists, err := r.Exists(ctx)
	if err == nil && !exists {
		err = fmt.Errorf("%w: %s is missing", ErrDamaged, configFile)
	}
	if err != nil {
		return err
	}
	return r.compare(ctx, snapshotsDir, snapshot)
}

// CheckAll is Check of those of the snapshots that are there. With none it checks the index and the packs.
func (r Repository) CheckAll(ctx context.Context, snapshots []string) error {
	release, err := turn(ctx)
	if err != nil {
		return err
	}
	defer release()
	check := func(hasNoCache bool) error {
		_, err := r.Run(ctx, Access{Snapshots: snapshots}, Command{Args: []string{"check", "--no-lock", "--quiet"}, HasNoCache: hasNoCache})
		return err
	}
	if err = check(false); errors.As(err, new(*ExitError)) { // restic reports a cache that it can't write as damage
		err = check(true)
	}
	return asDamage(err)
}

// Share is the part of a repository's files that is read back on one day.
type Share struct {
	Number, Of   int64 // as many days in a row cover all files
	Bytes, Total int64
}

// ReadBack compares the day's share of the files with their names, and needs no password. shares returns
// into how many shares a repository of a size is divided. The key is in each.
func (r Repository) ReadBack(ctx context.Context, day time.Time, shares func(bytes int64) int64, reads func(int64)) (Share, error) {
	var s Share
	dirs := []string{keysDir, indexDir, dataDir}
	files := map[string][]entry{}
	for _, dir := range dirs {
		list, err := r.files(ctx, dir)
		if err != nil {
			return s, err
		}
		if len(list) == 0 {
			return s, fmt.Errorf("%w: %s is empty", ErrDamaged, dir)
		}
		for _, f := range list {
			s.Total += f.Size
		}
		files[dir] = list
	}
	s.Of = shares(s.Total)
	s.Number = day.Unix()/(24*60*60)%s.Of + 1
	for _, dir := range dirs {
		for _, f := range files[dir] {
			if n, _ := strconv.ParseInt(f.Name[:8], 16, 64); dir != keysDir && n%s.Of+1 != s.Number {
				continue
			}
			if err := r.compareUnlessPruned(ctx, dir, f); err != nil {
				return s, err
			}
			if s.Bytes += f.Size; reads != nil {
				reads(s.Bytes)
			}
		}
	}
	return s, nil
}

// compareUnlessPruned passes over a file that has gone since it was listed: a check takes no lock.
func (r Repository) compareUnlessPruned(ctx context.Context, dir string, f entry) error {
	err := r.compare(ctx, dir, f.Name)
	if errors.Is(err, ErrDamaged) {
		if list, unlisted := r.files(ctx, dir); unlisted != nil || !slices.Contains(list, f) {
			return unlisted
		}
	}
	return err
}

// ReadAll reads and decrypts all data of a snapshot's folder, or with "" of the snapshot.
func (r Repository) ReadAll(ctx context.Context, snapshot, folder string, reads func(int64)) error {
	return r.dump(ctx, snapshot, "/"+folder, reads, io.Discard)
}
