package host

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/helper/fill"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// maxConcurrentUnpacks is the number of archives and snapshots that one host unpacks concurrently.
const maxConcurrentUnpacks = 3

// RestoreWithArchive is a data restore together with the function that opens its archive. Open is not called for a restore that
// is served from a restic snapshot.
type RestoreWithArchive struct {
	DataRestore
	OpenArchive func(context.Context) (io.ReadCloser, error)
}

func (r DataRestore) fillTarget() fill.Place {
	before, after := r.meta()
	p := fill.Place{
		ID: r.ID, Path: r.Place, IsFile: r.File, Bytes: r.Bytes, Meta: before + "\nplace=" + r.Place + "\n" + after,
	}
	if r.Snapshot != nil && r.Snapshot.TopLevelDataFolder != "" {
		p.Snapshot, p.Folder = r.Snapshot.ID, r.Snapshot.TopLevelDataFolder
	}
	return p
}

// EmptyTargetRestoreBatch is a batch of restores into empty targets that the host has begun and recorded.
type EmptyTargetRestoreBatch struct {
	restoresByID map[string]RestoreWithArchive
	attemptID    string
	targets      []fill.Place
}

// RestoreIDs returns the IDs of the restores in the batch.
func (b EmptyTargetRestoreBatch) RestoreIDs() []string { return restoreIDs(b.targets) }

// BeginRestoreBatch begins, as one batch, those of the restores whose targets are empty. It skips the others: RestoreData
// has to restore them one by one, or report why it can't.
func (h *Host) BeginRestoreBatch(ctx context.Context, all []RestoreWithArchive) (b EmptyTargetRestoreBatch, err error) {
	b = EmptyTargetRestoreBatch{restoresByID: map[string]RestoreWithArchive{}, attemptID: rand.Text()}
	q := fill.Request{Act: fill.BeginRestores, Attempt: b.attemptID}
	for _, u := range all {
		if u.validate() == nil {
			b.restoresByID[u.ID] = u
			q.Places = append(q.Places, u.fillTarget())
		}
	}
	if len(q.Places) > 0 {
		b.targets, err = h.sendFillRequest(ctx, all[0].DataRestore, q)
	}
	return b, err
}

// UnpackRestoreBatch unpacks the data of a batch of restores next to their targets. Restores from the same snapshot to the
// same disk share one run of restic. It returns the IDs of the restores whose data is unpacked.
func (h *Host) UnpackRestoreBatch(ctx context.Context, b EmptyTargetRestoreBatch) ([]string, error) {
	if len(b.targets) == 0 {
		return nil, nil
	}
	begun := b.targets
	q := fill.Request{Act: fill.MoveUnpackedNextToTargets, Attempt: b.attemptID, Places: begun}
	firsts := lists.Filter(begun, func(p fill.Place) bool { return p.Stage == p.ID })
	sizes := map[string]int64{} // The key is the ID of the first target in a group that is unpacked together.
	for _, p := range begun {
		sizes[p.Stage] += p.Bytes
	}
	// The largest groups start first.
	slices.SortStableFunc(firsts, func(a, b fill.Place) int { return cmp.Compare(sizes[b.ID], sizes[a.ID]) })
	q.Whole = slices.Concat(parallel.Map(firsts, maxConcurrentUnpacks, func(first fill.Place) []string {
		staged := lists.Filter(begun, func(p fill.Place) bool { return p.Stage == first.ID })
		if h.unpackIntoSharedStagingDir(ctx, b.restoresByID[first.ID], q.Attempt, staged) != nil {
			return nil
		}
		return restoreIDs(staged)
	})...)
	laid, err := h.sendFillRequest(ctx, b.restoresByID[begun[0].ID].DataRestore, q)
	before := lists.Filter(begun, func(p fill.Place) bool { return p.Stage == "" })
	return restoreIDs(slices.Concat(before, laid)), err
}

// unpackIntoSharedStagingDir unpacks the data for a group of restore targets into one staging directory next to the first target.
func (h *Host) unpackIntoSharedStagingDir(
	ctx context.Context, first RestoreWithArchive, attempt string, staged []fill.Place,
) error {
	if staged[0].Folder == "" {
		return h.unpackData(ctx, first.DataRestore, attempt, first.OpenArchive)
	}
	folders := lists.Map(staged, func(p fill.Place) string { return p.Folder })
	return h.unpackSnapshotNextToTarget(ctx, first.DataRestore, attempt, "", strings.Join(folders, " "))
}

// FinishRestoreBatch moves the data that UnpackRestoreBatch has unpacked into the targets that are still empty, and returns the
// IDs of those restores. The caller must hold the host's lock through Guarded, and must have checked that no target is
// in use.
func (h *Host) FinishRestoreBatch(ctx context.Context, all []DataRestore) ([]string, error) {
	q := fill.Request{Act: fill.FillEmptyTargets, Places: lists.Map(all, DataRestore.fillTarget)}
	filled, err := h.sendFillRequest(ctx, all[0], q)
	return restoreIDs(filled), err
}

func restoreIDs(places []fill.Place) []string {
	return lists.Map(places, func(p fill.Place) string { return p.ID })
}

// sendFillRequest sends one request about restore targets to "host-helper fill", under the guard of r. It returns the
// targets that have completed the requested stage.
func (h *Host) sendFillRequest(ctx context.Context, r DataRestore, q fill.Request) ([]fill.Place, error) {
	return runFillHelper[fill.Place](ctx, h, r.Guard(), q)
}

// runFillHelper sends one request to "host-helper fill", and returns the targets or copies that have completed the
// requested stage.
func runFillHelper[T fill.Place | fill.Copy](
	ctx context.Context, h *Host, g Guard, q fill.Request,
) (passed []T, err error) {
	c, err := h.fillHelperCommand(ctx, g, q)
	if err != nil {
		return nil, err
	}
	out, err := h.Output(ctx, c)
	if err != nil {
		return nil, h.refused(err)
	}
	err = json.Unmarshal([]byte(words.LastLine(out)), &passed)
	return passed, err
}

func (h *Host) fillHelperCommand(ctx context.Context, g Guard, q fill.Request) (ssh.Command, error) {
	helper, err := h.EnsureHelper(ctx)
	q.Dir, q.Cluster = h.pool.stateDir(), g.Cluster
	request, _ := json.Marshal(q) // Strings and numbers always marshal.
	locks := q.Act != fill.FillEmptyTargets && q.Act != fill.BuildCopy
	return ssh.Command{
		Script: scripts.RunFillHelper, Stdin: bytes.NewReader(request), Root: true,
		Args: []string{q.Dir, g.Cluster, strconv.FormatUint(g.Token, 10), g.MachineID, helper, boolDigit(locks)},
	}, err
}
