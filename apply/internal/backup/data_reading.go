package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// archiveData reads every source that the journal does not hold yet: those of one node
// in batches, those of several side by side. The services are seen down before:
// somebody may have scaled one up since.
func archiveData(ctx context.Context, t *dataTask) error {
	if err := t.omitSourcesAsPlanned(); err != nil {
		return err
	}
	if len(t.unread()) == 0 {
		return nil
	}
	if !t.areServicesStillStopped(ctx) {
		if err := t.stopServicesOrOmitSources(ctx); err != nil {
			return err
		}
	}
	nodes := map[string][]document.DataSource{}
	for _, s := range t.unread() {
		nodes[s.Node] = append(nodes[s.Node], s)
	}
	if len(nodes) == 0 {
		return nil
	}
	r := &reading{t: t, meter: t.runner.readingMeter()}
	ctx, r.cancel = context.WithCancelCause(ctx)
	defer r.cancel(nil)
	t.Locks.WhileLocked(ctx, func() { r.cancel(nil) })
	heeds, over := context.WithCancel(ctx)
	var heeding sync.WaitGroup
	heeding.Go(func() { r.heed(heeds) })
	r.all(ctx, nodes)
	over()
	heeding.Wait() // what belongs to the run is the step's alone again
	if err := t.Locks.MayAct(); err != nil {
		return err
	}
	if r.err != nil {
		return r.err
	}
	return t.tellDisturbed(ctx, nodes)
}

// unread are the sources of which the journal does not say what became of them, and those of the same moment.
func (t *dataTask) unread() (list []document.DataSource) {
	isUnread := func(s document.DataSource) bool {
		_, done := t.Journal.Data[t.Step.ID][s.ID()]
		return !done
	}
	for _, group := range groupByPointInTime(t.toRead()) {
		if slices.ContainsFunc(group, isUnread) {
			list = append(list, group...)
		}
	}
	return list
}

// reading is sources of several nodes being read. What belongs to the run, which is one
// thing at a time, is used with mu held.
type reading struct {
	t          *dataTask
	meter      *meter.Meter
	cancel     context.CancelCauseFunc
	sideBySide bool

	mu   sync.Mutex
	err  error
	told time.Time
}

func (r *reading) all(ctx context.Context, nodes map[string][]document.DataSource) {
	r.sideBySide = len(nodes) > 1
	atOnce := plan.DataNodesAtOnce
	if r.sideBySide {
		atOnce = max(atOnce, r.t.Operator.NodesAtOnce(slices.ContainsFunc(r.t.Step.Data.Sources, func(s document.DataSource) bool { return !s.Incremental })))
	}
	names, meetings := slices.Sorted(maps.Keys(nodes)), &nodeBarrier{id: r.t.Clock.Now().UTC().Format(state.IDTime), changed: make(chan struct{})}
	parties := lists.Map(names, func(name string) *barrierNode {
		return meetings.addParticipant(r.replicatedStoreKeyPrefixes(nodes[name]))
	})
	slots := make(chan struct{}, atOnce)
	var reading sync.WaitGroup
	for i, name := range names {
		slots <- struct{}{}
		parties[i].releaseConcurrencySlot = sync.OnceFunc(func() { <-slots })
		read := func() {
			defer parties[i].releaseConcurrencySlot()
			defer parties[i].leave()
			r.node(ctx, nodes[name], parties[i])
		}
		if r.sideBySide {
			reading.Go(read)
		} else {
			read()
		}
	}
	reading.Wait()
}

