package host

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/helper/fill"
	"github.com/requeen/requeen/internal/host/ssh"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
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

// Copies returns the cluster's copies.
func (h *Host) Copies(ctx context.Context, g Guard) ([]Copy, error) {
	return h.onCopies(ctx, g, fill.Request{Act: fill.ListCopies})
}

// KeepCopies removes all of the cluster's copies but some, and returns those that are left.
func (h *Host) KeepCopies(ctx context.Context, g Guard, keys []string) ([]Copy, error) {
	return h.onCopies(ctx, g, fill.Request{Act: fill.KeepCopies, Copies: lists.Map(keys, func(key string) Copy { return Copy{Key: key} })})
}

// AdoptCopies makes copies the unpacked data of their restores, and returns the IDs of those. It removes the copies
// that it can't adopt.
func (h *Host) AdoptCopies(ctx context.Context, g Guard, orders []Copy) ([]string, error) {
	adopted, err := h.onCopies(ctx, g, fill.Request{Act: fill.AdoptCopies, Copies: orders})
	return lists.Map(adopted, func(c Copy) string { return c.Place.ID }), err
}

// EditCopies transfers a delta, with one run of restic for each mount, and applies the orders' edits. It returns the
// copies that it has edited: none is made of a place into which it could not be renamed.
func (h *Host) EditCopies(ctx context.Context, g Guard, orders []Copy, delta *ResticSnapshot) ([]Copy, error) {
	attempt := rand.Text()
	prepared, err := h.onCopies(ctx, g, fill.Request{Act: fill.PrepareCopies, Attempt: attempt, Copies: orders})
	if err != nil || len(prepared) == 0 {
		return nil, err
	}
	byStage := map[string][]Copy{}
	for _, c := range prepared {
		c.Edit = lists.Find(orders, func(o Copy) bool { return o.Key == c.Key }).Edit
		byStage[c.Stage] = append(byStage[c.Stage], c)
	}
	var whole []Copy
	for _, stage := range slices.Sorted(maps.Keys(byStage)) {
		transfer := Copy{Dir: stage}.Transfer()
		r := DataRestore{ID: transfer.ID, Place: transfer.Path, Cluster: g.Cluster, Token: g.Token, MachineID: g.MachineID, Snapshot: delta}
		folders := lists.Map(byStage[stage], func(c Copy) string { return c.Place.Folder })
		if err = h.restoreSnapshot(ctx, r, attempt, "", strings.Join(folders, " ")); err != nil {
			break
		}
		whole = append(whole, byStage[stage]...)
	}
	if len(whole) == 0 {
		return nil, err
	}
	edited, failed := h.onCopies(ctx, g, fill.Request{Act: fill.EditCopies, Attempt: attempt, Copies: whole})
	return edited, errors.Join(err, failed)
}

func (h *Host) onCopies(ctx context.Context, g Guard, q fill.Request) ([]Copy, error) {
	if err := errors.Join(checkName("cluster", g.Cluster), checkToken(g.Token)); err != nil {
		return nil, err
	}
	return askFill[Copy](ctx, h, g, q)
}
