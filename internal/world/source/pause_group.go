package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
)

// restic reads a volume or directory while its application runs. The helper then copies the files that changed during
// the read. If nothing changes again during that copy, the backup shows a single point in time. Otherwise the
// containers are paused while the remaining changes are copied.

// copyAttemptsWithoutPause is how often the changed files are copied in the hope of a quiet interval, when a writer
// can't be paused.
const copyAttemptsWithoutPause = 4

// maxPause returns how long the item's containers may be paused, or 0 if the item needs no point-in-time copy.
func (it *batchItem) maxPause() time.Duration {
	if it.req.AwaitsCatch {
		return 0
	}
	mayNeedPause := it.hasDatabaseNeedingConsistentCopy || it.hasIdleDatabaseFiles
	if it.req.Pause == 0 && mayNeedPause {
		return databasePauseLimit
	}
	return it.req.Pause
}

// makeCopiesConsistent makes a point-in-time copy of each volume and directory that needs one, except the items in
// done. It pauses one group at a time, so that no pause waits for another. For the other sources it only records
// which files have changed.
func (b *snapshotBatch) makeCopiesConsistent(ctx context.Context, done []*batchItem) {
	groups := map[int][]*batchItem{}
	var live []*batchItem
	for _, it := range b.fileByFileItems() {
		if slices.Contains(done, it) {
			continue
		}
		if it.maxPause() > 0 {
			groups[it.req.Moment] = append(groups[it.req.Moment], it)
		} else {
			live = append(live, it)
		}
	}
	all := lists.Map(slices.Sorted(maps.Keys(groups)), func(number int) *pauseGroup {
		return &pauseGroup{snapshotBatch: b, remainingItems: groups[number]}
	})
	var checking sync.WaitGroup
	// The next backup has to know which files have changed.
	checking.Go(func() {
		(&pauseGroup{snapshotBatch: b, remainingItems: live}).checkForChanges(ctx, changeCheckRequest{})
	})
	parallel.Each(all, parallel.Unlimited, func(m *pauseGroup) {
		m.checkForChanges(ctx, changeCheckRequest{SetsAside: true, IsFirstAttempt: true, Limit: m.maxPause()})
	})
	checking.Wait()
	for _, m := range all {
		if len(m.itemsStillChanging) > 0 {
			m.makeConsistent(ctx, len(all) > 1)
		}
	}
	busy := lists.Filter(b.fileByFileItems(), func(it *batchItem) bool { return it.result.Data.Busy })
	b.treatChangedStoresAsDatabases(ctx, busy)
	for _, it := range live {
		if it.req.AwaitsCatch && it.hasChangedSinceFirstWalk {
			it.result.Data.Consistency = state.DataLive
		}
		if d := &it.result.Data; it.vanishedPath != "" {
			d.Changed = true
			d.Failure = it.vanishedPath + " was removed before it was read"
		}
	}
}

// pauseGroup is a group of volumes and directories that are copied during the same pause, so that they all show one
// point in time.
type pauseGroup struct {
	*snapshotBatch
	remainingItems []*batchItem // remainingItems lists the sources that have not failed, and can still be made consistent.
	// itemsStillChanging lists the items in which the most recent comparison found new changes.
	itemsStillChanging      []*batchItem
	writerNameByContainerID map[string]string // writerNameByContainerID maps the IDs of the writing containers to their names.
	// heldPauseNumber is the number of a pause that must last until all members of a replicated store are paused, or 0.
	heldPauseNumber int
	// lastPauseCoveredAllMembers reports that the most recent pause lasted until all members of the replicated store were paused.
	lastPauseCoveredAllMembers bool
}

func (m *pauseGroup) maxPause() time.Duration {
	return slices.Min(lists.Map(m.remainingItems, (*batchItem).maxPause))
}

