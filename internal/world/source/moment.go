package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
)

// restic reads a volume or directory while its application runs. The helper then copies the files that changed during
// the read. If nothing changes again during that copy, the backup shows a single point in time. Otherwise the
// containers are paused while the remaining changes are copied.

// triesWithoutPause is how often the changed files are copied in the hope of a quiet interval, when a writer can't be
// paused.
const triesWithoutPause = 4

// limit returns how long the item's containers may be paused, or 0 if the item needs no point-in-time copy.
func (it *item) limit() time.Duration {
	mayNeedPause := it.hasDatabase || it.mayHaveDatabase
	if it.req.Pause == 0 && mayNeedPause {
		return pauseLimit
	}
	return it.req.Pause
}

// settle makes a point-in-time copy of each volume and directory that needs one, except the items in settled. It
// handles one pause group at a time, so that no pause waits for another. For the other sources it only records which
// files have changed.
func (b *batch) settle(ctx context.Context, settled []*item) {
	moments := map[int][]*item{}
	var live []*item
	for _, it := range b.trees() {
		if slices.Contains(settled, it) {
			continue
		}
		if it.limit() > 0 {
			moments[it.req.Moment] = append(moments[it.req.Moment], it)
		} else {
			live = append(live, it)
		}
	}
	for _, number := range slices.Sorted(maps.Keys(moments)) {
		m := &moment{batch: b, items: moments[number]}
		m.settle(ctx)
	}
	b.noteBusyStores(ctx, lists.Filter(b.trees(), func(it *item) bool { return it.out.Data.Busy }))
	// The next backup has to know which files have changed.
	(&moment{batch: b, items: live}).step(ctx, settleRequest{})
	for _, it := range live {
		if d := &it.out.Data; it.vanished != "" {
			d.Changed = true
			d.Failure = it.vanished + " was removed before it was read"
		}
	}
}

// moment is a group of volumes and directories that are copied during the same pause, so that they all show one point
// in time.
type moment struct {
	*batch
	items  []*item           // items lists the sources that have not failed, and can still be made consistent.
	moving []*item           // moving lists the items in which the most recent comparison found new changes.
	names  map[string]string // names maps the IDs of the writing containers to their names.
	// hold is the number of a pause that must last until all members of a replicated store are paused, or 0.
	hold int
	// wasHeld reports that the most recent pause lasted until all members of the replicated store were paused.
	wasHeld bool
}

func (m *moment) limit() time.Duration {
	return slices.Min(lists.Map(m.items, (*item).limit))
}

// settle makes a point-in-time copy of the group's sources, and pauses their containers only if the files keep
// changing. It marks the sources for which that fails.
func (m *moment) settle(ctx context.Context) {
	aside := settleRequest{SetsAside: true, Limit: m.limit()}
	if m.step(ctx, aside) || m.step(ctx, settleRequest{}) {
		return
	}
	m.noteBusyStores(ctx, m.items)
	needsMoment := func(it *item) bool { return it.req.Pause > 0 || it.hasDatabase || len(it.stores.dirs) == 0 }
	if !slices.ContainsFunc(m.items, needsMoment) {
		// The sources are configured to be read live, and their file stores are idle.
		return
	}
	// A shared directory puts many applications into one pause group. Pause only the busy ones first, and the idle ones
	// only if that is not enough.
	isShared := slices.ContainsFunc(m.items, func(it *item) bool { return it.req.Source.HasPathsOfOthers() })
	err := m.settlePaused(ctx, aside, isShared)
	isStillChanging := err == nil && len(m.moving) > 0
	if isShared && isStillChanging {
		err = m.settlePaused(ctx, aside, false)
	}
	for _, it := range m.moving {
		it.markFlawed(cmp.Or(err, errUnpausedWriter))
	}
}

// settlePaused copies the remaining changes while the writing containers are paused. If onlyBusy is set, it pauses only
// the containers whose files have changed.
func (m *moment) settlePaused(ctx context.Context, aside settleRequest, onlyBusy bool) error {
	containers, spared, err := m.writers(ctx, onlyBusy)
	if len(spared) > 0 || len(containers) == 0 {
		// Some writer keeps running anyway, so try to catch a quiet interval.
		for range triesWithoutPause {
			if m.step(ctx, aside) {
				return nil
			}
		}
	}
	if err == nil {
		pausesAllWriters := len(spared) == 0 && !onlyBusy
		aside.IsPaused = len(containers) > 0 && pausesAllWriters
		err = m.pause(ctx, containers, aside)
	}
	if err == nil && len(spared) > 0 {
		err = fmt.Errorf("it changes all the time, and %s is not paused: "+
			"with its health check a proxy would drop its route", words.List(spared))
	}
	return err
}

var errUnpausedWriter = errors.New("it has changed while its containers on this node were paused. " +
	"If a program of the host or of " +
	"another node writes to it, exclude those files, or stop that program by a command before the backup")

