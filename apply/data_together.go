package apply

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// moments groups sources that have to be of one moment, in the order of the list.
func moments(list []plan.DataSource) (groups [][]plan.DataSource) {
	for rest := slices.Clone(list); len(rest) > 0; {
		group := []plan.DataSource{rest[0]}
		rest = rest[1:]
		for i := 0; i < len(group); i++ {
			rest = slices.DeleteFunc(rest, func(s plan.DataSource) bool {
				belongs := sharesPause(group[i], s)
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

// sharesPause reports whether a container that is paused for one source uses the other.
func sharesPause(a, b plan.DataSource) bool {
	if a.Node != b.Node || a.PauseSeconds == 0 || b.PauseSeconds == 0 {
		return false
	}
	shares := func(x, y []string) bool {
		return slices.ContainsFunc(x, func(name string) bool { return slices.Contains(y, name) })
	}
	return shares(a.Services, b.Services) || shares(a.Containers, b.Containers)
}

// read reads the sources of one moment. Each adds its time limit to that of all.
func (r *reading) read(ctx context.Context, group []plan.DataSource) (results []ports.DataResult) {
	var requests []DataRequest
	var limit time.Duration
	for _, s := range group {
		requests, limit = append(requests, r.request(s)), limit+time.Duration(s.TimeoutSeconds)*time.Second
	}
	call, moves, cancel := withReadLimit(ctx, limit, group[0])
	defer cancel()
	progress := func(i int, p StoreProgress) {
		moves(p.Bytes)
		r.progress(group[i], p)
	}
	if together, can := r.t.Data.(ports.DataTogether); can && len(group) > 1 {
		results = together.StoreTogether(call, requests, progress)
	} else {
		for i, req := range requests {
			stored, err := r.t.Data.StoreData(call, req, func(p StoreProgress) { progress(i, p) })
			results = append(results, ports.DataResult{Stored: stored, Err: err})
		}
	}
	for i, result := range results {
		if result.Err != nil && ctx.Err() == nil && call.Err() != nil {
			results[i].Err = fmt.Errorf("%w: %w", context.Cause(call), result.Err)
		}
	}
	return results
}

// withReadLimit bounds a reading. A first incremental upload may take days. So where no service is stopped for
// it, only the time counts in which no new count of bytes is passed to moves.
func withReadLimit(ctx context.Context, limit time.Duration, s plan.DataSource) (_ context.Context, moves func(bytes int64), cancel func()) {
	if !s.Incremental || len(s.Quiesce) > 0 {
		call, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it was not read within %s", limit))
		return call, func(int64) {}, cancel
	}
	call, end := context.WithCancelCause(ctx)
	stalled := time.AfterFunc(limit, func() { end(fmt.Errorf("nothing of it moved for %s", limit)) })
	var last atomic.Int64
	moves = func(bytes int64) {
		if last.Swap(bytes) != bytes {
			stalled.Reset(limit)
		}
	}
	return call, moves, func() { stalled.Stop(); end(nil) }
}

// notePause says how long the containers of a group were paused.
func (r *reading) notePause(group []plan.DataSource, results []ports.DataResult) {
	var names []string
	var took time.Duration
	for i, result := range results {
		if result.Stored.Paused > 0 {
			names, took = append(names, group[i].ID()), max(took, result.Stored.Paused)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if took > 0 {
		r.t.note(r.t.step, "a pause of %.1f s for %s", took.Seconds(), words.Few(names, 4))
	}
}