// makeConsistent makes a point-in-time copy of a group whose files keep changing, by pausing its containers. It marks the
// sources for which that fails. A group that has waited for others first copies the changes since, to keep its pause short.
func (m *pauseGroup) makeConsistent(ctx context.Context, hasWaited bool) {
	copyRequest := changeCheckRequest{SetsAside: true, Limit: m.maxPause()}
	if hasWaited && m.checkForChanges(ctx, copyRequest) {
		return
	}
	m.treatChangedStoresAsDatabases(ctx, m.remainingItems)
	needsConsistency := func(it *batchItem) bool {
		return it.req.Pause > 0 || it.hasDatabaseNeedingConsistentCopy || len(it.fileBasedDatabases.relativeDirs) == 0
	}
	if !slices.ContainsFunc(m.remainingItems, needsConsistency) {
		// The sources are configured to be read live, and their file stores are idle.
		return
	}
	// A shared directory puts many applications into one pause group. Pause only the busy ones first, and the idle ones
	// only if that is not enough.
	isShared := slices.ContainsFunc(m.remainingItems, func(it *batchItem) bool { return it.req.Source.HasPathsOfOthers() })
	err := m.makeConsistentByPausing(ctx, copyRequest, isShared)
	isStillChanging := err == nil && len(m.itemsStillChanging) > 0
	if isShared && isStillChanging {
		err = m.makeConsistentByPausing(ctx, copyRequest, false)
	}
	for _, it := range m.itemsStillChanging {
		it.markInconsistent(cmp.Or(err, errUnpausedWriter))
	}
}

// makeConsistentByPausing copies the remaining changes while the writing containers are paused. If onlyBusy is set, it
// pauses only the containers whose files have changed.
func (m *pauseGroup) makeConsistentByPausing(ctx context.Context, copyRequest changeCheckRequest, onlyBusy bool) error {
	containers, leftRunning, err := m.containersToPause(ctx, onlyBusy)
	if len(leftRunning) > 0 || len(containers) == 0 {
		// Some writer keeps running anyway, so try to catch a quiet interval.
		for range copyAttemptsWithoutPause {
			if m.checkForChanges(ctx, copyRequest) {
				return nil
			}
		}
	}
	if err == nil {
		pausesAllWriters := len(leftRunning) == 0 && !onlyBusy
		copyRequest.IsPaused = len(containers) > 0 && pausesAllWriters
		err = m.copyChangesWhilePaused(ctx, containers, copyRequest)
	}
	if err == nil && len(leftRunning) > 0 {
		err = fmt.Errorf("it changes all the time, and %s is not paused: "+
			"with its health check a proxy would drop its route", words.List(leftRunning))
	}
	return err
}

var errUnpausedWriter = errors.New("it has changed while its containers on this node were paused. " +
	"If a program of the host or of " +
	"another node writes to it, exclude those files, or stop that program by a command before the backup")

// checkForChanges asks the helper to check the group's sources for changes once, and to copy them if q says so. It
// reports whether no source has changed since the previous copy.
func (m *pauseGroup) checkForChanges(ctx context.Context, q changeCheckRequest) (isUnchanged bool) {
	if len(m.remainingItems) == 0 {
		return true
	}
	q = m.fillInSources(q)
	m.applyCheckResults(m.helper.call(ctx, helperRequest{Settle: &q}))
	return len(m.itemsStillChanging) == 0
}

func (m *pauseGroup) fillInSources(q changeCheckRequest) changeCheckRequest {
	q.Folders = folderNames(m.remainingItems)
	q.Mounted = map[string]changes.MountedSQLiteFile{}
	for _, it := range m.remainingItems {
		q.Mounted[it.snapshotFolder.Name] = it.individuallyMountedSQLite.individuallyMountedSQLite
	}
	return q
}

// applyCheckResults applies the helper's answer to the group. It drops the items that have failed or can't be made
// consistent, and records which of the others are still changing.
func (m *pauseGroup) applyCheckResults(a helperResponse, err error) {
	list := m.remainingItems
	m.remainingItems, m.itemsStillChanging = nil, nil
	for i, it := range list {
		it.hasChangedSinceFirstWalk = err == nil && a.Trees[i].HasChanged
		it.changedPathsInSharedDir = nil
		if it.hasChangedSinceFirstWalk {
			it.changedPathsInSharedDir = a.Trees[i].Changed
		}
		switch {
		case err != nil:
			it.err = err
		case a.Trees[i].IsTooSlow:
			it.markInconsistent(host.ErrPauseTimedOut)
		case a.Trees[i].CopyError != "":
			it.markInconsistent(errors.New(a.Trees[i].CopyError))
			// Without the catch-up, an archive may lack the files that are moved, night after night.
			it.result.Data.Busy = it.result.Data.Busy && !m.storesArchives
		case a.Trees[i].Error != "":
			it.err = it.wrapError(errors.New(a.Trees[i].Error))
		case a.Trees[i].IsStill:
			m.remainingItems = append(m.remainingItems, it)
		default:
			m.remainingItems = append(m.remainingItems, it)
			m.itemsStillChanging = append(m.itemsStillChanging, it)
		}
	}
	m.addProgress(1)
}

