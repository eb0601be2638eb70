package restore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/schema"
)

// PlanAfterSwarmRestore adds the steps that follow the restore of a swarm from a backup: they load the images, restore the
// applications' data, and wait for the services.
func (p *Planner) PlanAfterSwarmRestore(c *lineage.Candidate, target *cluster.Node, to *data.TargetSwarm) {
	list, _ := p.places.SourcesRestoredWithSwarm(c) // If this could fail, the plan would already have been refused.
	for i := range list {
		// The source cluster of a move may need its share again.
		list[i].OnlyIfMissing = p.Plan.Move != nil && list[i].BackupRecord.Shared
	}
	p.addApplicationRecoverySteps(data.Restore{From: c, Sources: list, ReplacesExistingData: p.In.Restore != "",
		Manager: target, Target: to}, nil)
}

// PlanAfterForceNewCluster adds the steps that recover the backed-up applications after a new cluster has been forced
// on a surviving manager. Hosts that are new or were wiped get their data from the newest backup. Data that can't be
// restored is reported as a fault, and does not block the swarm's recovery.
func (p *Planner) PlanAfterForceNewCluster(c *lineage.Candidate, survivor *cluster.Node, to *data.TargetSwarm) {
	// The survivor has the current specs.
	p.chooseNewerPartialBackups(c, to.Services, func(newerPartialBackup) string { return "" })
	c = p.withChosenNewerBackups(c, to.Services)
	var lost []string
	var lacks []state.Fault
	for _, held := range c.Backup.Data {
		d, _ := p.Cluster.Locator.CurrentLocationOf(c.Backup, held)
		leaveOut := func(text string) { lacks = append(lacks, state.NewNotRestoredFault(text, held.ID())) }
		restore := func() cmdline.Restore {
			return p.Cluster.History.WithStoredCommits(cmdline.PlanRestore(cmp.Or(held.Earlier, c.Backup.ID), held.ID()))
		}
		switch n := p.Cluster.Membership.Node(d.Node); {
		case held.Kind == state.DataImage || !p.places.RestoredWithSwarmFilter(c)(held.ID()):
		case held.Dump != nil:
			lost = append(lost, held.ID())
		case n != nil && n.Host.Looked == state.Present:
			// An unmounted share does not block the restore of the other data.
			isThisSource := func(id string) bool { return id == held.ID() }
			if u := p.places.RefuseUnmountedShares(c.Backup, isThisSource, p.Cluster.Membership.Nodes); u != nil {
				leaveOut(fmt.Sprintf("%s Mount the share on that host, then start its services again. "+
					"If its data is lost, restore it afterwards: %s", u.Reason, restore()))
			} else if n.Fresh() || !held.Shared && held.Machine != state.MachineMark(n.Host.MachineID) {
				lost = append(lost, held.ID())
			} else if text := p.places.DescribeLostAnonymousVolume(c.Backup, held, n); text != "" {
				leaveOut(text)
			}
		case p.Cluster.Durability.IsDisposableInBackup(held):
		case !held.Shared && (n == nil || n.IsManager()) && !to.ServicesKnown: // Otherwise the forecast names its service.
			leaveOut(fmt.Sprintf("%s was on %s, which is lost, so its service may start without it. "+
				"To restore it on another node, remove the block of %[2]s, add replaces = [%[2]q] to the other "+
				"node's block, and plan again. Afterwards run: %s", held.ID(), held.Node, restore()))
		}
	}
	for _, u := range p.places.CheckReplacementHosts(c.Backup, to.Services, p.Cluster.Membership.Nodes) {
		lacks = append(lacks, state.NewNotRestoredFault(u.Reason+" "+u.Remedy))
	}
	r := data.Restore{From: c, Manager: survivor, Target: to}
	list, u := p.places.ResolveSourcesIgnoringSpace(c, func(id string) bool { return slices.Contains(lost, id) })
	if why := p.finder.DecryptionProblem(c); why != "" || u != nil {
		r.ImagesUnreadable = true
		if u != nil {
			why = u.Reason
		}
		if len(lost) > 0 {
			text := fmt.Sprintf("%s %s not restored. %s Once that is fixed: %s",
				words.Few(lost, 8), words.Plural(len(lost), "is", "are"), why,
				p.Cluster.History.WithStoredCommits(cmdline.PlanRestore(c.Backup.ID, lost...)))
			lacks = append(lacks, p.faultsForLostSources(c.Backup, lost, text)...)
		}
	} else {
		r.Sources = list
	}
	p.addApplicationRecoverySteps(r, lacks)
}

