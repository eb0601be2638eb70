package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// archiveData reads every source that the journal does not hold yet: those of one node
// in batches, those of several side by side. The services are seen down before:
// somebody may have scaled one up since.
func archiveData(ctx context.Context, t *task) error {
	for _, s := range t.step.Data.Sources {
		if _, done := t.journal.Data[t.step.ID][s.ID()]; !done && s.LeftOut != "" {
			if err := t.leaveOut(s, t.step.ID, s.LeftOut); err != nil {
				return err
			}
		}
	}
	if len(t.unread()) == 0 {
		return nil
	}
	if err := t.restServices(ctx); err != nil {
		return err
	}
	nodes := map[string][]plan.DataSource{}
	for _, s := range t.unread() {
		nodes[s.Node] = append(nodes[s.Node], s)
	}
	if len(nodes) == 0 {
		return nil
	}
	r := &reading{t: t, meter: t.readingMeter()}
	ctx, r.cancel = context.WithCancelCause(ctx)
	defer r.cancel(nil)
	t.whileLocked(ctx, func() { r.cancel(nil) })
	heeds, over := context.WithCancel(ctx)
	var heeding sync.WaitGroup
	heeding.Go(func() { r.heed(heeds) })
	r.all(ctx, nodes)
	over()
	heeding.Wait() // what belongs to the run is the step's alone again
	if err := t.mayAct(); err != nil {
		return err
	}
	if r.err != nil {
		return r.err
	}
	return t.tellDisturbed(ctx, nodes)
}

// unread are the sources of which the journal does not say what became of them, and those of the same moment.
func (t *task) unread() (list []plan.DataSource) {
	isUnread := func(s plan.DataSource) bool {
		_, done := t.journal.Data[t.step.ID][s.ID()]
		return !done
	}
	for _, group := range moments(t.toRead()) {
		if slices.ContainsFunc(group, isUnread) {
			list = append(list, group...)
		}
	}
	return list
}

// reading is sources of several nodes being read. What belongs to the run, which is one
// thing at a time, is used with mu held.
type reading struct {
	t          *task
	meter      *meter
	cancel     context.CancelCauseFunc
	sideBySide bool

	mu   sync.Mutex
	err  error
	told time.Time
}

func (r *reading) all(ctx context.Context, nodes map[string][]plan.DataSource) {
	if len(nodes) == 1 {
		for _, list := range nodes {
			r.node(ctx, list)
		}
		return
	}
	r.sideBySide = true
	parallel.Each(slices.Sorted(maps.Keys(nodes)), plan.DataNodesAtOnce, func(name string) { r.node(ctx, nodes[name]) })
}

func (r *reading) node(ctx context.Context, list []plan.DataSource) {
	mounts := r.mountsOf(ctx, list)
	defer mounts()
	for _, group := range batches(list) {
		if ctx.Err() != nil {
			return
		}
		results := r.read(ctx, group)
		r.notePauses(results)
		for i, result := range results {
			d := &result.Stored.Data
			d.Places, d.MissedWrites = mountedPlaces(*d, list, mounts()), missedWrites(*d, list, mounts())
			if err := r.ended(ctx, group[i], result.Stored, result.Err); err != nil {
				return
			}
		}
	}
}

func (r *reading) request(s plan.DataSource) DataRequest {
	r.mu.Lock()
	defer r.mu.Unlock()
	return DataRequest{ID: r.t.sequence.ID, Repository: r.t.step.Repository, Source: r.t.backupData(s), SideBySide: r.sideBySide, Host: r.t.host(s.Node),
		IsAhead: r.t.step.Data.Ahead, MayShrinkFiles: s.MayShrinkFiles, Incremental: s.Incremental, Direct: s.Direct, Pause: time.Duration(s.PauseSeconds) * time.Second}
}

// progress tells how far the reading has come, at most once a second, and ends it where
// the operator asked to stop: the services come back, and nothing is half stored.
func (r *reading) progress(subject string, p StoreProgress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.t.stopAsked() {
		r.fail(ErrInterrupted)
		return
	}
	if now := r.t.Clock.Now(); now.Sub(r.told) >= progressEvery {
		r.told = now
		r.t.emit(Event{Type: StepProgress, Stage: p.Stage, Bytes: p.Bytes, Text: "reads " + subject, Overall: r.meter.overall()})
	}
}

// heed ends the reading where the operator asked to stop while nothing of it moves, as where a share's
// server is away.
func (r *reading) heed(ctx context.Context) {
	look := time.NewTicker(progressEvery)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
		r.mu.Lock()
		if r.t.stopAsked() {
			r.fail(ErrInterrupted)
		}
		r.mu.Unlock()
	}
}

