package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

// A tree is read while its application runs. If it has changed meanwhile, its containers are paused: for a clone
// where the file system can make one, else for a second pass that reads only the changes.

const (
	// treesAtOnce is how many trees are read side by side in a pause. Each takes an ssh session.
	treesAtOnce = 4
	// fastestRead is the most bytes per second with which a pause could read all of a tree.
	fastestRead = 300 << 20
)

// StoreTogether stores sources of one node. Each tree, after its first pass, has the remaining sources read. So
// all are open at the end of the list, where one pause serves them.
func (r *Reader) StoreTogether(ctx context.Context, list []ports.DataRequest, progress func(int, ports.StoreProgress)) []ports.DataResult {
	results := make([]ports.DataResult, len(list))
	var trees []*tree
	var storeFrom func(int)
	storeFrom = func(i int) {
		if i == len(list) {
			r.readMoment(ctx, trees)
			return
		}
		hasJoined := false
		join := func(t *tree) {
			if hasJoined { // it is read anew, and the others are stored
				r.readMoment(ctx, []*tree{t})
				return
			}
			hasJoined, trees = true, append(trees, t)
			storeFrom(i + 1)
		}
		result := &results[i]
		result.Stored, result.Err = r.storeData(ctx, list[i], join, func(p ports.StoreProgress) { progress(i, p) })
		if d := &result.Stored.Data; d.Consistency == state.DataPaused && !isTree(result.Stored.Object) {
			d.Consistency = state.DataLive // only its databases are of one moment
		}
		if !hasJoined {
			storeFrom(i + 1)
		}
	}
	storeFrom(0)
	return results
}

// tree is a source that the host's restic is reading.
type tree struct {
	r        *Reader
	in       *repository.Incremental
	req      ports.DataRequest
	place    dataPlace
	progress func(ports.StoreProgress)

	changes    *host.Changes
	hasChanged bool
	method     host.CloneMethod // by which a clone is prepared
	clone      string
	heldAt     time.Time // when it had no more need of the pause
	flaw       error     // why it is not of one moment

	// Of its last pass.

	out      ports.StoredData
	snapshot state.Snapshot
}

// limit returns how long the tree's containers may be paused, 0 for not at all.
func (t *tree) limit() time.Duration {
	if t.req.Pause == 0 && t.place.hasDatabase {
		return pauseLimit
	}
	return t.req.Pause
}

// read makes the tree's snapshot.
func (t *tree) read(ctx context.Context) error {
	d := t.req.Source
	t.out.Data = d
	if d.Consistency == state.DataQuiesced {
		return t.pass(ctx, t.in.Parent, t.place)
	}
	h, err := t.r.doors.Host(d.Node)
	if err != nil {
		return err
	}
	if t.changes, err = h.Flush(ctx, t.req.Host.MachineID, host.DataSource{Path: t.place.path, Exclude: d.Exclude}); err != nil {
		return fmt.Errorf("%s: %s: %w", d.Node, d.ID(), err)
	}
	if err := t.pass(ctx, t.in.Parent, t.place); err != nil {
		return err
	}
	t.changes.Apart, t.hasChanged = t.out.Apart, true
	if t.limit() > 0 {
		t.place.join(t)
	}
	if t.flaw != nil {
		t.markFlawed()
	}
	// Pages that are still dirty take further writes unnoticed. The next backup has to read their files.
	if t.hasChanged {
		if err := t.changes.Renew(ctx); err != nil {
			t.note("the next backup may miss writes through mmap to %s: %s", d.ID(), causeOf(err))
		}
	}
	return context.Cause(ctx)
}

// pass reads a place once. The result of the last good pass is the tree's.
func (t *tree) pass(ctx context.Context, parent string, place dataPlace) error {
	out, snapshot, err := t.r.readTree(ctx, t.in, parent, t.req, place, t.progress)
	if err == nil {
		snapshot.Added += t.snapshot.Added
		t.out, t.snapshot = out, snapshot
	}
	return err
}

func (t *tree) note(format string, a ...any) {
	t.out.Fallbacks = append(t.out.Fallbacks, fmt.Sprintf(format, a...))
}

func (t *tree) markFlawed() {
	why, d := causeOf(t.flaw), &t.out.Data
	if errors.Is(t.flaw, host.ErrPauseLimit) {
		why = fmt.Sprintf(`its changes can't be read in a pause of %s. Raise pause_max, exclude files, or set consistency = "live"`, t.limit())
	}
	d.Consistency, d.Disturbed, d.Busy, d.Failure = state.DataLive, true, !t.place.hasDatabase, why
	d.Changed = false // its note would say the same
	t.note("%s is not of one moment: %s", d.ID(), why)
}

// readMoment brings trees that have had their first pass to one moment.
func (r *Reader) readMoment(ctx context.Context, trees []*tree) {
	each(trees, func(t *tree) {
		sum, err := t.changes.Sum(ctx)
		t.hasChanged = sum != "" || err != nil
		if t.hasChanged && t.changes.HasUnreliableTimes && t.out.Data.Bytes > int64(t.limit().Seconds())*fastestRead {
			t.flaw = host.ErrPauseLimit
		}
	})
	trees = slices.DeleteFunc(slices.Clone(trees), func(t *tree) bool { return t.flaw != nil })
	if !slices.ContainsFunc(trees, func(t *tree) bool { return t.hasChanged }) {
		return
	}
	defer each(trees, func(t *tree) { t.removeClone(ctx) })
	each(trees, func(t *tree) { t.prepareClone(ctx) })
	asked := time.Now()
	took, err := r.pause(ctx, trees, func() {
		each(trees, func(t *tree) { t.hold(ctx) }) // all first: two trees may share a file
		each(trees, func(t *tree) {
			if t.clone == "" {
				t.flaw = t.readChanges(ctx)
				t.heldAt = time.Now()
			}
		})
	})
	each(trees, func(t *tree) {
		if t.clone != "" {
			t.flaw = t.readClone(ctx)
		}
		wasInTime := errors.Is(err, host.ErrPauseLimit) && t.heldAt.Sub(asked) < took // though another tree was not
		if t.hasChanged && !wasInTime {
			t.flaw = cmp.Or(err, t.flaw)
		}
		t.out.Paused = took
	})
}

