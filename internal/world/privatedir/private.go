// Package privatedir makes directories in memory for plaintext, and removes them however the
// process ends. It never falls back to a disk.
package privatedir

import (
	"context"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/repository/repoerr"
)

// Directory is a directory in memory for plaintext that must not reach a disk
// (safety rule 23). It is gone after Close, and also when this process is
// killed: a small child process, the janitor, waits for that.
type Directory struct {
	dir     string // what the owner file and the content are in
	owner   ownerFile
	janitor *janitor
}

type placeKey struct{}

// WithPlace returns a context in which New makes its directories below place, without a janitor. The caller is
// responsible for the privacy of that place, and for removing it.
func WithPlace(ctx context.Context, place string) context.Context {
	return context.WithValue(ctx, placeKey{}, place)
}

// privatePrefix begins the names of all such directories.
const privatePrefix = "requeen-private-"

func noPrivate(why string, cause error) error {
	return &repoerr.Error{
		Kind: repoerr.ErrNoPrivate, What: "a private memory-backed directory can't be created", Cause: cause, Why: why,
		Remedy: "mount a tmpfs on /dev/shm (in a container: --tmpfs /dev/shm or --shm-size), or set XDG_RUNTIME_DIR to a directory on one; requeen never falls back to a disk",
	}
}

func noRoom(dir string, want, have int64, where string) error {
	return &repoerr.Error{
		Kind: repoerr.ErrNoRoom,
		What: fmt.Sprintf("%s has %s free in %s, but needs %s", dir, size(have), where, size(want)),
		Why:  "Opening and verifying a backup needs its plaintext in memory, never on a disk",
		Remedy: "mount -o remount,size=" + strings.ReplaceAll(size(2*want), " ", "") + " on that tmpfs (in a container: --shm-size), free memory, " +
			"or use a machine with more memory",
	}
}

// size is a number of bytes in mount's unit, rounded up.
func size(n int64) string {
	const mega = 1 << 20
	return fmt.Sprintf("%d M", (max(n, 0)+mega-1)/mega)
}
