package store

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// Directory is a Store on a file system, this machine's or a server's, where CreateOnce is always exclusive.
type Directory interface {
	// FirstUse returns where the repository would begin, nil where it was used before.
	FirstUse() (*state.FirstUse, error)
	// MakeRoot makes the directory of a new repository, and reports whether it did.
	MakeRoot(ctx context.Context) (bool, error)
	// TryStore writes where a cluster's backups would go, and leaves nothing behind.
	TryStore(ctx context.Context, cluster string) error
	// Room returns the size and the free space of the file system, nil where they are unknown.
	Room(ctx context.Context) *state.Room
}

// Remote is a Store behind a network link that may be away for a moment.
type Remote interface {
	// MaxOutage returns for how long a transfer waits for the link.
	MaxOutage() time.Duration
}

// TopLister is a Store that does not see by itself whether its root lies within a repository.
type TopLister interface {
	// NamesAround returns enough of the names at the root for layout.CheckTop.
	NamesAround(ctx context.Context) ([]string, error)
}

// PartSweeper is a Store whose interrupted uploads take room and are not listed.
type PartSweeper interface {
	// SweepParts ends the uploads below prefix that left selects, and returns their keys.
	SweepParts(ctx context.Context, prefix string, left func(key string, begun time.Time) bool) ([]string, error)
}

// As returns s as one of the optional interfaces, also where it is cached, is logged or waits.
func As[T any](s Store) (T, bool) {
	s = unwrapped(s)
	if l, ok := s.(logged); ok {
		s = l.Store
	}
	optional, ok := s.(T)
	return optional, ok
}

// unwrapped returns a store without its cache and its waiting.
func unwrapped(s Store) Store {
	s = uncached(s)
	if w, ok := s.(waiting); ok {
		return w.Store
	}
	return s
}

// CheckRoot returns an error where a store, in which a cluster has nothing yet, lies within a repository.
// Credentials may be good for the cluster's part alone: what lies around it is not known then.
func CheckRoot(ctx context.Context, s Store, shown string) error {
	top, ok := As[TopLister](s)
	if !ok {
		return nil
	}
	names, err := top.NamesAround(ctx)
	if err != nil {
		return ctx.Err()
	}
	return layout.CheckTop(shown, names)
}

// ProbeKey returns a key to try a storage with. It is among the cluster's own: credentials may be good for these alone.
func ProbeKey(cluster string) string { return cluster + "/" + layout.ProbeName }

// DropProbe removes that object, also when ctx has ended.
func DropProbe(ctx context.Context, s Store, cluster string) {
	ctx, cancel := wait.Cleanup(ctx)
	defer cancel()
	_ = s.Remove(ctx, ProbeKey(cluster))
}

// Checker is a Store whose server may compare an upload with its checksum.
type Checker interface {
	// ChecksUploads reports whether the server has rejected a wrong checksum since the store was opened.
	// The first call tries that with an object at probeKey.
	ChecksUploads(ctx context.Context, probeKey string) bool
	// PutChecked stores an object with that kind of checksum. It tries once.
	PutChecked(ctx context.Context, key string, content []byte, sum [sha256.Size]byte) error
}

// PutChecked stores an object in a store that ChecksUploads. After a success the server has exactly these bytes.
func PutChecked(ctx context.Context, s Store, key string, content []byte, sum [sha256.Size]byte) error {
	defer Forget(s, key)
	c, _ := As[Checker](s)
	l, _ := unwrapped(s).(logged)
	call := l.begin("store", fmt.Sprintf("%s, %d bytes, with a checksum", key, len(content)))
	err := c.PutChecked(ctx, key, content, sum)
	call.End(err)
	return err
}

// Signer is a Store that can let others read single objects for a while, without its credentials.
type Signer interface {
	// SignedLink returns the address at which an object can be fetched until life has passed, or errors.ErrUnsupported.
	SignedLink(ctx context.Context, key string, life time.Duration) (string, error)
	// LinkAuthorities returns the PEM file of further certificate authorities that the store trusts, or nil.
	LinkAuthorities(ctx context.Context) ([]byte, error)
}