// faultsForLostSources returns a fault with the given text for each source in lost. It skips a dump whose database is
// also covered by files in lost.
func (p *Planner) faultsForLostSources(b *state.Backup, lost []string, text string) (faults []state.Fault) {
	isLost := func(id string) bool { return slices.Contains(lost, id) }
	for _, held := range b.Data {
		if isLost(held.ID()) && (held.Dump == nil || !p.places.SkipsSourceAlthoughWanted(b, held, isLost)) {
			faults = append(faults, state.NewNotRestoredFault(text, held.ID()))
		}
	}
	return faults
}

// AwaitServicesWithoutBackup adds the step that waits for the services of a recovered swarm whose applications are in no backup.
// Either the configuration has no backup block, as when init declares a broken swarm, or no backup has been made yet.
// No service is adapted to replacement nodes.
func (p *Planner) AwaitServicesWithoutBackup(survivor *cluster.Node, to *data.TargetSwarm) {
	to.Successions = nil
	p.Data.AddWaitStep(data.Restore{
		Purpose: data.PurposeRecovery, Manager: survivor, Target: to, WaitsForNoService: p.backsUpOnlySwarmState(),
	})
}

// backsUpOnlySwarmState reports whether the configuration has backup blocks, but none of them backs up applications.
func (p *Planner) backsUpOnlySwarmState() bool {
	blocks := p.Cluster.Declared.Backups
	return len(blocks) > 0 && !slices.ContainsFunc(blocks, func(b schema.Backup) bool { return b.Applications != nil })
}

// PlanWaitAfterManagersStart adds the step that waits for the services after a swarm's managers have been started or
// unlocked. store is the content of the Raft log, or nil if no log was read. The tasks in the log are ignored: if a
// node stopped before the managers, its tasks are pending there or have moved away from their data.
func (p *Planner) PlanWaitAfterManagersStart(through *cluster.Node, store *state.Store) {
	if p.backsUpOnlySwarmState() || store != nil && len(store.Applications) == 0 {
		return
	}
	p.Data.AddWaitStep(data.Restore{
		Purpose: data.PurposeRecovery, Manager: through, ExtraWorkloadsToAwait: document.ServiceWait{All: true},
	})
}