func (r *reading) node(ctx context.Context, list []document.DataSource, own *barrierNode) {
	mounts := r.mountsOf(ctx, list)
	defer mounts()
	for _, group := range splitIntoReadBatches(list) {
		if ctx.Err() != nil {
			return
		}
		stopsServices := slices.ContainsFunc(group, func(s document.DataSource) bool { return len(s.Quiesce) > 0 })
		if !group[0].Incremental || stopsServices { // the helper alone can hold a pause, and no stopped service waits for other nodes
			own.leave()
		}
		results := r.backUpSourceBatch(ctx, group, own)
		own.leave()
		r.notePausedContainers(results)
		for i, result := range results {
			d := &result.Stored.Data
			d.Places, d.MissedWrites = mountedPlaces(*d, list, mounts()), missedWrites(*d, list, mounts())
			if err := r.ended(ctx, group[i], result.Stored, result.Err); err != nil {
				return
			}
		}
	}
}

func (r *reading) request(s document.DataSource) ports.DataRequest {
	r.mu.Lock()
	defer r.mu.Unlock()
	return ports.DataRequest{ID: r.t.Sequence.ID, Repository: r.t.Step.Repository, Source: r.t.backupData(s), SideBySide: r.sideBySide, Host: r.t.LastObservedHost(s.Node),
		Member: r.possibleMembership(s), MayHavePeersOnOtherNodes: r.mayHavePeersOnOtherNodes(s),
		AwaitsCatch: r.t.awaitsCatch(s), IsAhead: r.t.Step.Data.Ahead, MayShrinkFiles: s.MayShrinkFiles, Incremental: s.Incremental, Direct: s.Direct, Pause: time.Duration(s.PauseSeconds) * time.Second}
}

// progress tells how far the reading has come, at most once a second, and ends it where
// the operator asked to stop: the services come back, and nothing is half stored.
func (r *reading) progress(subject string, p ports.StoreProgress) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.t.IsStopRequested() {
		r.fail(runerr.ErrInterrupted)
		return
	}
	if now := r.t.Clock.Now(); now.Sub(r.told) >= runstate.ProgressInterval {
		r.told = now
		r.t.Emit(ports.Event{Type: ports.StepProgress, Stage: p.Stage, Bytes: p.Bytes,
			Text: "reading " + subject, Overall: r.meter.OverallProgress()})
	}
}

