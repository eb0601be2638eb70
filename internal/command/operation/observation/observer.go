// Package observation implements the observe stage. It reads the hosts, the swarm and the repositories, and returns the
// result as a Knowledge value that later stages pass on.
package observation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/operation/schedulespec"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

// Observer observes the cluster of a workspace. It remembers only what a single observation can't show.
type Observer struct {
	// VanishedBackupDetector detects backups that have vanished from the repositories.
	VanishedBackupDetector *VanishedBackupDetector

	ws                 *workspace.Workspace
	leaderless         leaderlessTimer
	seenTaskContainers seenTaskContainersByNode
	// lastDockerDataRootByNode holds each node's last known Docker data root, because a daemon that a step has stopped
	// can't be asked.
	lastDockerDataRootByNode map[string]string
	// hostsReportedSlow holds the names of the hosts that were already reported as slow.
	hostsReportedSlow sync.Map
	// unresponsiveEngines holds the names of the hosts whose Docker daemons have already timed out.
	unresponsiveEngines sync.Map
	workerEngines       observe.WorkerEngineCache
}

// NewObserver returns an Observer for a workspace, which must be open before the first observation.
func NewObserver(ws *workspace.Workspace) *Observer {
	return &Observer{
		VanishedBackupDetector: newVanishedBackupDetector(ws), ws: ws, seenTaskContainers: seenTaskContainersByNode{},
	}
}

// Observe reads the hosts, the swarm and the repositories. The options select what else is read.
func (o *Observer) Observe(ctx context.Context, options observe.Options) (*state.State, error) {
	ws := o.ws
	options.Now, options.OpenStore, options.ReadSources = ws.Now, ws.OpenRepositoryStorage, o.readSources
	options.View, options.CopiesDir, options.Drilled = ws.RepositoryView(), ws.CopiesDir(), ws.BackupBeingDrilled()
	options.SeenRepositories = catalog.SeenRepositoriesDir(ws.JournalRoot())
	options.DataRoots, options.Slow, options.Deaf = maps.Clone(o.lastDockerDataRootByNode),
		o.reportSlowHost, &o.unresponsiveEngines
	options.WorkerEngines = &o.workerEngines
	earlierCensus := o.VanishedBackupDetector.readSavedBackupLists()
	st, err := observe.Read(ctx, ws.Config(), ws.HostConnections(), options)
	if err == nil && o.SwitchConfigIfMoveFinished(ctx, st) {
		st, err = observe.Read(ctx, ws.Config(), ws.HostConnections(), options)
	}
	if st == nil {
		o.leaderless.since = time.Time{}
		return nil, err
	}
	st.FirstLookedAt = o.leaderless.updateLeaderlessSince(st, ws.Now)
	o.seenTaskContainers.recordAndMergeIntoInventories(st)
	o.rememberDataRoots(st)
	isSwarmLost := st.Swarm == nil && slices.ContainsFunc(st.Hosts, IsHostWithoutSwarmState)
	if isSwarmLost || slices.ContainsFunc(st.Repositories, catalog.IsEmptyOrHasDamagedBackup) {
		ws.SuggestAsOfOnce(ctx)
	}
	o.VanishedBackupDetector.addVanishedBackups(earlierCensus, st.Repositories)
	if ws.Config().IsCopy() {
		placeDataOnLocalDisks(st.Repositories)
		ws.SharedCachingEffects().CopyHosts.ObserveSeals(ctx, st.Hosts, options.SealTests)
	}
	schedulespec.AddScheduleDriftToObservation(ctx, ws, st)
	return st, err
}

// ObserveAndUpdateKnowledge observes, and returns known with that observation added. The result is valid even with an error.
func (o *Observer) ObserveAndUpdateKnowledge(ctx context.Context, known Knowledge, options observe.Options) (Knowledge, error) {
	tracker := o.Track(known)
	_, err := tracker.ObserveWith(ctx, options)
	return tracker.Knowledge, err
}

// ObserveRepositories reads only the repositories, and contacts no host.
func (o *Observer) ObserveRepositories(ctx context.Context) []state.Repository {
	return o.observeRepositories(ctx, false)
}

// ObserveRepositoriesWithWAL is ObserveRepositories, and also lists the stored WAL.
func (o *Observer) ObserveRepositoriesWithWAL(ctx context.Context) []state.Repository {
	return o.observeRepositories(ctx, true)
}

func (o *Observer) observeRepositories(ctx context.Context, listsWAL bool) []state.Repository {
	return observe.Repositories(ctx, o.ws.Config(), observe.Options{Now: o.ws.Now, OpenStore: o.ws.OpenRepositoryStorage,
		SeenRepositories: catalog.SeenRepositoriesDir(o.ws.JournalRoot()), View: o.ws.RepositoryView(),
		CopiesDir: o.ws.CopiesDir(), ReadSources: o.readSources, Storage: listsWAL})
}

// readSources decrypts the list of a backup's sources.
func (o *Observer) readSources(ctx context.Context, r schema.Repository, backupID string) ([]state.BackupData, error) {
	repo, err := o.ws.OpenObservedRepository(ctx, r)
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	return contents.ReadEncryptedSourceList(ctx, repo, backupID)
}

// IsHostWithoutSwarmState reports whether a host was reached, is in no swarm, and has no state of one on its disk.
func IsHostWithoutSwarmState(h state.Host) bool { return h.Looked == state.Present && h.Fresh() }

// reportSlowHost prints, once for each host, that the command is waiting for it.
func (o *Observer) reportSlowHost(node string, timeout time.Duration) {
	if _, isReported := o.hostsReportedSlow.LoadOrStore(node, true); !isReported {
		o.ws.Noticef("%s is slow to respond. requeen waits up to %s without progress (connection { timeout }).\n",
			node, schema.FormatDuration(timeout))
	}
}

func (o *Observer) rememberDataRoots(st *state.State) {
	for _, h := range st.Hosts {
		if h.Engine.DataRoot == "" {
			continue
		}
		if o.lastDockerDataRootByNode == nil {
			o.lastDockerDataRootByNode = map[string]string{}
		}
		o.lastDockerDataRootByNode[h.Name] = h.Engine.DataRoot
	}
}

// ReportHostsUncheckedForLeftovers prints the hosts on which leftovers could not be looked for, and reports whether
// there are any. If nodes is not empty, only those count.
func ReportHostsUncheckedForLeftovers(ws *workspace.Workspace, st *state.State, nodes []string) bool {
	var unchecked []words.NodeMessage
	for _, h := range st.Hosts {
		isSelected := len(nodes) == 0 || slices.Contains(nodes, h.Name)
		if h.Target == "none" || !isSelected {
			continue
		}
		if h.Looked == state.Present {
			if h.VolumeHoldersLooked != state.Present {
				ws.Noticef("%s: Docker did not list the containers, so it is not known whether any of them "+
					"protects volumes.\n",
					h.Name)
			}
			continue
		}
		text := "the host was not contacted"
		if h.Problem != nil {
			text = h.Problem.Text
		}
		unchecked = append(unchecked, words.NodeMessage{Node: h.Name, Text: h.Name + " could not be checked: " + text})
	}
	for _, text := range words.MergeMessagesDifferingByNode(unchecked) {
		fmt.Fprintln(ws.Err, words.Sentence(text))
	}
	return len(unchecked) > 0
}