// pause calls work while the containers are paused that may write to the trees, and returns how long they were.
func (r *Reader) pause(ctx context.Context, trees []*tree, work func()) (took time.Duration, err error) {
	req, limit := trees[0].req, trees[0].limit()
	h, err := r.doors.Host(req.Source.Node)
	if err != nil {
		return 0, err
	}
	var containers []string
	beside := r.beside(req)
	for _, t := range trees {
		err := r.doors.OnEngine(ctx, req.Source.Node, askLimit, func(ctx context.Context, c *engine.Client) error {
			writers, err := c.Writers(ctx, t.req.Source.Volume, t.place.path, beside)
			containers = append(containers, writers...)
			return err
		})
		if err != nil {
			return 0, err
		}
		limit = min(limit, t.limit())
	}
	slices.Sort(containers)
	var began time.Time
	err = h.WhilePaused(ctx, req.Host.MachineID, slices.Compact(containers), limit, func() {
		began = time.Now()
		work()
	})
	if len(containers) > 0 && !began.IsZero() {
		took = min(time.Since(began), limit)
	}
	return took, err
}

func (t *tree) prepareClone(ctx context.Context) {
	if t.method = t.changes.PrepareClone(ctx); t.method == host.ByReflink && !t.hasChanged { // to see that it still has not is quicker
		t.removeClone(ctx)
	}
}

func (t *tree) removeClone(ctx context.Context) {
	if t.method == host.NoClone {
		return
	}
	t.method = host.NoClone
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	if err := t.changes.RemoveClone(ctx); err != nil {
		t.note("a clone of %s stays beside it until the next backup: %s", t.req.Source.ID(), causeOf(err))
	}
}

// hold makes the clone, or else readies the tree for its second pass.
func (t *tree) hold(ctx context.Context) {
	t.hasChanged = true // for all that is known
	if t.method != host.NoClone {
		if t.clone = t.cloneOfOneMoment(ctx); t.clone != "" {
			t.heldAt = time.Now()
			return
		}
	}
	t.place.comparison.ReadsAll = t.changes.Renew(ctx) != nil || t.changes.HasUnreliableTimes
}

// cloneOfOneMoment returns the path of a new clone, or "". A reflink copy is made file by file, and does not
// serve if something that is not paused has written meanwhile.
func (t *tree) cloneOfOneMoment(ctx context.Context) string {
	if t.method != host.ByReflink {
		clone, _ := t.changes.Clone(ctx) // without one the tree is read again
		return clone
	}
	before, err := t.changes.Sum(ctx)
	clone, _ := t.changes.Clone(ctx)
	if after, failed := t.changes.Sum(ctx); cmp.Or(err, failed) != nil || after != before {
		return ""
	}
	return clone
}

var errUnpausedWriter = errors.New("it has changed while its containers on this node were paused. If a program of the host or of " +
	"another node writes to it, exclude those files, or stop that program by a command before the backup")

// readChanges is the second pass.
func (t *tree) readChanges(ctx context.Context) error {
	before, err := t.changes.Sum(ctx)
	if err != nil || before == "" {
		t.hasChanged = err != nil
		return err
	}
	if err := t.pass(ctx, t.snapshot.ID, t.place); err != nil {
		return err
	}
	after, err := t.changes.Sum(ctx)
	if err == nil && after != before {
		err = errUnpausedWriter
	}
	return err
}

// readClone reads the changes from the clone. There restic can compare only mtimes and sizes, so it is given a
// parent that lacks the changed files.
func (t *tree) readClone(ctx context.Context) error {
	first, clone := t.snapshot.ID, dataPlace{path: t.clone, comparison: host.Comparison{IsClone: true}}
	unchanged := clone
	var err error
	if unchanged.comparison.Skip, err = t.changes.List(ctx, t.clone); err != nil {
		return err
	}
	_, parent, err := t.r.readTree(ctx, t.in, first, t.req, unchanged, t.progress)
	if err != nil {
		return err
	}
	if err := t.pass(ctx, parent.ID, clone); err != nil {
		return err
	}
	t.snapshot.Parent, t.snapshot.Added = first, t.snapshot.Added+parent.Added
	return nil
}

// each calls f for the trees side by side.
func each(trees []*tree, f func(*tree)) {
	free := make(chan struct{}, treesAtOnce)
	var running sync.WaitGroup
	for _, t := range trees {
		free <- struct{}{}
		running.Go(func() {
			defer func() { <-free }()
			f(t)
		})
	}
	running.Wait()
}

// storeTreeWith stores a tree whose databases need no tool: the tree's pause is theirs.
func (r *Reader) storeTreeWith(ctx context.Context, req ports.DataRequest, place dataPlace, list []foundDatabase, progress func(ports.StoreProgress)) (ports.StoredData, error) {
	place.hasDatabase = slices.ContainsFunc(list, func(db foundDatabase) bool { return db.Method == state.ByPause || db.IsFlawed() })
	out, err := r.storeTree(ctx, req, place, progress)
	for i := range list {
		if out.Data.Disturbed && list[i].Method == state.ByPause {
			list[i].Method = state.ByReading
		}
	}
	return out, err
}
