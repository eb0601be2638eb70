package restic

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/store"
)

// RunDirectBackup runs a backup in which the restic that run starts on a host writes straight to the storage, bypassing requeen.
// It finds out what was added by listing the repository before and after. The new index and snapshot files are read
// back, but the packs are not.
//
// Such a restic leaves its lock in the storage if it is killed. The caller prevents concurrent runs, so all existing
// locks are stale, and are removed first.
func (r Repository) RunDirectBackup(ctx context.Context, run RemoteRunner) (AddedData, error) {
	settings, err := r.directAccessEnv(ctx)
	if err != nil {
		return AddedData{}, err
	}
	before, err := r.listFilesByDirectory(ctx)
	if err != nil {
		return AddedData{}, err
	}
	for _, lock := range before[locksDir] {
		// A lock that the storage refuses to delete is harmless, because it blocks no backup.
		if err := r.Store.Remove(ctx, r.fileKey(locksDir, lock.Name)); err != nil && !errors.Is(err, store.ErrChangeDeclined) {
			return AddedData{}, err
		}
	}
	if err := r.runWithDirectAccess(ctx, settings, io.Discard, run); err != nil {
		store.Forget(r.Store, r.Prefix) // The host may have stored files, and a lock.
		return AddedData{}, err
	}
	return r.verifyAddedSince(ctx, before)
}

// RunDirectRestore lets the restic that run starts on a host read straight from the storage, bypassing requeen. written
// is called with the number of bytes that this restic has restored so far.
func (r Repository) RunDirectRestore(ctx context.Context, written func(int64), run RemoteRunner) error {
	settings, err := r.directAccessEnv(ctx)
	if err != nil {
		return err
	}
	return r.runWithDirectAccess(ctx, settings, &progressLineWriter{report: written}, run)
}

// progressLineWriter is a writer that parses each line as a decimal number, and passes the number to report.
type progressLineWriter struct {
	report func(int64)
	number int64
}

func (c *progressLineWriter) Write(p []byte) (int, error) {
	for _, b := range p {
		if b == '\n' {
			c.report(c.number)
			c.number = 0
		} else if b >= '0' && b <= '9' {
			c.number = 10*c.number + int64(b-'0')
		}
	}
	return len(p), nil
}

// directAccessEnv returns the environment variables, including credentials, with which a host's restic reaches the
// storage. It returns an error for a storage that hosts can't reach.
func (r Repository) directAccessEnv(ctx context.Context) (map[string]string, error) {
	storage, ok := store.As[store.DirectWritable](r.Store)
	if !ok {
		return nil, store.DirectWriteUnsupportedError("they can't reach a directory of this machine")
	}
	return storage.ResticSettings(ctx, strings.TrimSuffix(r.Prefix, "/"))
}

// runWithDirectAccess calls run for a restic that accesses the storage directly. hostOutput receives what the host
// writes to the connection.
func (r Repository) runWithDirectAccess(
	ctx context.Context, settings map[string]string, hostOutput io.Writer, run RemoteRunner,
) error {
	silent, end := net.Pipe() // the host stops its restic when this pipe is closed
	defer func() { _ = end.Close() }()
	return run(ctx, encodeCredentialsLine(r.Password, settings), struct {
		io.Reader
		io.Writer
	}{silent, hostOutput})
}

// encodeCredentialsLine encodes the password and the settings as one line for the host's script. The password is
// followed by NAME=VALUE words, which are escaped for printf %b.
func encodeCredentialsLine(password string, settings map[string]string) string {
	escape := strings.NewReplacer(`\`, `\\`, " ", `\0040`, "\t", `\0011`, "\n", `\0012`)
	words := []string{password}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		words = append(words, name+"="+escape.Replace(settings[name]))
	}
	return strings.Join(words, " ")
}

// listFilesByDirectory lists the repository's locks, snapshots, indexes and packs, keyed by directory.
func (r Repository) listFilesByDirectory(ctx context.Context) (map[string][]fileEntry, error) {
	all := map[string][]fileEntry{}
	for _, dir := range []string{locksDir, snapshotsDir, indexDir, dataDir} {
		var err error
		if all[dir], err = r.listResticFiles(ctx, dir); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// verifyAddedSince returns what the repository has gained since the listing before. It verifies the new index and
// snapshot files, and returns an error if there is no new snapshot.
func (r Repository) verifyAddedSince(ctx context.Context, before map[string][]fileEntry) (added AddedData, err error) {
	store.Relist(ctx, r.Store, r.Prefix)
	after, err := r.listFilesByDirectory(ctx)
	if err != nil {
		return added, err
	}
	for _, dir := range []string{dataDir, indexDir, snapshotsDir} {
		known := map[fileEntry]bool{}
		for _, e := range before[dir] {
			known[e] = true
		}
		for _, e := range slices.DeleteFunc(after[dir], func(e fileEntry) bool { return known[e] }) {
			added.Bytes += e.Size
			if dir == dataDir {
				continue
			}
			if err := r.verifyFileDigest(ctx, dir, e.Name); err != nil {
				return added, err
			}
			if dir == snapshotsDir {
				added.SnapshotIDs = append(added.SnapshotIDs, e.Name)
			}
		}
	}
	if len(added.SnapshotIDs) == 0 {
		return added, fmt.Errorf("the host's snapshot is not in %s: on that host, "+
			"the storage's address points to different storage", r.Prefix)
	}
	return added, nil
}
