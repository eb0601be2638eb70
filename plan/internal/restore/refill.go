package restore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// ReplacementHostRestorer plans a refill: the restore of lost nodes' data to the empty hosts that replace them in a
// running swarm. Package shape places its steps before and after the steps that join those hosts.
type ReplacementHostRestorer struct {
	*sharedPlannerState
	planner *Planner
	choice  replacementHostRestores
}

// replacementHostRestores holds what a Refill has chosen to restore to the replacement hosts.
type replacementHostRestores struct {
	// restoreBeforeJoin restores the files and images before the hosts join, so that no task can start without them.
	restoreBeforeJoin data.Restore
	// restoreAfterJoin restores the dumps and containers, which need the swarm. The hosts are no longer empty by then, so this
	// restore is recorded in the swarm before they join, and a new plan continues it like any other interrupted
	// restore.
	restoreAfterJoin data.Restore
	// sourceIDsForJoinedNodes lists the IDs of the sources that are restored to replacement nodes that have already
	// joined the swarm.
	sourceIDsForJoinedNodes []string
	unmet                   *cluster.Unmet // unmet is set if the data can't be restored.
}

// ChooseDataToRestore chooses the data to restore to the replacement hosts, without adding steps. Each source comes from its own
// newest backup, because backups continue while a node is lost. Due backups are postponed until the data is restored.
func (p *ReplacementHostRestorer) ChooseDataToRestore() {
	hosts := p.joinableEmptyHosts()
	mayJoin := p.Cluster.Quorum.IsSwarmUsable() && p.Cluster.Quorum.PreferredManager() != nil
	if !mayJoin || !p.RestoresBeforeJoin() {
		return
	}
	if len(cluster.PendingRestores(p.Cluster.Observed)) == 0 || p.MustPrecedePendingRestores() {
		heirs, awaited := p.joinedReplacementsLackingData()
		hosts = append(hosts, heirs...)
		p.choice.sourceIDsForJoinedNodes = awaited
	}
	f, newest := &p.choice, p.finder.NewestUsable(p.finder.IsFullApplicationBackup)
	if newest == nil {
		f.unmet = p.checkRepositoriesReadable(hosts)
		return
	}
	to := p.targetAfterJoin(newest.Backup, hosts)
	if len(hosts) == 0 && !p.hasServiceConstrainedToLostNode(to) {
		return
	}
	f.unmet = p.choosePartsJoiningHostsLack(p.withBestCopies(newest), to)
	if f.unmet != nil {
		return
	}
	if f.restoreBeforeJoin.HasSourcesImagesOrContainers() || f.restoreAfterJoin.HasSourcesImagesOrContainers() ||
		f.restoreAfterJoin.PostponesData() {
		p.planner.postponeApplicationBackups()
	}
}

// joinableEmptyHosts returns the declared nodes whose hosts are empty and able to join the swarm.
func (p *ReplacementHostRestorer) joinableEmptyHosts() []*cluster.Node {
	return slices.DeleteFunc(p.hosts.TargetedNodesInNoSwarm(), func(n *cluster.Node) bool { return !p.hosts.CanJoin(n) })
}

// RestoresBeforeJoin reports whether data is restored to empty hosts before they join. It returns false if an
// interrupted recovery is going to restore all their data anyway.
func (p *ReplacementHostRestorer) RestoresBeforeJoin() bool {
	return p.isRefillPossible() && (p.planner.pendingRecoveryRestore() == nil || p.MustPrecedePendingRestores())
}

// isRefillPossible reports whether a refill is possible at all: the swarm is usable, and some block backs up applications.
func (p *ReplacementHostRestorer) isRefillPossible() bool {
	hasApplications := slices.ContainsFunc(p.Cluster.Declared.Backups, func(b schema.Backup) bool {
		return b.Applications != nil
	})
	return hasApplications && p.Cluster.Quorum.IsSwarmUsable()
}