// addApplicationRecoverySteps adds the steps and warnings that recover the applications once the new cluster exists.
// faults lists the data that is already known not to be restored.
func (p *Planner) addApplicationRecoverySteps(r data.Restore, faults []state.Fault) {
	b := r.From.Backup
	r.ID, r.Purpose = p.Plan.Recovery.ID, data.PurposeRecovery
	if p.Plan.Recovery.Rung == document.RungRestore {
		if why := p.addNewerSpecSteps(&r); why != "" { // Each application was only checked on its own.
			faults = append(faults, state.NewNotRestoredFault("Not all services get their newer specs. "+why))
		}
		p.addOlderDatabaseSpecSteps(&r)
		ran := lists.Filter(r.Target.Services, func(a state.Application) bool { return a.IsToRun() })
		p.planImagesOfRecoveredServices(r, lists.Map(ran, func(a state.Application) string { return a.Name }))
	}
	p.Data.PostponeExcludedData(&r, func(held state.BackupData) bool {
		// A forced cluster gets only the data of replaced hosts. The other services wait for their nodes.
		n := p.Cluster.Membership.Successor(held.Node, held.NodeID)
		return p.Plan.Recovery.Rung == document.RungRestore || n != nil && n.Host.Looked == state.Present
	})
	faults = append(faults, p.faultsForDataOnlyInOtherBackups(&r)...)
	p.recordNewerBackupsUsed(&r)
	p.Data.DropUnfulfilledConstraints(r)
	if !r.ImagesUnreadable {
		r.Images = p.images.LoadsForMissingImages(b, r.Target, p.FlagsSelectPart, r.ReplacesExistingData)
	}
	lost, _ := p.Data.Containers.AddContainersToRestore(&r, func(c data.Container) bool {
		return p.FlagsSelectPart(c.BackupRecord.ID()) && (r.ReplacesExistingData || c.IsLostWithHostOrSwarm())
	})
	r.ExtraWorkloadsToAwait = document.ServiceWait{
		All:     !r.Target.ServicesKnown,
		Volumes: append(p.locationsOfTaskVolumes(r), p.Data.ServerVolumesOfUnloadedDumps(r)...),
		Faults:  slices.Concat(faults, lost, p.faultsForUnreadSources(r), p.Data.FaultsForUnloadedDumps(r)),
	}
	p.Data.AddRestoreSteps(r)
	p.planComparisonAfterRecovery(r)
	p.addPanelAddressUpdateTasks(r)
	p.Data.WarnOfContainersNotInBackup(r)
	p.warnOfStoppedInitContainers(r)
	p.Data.WarnOfDatabasesNotInBackup(b, func(string) bool { return true })
	for _, text := range state.UniqueFaultTexts(r.ExtraWorkloadsToAwait.Faults) {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code:   diag.DataNotHeld,
			Text:   text,
			Remedy: "Services that use this data start without it, and the run fails.",
		})
	}
}

// warnOfStoppedInitContainers warns about restored containers that stay stopped, and that may have initialized a volume
// that is not in the backup and that a running container needs.
func (p *Planner) warnOfStoppedInitContainers(r data.Restore) {
	for _, c := range r.Containers {
		for _, m := range c.BackupRecord.Mounts {
			place := &cluster.Source{Kind: state.DataVolume, Volume: m.Source}
			isHeld := slices.ContainsFunc(r.From.Backup.Data, func(d state.BackupData) bool {
				return d.Subject() == m.Source || p.places.RestoreLocationOf(r.From.Backup, d).Volume == m.Source
			})
			isWritableVolume := m.Type == state.MountVolume && !m.ReadOnly
			mayFill := !c.BackupRecord.Running && isWritableVolume && !isHeld && c.Node.ContentAt(place) != cluster.ContentData
			user := lists.Find(r.Containers, func(o data.Container) bool {
				return o.BackupRecord.Running && o.Node == c.Node &&
					data.ServiceMountsSource(&state.Application{Mounts: o.BackupRecord.Mounts}, place)
			})
			if mayFill && user.Node != nil {
				p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
					Code: diag.LeftAsItIs,
					Node: c.Node.Declared.Name,
					Text: fmt.Sprintf("%s starts with an empty volume %s, which the backup excludes. "+
						"%s also mounts that volume, and stays stopped.", user.BackupRecord.Name, m.Source, c.BackupRecord.Name),
					Remedy: fmt.Sprintf("If %s fills the volume, run it on %s", c.BackupRecord.Name, c.Node.Declared.Name),
				}.AsTask(document.TaskOptional, "docker start -a "+c.BackupRecord.Name, "docker restart "+user.BackupRecord.Name))
			}
		}
	}
}

