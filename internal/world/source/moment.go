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

// A tree is read while its application runs. The helper then sets aside the files that have changed. If none changes
// again during that, the copy is of one moment. Else the containers are paused, and the rest is set aside.

// triesWithoutPause is how often the changes are set aside where a container that writes must not be paused.
const triesWithoutPause = 4

// limit returns how long the item's containers may be paused, 0 where it need not be of one moment.
func (it *item) limit() time.Duration {
	if it.req.Pause == 0 && (it.hasDatabase || it.mayHaveDatabase) {
		return pauseLimit
	}
	return it.req.Pause
}

// settle brings the trees to their moments, but for those that are settled: one after the other, so that no pause waits for another.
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
	(&moment{batch: b, items: live}).step(ctx, settleRequest{}) // the next backup has to know what has changed
	for _, it := range live {
		if d := &it.out.Data; it.vanished != "" {
			d.Changed, d.Failure = true, it.vanished+" was removed before it was read"
		}
	}
}

// moment is trees that share a pause.
type moment struct {
	*batch
	items  []*item           // without those that have failed, or can't be of that moment
	moving []*item           // those that the last step has found changed
	names  map[string]string // of the writers, by their IDs
	// hold is the number of a pause that lasts until all members of a store are paused, and wasHeld reports that it did.
	hold    int
	wasHeld bool
}

func (m *moment) limit() time.Duration {
	return slices.Min(lists.Map(m.items, (*item).limit))
}

func (m *moment) settle(ctx context.Context) {
	aside := settleRequest{SetsAside: true, Limit: m.limit()}
	if m.step(ctx, aside) || m.step(ctx, settleRequest{}) {
		return
	}
	m.noteBusyStores(ctx, m.items)
	needsMoment := func(it *item) bool { return it.req.Pause > 0 || it.hasDatabase || len(it.stores.dirs) == 0 }
	if !slices.ContainsFunc(m.items, needsMoment) { // they are to be read live, and their stores are idle
		return
	}
	// A shared directory joins many applications in one moment. The idle ones are paused only if that does not suffice.
	isShared := slices.ContainsFunc(m.items, func(it *item) bool { return it.req.Source.HasPathsOfOthers() })
	err := m.settlePaused(ctx, aside, isShared)
	if err == nil && isShared && len(m.moving) > 0 {
		err = m.settlePaused(ctx, aside, false)
	}
	for _, it := range m.moving {
		it.markFlawed(cmp.Or(err, errUnpausedWriter))
	}
}

// settlePaused sets the last changes aside while all writers are paused, or only those whose files have changed.
func (m *moment) settlePaused(ctx context.Context, aside settleRequest, onlyBusy bool) error {
	containers, spared, err := m.writers(ctx, onlyBusy)
	if len(spared) > 0 || len(containers) == 0 { // a writer goes on anyway, so a quiet instant has to do
		for range triesWithoutPause {
			if m.step(ctx, aside) {
				return nil
			}
		}
	}
	if err == nil {
		aside.IsPaused = len(containers) > 0 && len(spared) == 0 && !onlyBusy
		err = m.pause(ctx, containers, aside)
	}
	if err == nil && len(spared) > 0 {
		err = fmt.Errorf("it changes all the time, and %s is not paused: with its health check a proxy would drop its route", words.List(spared))
	}
	return err
}

var errUnpausedWriter = errors.New("it has changed while its containers on this node were paused. If a program of the host or of " +
	"another node writes to it, exclude those files, or stop that program by a command before the backup")

// step has the helper compare the trees once, and reports whether none has changed.
func (m *moment) step(ctx context.Context, q settleRequest) (isStill bool) {
	if len(m.items) == 0 {
		return true
	}
	q = m.forItems(q)
	m.take(m.helper.call(ctx, request{Settle: &q}))
	return len(m.moving) == 0
}

func (m *moment) forItems(q settleRequest) settleRequest {
	q.Folders, q.Mounted = folders(m.items), map[string]changes.Mounted{}
	for _, it := range m.items {
		q.Mounted[it.folder.Name] = it.lone.mounted
	}
	return q
}

// take sorts the items by the helper's answer.
func (m *moment) take(a answer, err error) {
	list := m.items
	m.items, m.moving = nil, nil
	for i, it := range list {
		if it.hasChanged, it.changed = err == nil && a.Trees[i].HasChanged, nil; it.hasChanged {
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
			m.items, m.moving = append(m.items, it), append(m.moving, it)
		}
	}
	m.moved(1)
}

// writers returns the IDs of the containers to pause, and the names of those that are spared. Docker calls a
// container unhealthy from a pause until its next probe. The swarm keeps such a task, but a proxy drops the route of
// any other container, so only a database or a busy store is worth that.
func (m *moment) writers(ctx context.Context, onlyBusy bool) (containers, spared []string, err error) {
	m.names = map[string]string{}
	for _, it := range m.items {
		err := m.doors.OnEngine(ctx, m.node, askLimit, func(ctx context.Context, c *engine.Client) error {
			writers, err := c.Writers(ctx, it.req.Source.Volume, it.place.path, m.beside(it.req))
			if onlyBusy {
				writers = it.busyAmong(writers)
			}
			for _, w := range writers {
				if m.names[w.ID] = w.Name; it.hasDatabase || w.IsTask || !w.HasHealthCheck {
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

// pause makes the last step while containers are paused. After an error they may have run during that step, so
// every tree that has changed since it was observed counts as moving.
func (m *moment) pause(ctx context.Context, containers []string, aside settleRequest) error {
	socket, err := m.doors.EngineSocket(ctx, m.node)
	if err == nil {
		a, failed := m.helper.call(ctx, request{Pause: &pauseRequest{m.forItems(aside), m.node, m.machineID, socket, containers, m.hold}})
		m.wasHeld = a.Pause.WasHeld
		for _, it := range m.items {
			if len(containers) > 0 && a.Pause.Took > 0 {
				it.out.Paused, it.out.PausedContainers = a.Pause.Took, lists.Map(containers, func(id string) string { return m.names[id] })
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

// markFlawed notes why a tree is not of one moment.
func (it *item) markFlawed(cause error) {
	why, d := causeOf(cause), &it.out.Data
	if errors.Is(cause, host.ErrPauseLimit) {
		remedy := `exclude files, or set consistency = "live" in applications`
		if it.hasDatabase || it.mayHaveDatabase { // that is paused whatever the setting
			remedy = "or give the source a block with quiesce"
		}
		why = fmt.Sprintf("its changes can't be read in a pause of %s. Raise pause_max, %s", it.limit(), remedy)
	}
	d.Consistency, d.Disturbed, d.Busy, d.Failure = state.DataLive, true, !it.hasDatabase, why
	for i := range d.Databases {
		if d.Databases[i].Method == state.ByPause {
			d.Databases[i].Method = state.ByReading
		}
	}
	if d.HasLogInContainer {
		d.Databases = append(d.Databases, state.Database{Kind: state.SQLite, Name: it.lone.Name, Method: state.ByReading})
	}
	it.out.Fallbacks = append(it.out.Fallbacks, d.ID()+" is not of one moment: "+why)
}