// checkRepositoriesReadable returns an unmet goal if a repository with the applications' backups can't be read. Without
// a backup no data can be postponed, so the hosts join only if -exclude names all data, and the loss of the data that
// they are known to lack is approved.
func (p *ReplacementHostRestorer) checkRepositoriesReadable(hosts []*cluster.Node) *cluster.Unmet {
	at := slices.IndexFunc(p.BackupNeeds, func(n *cluster.Need) bool { return n.Block.Applications != nil && n.Repo == nil })
	if at < 0 {
		return nil
	}
	lost := p.sourceIDsOnPredecessorsOf(hosts)
	excludesAllData := state.AnyPatternMatchesID(p.In.Exclude, "volume.*") && state.AnyPatternMatchesID(p.In.Exclude, "directory.*")
	if excludesAllData && len(lists.Filter(lost, p.AcceptsLossOf)) == len(lost) {
		p.Plan.GivenUp = append(p.Plan.GivenUp, lost...)
		return nil
	}
	flags := excludeAllDataFlag
	if len(lost) > 0 {
		flags += " " + selection.ApproveLossFlag(lost)
	}
	return &cluster.Unmet{
		Code: diag.BackupUnfit,
		Reason: fmt.Sprintf("Repository %q can't be read, and may hold data for this node.",
			p.BackupNeeds[at].Block.Repository),
		Remedy: "Make the repository reachable, then plan again. " +
			"To join now and let services start there without their data, apply with " + flags,
	}
}

// sourceIDsOnPredecessorsOf returns the IDs of the data whose recorded home is a lost node that one of hosts replaces.
func (p *ReplacementHostRestorer) sourceIDsOnPredecessorsOf(hosts []*cluster.Node) (ids []string) {
	isReplaced := func(on state.HomeHost) bool {
		return p.isNodeDownOrRemoved(on.NodeID) && slices.Contains(hosts, p.Cluster.Membership.Successor(on.Name, on.NodeID))
	}
	for _, home := range p.Cluster.Homes.All() {
		if slices.ContainsFunc(home.Hosts, isReplaced) {
			ids = append(ids, home.ID)
		}
	}
	return lists.SortedUnique(ids)
}

// excludeAllDataFlag lets a host join without a restore of its data.
const excludeAllDataFlag = "-exclude='volume.*,directory.*'"

// hasServiceConstrainedToLostNode reports whether a service has no task because its constraint names a node that has
// been replaced, and no step adapts that constraint yet. This can happen after an interrupted refill.
func (p *ReplacementHostRestorer) hasServiceConstrainedToLostNode(to *data.TargetSwarm) bool {
	isAdapted := slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Adapt })
	return !isAdapted && !p.IsLimitedByTargetFlag() && slices.ContainsFunc(to.Services, func(a state.Application) bool {
		return p.planner.hasNoRunningTask(a) && data.DescribeAdaptation(&a, to, nil) != ""
	})
}

// hostRecordedFinishedRestore reports whether the destination host has a record of a finished restore of the source.
func hostRecordedFinishedRestore(d data.RestoredSource) bool {
	return slices.ContainsFunc(d.Node.RestoresOf(d.BackupRecord.ID()), func(r state.HostRestore) bool {
		return r.Phase == state.RestoreDone
	})
}

// JoinRefusal returns the unmet goal for a host that must not join because its data can't be restored, or nil if the
// host may join.
func (p *ReplacementHostRestorer) JoinRefusal(n *cluster.Node) *cluster.Unmet {
	if p.choice.unmet == nil {
		return nil
	}
	u := *p.choice.unmet
	u.Fails = true
	u.Reason = n.Declared.Name + " does not join yet, so that no service starts without its data. " + u.Reason
	return &u
}

// targetAfterJoin returns the running swarm as a restore target, as it will be after the hosts have joined.
func (p *ReplacementHostRestorer) targetAfterJoin(b *state.Backup, hosts []*cluster.Node) *data.TargetSwarm {
	d := p.places.RunningSwarmAsTarget(b)
	d.JoiningNodes = hosts
	for _, n := range lists.Filter(hosts, (*cluster.Node).Fresh) {
		entry := state.SwarmNode{
			ID:       data.PlaceholderNodeID(n),
			Hostname: n.Host.Hostname,
			Role:     n.Declared.Role,
			Labels:   p.Cluster.Drift.WantedLabels(n),
		}
		d.ActiveNodes = append(d.ActiveNodes, data.TargetNode{
			SwarmNode: entry, Declared: n, LabelsKnown: n.Declared.Labels != nil,
		})
	}
	for _, f := range p.Cluster.Membership.BackupNodesWithSuccessors(b, nil) {
		old := p.Cluster.Membership.SwarmEntryByID(f.NodeID)
		isEmptyHost := slices.Contains(hosts, f.Successor) && f.Successor.Fresh()
		if isEmptyHost && (old == nil || old.Lost()) {
			d.AddSuccessorIfIdentityDiffers(p.Cluster.Observed, f, data.PlaceholderNodeID(f.Successor), f.Successor.Host.Hostname)
		}
	}
	return d
}

