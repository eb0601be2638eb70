package host

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"path"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/helper/fill"
	"github.com/requeen/requeen/internal/world/helper/staging"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// MoveCopy is a copy of a volume or directory that a move transfers to its target host in advance, while the application
// still runs.
type MoveCopy = fill.Copy

// MoveCopyRequest returns the request for the advance copy, stored under key, that the restore is to use as its data.
func (r DataRestore) MoveCopyRequest(key string) MoveCopy {
	return MoveCopy{Key: key, Place: r.fillTarget(), Replaces: !r.Fill}
}

// moveCopyKeysScript prints "keys" and the names of the JSON files in a directory, without their extension.
const moveCopyKeysScript = `printf '\nkeys'; ` +
	`for f in "$1"/*.json; do f=${f%.json}; ! [ -f "$f.json" ] || printf ' %s' "${f##*/}"; done; echo`

// ListMoveCopyKeys returns the keys of the copies that moves of a cluster have transferred to the host in advance. It needs no
// helper binary, and changes nothing.
func (h *Host) ListMoveCopyKeys(ctx context.Context, cluster string) ([]string, error) {
	if err := checkName("cluster", cluster); err != nil {
		return nil, err
	}
	dir := path.Join(h.pool.stateDir(), fill.AdvanceCopyRecordsDir, cluster)
	out, err := h.Output(ctx, ssh.Command{Script: moveCopyKeysScript, Args: []string{dir}, Root: true})
	return strings.Fields(strings.TrimPrefix(words.LastLine(out), "keys")), err
}

// RemoveMoveCopiesExcept removes the copies that moves of the guard's cluster have transferred to the host in advance,
// except those with the given keys.
func (h *Host) RemoveMoveCopiesExcept(ctx context.Context, g Guard, keys []string) error {
	kept := lists.Map(keys, func(key string) MoveCopy { return MoveCopy{Key: key} })
	_, err := h.sendMoveCopyRequest(ctx, g, fill.Request{Act: fill.RemoveOtherCopies, Copies: kept})
	return err
}

// AdoptMoveCopies turns copies that a move has transferred in advance into the unpacked data of their restores, and returns
// the IDs of those restores. It removes the copies that it can't use.
func (h *Host) AdoptMoveCopies(ctx context.Context, g Guard, requests []MoveCopy) ([]string, error) {
	adopted, err := h.sendMoveCopyRequest(ctx, g, fill.Request{Act: fill.MoveCopiesIntoRestores, Copies: requests})
	return lists.Map(adopted, func(c MoveCopy) string { return c.Place.ID }), err
}

// maxConcurrentMoveCopyBuilds is the number of a move's copies that one host builds concurrently.
const maxConcurrentMoveCopyBuilds = 4

// MoveCopyUpdate is a request to update one of a move's advance copies. UpdateMoveCopies stores the result in IsUpToDate and
// Transfer.
type MoveCopyUpdate struct {
	MoveCopy
	// Source provides the files that the copy is to hold.
	Source staging.Source

	// IsUpToDate reports whether the copy holds the wanted files after the update.
	IsUpToDate bool
	// TransferStats counts the files and bytes that the update has written.
	TransferStats staging.TransferStats
}

// UpdateMoveCopies creates or updates a move's advance copies, so that they hold the wanted files. It makes no copy that
// could not be renamed to its restore target later. isLast means that AdoptMoveCopies follows. progress gets the bytes
// transferred so far, and the total by which the copies are expected to grow.
func (h *Host) UpdateMoveCopies(
	ctx context.Context, g Guard, updates []*MoveCopyUpdate, isLast bool, progress func(bytes, total int64),
) error {
	requests := lists.Map(updates, func(u *MoveCopyUpdate) MoveCopy { return u.MoveCopy })
	prepared, err := h.sendMoveCopyRequest(ctx, g, fill.Request{
		Act: fill.PrepareCopies, Attempt: rand.Text(), Copies: requests, IsLast: isLast,
	})
	var (
		builds     errgroup.Group
		mu         sync.Mutex
		sum, total int64
	)
	for _, c := range prepared {
		total += c.Place.Bytes
	}
	updateOf := func(c MoveCopy) *MoveCopyUpdate {
		return lists.Find(updates, func(u *MoveCopyUpdate) bool { return u.Key == c.Key })
	}
	builds.SetLimit(maxConcurrentMoveCopyBuilds)
	for _, c := range prepared {
		u := updateOf(c)
		counted := int64(0)
		u.IsUpToDate = c.Holds != nil
		if u.IsUpToDate {
			continue
		}
		tree := &SnapshotTree{Source: u.Source, Progress: func(bytes int64) {
			mu.Lock()
			defer mu.Unlock()
			sum += max(bytes-counted, 0)
			counted = max(bytes, counted)
			progress(sum, total)
		}}
		builds.Go(func() error {
			command, err := h.fillHelperCommand(ctx, g, fill.Request{Act: fill.BuildCopy, Copies: []MoveCopy{c}})
			if err == nil {
				request := staging.Request{Version: string(c.Wanted), IsFile: c.Place.IsFile, IsLast: isLast}
				u.TransferStats, err = h.runStagingBuild(ctx, command, request, tree)
			}
			tree.Progress(u.TransferStats.Bytes) // A short build reports no progress itself.
			u.IsUpToDate = err == nil
			return err
		})
	}
	err = cmp.Or(err, builds.Wait())
	built := lists.Filter(prepared, func(c MoveCopy) bool { return c.Holds == nil && updateOf(c).IsUpToDate })
	if len(built) > 0 {
		_, failure := h.sendMoveCopyRequest(ctx, g, fill.Request{Act: fill.FinishCopies, Copies: built})
		return cmp.Or(err, failure)
	}
	return err
}

func (h *Host) sendMoveCopyRequest(ctx context.Context, g Guard, q fill.Request) ([]MoveCopy, error) {
	if err := errors.Join(checkName("cluster", g.Cluster), checkToken(g.Token)); err != nil {
		return nil, err
	}
	return runFillHelper[MoveCopy](ctx, h, g, q)
}
