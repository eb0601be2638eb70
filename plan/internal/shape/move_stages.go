package shape

import (
	"cmp"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/backup"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// moveStagePlanner plans one stage of a move, using the steps of the backup, recovery and restore planners.
type moveStagePlanner struct {
	*Mover
	move *state.Move
}

// PlanMoveStage plans the stage of a move that the input requests, such as the last backup or the restore on the target
// nodes.
func (p *Mover) PlanMoveStage() {
	s := moveStagePlanner{p, p.In.Move.Record}
	stage := p.In.Move.Stage
	p.Plan.Move = &document.Move{From: s.move.Origins(), To: s.move.Targets(), Stage: stage}
	if stage == document.StageRestore && s.move.Whole {
		s.planSwarmRecovery()
		return
	}
	if !p.Cluster.Quorum.IsSwarmUsable() || p.Cluster.Quorum.PreferredManager() == nil {
		s.refuse(diag.NotHealthy, p.Cluster.Quorum.Condition.Reason, "To see what is wrong: requeen status")
		return
	}
	switch stage {
	case document.StageBackup, document.StageLast:
		s.planBackup(stage == document.StageLast)
	case document.StageAhead:
		s.planCopyAhead()
	case document.StageJoin:
		s.planTargetsJoiningPaused()
	case document.StageRestore:
		s.planDataRestore()
	case document.StageStart:
		s.planContainerCreationAndWait()
	case document.StageReturn:
		s.data.AddWaitStep(data.Restore{
			ID:                    s.move.ID,
			From:                  &lineage.Candidate{Backup: &state.Backup{ID: cmp.Or(s.move.Backup, s.move.ID)}},
			Manager:               p.Cluster.Quorum.PreferredManager(),
			ExtraWorkloadsToAwait: s.workloadsToAwait(nil),
		})
	case document.StageRetire:
		s.planNodeRemoval(s.move.Origins())
	case document.StageExpel:
		s.planNodeRemoval(s.move.Targets())
	}
}

// refuse adds an unmet goal that explains why the move can't continue.
func (s moveStagePlanner) refuse(code, reason, remedy string) {
	s.AddUnmetGoal(cluster.Unmet{
		Code:   code,
		About:  cluster.Goal{Value: "move " + describeMovedApplicationsOrNodes(s.move) + " to " + words.Some(s.move.Targets())},
		Reason: words.Sentence(reason),
		Remedy: remedy,
	})
}

// planBackup plans the backup for a move, which stops no manager. isLast selects the final backup of the cut-over. That
// backup copies the swarm's state before the applications are stopped, so that a recovery from it starts them.
func (s moveStagePlanner) planBackup(isLast bool) {
	needs := s.Cluster.DueBackups.Needs(s.In.Now, func(string) bool { return true })
	n := lists.Find(needs, func(n *cluster.Need) bool { return n.Block.Name == s.move.Block })
	m := s.Cluster.Moves.NextDeclaredMove()
	switch {
	case n == nil || m == nil || isLast && !isSameMove(&m.Move, s.move):
		s.refuse(diag.MoveUnfit, "The configuration or the applications have changed", "Plan again: requeen plan -cut-over")
		return
	case n.Repo == nil:
		s.AddUnmetGoal(cluster.UnmetForUnusableRepository(s.Cluster.Observed, n))
		return
	}
	n.Block.Consistency = schema.ConsistencyLive
	n.Block.Drill = nil
	n.Reason = backup.MoveBackupReason
	if isLast {
		s.limitToFinalBackupSources(n, m)
	}
	s.backups.ReportIfCannotLockOrSign(n)
	if n.Unmet {
		return
	}
	s.backups.PlanBackup(n)
	if !isLast {
		s.markBackupForCopyAhead(n.Block.Name)
	} else if at := slices.IndexFunc(s.Plan.Steps, document.Step.BeginsBackup); at > 0 {
		s.Plan.Steps = slices.Concat(s.Plan.Steps[at:at+1], s.Plan.Steps[:at], s.Plan.Steps[at+1:])
		for i := range s.Plan.Steps {
			s.Plan.Steps[i].ID = i + 1
		}
	}
}

// isSameMove reports whether two moves stop the same services and containers, and move the same data.
func isSameMove(a, b *state.Move) bool {
	isSameService := func(x, y state.MovedService) bool {
		return x.Name == y.Name && x.Scale == y.Scale && maps.Equal(x.Anonymous, y.Anonymous)
	}
	isSameContainer := func(x, y state.MovedContainer) bool { return x.Name == y.Name && x.Node == y.Node }
	return slices.Equal(a.Sources, b.Sources) &&
		slices.EqualFunc(a.Stopped(), b.Stopped(), isSameService) &&
		slices.EqualFunc(a.Containers, b.Containers, isSameContainer)
}

// limitToFinalBackupSources restricts the final backup of a cut-over to the sources that can be read while the
// applications are stopped, and removes their backup commands.
func (s moveStagePlanner) limitToFinalBackupSources(n *cluster.Need, m *cluster.Move) {
	if !m.Whole && len(m.AffectedApplications) > 0 {
		n.ConvertToQuickBackup(lists.Map(m.AffectedApplications, func(name string) string {
			return selection.ApplicationPrefix + name
		}))
	}
	var sources []*cluster.Source
	for _, d := range s.Cluster.Sources.OfBlock(m.Block) {
		own := *d
		isMoved := slices.Contains(s.move.StoredSources(), d.ID())
		hasCommands := d.BeforeCommand != nil || d.AfterCommand != nil || len(d.Quiesce) > 0
		switch {
		case isMoved && hasCommands:
			own.BeforeCommand, own.AfterCommand, own.Quiesce, own.Consistency = nil, nil, nil, state.DataLive
		case isMoved:
		case hasCommands || !m.CanReadAfterStop(d) || !slices.Contains(n.Sources, d) || slices.Contains(m.NotTransferred, d.ID()):
			continue
		}
		own.IsOptional = !isMoved
		sources = append(sources, &own)
	}
	n.Sources = sources
}

// backupToRestore returns the backup to restore on the target nodes: the cut-over's final backup if it exists, and
// otherwise the newest full one. If that backup is not usable, it adds an unmet goal and returns nil.
func (s moveStagePlanner) backupToRestore() *lineage.Candidate {
	c := s.finder.NewestUsable(func(b *state.Backup) bool { return b.Backup == s.move.Block && !b.IsPartial() })
	why := "there is no backup to copy"
	if s.move.Backup != "" {
		c, why = s.finder.BackupByFullID(s.move.Backup)
	}
	remedy := diag.Remedy(diag.BackupUnfit)
	if c != nil {
		why, remedy = s.finder.DecryptionProblem(c), latest.ProvideIdentityRemedy
	}
	if why != "" {
		s.refuse(diag.BackupUnfit, words.Capital(why), remedy)
		return nil
	}
	return c
}

// buildRestoreOnTargets returns the restore of the moved data and images onto the target nodes. If that restore is not
// possible, it adds an unmet goal and returns a restore whose From is nil.
func (s moveStagePlanner) buildRestoreOnTargets() data.Restore {
	c := s.backupToRestore()
	if c == nil {
		return data.Restore{}
	}
	for _, n := range s.targetNodes() {
		if n == nil || n.Doubt != nil || n.Host.Storage == nil {
			s.refuseTarget(n)
			return data.Restore{}
		}
	}
	s.Cluster.Membership.RedirectSuccessors(s.move.Successors())
	c, unread := s.restores.DerivedSources.WithNamedSubpaths(c, s.move.Inner)
	lacking := slices.DeleteFunc(slices.Clone(s.move.Inner), c.Backup.Holds)
	if unread == nil && len(lacking) > 0 && s.move.Backup != "" {
		s.refuse(diag.MoveUnfit, words.Some(lacking)+" can't be restored separately from "+words.Some(s.move.Divided),
			"Move all applications that use that directory.")
		return data.Restore{}
	}
	list, u := s.data.Places.ResolveAllSourcesOrRefuse(c, func(id string) bool {
		held := c.Backup.Source(id)
		return slices.Contains(s.move.Sources, id) && !held.Shared && (!held.Missing || s.move.Backup != "")
	})
	if u = cmp.Or(unread, u); u != nil {
		s.AddUnmetGoal(*u)
		return data.Restore{}
	}
	r := data.Restore{
		ID:                   s.data.NewRestoreID(c),
		From:                 c,
		Sources:              list,
		Target:               s.swarmAfterMove(),
		ReplacesExistingData: true,
		Manager:              s.Cluster.Quorum.PreferredManager(),
	}
	s.chooseImages(c, r.Target)
	if u := s.data.Images.RefuseUnavailableImages(cluster.Goal{}); u != nil {
		s.refuse(u.Code, u.Reason, u.Remedy)
		return data.Restore{}
	}
	r.Images = s.data.Images.LoadsForMissingImages(c.Backup, r.Target, func(id string) bool {
		reference := c.Backup.Source(id).Image.Reference
		usesImage := func(o state.BackupContainer) bool { return o.Image == reference && s.movesContainer(o) }
		return len(data.ServicesUsingImage(r.Target, reference)) > 0 || slices.ContainsFunc(c.Backup.Containers, usesImage)
	}, true)
	return r
}

// chooseImages decides where the target nodes get the images of the services that the move stops. During the copy
// before the cut-over, the image of every service that was running must be available.
func (s moveStagePlanner) chooseImages(c *lineage.Candidate, to *data.TargetSwarm) {
	var names, required []string
	for _, o := range s.move.Stopped() {
		names = append(names, o.Name)
		if o.Ran && s.In.Move.Stage == document.StageAhead {
			required = append(required, o.Name)
		}
	}
	s.data.Images.PlanServiceImages(c, to, names, required)
}

// refuseTarget adds an unmet goal that explains why a target node can't be used. n is nil if the node is no longer
// declared.
func (s moveStagePlanner) refuseTarget(n *cluster.Node) {
	switch {
	case n == nil:
		s.refuse(diag.MoveUnfit, "The configuration does not declare the new nodes any more",
			"Declare them again, or abandon the move: requeen abandon")
	case n.Doubt != nil:
		s.AddUnmetGoal(*n.Doubt)
	case n.Host.Problem != nil:
		s.refuse(cmp.Or(n.Host.Problem.Code, diag.HostUnreachable), n.Declared.Name+": "+n.Host.Problem.Text,
			n.Host.Problem.Remedy)
	default:
		s.refuse(diag.EngineUnanswered, "Docker does not answer on "+n.Declared.Name,
			"Install and start Docker on that host. If the host is in another swarm, make it leave that swarm.")
	}
}

// targetNodes returns the target nodes of the move. An element is nil if that node is no longer declared.
func (s moveStagePlanner) targetNodes() []*cluster.Node {
	return lists.Map(s.move.Targets(), s.Cluster.Membership.Node)
}

// movesContainer reports whether the move includes the given standalone container.
func (s moveStagePlanner) movesContainer(held state.BackupContainer) bool {
	return slices.ContainsFunc(s.move.Containers, func(c state.MovedContainer) bool {
		return c.Name == held.Name && c.Node == held.Node
	})
}

// swarmNodesReplacedBy returns the swarm's node entries of the nodes that n replaces in the move.
func (s moveStagePlanner) swarmNodesReplacedBy(n *cluster.Node) (entries []*state.SwarmNode) {
	for _, old := range s.move.Nodes {
		if e := s.Cluster.Membership.SwarmEntryByID(old.ID); e != nil && old.To == n.Declared.Name {
			entries = append(entries, e)
		}
	}
	return entries
}

// swarmAfterMove returns the nodes that accept tasks after the move, together with the services that move to them.
func (s moveStagePlanner) swarmAfterMove() *data.TargetSwarm {
	d, entries := &data.TargetSwarm{ServicesKnown: true, JoiningNodes: s.targetNodes()}, map[string]state.SwarmNode{}
	for _, n := range s.Cluster.Membership.Nodes {
		isTarget := slices.Contains(s.move.Targets(), n.Declared.Name)
		entry := state.SwarmNode{
			ID:       data.PlaceholderNodeID(n),
			Hostname: n.Host.Hostname,
			Role:     n.Declared.Role,
			Labels:   inherited(s.Cluster.Drift, n, s.swarmNodesReplacedBy(n)).Labels,
		}
		if n.Entry != nil {
			entry = *n.Entry
		}
		if stays := s.move.Successors()[n.Declared.Name] == "" && entry.TakesTasks(); isTarget || stays {
			d.ActiveNodes = append(d.ActiveNodes, data.TargetNode{SwarmNode: entry, Declared: n, LabelsKnown: true})
			entries[n.Declared.Name] = entry
		}
	}
	for _, a := range s.Cluster.Observed.Swarm.Applications {
		isLeaving := func(t state.PlannedTask) bool {
			return slices.ContainsFunc(s.move.Nodes, func(n state.MovedNode) bool { return n.ID == t.NodeID })
		}
		isListed := slices.ContainsFunc(s.move.Services, func(o state.MovedService) bool { return o.Name == a.Name })
		if s.move.Whole || isListed || s.move.ReplacesNodes() && slices.ContainsFunc(a.Tasks, isLeaving) {
			ownConstraints := state.OwnConstraints(a.Constraints)
			a.Constraints = placement.ConstraintsAfterMove(s.move, s.Cluster.Observed, ownConstraints, entries)
			a.Tasks = nil
			d.Services = append(d.Services, a)
		}
	}
	return d
}

// planCopyAhead plans the copy of the moved data and images to the target nodes, while the applications still run on
// the old nodes.
func (s moveStagePlanner) planCopyAhead() {
	r := s.buildRestoreOnTargets()
	if r.From == nil {
		return
	}
	for _, load := range r.Images {
		load.OnlyIfMissing = len(s.move.Applications) > 0 // Other applications on that node may use the same tag.
		s.data.AddLoadImageStep(r, load)
	}
	for _, n := range s.targetNodes() {
		work := document.AheadWork{Pulls: s.imageDigestsToPull(n, r.From.Backup)}
		for _, d := range r.Sources {
			if d.Node == n && d.BackupRecord.Inside == nil {
				work.Copies = append(work.Copies, document.DataRestore{
					Kind: d.BackupRecord.Kind, Name: d.BackupRecord.Name, Volume: d.Destination.Volume, Path: d.Destination.Path,
				})
			}
		}
		id := s.data.AddRestoreStep(n, document.CopyAhead, document.Safe, cutOverStepTimeout,
			document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID},
			"Updates the copies on %s to match backup %s", n.Declared.Name, r.From.Backup.ID)
		s.Plan.Steps[id-1].Repository = r.From.Repository
		s.Plan.Steps[id-1].Ahead = &work
	}
}