// withBestCopies returns a merged backup with the best copy of each source, including the sources that only newer
// partial backups have. The copies that an interrupted recovery restores take precedence over all others from before
// that recovery, because the user may have asked to discard those.
func (p *ReplacementHostRestorer) withBestCopies(newest *lineage.Candidate) *lineage.Candidate {
	recovered := p.pendingRecoveryBackup()
	isSuperseded := func(c *lineage.Candidate) bool {
		return recovered != nil && c != nil && c.Backup.Epoch != p.Cluster.Observed.Swarm.Epoch
	}
	if isSuperseded(newest) {
		newest = recovered
	}
	b := *p.finder.FillGapsFromOtherBackups(newest, false).Backup
	b.Data = nil
	for _, listed := range p.finder.WithNewerSources(newest.Backup).Data {
		c := p.finder.CopyForReplacementHost(listed).Candidate()
		if isSuperseded(c) && recovered.Backup.CopyOf(listed) != nil {
			c = p.places.LendingBackupByID(recovered, recovered.Backup.CopyOf(listed).Earlier)
		}
		if c != nil && c.Backup.CopyOf(listed) != nil && b.Source(c.Backup.CopyOf(listed).ID()) == nil {
			holder, held := p.lastKnownCopy(c.Backup, *c.Backup.CopyOf(listed))
			b.Data = append(b.Data, latest.BorrowSource(&b, holder, held))
		}
	}
	return &lineage.Candidate{Backup: &b, Repository: newest.Repository}
}

// choosePartsJoiningHostsLack chooses the parts of a backup that the joining hosts lack, and stores them in p.choice.
// It returns an unmet goal if they can't be restored.
func (p *ReplacementHostRestorer) choosePartsJoiningHostsLack(c *lineage.Candidate, to *data.TargetSwarm) *cluster.Unmet {
	b, f := c.Backup, &p.choice
	list, u := p.places.ResolveAllSourcesOrRefuse(c, func(id string) bool {
		return p.FlagsSelectPart(id) && p.belongsOnReplacementHosts(to.JoiningNodes, b, *b.Source(id))
	})
	if u = cmp.Or(p.places.RefuseUnmountedShares(b, p.FlagsSelectPart, to.JoiningNodes), u); u != nil {
		return u
	}
	if unfit := p.places.CheckReplacementHosts(b, to.Services, to.JoiningNodes); len(unfit) > 0 {
		return &unfit[0]
	}
	unreadable := func(held state.BackupData) string {
		return p.finder.DecryptionProblem(p.places.LendingBackupByID(c, held.Earlier))
	}
	before := data.Restore{
		ID:               p.Data.NewRestoreID(c),
		From:             c,
		Target:           to,
		Manager:          p.Cluster.Quorum.PreferredManager(),
		ImagesUnreadable: p.finder.DecryptionProblem(c) != "",
	}
	// No step of the recovery's restore may run while one of its services is scaled up again, so its ID is reused only
	// if none is.
	if r := p.planner.pendingRecoveryRestore(); r != nil && len(r.Again) == 0 {
		before.ID = r.ID // The recovery's continuation then finds these files already restored.
	}
	after := before
	after.ID, after.FirstStepReason = p.Data.NewContainersOnlyRestoreID(c), "The remaining data is restored after the join"
	for _, d := range list {
		switch isItsOwn := d.BackupRecord.Machine == state.MachineMark(d.Node.Host.MachineID) || hostRecordedFinishedRestore(d); {
		case isItsOwn && !d.IsDestinationEmpty(), p.isRestoredByContinuation(d):
		case unreadable(d.BackupRecord) != "":
			return &cluster.Unmet{
				Code:   diag.BackupUnfit,
				Reason: unreadable(d.BackupRecord),
				Remedy: "Run the plan on a machine that has the repository's identity file. " +
					"To join before the data is restored: " + excludeAllDataFlag,
			}
		default:
			before.Sources = append(before.Sources, d)
		}
	}
	for _, load := range p.images.LoadsForMissingImages(b, to, p.FlagsSelectPart, false) {
		onHosts := lists.Filter(load.Nodes, func(n *cluster.Node) bool { return p.joiningHostNeedsImage(to, n, b, load.Source) })
		if !state.IsImmutableImageReference(load.Source.Image.Reference) {
			load.Nodes = onHosts
		}
		if len(onHosts) > 0 && unreadable(load.Source) == "" {
			before.Images = append(before.Images, load)
		}
	}
	for _, r := range lists.Filter(cluster.PendingRestores(p.Cluster.Observed), p.supersedesPendingRestore) {
		after.SupersededRestoreIDs = append(after.SupersededRestoreIDs, r.ID)
		after.ServicesKeptStopped = append(after.ServicesKeptStopped, r.Waiting...)
	}
	p.postponeExcludedData(&after)
	lost, _ := p.Data.Containers.AddContainersToRestore(&after, func(c data.Container) bool {
		return slices.Contains(to.JoiningNodes, c.Node) && p.isNodeDownOrRemoved(c.BackupRecord.NodeID) &&
			c.IsLostWithHostOrSwarm() && p.mayRestoreDumpOrContainer(c.BackupRecord.ID())
	})
	after.Sources = p.chooseDumpsToLoad(to.JoiningNodes, c, before.Sources) // The containers' files are restored before the join.
	after.ExtraWorkloadsToAwait.Faults = append(f.restoreAfterJoin.ExtraWorkloadsToAwait.Faults, lost...)
	for _, d := range after.Sources { // A continuation needs this record to find the dump.
		if d.BackupRecord.Earlier != "" {
			after.UseNewerBackupFor(p.Cluster.Workloads.ApplicationOf(d.BackupRecord.Dump.Service), d.BackupRecord.Earlier)
		}
	}
	f.restoreBeforeJoin, f.restoreAfterJoin = before, after
	return nil
}

