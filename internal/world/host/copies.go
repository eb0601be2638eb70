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

// Copy is one that a host keeps of a source for a move.
type Copy = fill.Copy

// CopyOrder returns the order for the copy that a restore is to take.
func (r DataRestore) CopyOrder(key string) Copy {
	return Copy{Key: key, Place: r.place(), Replaces: !r.Fill}
}

// CopyKeys returns the keys of a cluster's copies. It needs no helper, and changes nothing.
func (h *Host) CopyKeys(ctx context.Context, cluster string) ([]string, error) {
	if err := checkName("cluster", cluster); err != nil {
		return nil, err
	}
	out, err := h.Output(ctx, ssh.Command{Script: `printf '\nkeys'; for f in "$1"/*.json; do f=${f%.json}; ! [ -f "$f.json" ] || printf ' %s' "${f##*/}"; done; echo`,
		Args: []string{path.Join(h.pool.stateDir(), fill.CopiesDir, cluster)}, Root: true})
	return strings.Fields(strings.TrimPrefix(words.LastLine(out), "keys")), err
}

// KeepCopies removes all of the cluster's copies but some.
func (h *Host) KeepCopies(ctx context.Context, g Guard, keys []string) error {
	_, err := h.onCopies(ctx, g, fill.Request{Act: fill.KeepCopies, Copies: lists.Map(keys, func(key string) Copy { return Copy{Key: key} })})
	return err
}

// AdoptCopies makes copies the unpacked data of their restores, and returns the IDs of those. It removes the copies
// that it can't adopt.
func (h *Host) AdoptCopies(ctx context.Context, g Guard, orders []Copy) ([]string, error) {
	adopted, err := h.onCopies(ctx, g, fill.Request{Act: fill.AdoptCopies, Copies: orders})
	return lists.Map(adopted, func(c Copy) string { return c.Place.ID }), err
}

// buildsAtOnce is how many copies one host builds side by side.
const buildsAtOnce = 4

// CopyUpdate is the order for a copy with the files that it is to hold, and the outcome.
type CopyUpdate struct {
	Copy
	Source staging.Source

	IsCurrent bool
	Transfer  staging.Transfer
}

// UpdateCopies brings copies to what is wanted. None is made of a place into which it could not be renamed. isLast
// reports that their adoption follows. The total of the progress is the growth of the copies.
func (h *Host) UpdateCopies(ctx context.Context, g Guard, updates []*CopyUpdate, isLast bool, progress func(bytes, total int64)) error {
	orders := lists.Map(updates, func(u *CopyUpdate) Copy { return u.Copy })
	prepared, err := h.onCopies(ctx, g, fill.Request{Act: fill.PrepareCopies, Attempt: rand.Text(), Copies: orders, IsLast: isLast})
	var (
		builds     errgroup.Group
		mu         sync.Mutex
		sum, total int64
	)
	for _, c := range prepared {
		total += c.Place.Bytes
	}
	updateOf := func(c Copy) *CopyUpdate {
		return lists.Find(updates, func(u *CopyUpdate) bool { return u.Key == c.Key })
	}
	builds.SetLimit(buildsAtOnce)
	for _, c := range prepared {
		u, counted := updateOf(c), int64(0)
		if u.IsCurrent = c.Holds != nil; u.IsCurrent {
			continue
		}
		tree := &Tree{Source: u.Source, Progress: func(bytes int64) {
			mu.Lock()
			defer mu.Unlock()
			sum, counted = sum+max(bytes-counted, 0), max(bytes, counted)
			progress(sum, total)
		}}
		builds.Go(func() error {
			command, err := h.fillCommand(ctx, g, fill.Request{Act: fill.BuildCopy, Copies: []Copy{c}})
			if err == nil {
				u.Transfer, err = h.runBuild(ctx, command, staging.Request{Version: string(c.Wanted), IsFile: c.Place.IsFile, IsLast: isLast}, tree)
			}
			tree.Progress(u.Transfer.Bytes) // a short build reports none
			u.IsCurrent = err == nil
			return err
		})
	}
	err = cmp.Or(err, builds.Wait())
	if built := lists.Filter(prepared, func(c Copy) bool { return c.Holds == nil && updateOf(c).IsCurrent }); len(built) > 0 {
		_, failure := h.onCopies(ctx, g, fill.Request{Act: fill.FinishCopies, Copies: built})
		return cmp.Or(err, failure)
	}
	return err
}

func (h *Host) onCopies(ctx context.Context, g Guard, q fill.Request) ([]Copy, error) {
	if err := errors.Join(checkName("cluster", g.Cluster), checkToken(g.Token)); err != nil {
		return nil, err
	}
	return askFill[Copy](ctx, h, g, q)
}