// imageDigestsToPull returns the digests of the images that target node n has to pull from a registry: the moved containers
// run them, but neither n nor the backup has them.
func (s moveStagePlanner) imageDigestsToPull(n *cluster.Node, b *state.Backup) (digests []string) {
	for _, old := range s.move.Nodes {
		from := s.Cluster.Membership.Node(old.Name)
		if old.To != n.Declared.Name || from == nil || from.Host.Storage == nil {
			continue
		}
		for _, c := range from.Host.Storage.Containers {
			isMoved := len(s.move.Applications) == 0 ||
				slices.Contains(s.move.Applications, c.Application()) ||
				slices.Contains(s.move.Applications, c.Service)
			isHeld := slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
				return d.Image != nil && d.Image.ID == c.ImageID
			})
			if !c.Running || !isMoved || isHeld {
				continue
			}
			image := from.Host.Storage.Resolve(c.ImageID)
			if image != nil && len(image.Digests) > 0 && n.Host.Storage.Resolve(image.Digests[0]) == nil {
				digests = lists.AppendIfAbsent(digests, image.Digests[0])
			}
		}
	}
	return digests
}

// planTargetsJoiningPaused plans that the target hosts join the swarm as paused nodes, so that they get no task before they have
// their data.
func (s moveStagePlanner) planTargetsJoiningPaused() {
	shape := &changePlanner{Planner: s.shape, joiningNodeNames: map[string]bool{}}
	for _, n := range s.targetNodes() {
		if n == nil || !n.Fresh() {
			s.refuseTarget(n)
		} else if u := hosts.CheckJoinable(s.Cluster.Membership, n); u != nil {
			s.refuse(u.Code, u.Reason, u.Remedy)
		} else {
			n.Declared.Availability = schema.AvailabilityPause
			shape.join(n, "The node gets no tasks until it has its data", s.swarmNodesReplacedBy(n))
		}
	}
}