// postponeExcludedData keeps the workloads stopped that would start on a joining host without their excluded data. A
// service with a running task is not stopped, so the join needs an approval of RQ188 if it starts another one.
func (p *ReplacementHostRestorer) postponeExcludedData(after *data.Restore) {
	b, to := after.From.Backup, after.Target
	p.Data.PostponeExcludedData(after, func(held state.BackupData) bool {
		place := p.places.RestoreLocationOf(b, held)
		isRunningUser := func(a state.Application) bool {
			return usesSource(&a, held, place) && health.JudgeService(p.Cluster.Observed, a.Name).Running > 0
		}
		isReplaced := p.isNodeDownOrRemoved(held.NodeID) &&
			slices.Contains(to.JoiningNodes, p.Cluster.Membership.Successor(held.Node, held.NodeID))
		if !isReplaced || cluster.IsRestorePending(p.Cluster.Observed, held.ID()) {
			return false
		}
		return p.AcceptsLossOf(held.ID()) || !slices.ContainsFunc(to.Services, isRunningUser)
	})
}

// joiningHostNeedsImage reports whether n is a joining host that needs an image: either its predecessor had the image, or a
// service that uses the image has to run on n. On any other node, the image would let a service start without its data.
func (p *ReplacementHostRestorer) joiningHostNeedsImage(
	to *data.TargetSwarm, n *cluster.Node, b *state.Backup, held state.BackupData,
) bool {
	// No other node gets such a task, or its image, before the restart delay is over.
	waitsThere := func(t state.PlannedTask) bool {
		former := lists.Find(b.Nodes, func(o state.BackupNode) bool { return o.NodeID == t.NodeID })
		return t.IsBetweenRuns && p.Cluster.Membership.Successor(former.Name, t.NodeID) == n
	}
	isBound := func(a *state.Application) bool {
		takers := to.EligibleNodes(a)
		hasOther := slices.ContainsFunc(takers, func(o data.TargetNode) bool {
			return !slices.Contains(to.JoiningNodes, o.Declared)
		})
		return a.Mode == state.ModeGlobal || !hasOther || slices.ContainsFunc(a.Tasks, waitsThere)
	}
	hadIt := p.Cluster.Membership.Successor(held.Node, held.NodeID) == n ||
		slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool {
			return c.Image == held.Image.Reference && p.Cluster.Membership.Successor(c.Node, c.NodeID) == n
		})
	return slices.Contains(to.JoiningNodes, n) &&
		(hadIt || slices.ContainsFunc(data.ServicesUsingImage(to, held.Image.Reference), isBound))
}