// heed ends the reading where the operator asked to stop while nothing of it moves, as where a share's
// server is away.
func (r *reading) heed(ctx context.Context) {
	look := time.NewTicker(runstate.ProgressInterval)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
		r.mu.Lock()
		if r.t.IsStopRequested() {
			r.fail(runerr.ErrInterrupted)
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
func (r *reading) ended(ctx context.Context, s document.DataSource, stored ports.StoredData, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case err == nil:
		if stored.Data.Changed && !r.t.awaitsCatch(s) {
			r.t.Note(r.t.Step,
				"Files of %s changed or disappeared while they were being read: %s", s.ID(), stored.Data.Failure)
		}
		for _, text := range stored.Fallbacks {
			r.t.Note(r.t.Step, "%s", diag.Hide(text))
		}
		for _, db := range stored.Data.Databases {
			db.Lacks = "" // the Fallbacks have named that
			step, routine := r.t.Step, &ports.Routine{}
			r.t.Run.Emit(ports.Event{Type: ports.Note, Step: step.ID, Kind: string(step.Kind), Node: step.Node, Routine: routine,
				Text: routine.Mark(db.Words() + " in " + s.ID() + " was copied " + db.MethodWords())})
		}
		stored.Data.Apart, stored.Data.MayLackLastWrites = stored.Apart, r.t.awaitsCatch(s)
		if lacking := lists.Filter(stored.Apart, func(dir string) bool { return !r.t.readsDirectory(dir) }); len(lacking) > 0 {
			r.t.Note(r.t.Step, "%s was stored without the contents of %s (other file systems or snapshots)", s.ID(),
				strings.Join(lacking, ", "))
		}
		err = r.t.recordData(r.t.Step.ID, stored)
	case ctx.Err() != nil:
		r.fail(ctx.Err())
		return err
	case s.Unused && errors.Is(err, ports.ErrNoVolume): // The backup does not list it, as if it had been planned later.
		r.t.Note(r.t.Step, "%s, which nothing mounted, has been removed", s.ID())
		err = nil
	case s.Continue && errors.Is(err, ports.ErrRepositoryFull):
		d := r.t.missingData(s, runerr.OneText(err))
		d.NoRoomIn = r.t.Step.Repository
		err = r.t.recordData(r.t.Step.ID, ports.StoredData{Data: d})
	case s.Continue:
		err = r.t.leaveOut(s, r.t.Step.ID, runerr.OneText(err))
	default:
		err = r.t.dataFailed(words.Capital(s.ID())+" on "+s.Node+" could not be backed up", err)
	}
	if err != nil {
		r.fail(err)
	}
	return err
}

// tellDisturbed looks, once the data is read, whether its services were down all the
// while: somebody may have scaled one up. What was read is kept, and no more said to be
// of one moment.
func (t *dataTask) tellDisturbed(ctx context.Context, nodes map[string][]document.DataSource) error {
	if len(t.servicesToStopForUnreadSources()) > 1 && t.areServicesStillStopped(ctx) {
		return nil
	}
	up := map[string]string{}
	for _, name := range t.servicesToStopForUnreadSources() {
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
			stored, read := t.Journal.Data[t.Step.ID][s.ID()]
			at := slices.IndexFunc(s.Quiesce, func(name string) bool { return up[name] != "" })
			if !read || stored.Data.Missing || at < 0 {
				continue
			}
			why := up[s.Quiesce[at]]
			t.Note(t.Step, "the copy of %s may be inconsistent: %s", s.ID(), why)
			stored.Data.Consistency, stored.Data.Disturbed = state.DataLive, true
			stored.Data.Failure = strings.TrimPrefix(stored.Data.Failure+"; "+why, "; ")
			if err := t.recordData(t.Step.ID, stored); err != nil {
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
func (t *dataTask) disturbed(ctx context.Context, name string) (why string, err error) {
	defer t.OverrideTimeout(disturbedPatience)()
	err = t.Poll(ctx, name+" is confirmed to be still stopped", func(ctx context.Context) (bool, error) {
		down, _, err := t.services.HasNoTasksLeft(ctx, name)
		switch {
		case runerr.IsA[*ports.NoServiceError](err), err == nil && down:
			return true, nil
		case runerr.IsA[*ports.NotAtRestError](err), err == nil:
			why = name + " had tasks before it was read to its end"
			return true, nil
		}
		return false, err
	})
	if err != nil && !t.MustEndRun(ctx, err) {
		return "whether " + name + " had no tasks until it was read to its end could not be seen", nil
	}
	return why, err
}

// dataSeen is what a reading came to, in a sentence.
func dataSeen(_ context.Context, t *dataTask) (string, error) {
	have := t.Journal.Data[t.Step.ID]
	stored, files, bytes := 0, int64(0), int64(0)
	for _, d := range have {
		if !d.Data.Missing {
			stored, files, bytes = stored+1, files+d.Data.Files, bytes+d.Data.Bytes
		}
	}
	return t.Routine.Mark(fmt.Sprintf("Stored %d of %d sources: %d files, %d bytes", stored, len(have), files, bytes)), nil
}

// A backup notes what the containers have behind their mounts. The end of a restore compares with that.

// mountsOf begins to observe the mounts of a node's sources, and returns the function that waits for them. That asks
// again after a failure. A backup without these notes is as good as an older one, so an error is none of the backup's.
func (r *reading) mountsOf(ctx context.Context, sources []document.DataSource) func() []state.LiveMount {
	node := sources[0].Node
	machineID := r.request(sources[0]).Host.MachineID
	observe := func() ([]state.LiveMount, error) {
		return r.t.runner.Services.Applications.LiveMounts(ctx, node, machineID, func(m state.LiveMount) bool { return innermostSource(sources, m) != "" })
	}
	early := sync.OnceValues(observe)
	go func() { _, _ = early() }()
	return sync.OnceValue(func() []state.LiveMount {
		list, err := early()
		if err != nil && ctx.Err() == nil {
			list, _ = observe()
		}
		return list
	})
}

// innermostSource returns the ID of the source that holds a mount's files, "" for none.
func innermostSource(sources []document.DataSource, m state.LiveMount) (id string) {
	shortest := ""
	for _, s := range sources {
		place := m.PlaceIn(s.Volume, s.Path)
		if place != "" && s.Dump == nil && (id == "" || len(place) < len(shortest)) {
			id, shortest = s.ID(), place
		}
	}
	return id
}

// settledAfter is how long a directory's entries must have been the same for a backup to expect them in its copy.
const settledAfter = time.Minute

// mountedPlaces returns the notes for a source that has been read.
func mountedPlaces(d state.BackupData, sources []document.DataSource, mounts []state.LiveMount) (places []state.MountedPlace) {
	for _, m := range mounts {
		if m.Seen == nil || m.IsOutdated || innermostSource(sources, m) != d.ID() {
			continue
		}
		source := lists.Find(sources, func(s document.DataSource) bool { return s.ID() == d.ID() })
		p := *m.Seen
		p.Path = m.PlaceIn(source.Volume, source.Path)
		areInCopy := p.Path == "." && !d.Empty() || d.TakenAt.Sub(m.ChangedAt) > settledAfter
		p.HasFiles = p.HasFiles && areInCopy && len(source.Exclude) == 0
		if !slices.Contains(places, p) {
			places = append(places, p)
		}
	}
	return places
}

// missedWrites returns the mounts whose writes are not in a source, because its path was replaced under them.
func missedWrites(d state.BackupData, sources []document.DataSource, mounts []state.LiveMount) (names []string) {
	source := lists.Find(sources, func(s document.DataSource) bool { return s.ID() == d.ID() })
	for _, m := range mounts {
		isLog := d.MayShrink || state.IsLogOrCacheName(m.Path) && d.Durability != state.DeclaredDurable
		mayBeLeftOut := len(source.Exclude)+len(source.MayShrinkFiles) > 0 && m.PlaceIn(source.Volume, source.Path) != "."
		if writesToFormer := m.IsOutdated && m.IsWritable && m.Seen.HasFiles; writesToFormer && !isLog && !mayBeLeftOut && innermostSource(sources, m) == d.ID() {
			names = append(names, m.Container+":"+m.Target)
		}
	}
	return names
}

// readingMeter returns the meter of all that the run has still to back up.
func (r *Runner) readingMeter() *meter.Meter {
	if r.meter != nil {
		return r.meter
	}
	m := r.AddProgressMeter()
	m.Estimated = true
	for _, s := range r.Plan.Steps {
		if s.Kind != document.ArchiveData || !r.WillRun(s) {
			continue
		}
		for _, source := range r.dataTask(s).unread() {
			m.AddExpectedBytes(readPart(s, source), expectedSize(source, r.lastStored(s.Repository, source.ID())))
		}
	}
	r.meter = m
	return m
}

func readPart(s document.Step, source document.DataSource) meter.SourceTransferKey {
	return meter.SourceTransferKey{StepID: s.ID, Source: source.ID(), Node: source.Node}
}

// lastStored returns a source as the newest backup of a repository has it, or nil.
func (r *Runner) lastStored(repository, source string) *state.BackupData {
	if repo := r.LatestObservation.Repository(repository); repo != nil {
		for i := range repo.Backups {
			if d := repo.Backups[i].Source(source); d != nil && !d.Missing {
				return d
			}
		}
	}
	return nil
}

// expectedSize returns how much a backup will read of a source. last may be nil.
func expectedSize(s document.DataSource, last *state.BackupData) int64 {
	switch {
	case last == nil:
		return cmp.Or(s.Bytes, meter.UnknownSize)
	case s.Image != nil && last.Image != nil && s.Image.ID == last.Image.ID:
		return 0 // it is not read again
	}
	return cmp.Or(s.Bytes, last.Bytes)
}
