package restic

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// Contents is a listing of a repository.
type Contents struct {
	Marks     Marks
	Snapshots []string
	Bytes     int64
	Written   time.Time    // when the newest file was
	Key       store.Object // as old as the repository

	objects []store.Object
}

// List lists the whole repository.
func (r Repository) List(ctx context.Context) (Contents, error) {
	objects, err := r.Store.List(ctx, r.Prefix)
	c := Contents{objects: objects}
	for _, o := range objects {
		switch dir, name := path.Split(strings.TrimPrefix(o.Key, r.Prefix)); {
		case dir == "":
			c.Marks = append(c.Marks, name)
		case dir == snapshotsDir+"/" && IsID(name):
			c.Snapshots = append(c.Snapshots, name)
		case dir == keysDir+"/" && IsID(name):
			c.Key = o
		}
		if c.Bytes += o.Size; o.Modified.After(c.Written) {
			c.Written = o.Modified
		}
	}
	return c, err
}

// Unneeded returns the snapshots beside the needed ones.
func (c Contents) Unneeded(needed []string) []string {
	return slices.DeleteFunc(slices.Clone(c.Snapshots), func(id string) bool { return slices.Contains(needed, id) })
}

// IsHalfPruned reports whether data of snapshots that are gone are still there.
func (c Contents) IsHalfPruned() bool { return c.Marks.Has(released) }

// Sweep removes the files that a killed process has left unfinished before a time.
func (r Repository) Sweep(ctx context.Context, c Contents, before time.Time) error {
	for _, o := range c.objects {
		if layout.Unfinished.MatchString(o.Key) && o.Modified.Before(before) {
			if err := r.Store.Remove(ctx, o.Key); err != nil {
				return err
			}
		}
	}
	return nil
}

// Remove removes the whole repository, and needs no password. No file outlasts one that it names, wherever
// the removal ends: a copy may begin the repository again.
func (r Repository) Remove(ctx context.Context, c Contents) error {
	dirs := []string{r.Prefix}
	left := slices.Clone(c.objects)
	for _, part := range []string{configFile, snapshotsDir + "/", indexDir + "/", ""} {
		isOfPart := func(o store.Object) bool { return strings.HasPrefix(o.Key, r.Prefix+part) }
		for _, o := range left {
			if !isOfPart(o) {
				continue
			}
			if err := r.Store.Remove(ctx, o.Key); err != nil {
				return err
			}
		}
		if part != "" && slices.ContainsFunc(left, isOfPart) {
			if err := r.Store.Settle(ctx, path.Dir(r.Prefix+part)+"/"); err != nil {
				return err
			}
		}
		left = slices.DeleteFunc(left, isOfPart)
	}
	packDirs, err := r.Store.Names(ctx, r.Prefix+dataDir+"/")
	for _, dir := range []string{dataDir, indexDir, keysDir, locksDir, snapshotsDir} {
		dirs = append(dirs, r.Prefix+dir+"/")
	}
	for _, dir := range packDirs {
		dirs = append(dirs, r.Prefix+dataDir+"/"+dir+"/")
	}
	for _, dir := range slices.Backward(dirs) {
		err = cmp.Or(err, r.Store.Tidy(ctx, dir))
	}
	return err
}

// Release removes the snapshots beside the needed ones, and needs no password. Their data go with Prune. It is
// an ErrDeclined, and removes nothing, where the storage keeps new files: restic could not replace its index there.
func (r Repository) Release(ctx context.Context, c Contents, needed []string) error {
	err := store.WriteAll(ctx, r.Store, r.Prefix+string(probe), []byte("\n"))
	if err == nil {
		err = r.Clear(ctx, probe)
	}
	if err == nil {
		err = r.Set(ctx, released, "restic prune is due")
	}
	if err != nil && !repoerr.IsFull(err) { // a full disk is where people remove backups
		return err
	}
	for _, id := range c.Unneeded(needed) {
		if err := r.Store.Remove(ctx, r.key(snapshotsDir, id)); err != nil {
			return err
		}
	}
	return r.Store.Settle(ctx, r.Prefix+snapshotsDir+"/") // a snapshot that is there has its data
}

// A prune rewrites packs that are partly unused: at most a twentieth of the repository, or leastRepack bytes.
const (
	repackShare = 20
	leastRepack = 256 << 20
)

// Prune removes the data that none of the needed snapshots has. It may be interrupted anywhere.
func (r Repository) Prune(ctx context.Context, c Contents, needed []string, reads func(int64)) error {
	unused := "10%"
	if c.IsHalfPruned() { // an interrupted prune leaves duplicates, which older restics don't count as unused
		unused = "0"
	}
	prune := func(repack int64) error {
		_, err := r.Run(ctx, Access{Snapshots: needed, MayAdd: true, MayRemove: true, Reads: reads},
			Command{Args: []string{"prune", "--quiet", "--max-unused=" + unused, "--max-repack-size=" + strconv.FormatInt(repack, 10)}})
		return err
	}
	err := prune(max(c.Bytes/repackShare, leastRepack))
	if repoerr.IsFull(err) {
		err = prune(0)
	}
	if err != nil {
		return err
	}
	return r.Clear(ctx, released)
}

// Lacks returns an ErrDamaged if one of the needed snapshots is not there.
func (c Contents) Lacks(needed []string) error {
	for _, id := range needed {
		if !slices.Contains(c.Snapshots, id) {
			return fmt.Errorf("%w: %s/%s is missing", ErrDamaged, snapshotsDir, id)
		}
	}
	return nil
}

// remove removes a file for restic. An index must not come back after a power cut without the packs that it names.
func (s *server) remove(ctx context.Context, dir, id string) error {
	if err := s.Store.Remove(ctx, s.key(dir, id)); err != nil || dir != indexDir {
		return err
	}
	return s.Store.Settle(ctx, s.Prefix+indexDir+"/")
}
