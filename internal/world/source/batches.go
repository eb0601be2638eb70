package source

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// storeWithRestic stores sources of one node with restic, and returns a result for each request. If the node's restic
// repository turns out to be damaged, all sources are read again into a new one.
func (r *Reader) storeWithRestic(
	ctx context.Context, list []ports.DataRequest, progress func(ports.StoreProgress),
) []ports.DataResult {
	items := lists.Map(list, newItem)
	if foundDamage := r.storeBatches(ctx, items, list[0].Rendezvous, progress); foundDamage {
		items = lists.Map(list, newItem)
		r.storeBatches(ctx, items, nil, progress)
	}
	var again []*batchItem // These sources are read again with pg_basebackup.
	for i, it := range items {
		if failure, hasFailed := errors.AsType[*postgresBackupAPIError](it.err); hasFailed && ctx.Err() == nil {
			items[i] = newItem(list[i])
			items[i].hasTriedPostgresBackupAPI = true
			items[i].result.Fallbacks = []string{failure.Error()}
			again = append(again, items[i])
		}
	}
	r.storeBatches(ctx, again, nil, progress)
	return lists.Map(items, func(it *batchItem) ports.DataResult {
		return ports.DataResult{Stored: it.result, Err: it.err}
	})
}

func newItem(req ports.DataRequest) *batchItem {
	name := repository.SnapshotFolderName(req.Source)
	return &batchItem{
		req:            req,
		result:         ports.StoredData{Data: req.Source},
		snapshotFolder: restic.ComposedFolder{Name: name, SnapshotDir: name},
	}
}

// storeBatches stores the items in batches, and sets each item's result. Most items share one batch. A volume that is
// mounted only while a container uses it occupies a connection to the Docker daemon and may hang, so it gets a separate
// batch, together with the sources that share its pause.
func (r *Reader) storeBatches(ctx context.Context, items []*batchItem, rendezvous ports.Rendezvous,
	progress func(ports.StoreProgress)) (foundDamage bool) {
	if len(items) == 0 {
		return false
	}
	prepare := sync.OnceValues(func() (readyNode, error) { return r.prepareNode(ctx, items[0].req) })
	go func() { _, _ = prepare() }()
	r.inspectVolumes(ctx, items)
	ready, unready := prepare()
	readable := lists.Filter(items, func(it *batchItem) bool { return it.err == nil })
	batchOf := map[int]int{} // This maps a pause group's number to its batch. Batch 0 is the shared one.
	for _, it := range readable {
		if it.req.Source.Kind == state.DataVolume && it.volume.Directory() == "" {
			batchOf[it.req.Moment] = it.req.Moment + 1
		}
	}
	var bytes int64
	batches := words.GroupBy(readable, func(it *batchItem) string { return strconv.Itoa(batchOf[it.req.Moment]) })
	slices.SortStableFunc(batches, func(a, b []*batchItem) int {
		return batchOf[a[0].req.Moment] - batchOf[b[0].req.Moment]
	})
	for i, some := range batches {
		first := some[0].req
		b := &snapshotBatch{
			Reader:            *r,
			node:              first.Source.Node,
			machineID:         first.Host.MachineID,
			items:             some,
			progress:          progress,
			readingDone:       make(chan struct{}),
			bytesRead:         bytes,
			isLastBatchOfNode: i == len(batches)-1,
		}
		if i == 0 {
			b.crossNodePauseRendezvous = rendezvous
		}
		err := unready
		if err == nil {
			err = b.readAndCommitSnapshot(ctx, first, ready)
		}
		bytes = b.bytesRead
		foundDamage = foundDamage || b.foundRepositoryDamage
		for _, it := range some {
			it.err = cmp.Or(it.err, err)
		}
	}
	return foundDamage
}

// readyNode holds what all batches of a node need of its host.
type readyNode struct {
	helperPath string
	password   string // password is the restic password that the host keeps, or "".
}

// prepareNode puts the helper on the host of a request, and meanwhile asks that host for its restic password.
func (r *Reader) prepareNode(ctx context.Context, req ports.DataRequest) (ready readyNode, _ error) {
	h, err := r.access.Host(req.Source.Node)
	if err != nil {
		return ready, err
	}
	repo, err := r.openRepository(ctx, req.Repository)
	if err != nil {
		return ready, err
	}
	defer func() { _ = repo.Close() }()
	failures := parallel.Do(
		func() (err error) { ready.helperPath, err = h.EnsureHelper(ctx); return err },
		func() (err error) {
			ready.password, err = h.EnsureResticPassword(ctx, req.Host.MachineID, repo.HostPasswordFileName(req.Source.Node), "")
			return err
		},
	)
	return ready, cmp.Or(failures...)
}