func (r *reading) fail(err error) {
	if r.err == nil {
		r.err = err
	}
	r.cancel(err)
}

// ended journals what became of a source; its error ends the reading.
func (r *reading) ended(ctx context.Context, s plan.DataSource, stored StoredData, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err == nil:
		if stored.Data.Changed {
			r.t.note(r.t.step, "files of %s changed or vanished while they were read: %s", s.ID(), stored.Data.Failure)
		}
		for _, text := range stored.Fallbacks {
			r.t.note(r.t.step, "%s", diag.Hide(text))
		}
		for _, db := range stored.Data.Databases {
			step, routine := r.t.step, &ports.Routine{}
			r.t.runner.emit(Event{Type: Note, Step: step.ID, Kind: string(step.Kind), Node: step.Node, Routine: routine,
				Text: routine.Mark(db.Words() + " in " + s.ID() + " was copied " + db.MethodWords())})
		}
		stored.Data.Apart = stored.Apart
		if lacking := lists.Filter(stored.Apart, func(dir string) bool { return !r.t.readsDirectory(dir) }); len(lacking) > 0 {
			r.t.note(r.t.step, "%s is stored without what lies in %s: other file systems, or snapshots", s.ID(), strings.Join(lacking, ", "))
		}
		err = r.t.recordData(r.t.step.ID, stored)
	case ctx.Err() != nil:
		r.fail(ctx.Err())
		return err
	case s.Continue && errors.Is(err, ErrRepositoryFull):
		d := r.t.missingData(s, oneText(err))
		d.NoRoomIn = r.t.step.Repository
		err = r.t.recordData(r.t.step.ID, StoredData{Data: d})
	case s.Continue:
		err = r.t.leaveOut(s, r.t.step.ID, oneText(err))
	default:
		err = r.t.dataFailed(words.Capital(s.ID())+" of "+s.Node+" could not be read and stored", err)
	}
	if err != nil {
		r.fail(err)
	}
	return err
}

// tellDisturbed looks, once the data is read, whether its services were down all the
// while: somebody may have scaled one up. What was read is kept, and no more said to be
// of one moment.
func (t *task) tellDisturbed(ctx context.Context, nodes map[string][]plan.DataSource) error {
	up := map[string]string{}
	for _, name := range t.needed() {
		why, err := t.disturbed(ctx, name)
		if err != nil {
			return err
		}
		if why != "" {
			up[name] = why
		}
	}
	for _, list := range nodes {
		for _, s := range list {
			stored, read := t.journal.Data[t.step.ID][s.ID()]
			at := slices.IndexFunc(s.Quiesce, func(name string) bool { return up[name] != "" })
			if !read || stored.Data.Missing || at < 0 {
				continue
			}
			why := up[s.Quiesce[at]]
			t.note(t.step, "%s is not of one moment: %s", s.ID(), why)
			stored.Data.Consistency, stored.Data.Disturbed = state.DataLive, true
			stored.Data.Failure = strings.TrimPrefix(stored.Data.Failure+"; "+why, "; ")
			if err := t.recordData(t.step.ID, stored); err != nil {
				return err
			}
		}
	}
	return nil
}

// disturbedPatience is how long it is tried to see whether a service was at rest. It costs nobody
// anything: without a manager that answers the service can't be started either.
const disturbedPatience = 5 * time.Minute

// disturbed is why what was read of a service's data may not be of one moment, "" where the
// service is at rest still. One that is gone meanwhile wrote nothing.
func (t *task) disturbed(ctx context.Context, name string) (why string, err error) {
	defer t.boundWaits(disturbedPatience)()
	err = t.poll(ctx, name+" is seen at rest still", func(ctx context.Context) (bool, error) {
		down, _, err := t.quiescedNow(ctx, name)
		switch {
		case isA[*NoServiceError](err), err == nil && down:
			return true, nil
		case isA[*NotAtRestError](err), err == nil:
			why = name + " had tasks before it was read to its end"
			return true, nil
		}
		return false, err
	})
	if err != nil && !t.ends(ctx, err) {
		return "whether " + name + " had no tasks until it was read to its end could not be seen", nil
	}
	return why, err
}

// dataSeen is what a reading came to, in a sentence.
func dataSeen(_ context.Context, t *task) (string, error) {
	have := t.journal.Data[t.step.ID]
	stored, files, bytes := 0, int64(0), int64(0)
	for _, d := range have {
		if !d.Data.Missing {
			stored, files, bytes = stored+1, files+d.Data.Files, bytes+d.Data.Bytes
		}
	}
	return t.routine.Mark(fmt.Sprintf("%d of %d read and stored: %d files, %d bytes", stored, len(have), files, bytes)), nil
}