// belongsOnReplacementHosts reports whether a volume or directory was on a lost node, and now belongs on one of the
// hosts. If it was on a host's predecessor but its service has since started on another node, belongsOnReplacementHosts
// adds a warning and a fault instead.
func (p *ReplacementHostRestorer) belongsOnReplacementHosts(hosts []*cluster.Node, b *state.Backup, held state.BackupData) bool {
	if held.Dump != nil || !p.isNodeDownOrRemoved(held.NodeID) {
		return false
	}
	d, placed := p.Cluster.Locator.CurrentLocationOf(b, held)
	if !placed || held.Shared || held.Kind == state.DataImage {
		return false
	}
	n := p.Cluster.Membership.Node(d.Node)
	belongs := slices.Contains(hosts, n)
	if isHeir := belongs && !n.Fresh(); isHeir { // The node has its own data, and services that may use that location.
		return slices.Contains(p.choice.sourceIDsForJoinedNodes, held.ID()) && n.ContentAt(d).IsMissingOrEmpty()
	}
	if !belongs && !p.Cluster.Durability.IsDisposableInBackup(held) &&
		slices.Contains(hosts, p.Cluster.Membership.Successor(held.Node, held.NodeID)) {
		const purpose = "To restore the data on that node: "
		restore := p.Cluster.History.WithStoredCommits(cmdline.PlanRestore(cmp.Or(held.Earlier, b.ID), held.ID()))
		h := document.Hazard{
			Code: diag.DataLeftBehind,
			Node: d.Node,
			Text: fmt.Sprintf("%s was on %s, whose host is lost. Its service now runs on %s, without this data.",
				held.ID(), held.Node, d.Node),
			Remedy: purpose + p.Offer(restore),
		}
		p.Plan.Hazards = append(p.Plan.Hazards, h)
		p.choice.restoreAfterJoin.ExtraWorkloadsToAwait.Faults = append(p.choice.restoreAfterJoin.ExtraWorkloadsToAwait.Faults,
			state.NewNotRestoredFault(h.Text+" "+purpose, held.ID()).Recommending(p.In.Advisor, restore))
	}
	return belongs
}

// isNodeDownOrRemoved reports whether the node with an ID is down, or no longer in the swarm.
func (p *ReplacementHostRestorer) isNodeDownOrRemoved(nodeID string) bool {
	entry := p.Cluster.Membership.SwarmEntryByID(nodeID)
	return entry == nil || entry.Down()
}

// joinedReplacementsLackingData returns the swarm members that replace lost nodes and lack the data of a service that
// is down. awaited lists the IDs of the missing sources.
func (p *ReplacementHostRestorer) joinedReplacementsLackingData() (nodes []*cluster.Node, awaited []string) {
	if p.IsLimitedByTargetFlag() || !slices.ContainsFunc(p.Cluster.Observed.Swarm.Applications, p.planner.hasNoRunningTask) {
		return nil, nil
	}
	world := forecast.NewObservedWorld(p.Cluster)
	for _, r := range world.ServiceResults() {
		if len(r.After) > 0 || r.NewestBackupID == "" {
			continue
		}
		if r.NodeWithAllData != nil && !r.NodeWithAllData.Down() {
			continue
		}
		n := world.Successor(r.HomeNodes[0])
		if !r.HomeNodes[0].WasLostBeforeChanges() || !isSwarmMember(n) {
			continue
		}
		if n.Entry.Ready() && n.Doubt == nil {
			nodes = lists.AppendIfAbsent(nodes, n)
			awaited = append(awaited, r.SourceIDsInBackup...)
		}
	}
	return nodes, awaited
}

