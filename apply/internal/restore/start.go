package restore

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/internal/restoring"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// resumeWorkloads starts the containers and scales up the services that were stopped for the step's restore.
func resumeWorkloads(ctx context.Context, t *task) error {
	t.ReuseObservation(nil)
	t.forgetLeft(ctx)
	if err := t.startRemainingTimelines(ctx); err != nil {
		return err
	}
	if err := t.startStoppedContainers(ctx); err != nil {
		return err
	}
	t.assignServicesToDataNodes()
	if len(t.failuresStayingStopped()) > 0 {
		return t.resumeAllButFailed(ctx)
	}
	return t.changeSwarmForRestore(ctx, "Scaling the services back up", t.runner.Recoverer.Release)
}

// failuresStayingStopped returns the failed applications that stay stopped when the step's restore ends. What waits for
// excluded data counts as one.
func (t *task) failuresStayingStopped() FailedApplications {
	postponed := postponedAsFailures(t.Plan).StayingStoppedForRestore(t.Step.DataRestore.ID)
	if t.IsAbandoning {
		return postponed
	}
	return append(postponed, t.runner.FailedApplications().StayingStoppedForRestore(t.Step.DataRestore.ID)...)
}

// servicesToResume returns the services that start again when the step's restore ends.
func (t *task) servicesToResume() []string {
	return slices.DeleteFunc(t.runner.servicesStoppedFor(t.Step.DataRestore), t.failuresStayingStopped().HasService)
}

// resumeAllButFailed ends the restore for all applications except the failed ones that stay stopped.
func (t *task) resumeAllButFailed(ctx context.Context) error {
	stopped := t.failuresStayingStopped()
	record := lists.Find(t.LastKnownSwarm.Restores, func(r state.RestoreRecord) bool {
		return r.ID == t.Step.DataRestore.ID
	})
	services := lists.AppendIfAbsent(t.servicesToResume(),
		slices.DeleteFunc(slices.Sorted(maps.Keys(record.Services)), stopped.HasService)...)
	return t.changeSwarmForRestore(ctx, "Scaling the services back up", func(ctx context.Context, d ports.DataRestore) error {
		if d.Services = services; d.Record.Rollback != nil {
			d.Record.Rollback.Parts = stopped.RetryFlags(t.Plan)
		}
		return t.runner.Recoverer.ReleaseEarly(ctx, d, slices.DeleteFunc(slices.Concat(record.Sources, record.Stopped), stopped.ContainsID))
	})
}

// startContainers starts the named containers on a node, and journals a complaint for each that does not start.
func (t *task) startContainers(ctx context.Context, node string, names []string) error {
	s := t.PortRequest()
	s.Node, s.Host = node, t.LastObservedHost(node)
	before, unseen := t.runner.Containers.ContainerStates(ctx, node, names)
	problems, err := t.runner.Containers.StartContainers(ctx, s, names)
	if err != nil {
		return err
	}
	for _, name := range lists.SortedUnique(names) {
		_, wasThere := before[name]
		wasRemoved := unseen == nil && !wasThere
		remedy := ". Once that is fixed, run on that node: docker start " + name
		if wasRemoved {
			remedy = ". To bring it back: " +
				cmdline.ApplyRestore(t.Step.DataRestore.Backup, state.ContainerID(name, node)).String()
		}
		if problems[name] != "" {
			if err := t.Record(notRunningJournalRecord(name, node,
				words.Clause(problems[name])+t.runner.remedyUnlessMoving(remedy))); err != nil {
				return err
			}
		} else if wasRemoved {
			t.Note(t.Step, "the container %s was removed while it was stopped, and has been recreated. "+
				"Files outside its volumes are lost", name)
		}
	}
	return nil
}

// remedyUnlessMoving returns the remedy for a failed container, or "" on the target cluster of a move. A failed move
// returns to the source cluster and removes the container.
func (r *Runner) remedyUnlessMoving(remedy string) string {
	if r.Plan.Move != nil && r.Plan.Move.Stage != document.StageReturn {
		return ""
	}
	return remedy
}

