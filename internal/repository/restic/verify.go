package restic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/store"
)

// VerifyKeyAndSnapshotFile verifies that the repository exists, and that its key files and the file of one snapshot are
// intact. It needs no password, and reads no index or pack.
func (r Repository) VerifyKeyAndSnapshotFile(ctx context.Context, snapshot string) error {
	return cmp.Or(parallel.Do(
		func() error { return r.verifyKeyAndConfig(ctx) },
		func() error { return r.verifyFileDigest(ctx, snapshotsDir, snapshot) },
	)...)
}

// verifyKeyAndConfig verifies the key files against the digests in their names. The config file's name is not a digest,
// so that file is verified by decrypting it, if the password is known.
func (r Repository) verifyKeyAndConfig(ctx context.Context) error {
	var config []byte
	readConfig := func() (err error) {
		config, err = store.ReadAll(ctx, r.uncached().Store, r.Prefix+configFile, store.MaxMetadataObjectBytes)
		if errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("%w: %s is missing", ErrDamaged, configFile)
		}
		return err
	}
	err := cmp.Or(parallel.Do(readConfig, func() error { return r.verifyDigestsInDirectory(ctx, keysDir) })...)
	if err != nil || r.Password == "" {
		return err
	}
	t := treeStore{Repository: r}
	if err := t.loadMasterKey(ctx); err != nil {
		return err
	}
	if _, err := t.masterKey.decrypt(config); err != nil {
		return fmt.Errorf("%w: %s does not match its checksum", ErrDamaged, configFile)
	}
	return nil
}

// verifyDigestsInDirectory verifies every file in a directory against the digest in its name. Only for the keys is an
// empty directory damage.
func (r Repository) verifyDigestsInDirectory(ctx context.Context, dir string) error {
	list, err := r.uncached().listResticFiles(ctx, dir)
	if err == nil && len(list) == 0 && dir == keysDir {
		return fmt.Errorf("%w: its key is missing", ErrDamaged)
	}
	for i := 0; err == nil && i < len(list); i++ {
		err = r.verifyDigestUnlessPruned(ctx, dir, list[i])
	}
	return err
}

// diagnoseReadFailure returns an ErrDamaged if the failure of a read-only restic command was caused by damage, and err
// otherwise. restic's message for a corrupt key or index file depends on the damaged byte and on its version, so those
// files are verified here.
func (r Repository) diagnoseReadFailure(ctx context.Context, err error) error {
	if err = wrapIfCorruption(err); errors.Is(err, ErrDamaged) || !errors.As(err, new(*ExitError)) {
		return err
	}
	found := r.verifyKeyAndConfig(ctx)
	if found == nil {
		found = r.verifyDigestsInDirectory(ctx, indexDir)
	}
	if errors.Is(found, ErrDamaged) {
		return found
	}
	return err
}

// RunStructureCheck runs restic check on the index, the pack sizes and the directories of the given snapshots. It ignores
// snapshots that don't exist, and reads no file contents.
func (r Repository) RunStructureCheck(ctx context.Context, snapshots []string) error {
	store.Relist(ctx, r.Store, r.Prefix)
	return r.runResticCheck(ctx, snapshots)
}

// runResticCheck is RunStructureCheck for a caller that has just listed the repository again.
func (r Repository) runResticCheck(ctx context.Context, snapshots []string) error {
	release, err := acquireCheckSlot(ctx)
	if err != nil {
		return err
	}
	defer release()
	check := func(hasNoCache bool) error {
		command := Command{Args: []string{"check", "--no-lock", "--quiet"}, DisableCache: hasNoCache}
		_, err := r.RunLocally(ctx, Access{VisibleSnapshotIDs: snapshots}, command)
		return err
	}
	if err = check(false); errors.As(err, new(*ExitError)) { // restic reports an unwritable cache as damage
		err = check(true)
	}
	return r.diagnoseReadFailure(ctx, err)
}

// ReadBackPortion describes the portion of a repository's files that is read back on one day to detect damage.
type ReadBackPortion struct {
	Number          int64 // the day's portion, counted from 1
	PortionCount    int64 // the number of portions; that many consecutive days cover all files
	Bytes           int64 // the size of the files that were read
	RepositoryBytes int64 // the size of all key, index and pack files
}

// maxCatchUpReadBackBytes limits the bytes that are read back to make up for missed days. A backup waits for the read-back, and
// a storage may cap the downloads per day.
const maxCatchUpReadBackBytes = 512 << 20

// ReadBackPortions verifies a rotating portion of the repository's files against the digests in their names, and needs
// no password. portionCount returns the number of daily portions for a repository of a given size. ReadBackPortions
// reads the portions of up to days consecutive days that end with day, and always reads the key files.
func (r Repository) ReadBackPortions(
	ctx context.Context, day time.Time, days int64, portionCount func(bytes int64) int64, reads func(int64),
) (ReadBackPortion, error) {
	var s ReadBackPortion
	dirs := []string{keysDir, indexDir, dataDir}
	files := map[string][]fileEntry{}
	for _, dir := range dirs {
		list, err := r.listResticFiles(ctx, dir)
		if err != nil {
			return s, err
		}
		if len(list) == 0 {
			return s, fmt.Errorf("%w: %s is empty", ErrDamaged, dir)
		}
		for _, f := range list {
			s.RepositoryBytes += f.Size
		}
		files[dir] = list
	}
	s.PortionCount = portionCount(s.RepositoryBytes)
	// least is the largest power of two that divides days. If fewer portions were read, backups at an interval of an
	// even number of days would skip the same portions forever.
	least := days & -days
	days = min(days, max(least, maxCatchUpReadBackBytes/(s.RepositoryBytes/s.PortionCount+1)))
	s.Number = day.Unix()/(24*60*60)%s.PortionCount + 1
	var due []func() error
	var mu sync.Mutex
	var hasFailed atomic.Bool
	for _, dir := range dirs {
		for _, f := range files[dir] {
			n, _ := strconv.ParseInt(f.Name[:8], 16, 64)
			daysSinceDue := (s.Number - 1 + s.PortionCount - n%s.PortionCount) % s.PortionCount
			if dir != keysDir && daysSinceDue >= days {
				continue
			}
			due = append(due, func() error {
				if hasFailed.Load() {
					return nil
				}
				if err := r.verifyDigestUnlessPruned(ctx, dir, f); err != nil {
					hasFailed.Store(true)
					return err
				}
				mu.Lock()
				defer mu.Unlock()
				if s.Bytes += f.Size; reads != nil {
					reads(s.Bytes)
				}
				return nil
			})
		}
	}
	err := cmp.Or(parallel.Map(due, store.MaxConcurrentReads, func(read func() error) error { return read() })...)
	return s, err
}

// verifyDigestUnlessPruned verifies a file against the digest in its name, but accepts a file that was deleted after it
// was listed. Checks take no lock, so a prune may run at the same time.
func (r Repository) verifyDigestUnlessPruned(ctx context.Context, dir string, f fileEntry) error {
	err := r.verifyFileDigest(ctx, dir, f.Name)
	if errors.Is(err, ErrDamaged) {
		if list, unlisted := r.uncached().listResticFiles(ctx, dir); unlisted != nil || !slices.Contains(list, f) {
			return unlisted
		}
	}
	return err
}

// VerifyAllData verifies a snapshot's folder, or the whole snapshot if folder is "", by reading and decrypting all of
// its data.
func (r Repository) VerifyAllData(ctx context.Context, snapshot, folder string, reads func(int64)) error {
	return r.runResticDump(ctx, snapshot, "/"+folder, reads, io.Discard)
}
