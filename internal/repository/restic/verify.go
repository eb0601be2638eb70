package restic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
)

// Holds verifies that the repository exists, and that its key files and the file of one snapshot are intact. It needs
// no password, and reads no index or pack.
func (r Repository) Holds(ctx context.Context, snapshot string) error {
	exists, err := r.Exists(ctx)
	if err == nil && !exists {
		err = fmt.Errorf("%w: %s is missing", ErrDamaged, configFile)
	}
	if err == nil {
		err = r.checkKey(ctx)
	}
	if err != nil {
		return err
	}
	return r.compare(ctx, snapshotsDir, snapshot)
}

// checkKey verifies the key files against the digests in their names. The config file's name is not a digest, so that
// file is verified by decrypting it, if the password is known.
func (r Repository) checkKey(ctx context.Context) error {
	if err := r.compareAll(ctx, keysDir); err != nil || r.Password == "" {
		return err
	}
	t := trees{Repository: r}
	if err := t.readKey(ctx); err != nil {
		return err
	}
	config, err := store.ReadAll(ctx, r.Store, r.Prefix+configFile, store.RecordLimit)
	if err != nil {
		return err
	}
	if _, err := t.key.open(config); err != nil {
		return fmt.Errorf("%w: %s has other bytes than were stored", ErrDamaged, configFile)
	}
	return nil
}

// compareAll verifies every file in a directory against the digest in its name. Only for the keys is an empty directory
// damage.
func (r Repository) compareAll(ctx context.Context, dir string) error {
	list, err := r.files(ctx, dir)
	if err == nil && len(list) == 0 && dir == keysDir {
		return fmt.Errorf("%w: its key is missing", ErrDamaged)
	}
	for i := 0; err == nil && i < len(list); i++ {
		err = r.compareUnlessPruned(ctx, dir, list[i])
	}
	return err
}

// explain returns an ErrDamaged if the failure of a read-only restic command was caused by damage, and err otherwise.
// restic's message for a corrupt key or index file depends on the damaged byte and on its version, so explain verifies
// those files itself.
func (r Repository) explain(ctx context.Context, err error) error {
	if err = asDamage(err); errors.Is(err, ErrDamaged) || !errors.As(err, new(*ExitError)) {
		return err
	}
	found := r.checkKey(ctx)
	if found == nil {
		found = r.compareAll(ctx, indexDir)
	}
	if errors.Is(found, ErrDamaged) {
		return found
	}
	return err
}

// CheckAll runs restic check on the index, the pack sizes and the directories of the given snapshots. It ignores
// snapshots that don't exist, and reads no file contents.
func (r Repository) CheckAll(ctx context.Context, snapshots []string) error {
	release, err := turn(ctx)
	if err != nil {
		return err
	}
	defer release()
	check := func(hasNoCache bool) error {
		command := Command{Args: []string{"check", "--no-lock", "--quiet"}, HasNoCache: hasNoCache}
		_, err := r.Run(ctx, Access{Snapshots: snapshots}, command)
		return err
	}
	if err = check(false); errors.As(err, new(*ExitError)) { // restic reports an unwritable cache as damage
		err = check(true)
	}
	return r.explain(ctx, err)
}

// Share describes the portion of a repository's files that is read back on one day to detect damage.
type Share struct {
	Number int64 // the day's portion, counted from 1
	Of     int64 // the number of portions; that many consecutive days cover all files
	Bytes  int64 // the size of the files that were read
	Total  int64 // the size of all key, index and pack files
}

// catchUpBytes limits the bytes that are read back to make up for missed days. A backup waits for the read-back, and a
// storage may cap the downloads per day.
const catchUpBytes = 512 << 20

// ReadBack verifies a rotating portion of the repository's files against the digests in their names, and needs no
// password. shares returns the number of daily portions for a repository of a given size. ReadBack reads the portions
// of up to days consecutive days that end with day, and always reads the key files.
func (r Repository) ReadBack(
	ctx context.Context, day time.Time, days int64, shares func(bytes int64) int64, reads func(int64),
) (Share, error) {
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
	// least is the largest power of two that divides days. If fewer portions were read, backups at an interval of an even
	// number of days would skip the same portions forever.
	least := days & -days
	days = min(days, max(least, catchUpBytes/(s.Total/s.Of+1)))
	s.Number = day.Unix()/(24*60*60)%s.Of + 1
	for _, dir := range dirs {
		for _, f := range files[dir] {
			n, _ := strconv.ParseInt(f.Name[:8], 16, 64)
			daysSinceDue := (s.Number - 1 + s.Of - n%s.Of) % s.Of
			if dir != keysDir && daysSinceDue >= days {
				continue
			}
			if err := r.compareUnlessPruned(ctx, dir, f); err != nil {
				return s, err
			}
			s.Bytes += f.Size
			if reads != nil {
				reads(s.Bytes)
			}
		}
	}
	return s, nil
}

// compareUnlessPruned verifies a file against the digest in its name, but accepts a file that was deleted after it was
// listed. Checks take no lock, so a prune may run at the same time.
func (r Repository) compareUnlessPruned(ctx context.Context, dir string, f entry) error {
	err := r.compare(ctx, dir, f.Name)
	if errors.Is(err, ErrDamaged) {
		if list, unlisted := r.files(ctx, dir); unlisted != nil || !slices.Contains(list, f) {
			return unlisted
		}
	}
	return err
}

// ReadAll verifies a snapshot's folder, or the whole snapshot if folder is "", by reading and decrypting all of its
// data.
func (r Repository) ReadAll(ctx context.Context, snapshot, folder string, reads func(int64)) error {
	return r.dump(ctx, snapshot, "/"+folder, reads, io.Discard)
}