// AddStepsBeforeJoin adds the steps that restore files and images to the replacement hosts before those hosts join.
func (p *ReplacementHostRestorer) AddStepsBeforeJoin() {
	if f := p.choice; f.restoreBeforeJoin.From != nil && len(f.restoreBeforeJoin.Target.JoiningNodes) > 0 {
		p.Data.AddImageAndFileSteps(f.restoreBeforeJoin)
		p.Data.WarnOfContainersNotInBackup(f.restoreBeforeJoin)
		p.Data.AddRecordAndStopSteps(f.restoreAfterJoin)
	}
}

// AddStepsAfterJoin adds the steps that follow the joins: they adapt the services to the new nodes, restore dumps and
// containers, and wait for the services that were down.
func (p *ReplacementHostRestorer) AddStepsAfterJoin() {
	before, after, to := p.choice.restoreBeforeJoin, p.choice.restoreAfterJoin, p.choice.restoreBeforeJoin.Target
	if before.From == nil {
		return
	}
	for i := range to.Services {
		a := &to.Services[i]
		isDown := a.Replicas > 0 && !a.HasEnded() && p.places.HasNoRunningTask(a) && !p.crashesOnWorkingNode(a)
		isTaken := isDown && slices.ContainsFunc(to.EligibleNodes(a), func(n data.TargetNode) bool {
			return slices.Contains(to.JoiningNodes, n.Declared)
		})
		getsNode := isTaken || len(to.JoiningNodes) == 0 || data.DescribeAdaptation(a, to, nil) != ""
		if !getsNode || !isDown || !restoreProvidesForService(before, a) {
			continue
		}
		after.ExtraWorkloadsToAwait.Services = append(after.ExtraWorkloadsToAwait.Services, a.Name)
		for _, d := range before.Sources {
			if d.Destination.Volume != "" && !d.BackupRecord.Empty() && data.ServiceMountsSource(a, &d.Destination) {
				after.ExtraWorkloadsToAwait.Volumes = append(after.ExtraWorkloadsToAwait.Volumes,
					document.VolumeAt{Volume: d.Destination.Volume, Node: d.Destination.Node})
			}
		}
	}
	p.Data.AddAdaptSelectedServicesStep(before, p.mayUpdateService)
	p.Data.AddDumpAndDefinitionSteps(after)
	p.Data.AddRestartWorkloadsSteps(after)
	p.Data.AddWaitStep(after)
}

// mayUpdateService reports whether the refill may update a service. A service whose tasks all have nodes is left alone
// unless it names a replaced node, because a changed image would restart those tasks, possibly away from their data.
func (p *ReplacementHostRestorer) mayUpdateService(a state.Application) bool {
	hasLostTask := slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool {
		return !t.Running && !t.IsBetweenRuns || p.isNodeDownOrRemoved(t.NodeID)
	})
	hasAllTasks := a.Mode == state.ModeReplicated && a.Replicas > 0 && uint64(len(a.Tasks)) >= a.Replicas && !hasLostTask
	namesLostNode := data.DescribeAdaptation(&a, p.choice.restoreBeforeJoin.Target, nil) != ""
	return namesLostNode || !hasAllTasks && !p.crashesOnWorkingNode(&a)
}

// crashesOnWorkingNode reports whether a service is down because its own program crashes on a working node, which an
// additional host can't fix.
func (p *ReplacementHostRestorer) crashesOnWorkingNode(a *state.Application) bool {
	hasNode := slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return !p.isNodeDownOrRemoved(t.NodeID) })
	getsData := slices.ContainsFunc(p.choice.restoreBeforeJoin.Sources, func(d data.RestoredSource) bool {
		return data.ServiceMountsSource(a, &d.Destination)
	})
	return hasNode && !getsData && !a.CrashedAt.IsZero() && !a.IsRefused()
}

// restoreProvidesForService reports whether a restore provides something that a service needs: data, an image or an
// adapted constraint.
func restoreProvidesForService(r data.Restore, a *state.Application) bool {
	return slices.ContainsFunc(r.Sources, func(d data.RestoredSource) bool {
		return data.ServiceMountsSource(a, &d.Destination)
	}) ||
		slices.ContainsFunc(r.Images, func(l data.ImageLoad) bool { return slices.Contains(l.WaitingServices, a.Name) }) ||
		data.DescribeAdaptation(a, r.Target, nil) != ""
}