// step asks the helper to check the group's sources for changes once, and to copy them if q says so. It reports whether
// no source has changed since the previous copy.
func (m *moment) step(ctx context.Context, q settleRequest) (isStill bool) {
	if len(m.items) == 0 {
		return true
	}
	q = m.forItems(q)
	m.take(m.helper.call(ctx, request{Settle: &q}))
	return len(m.moving) == 0
}

func (m *moment) forItems(q settleRequest) settleRequest {
	q.Folders = folders(m.items)
	q.Mounted = map[string]changes.Mounted{}
	for _, it := range m.items {
		q.Mounted[it.folder.Name] = it.lone.mounted
	}
	return q
}

// take applies the helper's answer to the group. It drops the items that have failed or can't be made consistent, and
// records which of the others are still changing.
func (m *moment) take(a answer, err error) {
	list := m.items
	m.items, m.moving = nil, nil
	for i, it := range list {
		it.hasChanged = err == nil && a.Trees[i].HasChanged
		it.changed = nil
		if it.hasChanged {
			it.changed = a.Trees[i].Changed
		}
		switch {
		case err != nil:
			it.err = err
		case a.Trees[i].IsTooSlow:
			it.markFlawed(host.ErrPauseLimit)
		case a.Trees[i].CopyError != "":
			it.markFlawed(errors.New(a.Trees[i].CopyError))
		case a.Trees[i].Error != "":
			it.err = it.failed(errors.New(a.Trees[i].Error))
		case a.Trees[i].IsStill:
			m.items = append(m.items, it)
		default:
			m.items = append(m.items, it)
			m.moving = append(m.moving, it)
		}
	}
	m.moved(1)
}

// writers returns the IDs of the writing containers to pause, and the names of the ones that are left running. Docker
// reports a container with a health check as unhealthy from a pause until its next probe. Swarm keeps such a task, but
// a reverse proxy drops the route to any other container, so such a container is paused only for a database or a busy
// file store.
func (m *moment) writers(ctx context.Context, onlyBusy bool) (containers, spared []string, err error) {
	m.names = map[string]string{}
	for _, it := range m.items {
		err := m.doors.OnEngine(ctx, m.node, askLimit, func(ctx context.Context, c *engine.Client) error {
			writers, err := c.Writers(ctx, it.req.Source.Volume, it.place.path, m.beside(it.req))
			if onlyBusy {
				writers = it.busyAmong(writers)
			}
			for _, w := range writers {
				m.names[w.ID] = w.Name
				mayLoseRoute := w.HasHealthCheck && !w.IsTask
				if it.hasDatabase || !mayLoseRoute {
					containers = lists.AppendNew(containers, w.ID)
				}
			}
			return err
		})
		if err != nil {
			return nil, nil, err
		}
	}
	for _, id := range slices.Sorted(maps.Keys(m.names)) {
		if !slices.Contains(containers, id) {
			spared = append(spared, m.names[id])
		}
	}
	return containers, spared, nil
}

// pause asks the helper to pause the containers and copy the remaining changes. After an error the containers may have
// run during the copy, so every source that has a database or has changed since the first walk counts as still
// changing.
func (m *moment) pause(ctx context.Context, containers []string, aside settleRequest) error {
	socket, err := m.doors.EngineSocket(ctx, m.node)
	if err == nil {
		q := pauseRequest{m.forItems(aside), m.node, m.machineID, socket, containers, m.hold}
		a, failed := m.helper.call(ctx, request{Pause: &q})
		m.wasHeld = a.Pause.WasHeld
		for _, it := range m.items {
			if len(containers) > 0 && a.Pause.Took > 0 {
				it.out.Paused = a.Pause.Took
				it.out.PausedContainers = lists.Map(containers, func(id string) string { return m.names[id] })
			}
		}
		if err = a.Pause.failure(); err == nil || a.Trees != nil {
			m.take(a, failed)
		}
	}
	if err != nil {
		m.moving = lists.Filter(m.items, func(it *item) bool { return it.hasDatabase || it.hasChanged })
	}
	return err
}

// markFlawed records in the item's result that its copy does not show a single point in time, and why.
func (it *item) markFlawed(cause error) {
	why := causeOf(cause)
	d := &it.out.Data
	if errors.Is(cause, host.ErrPauseLimit) {
		remedy := `exclude files, or set consistency = "live" in applications`
		if it.hasDatabase || it.mayHaveDatabase { // A database is paused regardless of the consistency setting.
			remedy = "or give the source a block with quiesce"
		}
		why = fmt.Sprintf("its changes can't be read in a pause of %s. Raise pause_max, %s", it.limit(), remedy)
	}
	d.Consistency = state.DataLive
	d.Disturbed = true
	d.Busy = !it.hasDatabase
	d.Failure = why
	for i := range d.Databases {
		if d.Databases[i].Method == state.ByPause {
			d.Databases[i].Method = state.ByReading
		}
	}
	if d.HasLogInContainer {
		db := state.Database{Kind: state.SQLite, Name: it.lone.Name, Method: state.ByReading}
		d.Databases = append(d.Databases, db)
	}
	it.out.Fallbacks = append(it.out.Fallbacks, d.ID()+" is not of one moment: "+why)
}