// containersToPause returns the IDs of the writing containers to pause, and the names of the ones that are left
// running. Docker reports a container with a health check as unhealthy from a pause until its next probe. Swarm keeps
// such a task, but a reverse proxy drops the route to any other container, so such a container is paused only for a
// database or a busy file store.
func (m *pauseGroup) containersToPause(ctx context.Context, onlyBusy bool) (containers, leftRunning []string, err error) {
	m.writerNameByContainerID = map[string]string{}
	for _, it := range m.remainingItems {
		err := m.access.WithEngineClient(ctx, m.node, engineQueryTimeout, func(ctx context.Context, c *engine.Client) error {
			writers, err := c.Writers(ctx, it.req.Source.Volume, it.location.path, m.pathNormaliser(it.req))
			if onlyBusy {
				writers = it.writersOfChangedFiles(writers)
			}
			for _, w := range writers {
				m.writerNameByContainerID[w.ID] = w.Name
				mayLoseRoute := w.HasHealthCheck && !w.IsTask
				if it.hasDatabaseNeedingConsistentCopy || !mayLoseRoute {
					containers = lists.AppendIfAbsent(containers, w.ID)
				}
			}
			return err
		})
		if err != nil {
			return nil, nil, err
		}
	}
	for _, id := range slices.Sorted(maps.Keys(m.writerNameByContainerID)) {
		if !slices.Contains(containers, id) {
			leftRunning = append(leftRunning, m.writerNameByContainerID[id])
		}
	}
	return containers, leftRunning, nil
}

// copyChangesWhilePaused asks the helper to pause the containers and copy the remaining changes. After an error the
// containers may have run during the copy, so every source that has a database or has changed since the first walk
// counts as still changing.
func (m *pauseGroup) copyChangesWhilePaused(
	ctx context.Context, containers []string, copyRequest changeCheckRequest,
) error {
	socket, err := m.access.EngineSocket(ctx, m.node)
	if err == nil {
		q := pauseRequest{m.fillInSources(copyRequest), m.node, m.machineID, socket, containers, m.heldPauseNumber}
		a, failed := m.helper.call(ctx, helperRequest{Pause: &q})
		m.lastPauseCoveredAllMembers = a.Pause.WasHeld
		for _, it := range m.remainingItems {
			if len(containers) > 0 && a.Pause.Took > 0 {
				it.result.Paused = a.Pause.Took
				it.result.PausedContainers = lists.Map(containers, func(id string) string {
					return m.writerNameByContainerID[id]
				})
			}
		}
		if err = a.Pause.err(); err == nil || a.Trees != nil {
			m.applyCheckResults(a, failed)
		}
	}
	if err != nil {
		m.itemsStillChanging = lists.Filter(m.remainingItems, func(it *batchItem) bool {
			return it.hasDatabaseNeedingConsistentCopy || it.hasChangedSinceFirstWalk
		})
	}
	return err
}

// markInconsistent records in the item's result that its copy does not show a single point in time, and why.
func (it *batchItem) markInconsistent(cause error) {
	why := messageOrGuardRefusalDetail(cause)
	d := &it.result.Data
	if errors.Is(cause, host.ErrPauseTimedOut) {
		remedy := `exclude files, or set consistency = "live" in applications`
		// A database is paused regardless of the consistency setting.
		if it.hasDatabaseNeedingConsistentCopy || it.hasIdleDatabaseFiles {
			remedy = "or give the source a block with quiesce"
		}
		why = fmt.Sprintf("its changes can't be read in a pause of %s. Raise pause_max, %s", it.maxPause(), remedy)
	}
	d.Consistency = state.DataLive
	d.Disturbed = true
	d.Busy = !it.hasDatabaseNeedingConsistentCopy
	d.Failure = why
	for i := range d.Databases {
		if d.Databases[i].Method == state.ByPause {
			d.Databases[i].Method = state.ByReading
		}
	}
	if d.HasLogInContainer {
		db := state.Database{Kind: state.SQLite, Name: it.individuallyMountedSQLite.Name, Method: state.ByReading}
		d.Databases = append(d.Databases, db)
	}
	it.result.Fallbacks = append(it.result.Fallbacks, d.ID()+" is not a point-in-time copy: "+why)
}