// chooseDumpsToLoad returns the dumps to load for the databases whose only files were on the nodes that the hosts
// replace. It adds a warning and a fault for each dump that is not loaded, because its server may have other data by
// now or gets newer files.
func (p *ReplacementHostRestorer) chooseDumpsToLoad(
	hosts []*cluster.Node, c *lineage.Candidate, files []data.RestoredSource,
) (list []data.RestoredSource) {
	for _, held := range c.Backup.Data {
		wasThere := held.Dump != nil && p.isNodeDownOrRemoved(held.NodeID) &&
			slices.Contains(hosts, p.Cluster.Membership.Successor(held.Node, held.NodeID))
		if !wasThere || !p.mayRestoreDumpOrContainer(held.ID()) ||
			p.places.SkipsSourceAlthoughWanted(c.Backup, held, p.FlagsSelectPart) {
			continue
		}
		from, server := p.places.LendingBackupByID(c, held.Earlier), p.Cluster.Workloads.ServiceByName(held.Dump.Service)
		isEmpty := server != nil && p.databaseStartsEmptyWithoutDump(server, c.Backup, held, files)
		own, u := p.places.ResolveAllSourcesOrRefuse(c, func(id string) bool { return id == held.ID() })
		if isEmpty && u == nil && p.finder.DecryptionProblem(from) == "" {
			list = append(list, own...)
			continue
		}
		h := document.Hazard{
			Code: diag.DataLeftBehind,
			Text: fmt.Sprintf("%s ran on %s, whose host is lost. Its dump is not restored by this plan.",
				held.Dump.Service, held.Node),
			Remedy: "Once the service runs: " + cmdline.PlanRestore(from.Backup.ID, held.ID()).String(),
		}
		p.Plan.Hazards = append(p.Plan.Hazards, h)
		p.choice.restoreAfterJoin.ExtraWorkloadsToAwait.Faults = append(p.choice.restoreAfterJoin.ExtraWorkloadsToAwait.Faults,
			state.NewNotRestoredFault(h.Text+" "+h.Remedy, held.ID()))
	}
	return list
}

// databaseStartsEmptyWithoutDump reports whether a database server is down and would start without data unless its dump is
// loaded: its files are missing or the dump's restore is pending, and files contains no newer copy of the server's
// data.
func (p *ReplacementHostRestorer) databaseStartsEmptyWithoutDump(
	server *state.Application, b *state.Backup, dump state.BackupData, files []data.RestoredSource,
) bool {
	if !p.planner.hasNoRunningTask(*server) {
		return false
	}
	areFilesMissing := p.Cluster.Locator.DumpedFilesPresence(dump) == state.Absent
	if !areFilesMissing && !cluster.IsRestorePending(p.Cluster.Observed, dump.ID()) {
		return false
	}
	return !slices.ContainsFunc(files, func(d data.RestoredSource) bool {
		return data.ServiceMountsSource(server, &d.Destination) && data.IsFromNewerBackup(b, d.BackupRecord, dump)
	})
}

// supersedesPendingRestore reports whether an interrupted restore consists only of containers and the dumps of lost
// nodes, and at least one of them belongs on a host that has not joined yet. The refill of that host then replaces the
// interrupted restore.
func (p *ReplacementHostRestorer) supersedesPendingRestore(r *cluster.PendingRestore) bool {
	c, _ := p.finder.BackupByID(r.Backup)
	if c != nil {
		c, _ = p.planner.withBackupsOfInterruptedRestore(c, r)
	}
	if c == nil || !p.isRefillPossible() {
		return false
	}
	if p.planner.pendingRecoveryRestore() != nil || len(r.Stopped) > 0 {
		return false
	}
	hosts, awaits := p.joinableEmptyHosts(), false
	for _, id := range r.Sources {
		held, d := c.Backup.Container(id), c.Backup.Source(id)
		isDump := d != nil && d.Dump != nil
		isLostDump := isDump && !r.Replace && slices.Contains(hosts, p.Cluster.Membership.Successor(d.Node, d.NodeID))
		if held == nil && !isLostDump {
			return false
		}
		awaits = awaits || isLostDump || slices.Contains(hosts, p.Cluster.Membership.Successor(held.Node, held.NodeID))
	}
	return awaits
}
