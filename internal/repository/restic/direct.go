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

// Direct lets the restic that run starts write to the storage itself. What it has added is what is new there:
// the index and the snapshot are read back, the packs are not.
//
// That restic leaves a lock where it is killed. The caller keeps runs apart, so every lock here is stale.
func (r Repository) Direct(ctx context.Context, run Remote) (Added, error) {
	settings, err := r.settings(ctx)
	if err != nil {
		return Added{}, err
	}
	before, err := r.content(ctx)
	if err != nil {
		return Added{}, err
	}
	for _, lock := range before[locksDir] {
		if err := r.Store.Remove(ctx, r.key(locksDir, lock.Name)); err != nil && !errors.Is(err, store.ErrDeclined) { // no backup waits for such a lock
			return Added{}, err
		}
	}
	if err := r.runWith(ctx, settings, io.Discard, run); err != nil {
		return Added{}, err
	}
	return r.addedSince(ctx, before)
}

// Share lets the restic that run starts read from the storage itself. written gets the bytes that it has written so far.
func (r Repository) Share(ctx context.Context, written func(int64), run Remote) error {
	settings, err := r.settings(ctx)
	if err != nil {
		return err
	}
	return r.runWith(ctx, settings, &countLines{report: written}, run)
}

// countLines reports the number of each line that is written to it.
type countLines struct {
	report func(int64)
	number int64
}

func (c *countLines) Write(p []byte) (int, error) {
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

func (r Repository) settings(ctx context.Context) (map[string]string, error) {
	storage, ok := store.As[store.Shared](r.Store)
	if !ok {
		return nil, store.NotShared("they can't reach a directory of this machine")
	}
	return storage.ResticSettings(ctx, strings.TrimSuffix(r.Prefix, "/"))
}

func (r Repository) runWith(ctx context.Context, settings map[string]string, said io.Writer, run Remote) error {
	silent, end := net.Pipe() // the host ends its restic when this does
	defer func() { _ = end.Close() }()
	return run(ctx, login(r.Password, settings), struct {
		io.Reader
		io.Writer
	}{silent, said})
}

// login returns the password and the settings as one line. Its words are NAME=VALUE, for printf %b.
func login(password string, settings map[string]string) string {
	escape := strings.NewReplacer(`\`, `\\`, " ", `\0040`, "\t", `\0011`, "\n", `\0012`)
	words := []string{password}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		words = append(words, name+"="+escape.Replace(settings[name]))
	}
	return strings.Join(words, " ")
}

// content returns the files that restic adds, by their directories.
func (r Repository) content(ctx context.Context) (map[string][]entry, error) {
	all := map[string][]entry{}
	for _, dir := range []string{locksDir, snapshotsDir, indexDir, dataDir} {
		var err error
		if all[dir], err = r.files(ctx, dir); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (r Repository) addedSince(ctx context.Context, before map[string][]entry) (added Added, err error) {
	store.Refresh(ctx, r.Store, r.Prefix)
	after, err := r.content(ctx)
	if err != nil {
		return added, err
	}
	for _, dir := range []string{dataDir, indexDir, snapshotsDir} {
		known := map[entry]bool{}
		for _, e := range before[dir] {
			known[e] = true
		}
		for _, e := range slices.DeleteFunc(after[dir], func(e entry) bool { return known[e] }) {
			if added.Bytes += e.Size; dir == dataDir {
				continue
			}
			if err := r.compare(ctx, dir, e.Name); err != nil {
				return added, err
			}
			if dir == snapshotsDir {
				added.Snapshots = append(added.Snapshots, e.Name)
			}
		}
	}
	if len(added.Snapshots) == 0 {
		return added, fmt.Errorf("the host's snapshot is not in %s: the storage's address leads elsewhere on that host", r.Prefix)
	}
	return added, nil
}