// planDataRestore plans the restore of the moved data on target nodes that are in the running swarm, and the matching
// changes to the stopped services.
func (s moveStagePlanner) planDataRestore() {
	r := s.buildRestoreOnTargets()
	if r.From == nil {
		return
	}
	s.data.AddImageAndFileSteps(r)
	if stopped := lists.Map(s.move.Stopped(), func(o state.MovedService) string { return o.Name }); len(stopped) > 0 {
		s.data.AddAdaptServicesStep(r, stopped)
	}
}

// planSwarmRecovery plans the recovery of the whole swarm on the target hosts from the requested backup. If no backup
// is requested, it continues an interrupted recovery.
func (s moveStagePlanner) planSwarmRecovery() {
	if s.In.Restore != "" {
		s.recovery.PlanRequestedSwarmRestore()
	} else {
		s.recovery.PlanRecovery()
		s.recovery.RejoinNodes()
		s.restores.PlanRestOfInterruptedRestores()
	}
	s.recovery.PlanVerifyCommands()
}

// planContainerCreationAndWait plans that the moved standalone containers are created on the target nodes, and then waits for all
// moved services and containers.
func (s moveStagePlanner) planContainerCreationAndWait() {
	c := s.backupToRestore()
	if c == nil {
		return
	}
	s.chooseImages(c, s.data.Places.RunningSwarmAsTarget(c.Backup))
	r := data.Restore{ID: s.data.NewContainersOnlyRestoreID(c), From: c, Manager: s.Cluster.Quorum.PreferredManager()}
	if !s.move.Whole {
		s.Cluster.Membership.RedirectSuccessors(s.move.Successors())
		for _, held := range lists.Filter(c.Backup.Containers, s.movesContainer) {
			if n := s.Cluster.Membership.Successor(held.Node, held.NodeID); n != nil {
				r.Containers = append(r.Containers, data.Container{BackupRecord: held, Node: n})
			}
		}
		s.data.AddDumpAndDefinitionSteps(r)
	}
	// The move's record, not the backup, lists the containers that ran steadily and have to be waited for.
	r.Containers = nil
	r.ExtraWorkloadsToAwait = s.workloadsToAwait(s.move.Successors())
	s.data.AddWaitStep(r)
}