// startStoppedContainers starts the containers that the step's restore has stopped, in this run or an earlier one. It
// must run before the swarm's record of the restore is removed. An unreachable node only causes a complaint, so that no
// service waits for it.
func (t *task) startStoppedContainers(ctx context.Context) error {
	r := t.Step.DataRestore
	ids := TemporarilyStoppedContainerIDs(t.Plan, r.ID)
	if t.LastKnownSwarm != nil {
		for _, record := range t.LastKnownSwarm.Restores {
			if record.ID == r.ID || slices.Contains(r.InPlaceOf, record.ID) {
				ids = lists.AppendIfAbsent(ids, record.Stopped...)
			}
		}
	}
	byNode := map[string][]string{}
	for _, id := range ids {
		name, node := state.SplitContainerID(id)
		hasRestored := func(s document.Step) bool {
			return s.Kind == document.RestoreContainers && s.Node == node && t.Journal.Done(s.ID) &&
				slices.Contains(append(ContainerNames(s.Containers), UnrestoredContainersToRestart(t.Plan, s)...), name)
		}
		starts := !t.runner.isContainerStoppedPermanently(name, node) &&
			(!slices.ContainsFunc(t.Plan.Steps, hasRestored) || state.AnyPatternMatchesID(t.Request.LeaveOut, id))
		if t.runner.FailedApplications().ContainsID(id) {
			starts = !t.failuresStayingStopped().ContainsID(id) &&
				!t.runner.FailedApplications().LeftUntouchedAndUnstopped().ContainsID(id)
		}
		if starts {
			byNode[node] = append(byNode[node], name)
		}
	}
	for _, node := range slices.Sorted(maps.Keys(byNode)) {
		err := t.startContainers(ctx, node, byNode[node])
		if err != nil && !t.MustEndRun(ctx, err) {
			names := strings.Join(byNode[node], " ")
			err = t.Record(notRunningJournalRecord(names, node,
				words.Clause(runerr.WhatHappened(err))+t.runner.remedyUnlessMoving(". Run on that node: docker start "+
					names)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isContainerStoppedPermanently reports whether a rollback has stopped a container permanently.
func (r *Runner) isContainerStoppedPermanently(name, node string) bool {
	return r.Plan.Rollback != nil && slices.ContainsFunc(r.Plan.Steps, func(s document.Step) bool {
		return LeavesContainerStopped(s, name, node) && r.Journal.Done(s.ID)
	})
}

// awaitResumedServices waits until the services are scaled back up. It also waits for the tasks of services that no
// later step waits for.
func awaitResumedServices(ctx context.Context, t *task) (seen string, err error) {
	t.runner.Services.MarkPlaceholdersForRemoval(t.Step.DataRestore.Services...)
	if len(t.failuresStayingStopped()) == 0 {
		seen, err = t.pollRestoreCondition(ctx, "the services are scaled back up", t.runner.Recoverer.Released)
	}
	if err != nil || t.runner.Services.Data == nil || t.IsAbandoning {
		return seen, err
	}
	t.runner.Services.TemporarilyConstrainedServices = append(t.runner.Services.TemporarilyConstrainedServices,
		t.servicesToResume()...)
	if t.Plan.Recovery == nil {
		t.runner.Services.FailRunForMisplacedService = t.JournalDeferredFailure
	}
	if names := ResumedButUnawaitedServices(t.Plan, t.Step); len(names) > 0 {
		defer t.OverrideTimeout(t.Request.ServiceTimeout)()
		t.Step.Await = &document.ServiceWait{Services: names}
		return awaitWorkloads(ctx, t)
	}
	return seen, nil
}

// startRestoredApplicationsEarly starts the applications of a recovery whose data is already restored, before the step
// restores the data of others. A restore into a running swarm starts nothing early, so that it can be abandoned as a
// whole.
func (t *task) startRestoredApplicationsEarly(ctx context.Context) error {
	if !t.IsEpochStartedByPlan(t.Step.DataRestore.ID) || t.isDatabaseRestorePending() {
		return nil
	}
	standing, directories := t.restoreProgressAndDirectories()
	services, sources := standing.Startable()
	if dirs := standing.Directories(); len(services) > 0 && len(directories) > 0 && len(dirs) > 0 {
		call, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
		defer cancel()
		var err error
		if standing.Aliases, err = t.runner.Recoverer.Aliases(call, directories, dirs); err != nil {
			t.Note(t.Step, "no service starts early, because it is not known which directories are the same: %s",
				runerr.OneText(err))
			return ctx.Err()
		}
		services, sources = standing.Startable()
	}
	if len(services) == 0 {
		return nil
	}
	t.assignServicesToDataNodes()
	err := t.changeSwarmForRestore(ctx, "Starting "+words.Some(services),
		func(ctx context.Context, d ports.DataRestore) error {
			d.Services = services
			return t.runner.Recoverer.ReleaseEarly(ctx, d, sources)
		})
	switch {
	case err == nil:
		t.runner.Services.TemporarilyConstrainedServices = append(t.runner.Services.TemporarilyConstrainedServices, services...)
		t.Note(t.Step, "Started the services whose data is already restored: %s", words.Some(services))
	case t.MustEndRun(ctx, err):
		return err
	default: // the remaining data need not wait, and the resume step tries again
		t.Note(t.Step, "%s could not be started early: %s", words.Some(services), runerr.WhatHappened(err))
	}
	return nil
}

// isDatabaseRestorePending reports whether the step's restore has yet to restore a database server. Any application might use
// that database, so none may start early. A server runs while its dump is loaded, so a restore with a dump counts until
// its end.
func (t *task) isDatabaseRestorePending() bool {
	return slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool {
		if !s.RestoresSource() || s.DataRestore.ID != t.Step.DataRestore.ID || t.runner.isSkippedAfterFailure(s) {
			return false
		}
		isBack := t.Journal.Done(s.ID) && !t.Journal.Outcomes[s.ID].LeftOut
		isServer := func(db state.Database) bool { return db.Kind != state.SQLite }
		return s.DataRestore.Dump != nil ||
			!isBack && slices.ContainsFunc(
				t.runner.manifestEntryForSource(s.DataRestore.Backup, RestoredSourceID(s)).Databases, isServer)
	})
}

// restoreProgressAndDirectories returns the progress of the step's restore, and the directories that it restores. A
// source that was left out counts as pending, because the resume step clears its target first.
func (t *task) restoreProgressAndDirectories() (s restoring.Standing, directories []ports.DataRestore) {
	id := t.Step.DataRestore.ID
	s.Services = t.LatestObservation.Swarm.Applications
	s.Waiting = slices.DeleteFunc(t.runner.servicesStoppedFor(&document.DataRestore{ID: id}),
		append(postponedAsFailures(t.Plan), t.runner.FailedApplications()...).HasService)
	for _, step := range t.Plan.Steps {
		if !step.RestoresSource() || step.DataRestore.ID != id {
			continue
		}
		if t.Journal.Done(step.ID) && !t.Journal.Outcomes[step.ID].LeftOut {
			s.Back = append(s.Back, step.DataRestore)
		} else {
			s.Pending = append(s.Pending, step.DataRestore)
		}
		if step.DataRestore.Kind == state.DataDirectory {
			directories = append(directories, ports.DataRestore{
				Shape: ports.Shape{Node: step.Node, Host: t.LastObservedHost(step.Node)},
				Path:  step.DataRestore.Path,
			})
		}
	}
	return s, directories
}

// assignServicesToDataNodes selects the nodes that hold the restored data as the nodes on which the services start
// next.
func (t *task) assignServicesToDataNodes() {
	t.runner.Services.VolumeNodeByService, t.runner.Services.HasOnlyDisposableDataByService = t.dataNodesByService(
		t.Step.DataRestore.ID)
	t.runner.Services.AssignSlotsToVolumeNodes()
}

// dataNodesByService returns, by service name, the node on which each service must start to find its restored data.
// onlyDisposable marks the services for which all of that data is disposable.
func (t *task) dataNodesByService(restore string) (homes map[string]state.Home, onlyDisposable map[string]bool) {
	homes, onlyDisposable = map[string]state.Home{}, map[string]bool{}
	if t.LatestObservation.Swarm == nil {
		return homes, onlyDisposable
	}
	sources := slices.DeleteFunc(t.restoredSources(restore), func(b restoredSource) bool { return b.isDump })
	// Later sources override earlier ones: a volume overrides a directory, and the copy in use overrides a leftover
	// copy.
	slices.SortStableFunc(sources, func(a, b restoredSource) int { return a.placementPriority() - b.placementPriority() })
	for _, b := range sources {
		home := state.Home(b.host.Engine.NodeID)
		if t.runner.Services.SwarmNodeForHome(home) == nil { // the host joins later, and gets a new node ID then
			home = t.LatestObservation.ComingHome(b.host.Name, b.host.Hostname)
		}
		if b.host.Hostname == "" && home.Comes() {
			continue
		}
		for _, name := range t.runner.servicesToStartOnSourceNode(b, home) {
			homes[name], onlyDisposable[name] = home, b.isDisposable
		}
	}
	return homes, onlyDisposable
}

// servicesToStartOnSourceNode returns the names of the services that must start on the node where a source was restored.
func (r *Runner) servicesToStartOnSourceNode(b restoredSource, home state.Home) (names []string) {
	workedThere := func(v *state.ServiceScale) bool { return v.Home != "" && (v.Home == b.originalNode || v.Home == home) }
	if b.volumeName != "" {
		for _, v := range cluster.UsersOf(r.LatestObservation.Swarm, b.stoppedServiceNames, b.volumeName, home, b.originalNode) {
			if !b.hasCopiesOnOtherNodes || workedThere(v) {
				names = append(names, v.Name)
			}
		}
		return names
	}
	for _, name := range b.stoppedServiceNames { // a service with volumes stays on their node, as long as that node is ready
		v := r.LatestObservation.Swarm.Service(name)
		// The directory may come from a newer backup than the swarm's state, in which the service ran elsewhere.
		isOnlyHome := func(h state.DataHome) bool { return h.Service == name && h.ID == b.id && len(h.Hosts) == 1 }
		if v == nil || !workedThere(v) && !slices.ContainsFunc(r.LatestObservation.Swarm.Homes, isOnlyHome) {
			continue
		}
		if was := r.Services.SwarmNodeForHome(v.Home); len(v.OwnVolumes) == 0 || was == nil || !was.Ready() {
			names = append(names, name)
		}
	}
	return names
}

// placementPriority returns the source's priority in deciding where a service starts. The highest value wins.
func (b restoredSource) placementPriority() int {
	switch {
	case b.isDisposable: // a service follows its durable data
		return -1
	case b.volumeName == "":
		return 0
	case b.hasCopiesOnOtherNodes:
		return 1
	}
	return 2
}

// restoredSource describes a volume, directory or dump that a restore has written.
type restoredSource struct {
	id                  string
	host                *state.Host
	volumeName          string     // volumeName is "" for a directory.
	originalNode        state.Home // originalNode is the node where the source was backed up, or "" if unknown.
	stoppedServiceNames []string   // stoppedServiceNames were stopped for the restore.
	// hasCopiesOnOtherNodes is set if the backup has sources of this name from several nodes.
	hasCopiesOnOtherNodes bool
	isDump                bool // isDump is set for a database dump, which belongs to no node.
	isDisposable          bool
}

// restoredSources returns the sources of a restore that are in place: those that this run has restored, and those that
// the hosts have recorded for an earlier, interrupted run.
func (t *task) restoredSources(restore string) (list []restoredSource) {
	waited, planned := t.runner.servicesStoppedFor(t.Step.DataRestore), map[string]bool{}
	for _, s := range t.Plan.Steps {
		if s.Kind != document.RestoreVolume || s.DataRestore.ID != restore {
			continue
		}
		h := t.LatestObservation.Host(s.Node)
		if h == nil || !t.Journal.Done(s.ID) || t.Journal.Outcomes[s.ID].LeftOut {
			continue
		}
		source := s.DataRestore.Kind + "." + s.DataRestore.Name
		b := t.runner.restoredSourceFromBackup(s.DataRestore.Backup, source)
		b.host, b.volumeName, b.stoppedServiceNames = h, s.DataRestore.Volume, t.runner.servicesStoppedFor(s.DataRestore)
		list = append(list, b)
		planned[state.SourceKeyOnHost(source)] = true
	}
	for i := range t.LatestObservation.Hosts {
		h := &t.LatestObservation.Hosts[i]
		for _, r := range h.DataRestores {
			if source, of := strings.CutPrefix(r.ID, restore+"."); of && r.Phase == state.RestoreDone && !planned[source] {
				b := t.runner.restoredSourceFromBackup(t.Step.DataRestore.Backup, source)
				b.host, b.stoppedServiceNames = h, waited
				list = append(list, b)
			}
		}
	}
	return list
}

// servicesStoppedFor returns the services that are stopped for a restore: those that the restore names, and those that
// a recovery has found to use its data.
func (r *Runner) servicesStoppedFor(d *document.DataRestore) []string {
	names := slices.Clone(d.Services)
	if r.LatestObservation.Swarm == nil {
		return names
	}
	for _, s := range r.LatestObservation.Swarm.Services {
		if waits, _ := state.ParsePendingRestore(s.Waits); waits.ID == d.ID && !slices.Contains(names, s.Name) {
			names = append(names, s.Name)
		}
	}
	return names
}

// manifestEntryForSource returns a backup's manifest entry for a source, given by its ID or by its key on a host. It returns
// the zero value if the backup or the source was not observed.
func (r *Runner) manifestEntryForSource(backup, source string) state.BackupData {
	for _, repo := range r.LatestObservation.Repositories {
		at := slices.IndexFunc(repo.Backups, func(b state.Backup) bool { return b.ID == backup })
		if at < 0 {
			continue
		}
		for _, d := range repo.Backups[at].Data {
			if state.SourceKeyOnHost(d.ID()) == state.SourceKeyOnHost(source) {
				return d
			}
		}
		for _, s := range r.Plan.Steps {
			if d := s.DataRestore; d != nil && d.Inside != nil && RestoredSourceID(s) == source {
				return r.manifestEntryForSource(backup, d.Inside.OuterID()).Narrowed(d.Name, *d.Inside)
			}
		}
	}
	return state.BackupData{}
}

// restoredSourceFromBackup returns a restoredSource with the fields that a backup's manifest provides.
func (r *Runner) restoredSourceFromBackup(backup, source string) restoredSource {
	d := r.manifestEntryForSource(backup, source)
	if d.Found && d.Kind == state.DataVolume {
		d.Volume = d.RestoredSubject()
	}
	return restoredSource{
		id:                    d.ID(),
		originalNode:          state.Home(d.NodeID),
		volumeName:            d.Volume,
		hasCopiesOnOtherNodes: strings.Contains(d.Name, "@"),
		isDump:                d.Dump != nil,
		isDisposable:          d.Durability.IsDisposable(),
	}
}