// faultsForUnreadSources returns a fault for each automatically found source that the backup could not read, and that no
// surviving host has.
func (p *Planner) faultsForUnreadSources(r data.Restore) (faults []state.Fault) {
	for _, held := range r.From.Backup.Data {
		isUnreadData := held.Found && held.Missing && held.Kind != state.DataImage
		if !isUnreadData || !p.FlagsSelectPart(held.ID()) || p.Cluster.Durability.IsDisposableInBackup(held) {
			continue
		}
		if n := p.Cluster.Membership.Successor(held.Node, held.NodeID); n != nil && n.NodeID() != "" && !n.Fresh() {
			continue
		}
		b := p.places.LendingBackupByID(r.From, held.Earlier).Backup
		text := fmt.Sprintf("%s is not restored: it could not be read when backup %s was made.", held.ID(), b.ID)
		fault := state.NewNotRestoredFault(text, held.ID())
		if other := p.places.NewestOtherBackupWithSource(held.ID(), b, b.Backup); other != nil {
			id := other.CopyOf(held).ID()
			fault.Text += fmt.Sprintf(" Backup %s (%s old) has it: ", other.ID, words.Span(p.In.Now.Sub(other.TakenAt)))
			fault.Sources = lists.AppendIfAbsent(fault.Sources, id)
			fault = fault.Recommending(p.In.Advisor, p.Cluster.History.WithStoredCommits(cmdline.PlanRestore(other.ID, id)))
		}
		faults = append(faults, fault)
	}
	return faults
}

// locationsOfTaskVolumes returns the node-local volumes that tasks used when the backup was made, each with the node that
// holds its current data.
func (p *Planner) locationsOfTaskVolumes(r data.Restore) (list []document.VolumeAt) {
	b := r.From.Backup
	for _, held := range b.Data {
		d, placed := p.Cluster.Locator.CurrentLocationOf(b, held)
		isLocalVolume := held.Kind == state.DataVolume && !held.Shared
		if !isLocalVolume || held.Missing || !placed {
			continue
		}
		if !p.FlagsSelectPart(held.ID()) || p.Cluster.Durability.IsDisposableInBackup(held) {
			continue
		}
		isRestored := p.Data.PlanRestoresSource(r, held)
		wasUsed := slices.ContainsFunc(r.Target.Services, func(a state.Application) bool {
			return data.ServiceUsedCopyAtBackup(&a, d, held)
		})
		if wasUsed && (d.ReplacedAnonymousVolume == nil || isRestored) {
			list = lists.AppendIfAbsent(list, p.Data.VolumeLocationsAfterPlan(r, held, d)...)
		}
	}
	return list
}

// UnfinishedRecoveryBackup returns the backup with the applications of a recovery that is not known to have finished, or nil if
// there is no such recovery. A recovery is finished once its data is restored and the new cluster has its first backup.
func (p *Planner) UnfinishedRecoveryBackup() *lineage.Candidate {
	if !p.Cluster.Quorum.IsSwarmUsable() || p.Cluster.Observed.Swarm.Epoch == "" {
		return nil
	}
	if r := p.pendingRecoveryRestore(); r != nil {
		if c, _ := p.finder.BackupByID(r.Backup); c != nil && p.finder.IsFullApplicationBackup(c.Backup) {
			return c
		}
	}
	if c := p.finder.NewestUsable(p.finder.IsFullApplicationBackup); c != nil &&
		c.Backup.Epoch != p.Cluster.Observed.Swarm.Epoch {
		return c
	}
	return nil
}

// pendingRecoveryRestore returns the unfinished data restore that belongs to the swarm's last recovery, or nil if there
// is none.
func (p *Planner) pendingRecoveryRestore() *cluster.PendingRestore {
	for _, r := range cluster.PendingRestores(p.Cluster.Observed) {
		if r.ID == p.Cluster.Observed.Swarm.Epoch && !r.HasOnlyExcludedSources() {
			return r
		}
	}
	return nil
}

// servicesInRestartDelay returns the names of the services with a task that has been waiting for a long restart delay
// since the swarm's recovery.
func servicesInRestartDelay(swarm *state.Swarm) (names []string) {
	isDelayed := func(t state.PlannedTask) bool { return t.IsDelayedSince(lineage.EpochStart(swarm.Epoch)) }
	for _, a := range swarm.Applications {
		if slices.ContainsFunc(a.Tasks, isDelayed) {
			names = append(names, a.Name)
		}
	}
	return names
}

// hasNoRunningTask reports whether a service should have a task, but none is running on a ready node.
func (p *Planner) hasNoRunningTask(a state.Application) bool {
	f := health.JudgeService(p.Cluster.Observed, a.Name)
	return f.Wanted > 0 && f.Running == 0
}