// workloadsToAwait returns the services, volumes and containers that a stage has to wait for. successors maps each old
// node to its target node. If it is nil, they are expected on the old nodes.
func (s moveStagePlanner) workloadsToAwait(successors map[string]string) (wait document.ServiceWait) {
	for _, o := range s.move.Services {
		if o.Ran {
			wait.Services = append(wait.Services, o.Name)
		}
		for _, volume := range o.Volumes {
			wait.Volumes = append(wait.Volumes, document.VolumeAt{Volume: volume, Node: cmp.Or(successors[o.Home], o.Home)})
		}
	}
	for _, c := range s.move.Containers {
		if c.IsSteady && (c.IsHeld || successors == nil) {
			wait.Containers = append(wait.Containers,
				document.ContainerAt{Name: c.Name, Node: cmp.Or(successors[c.Node], c.Node), Unhealthy: c.Unhealthy})
		}
	}
	return wait
}

// planNodeRemoval plans the removal of the named nodes from the swarm, with the leader last.
func (s moveStagePlanner) planNodeRemoval(names []string) {
	shape := &changePlanner{Planner: s.shape, joiningNodeNames: map[string]bool{}}
	var list []*cluster.Node
	for _, name := range names {
		n := s.Cluster.Membership.Node(name)
		if n == nil {
			continue
		}
		if old := lists.Find(s.move.Nodes, func(o state.MovedNode) bool { return o.Name == name }); n.Entry == nil && n.Fresh() {
			n.Entry = s.Cluster.Membership.SwarmEntryByID(old.ID) // The host has already left the swarm.
		}
		if n.Entry != nil && n.Entry.Leader {
			list = append(list, n)
		} else if n.Entry != nil {
			list = slices.Insert(list, 0, n)
		}
	}
	for _, n := range list {
		if cluster.IsVoter(n.Entry) {
			if u := shape.undemotable(n.Entry, n, false); u != nil {
				s.refuse(u.Code, u.Reason, u.Remedy)
				return
			}
			shape.addStepChangingSwarmNode(n.Entry, n,
				document.Step{Kind: document.Demote, Risk: document.Interrupts, TimeoutSeconds: draft.Seconds(roleTimeout)},
				"%s", shape.demoted(n.Entry))
		}
		if n.Host.Engine.Active() {
			shape.addStepChangingSwarmNode(n.Entry, n,
				document.Step{Kind: document.Leave, Risk: document.Interrupts, TimeoutSeconds: draft.Seconds(leaveTimeout)},
				"%s leaves the swarm", n.Declared.Name)
		}
		shape.addStepChangingSwarmNode(n.Entry, n,
			document.Step{Kind: document.RemoveNode, Risk: document.Interrupts, TimeoutSeconds: draft.Seconds(hosts.NodeTimeout)},
			"Removes the entry of %s", n.Declared.Name)
	}
}
