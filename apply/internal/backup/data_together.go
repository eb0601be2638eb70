package backup

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan/document"
)

// groupByPointInTime groups the sources that must be copied at the same point in time, because they pause the same
// containers. The groups keep the order of the list.
func groupByPointInTime(list []document.DataSource) (groups [][]document.DataSource) {
	for rest := slices.Clone(list); len(rest) > 0; {
		group := []document.DataSource{rest[0]}
		rest = rest[1:]
		for i := 0; i < len(group); i++ {
			rest = slices.DeleteFunc(rest, func(s document.DataSource) bool {
				belongs := sharePausedWorkload(group[i], s)
				if belongs {
					group = append(group, s)
				}
				return belongs
			})
		}
		groups = append(groups, group)
	}
	return groups
}

// sharePausedWorkload reports whether two sources on the same node pause a common service or container.
func sharePausedWorkload(a, b document.DataSource) bool {
	if a.Node != b.Node || a.PauseSeconds == 0 || b.PauseSeconds == 0 {
		return false
	}
	shares := func(x, y []string) bool {
		return slices.ContainsFunc(x, func(name string) bool { return slices.Contains(y, name) })
	}
	return shares(a.Services, b.Services) || shares(a.Containers, b.Containers)
}

// splitIntoReadBatches splits a node's sources into the groups that are read in one call. All incremental sources on local
// disks form the first batch. Full archives, and sources on a file server that may hang, get one batch for each point
// in time.
func splitIntoReadBatches(list []document.DataSource) (all [][]document.DataSource) {
	var together []document.DataSource
	for _, group := range groupByPointInTime(list) {
		if slices.ContainsFunc(group, func(s document.DataSource) bool { return !s.Incremental || s.Shared }) {
			all = append(all, group)
		} else {
			together = append(together, group...)
		}
	}
	if len(together) > 0 {
		all = slices.Insert(all, 0, together)
	}
	return all
}

// backUpSourceBatch stores a batch of sources, and returns one result for each. If the timeout covers the whole transfer, the
// batch gets the sum of its sources' timeouts. If it covers only stalls, the batch gets the longest.
func (r *reading) backUpSourceBatch(
	ctx context.Context,
	group []document.DataSource,
	others ports.Rendezvous,
) (results []ports.DataResult) {
	momentOf := map[string]int{}
	for number, moment := range groupByPointInTime(group) {
		for _, s := range moment {
			momentOf[s.ID()] = number
		}
	}
	var requests []ports.DataRequest
	var limit time.Duration
	for _, s := range group {
		req, own := r.request(s), time.Duration(s.TimeoutSeconds)*time.Second
		req.Moment, req.Rendezvous = momentOf[s.ID()], others
		if requests = append(requests, req); hasIdleTimeout(group[0]) {
			limit = max(limit, own)
		} else {
			limit += own
		}
	}
	call, moves, cancel := withSourceReadTimeout(ctx, limit, group[0])
	defer cancel()
	parts := lists.Map(group, func(s document.DataSource) meter.SourceTransferKey { return readPart(r.t.Step, s) })
	transfer := r.meter.NewTransfer(meter.TransferName(parts), parts...)
	defer transfer.FinishAllPartsExcept()
	progress := func(i int, p ports.StoreProgress) {
		moves(p.Bytes)
		if p.Stage != ports.StageCheck {
			transfer.SetByteCount(p.Bytes)
			transfer.SetTotalSize(p.Total)
		}
		if group[i].Incremental || len(group) > 1 {
			r.progress(transfer.Name, p)
		} else {
			r.progress(group[i].ID(), p)
		}
	}
	if len(group) > 1 {
		results = r.t.runner.Data.StoreTogether(call, requests, progress)
	} else {
		stored, err := r.t.runner.Data.StoreData(call, requests[0], func(p ports.StoreProgress) { progress(0, p) })
		results = []ports.DataResult{{Stored: stored, Err: err}}
	}
	for i, result := range results {
		if result.Err != nil && ctx.Err() == nil && call.Err() != nil {
			results[i].Err = fmt.Errorf("%w: %w", context.Cause(call), result.Err)
		}
	}
	return results
}

// hasIdleTimeout reports whether a source's timeout limits only the time without progress, instead of the whole
// transfer.
func hasIdleTimeout(s document.DataSource) bool { return s.Incremental && len(s.Quiesce) == 0 }

// withSourceReadTimeout returns a context that limits the time for reading a source. A first incremental upload may take days.
// So if no service is stopped for the source, the limit starts again whenever onProgress gets a new byte count.
func withSourceReadTimeout(
	ctx context.Context,
	limit time.Duration,
	s document.DataSource,
) (_ context.Context, onProgress func(bytes int64), cancel func()) {
	if !hasIdleTimeout(s) {
		call, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it was not read within %s", limit))
		return call, func(int64) {}, cancel
	}
	call, end := context.WithCancelCause(ctx)
	stalled := time.AfterFunc(limit, func() { end(fmt.Errorf("nothing of it moved for %s", limit)) })
	var last atomic.Int64
	onProgress = func(bytes int64) {
		if last.Swap(bytes) != bytes {
			stalled.Reset(limit)
		}
	}
	return call, onProgress, func() { stalled.Stop(); end(nil) }
}

// notePausedContainers emits one note that lists the containers that were paused, and for how long.
func (r *reading) notePausedContainers(results []ports.DataResult) {
	var pauses []string
	for _, result := range results {
		if s := result.Stored; s.Paused > 0 {
			pauses = lists.AppendIfAbsent(pauses,
				fmt.Sprintf("%s for %.1f s", words.Few(s.PausedContainers, 4), s.Paused.Seconds()))
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(pauses) > 0 {
		r.t.Note(r.t.Step, "Paused %s", strings.Join(pauses, "; "))
	}
}
