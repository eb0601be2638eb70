package shape

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/backup"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/newhost"
	"github.com/requeen/requeen/plan/internal/recovery"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/plan/internal/selection"
)

// Mover plans the cut-over that moves applications to other nodes, and each stage of that cut-over.
type Mover struct {
	*draft.Draft
	finder   *latest.Finder
	restores *restore.Planner
	data     *data.Planner
	recovery *recovery.Planner
	backups  *backup.Planner
	shape    *Planner
	// moveToCopyAhead is the move whose targets get a copy of this plan's backup before the cut-over, or nil if there
	// is none.
	moveToCopyAhead *cluster.Move
}

// NewMover returns a Mover that adds its steps to the same draft as p.
func NewMover(p *Planner, finder *latest.Finder, r *recovery.Planner, backups *backup.Planner) *Mover {
	return &Mover{
		Draft:    p.Draft,
		finder:   finder,
		restores: p.restores,
		data:     p.restores.Data,
		recovery: r,
		backups:  backups,
		shape:    p,
	}
}

// cutOverStepTimeout is the generous timeout of each step of a cut-over. Such a step runs a plan whose steps have their own
// timeouts.
const cutOverStepTimeout = 12 * time.Hour

// SelectMoveToCopyAhead returns and remembers the declared move whose data this run copies to the target nodes before
// the cut-over. It returns nil if there is none.
func (p *Mover) SelectMoveToCopyAhead() *cluster.Move {
	if p.In.Move.Ahead && !p.IsLimitedByTargetFlag() && p.In.Restore == "" && !p.In.NoLock {
		p.moveToCopyAhead = p.Cluster.Moves.NextDeclaredMove()
	}
	return p.moveToCopyAhead
}

// AnnounceCopyAhead adds a note to the plan that its backup is afterwards copied to the target nodes of a declared move. If
// that is not possible, it adds an unmet goal.
func (p *Mover) AnnounceCopyAhead() {
	m := p.moveToCopyAhead
	if m == nil {
		return
	}
	if m.Block == "" {
		p.refuseMove(m, noBackupBlockReason, addBackupBlockRemedy)
	}
	if p.refuseIfCannotDecryptBackup(m) || !p.markBackupForCopyAhead(m.Block) {
		return
	}
	to := words.Some(m.Targets())
	text := fmt.Sprintf("The same apply then copies the data and images of %s to %s in advance, without starting anything.",
		describeMovedApplicationsOrNodes(&m.Move), to)
	if !p.Cluster.Declared.Backup(m.Block).Incremental {
		text = fmt.Sprintf("Then the same apply loads the images of %s on %s. "+
			"Data is copied in advance only from a backup with incremental = true.",
			describeMovedApplicationsOrNodes(&m.Move), to)
	}
	p.Plan.Move = &document.Move{From: m.Origins(), To: m.Targets(), Ahead: text + " To move: requeen apply -cut-over"}
}

// markBackupForCopyAhead marks the archive steps of the named backup block, so that they also store what is needed to
// copy the data to a move's target nodes. It reports whether the plan makes a backup of that block.
func (p *Mover) markBackupForCopyAhead(block string) (isMade bool) {
	for _, s := range p.Plan.Steps {
		if s.Backup == block && s.Kind == document.ArchiveData {
			s.Data.Ahead = true
		}
		isMade = isMade || s.Backup == block && s.Kind == document.Verify
	}
	return isMade
}

// describeMovedApplicationsOrNodes returns the names of the applications that a move takes or, if it takes none by name, of the
// nodes that it replaces.
func describeMovedApplicationsOrNodes(m *state.Move) string {
	return cmp.Or(words.Some(m.Applications), words.Some(m.Origins()))
}

func (p *Mover) refuseMove(m *cluster.Move, reason, remedy string) {
	p.AddUnmetGoal(cluster.Unmet{Code: diag.MoveUnfit, About: moveGoal(m), Reason: words.Sentence(reason), Remedy: remedy})
}

// refuseIfCannotDecryptBackup adds an unmet goal if this machine has no identity that can decrypt the move's backup, and
// reports whether it added one.
func (p *Mover) refuseIfCannotDecryptBackup(m *cluster.Move) bool {
	block := p.Cluster.Declared.Backup(m.Block)
	if block == nil {
		return false
	}
	why := p.finder.MissingIdentityMessage(block.Repository)
	if why != "" {
		p.AddUnmetGoal(cluster.Unmet{
			Code:   diag.BackupUnfit,
			About:  moveGoal(m),
			Reason: why + " A move transfers the data through a backup, which has to be decrypted.",
			Remedy: latest.ProvideIdentityRemedy,
			Fails:  true,
		})
	}
	return why != ""
}

func moveGoal(m *cluster.Move) cluster.Goal {
	return cluster.Goal{Value: "move " + describeMovedApplicationsOrNodes(&m.Move) + " to " + words.Some(m.Targets())}
}

// PlanCutOver plans the cut-over of the declared move, or the remaining steps of an interrupted cut-over.
func (p *Mover) PlanCutOver() {
	goal := cluster.Goal{Value: "cut over to the new side"}
	if swarm := p.Cluster.Observed.Swarm; swarm != nil && swarm.Move.IsOpen() {
		p.continueCutOver(swarm.Move)
		return
	}
	m := p.Cluster.Moves.NextDeclaredMove()
	switch inTheWay := cluster.UnmetForBlockingMove(p.Cluster.Observed); {
	case inTheWay != nil:
		p.AddUnmetGoal(*inTheWay)
	case !p.Cluster.Quorum.IsSwarmUsable() && p.Cluster.Declared.DeclaresMove():
		p.AddUnmetGoal(cluster.Unmet{Code: diag.NotHealthy, About: goal,
			Reason: "A move needs the old swarm to be working. " + p.Cluster.Quorum.Condition.Reason,
			Remedy: "Bring the old swarm back first. If the old hosts are lost, " +
				"remove their blocks and recover: requeen apply"})
	case m == nil:
		p.AddUnmetGoal(cluster.Unmet{Code: diag.MoveUnfit, About: goal,
			Reason: "There is nothing to move: no node replaces a running node, " +
				"and every application in takes is already on its node." + p.describeUnknownTakenApplications(),
			Remedy: `Write replaces = ["OLD"] into the block of the new node, or takes = ["APPLICATION"]. ` +
				`If the move is done, remove the block of the old node.`})
	default:
		p.reportObstaclesToMove(m)
		if len(p.Plan.Unmet) == 0 {
			p.addCutOverSteps(&m.Move, state.MoveStopping)
			p.addUnmovedDataHazards(m)
			p.warnOfServiceChanges(m)
		}
	}
}

// describeUnknownTakenApplications returns a sentence about the names in a takes attribute that match no application,
// or "" if all names match.
func (p *Mover) describeUnknownTakenApplications() string {
	known := p.Cluster.Sources.ApplicationNames()
	for _, n := range p.Cluster.Declared.Nodes {
		if unknown := lists.Filter(n.Takes, func(name string) bool {
			return !slices.Contains(known, name) && p.Cluster.Workloads.ServiceByName(name) == nil
		}); len(unknown) > 0 {
			return fmt.Sprintf(" There is no application %s, only %s.",
				words.List(unknown), words.Few(known, selection.MaxApplicationsInMessage))
		}
	}
	return ""
}

// continueCutOver plans the rest of an interrupted cut-over. If it was interrupted while stopping the old nodes or
// returning to them, the applications are started there and the cut-over begins again.
func (p *Mover) continueCutOver(m *state.Move) {
	from := m.Phase
	if from == state.MoveStopping || from == state.MoveReturning {
		from = state.MoveStopping
		p.addCutOverStep(document.GoBack, m.Origins(), document.Interrupts,
			"A cut-over was interrupted. Starts the applications on %s again, so that the cut-over can start again",
			words.Some(m.Origins()))
	}
	switch next := words.Some(m.Targets()); {
	case from == state.MoveStopping && m.HasStarted:
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.MoveLoses,
			Text: "Data that was written on " + next + " since the cut-over is not copied back. " +
				"It is set aside on " + next + ".",
			Remedy: "Copy what you need from those volumes, then approve this code."})
	case from == state.MoveStarting && m.LacksData:
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.MoveLoses,
			Text: "The last run reported that some data did not reach " + next + ". " +
				"This plan does not transfer that data.",
			Remedy: "If you don't need that data, approve this code. To return to the old nodes: requeen abandon"})
	}
	p.addCutOverSteps(m, from)
	p.Plan.Move.Continues = m.ID
}

// addCutOverSteps adds the steps of a cut-over, starting at the given phase, and the forecast for the applications.
func (p *Mover) addCutOverSteps(m *state.Move, from state.MovePhase) {
	old, next := words.Some(m.Origins()), words.Some(m.Targets())
	p.Plan.Move = &document.Move{From: m.Origins(), To: m.Targets()}
	p.Plan.Expires = p.Plan.PlannedAt.Add(document.Expiry)
	p.Plan.Applications = forecast.ForCutOver(p.Cluster, m, p.In.Move.Arriving)
	joins := ""
	starts := fmt.Sprintf("Restores what has changed on %s, and starts the applications there", next)
	retires := "Makes a backup"
	notices := map[document.Kind]string{}
	switch {
	case m.Whole:
		starts = fmt.Sprintf("Recovers the swarm on %s, and transfers only what has changed since the copy", next)
		retires = fmt.Sprintf("Removes the schedule from %s. Makes the first backup of %s, "+
			"and installs the schedule there. The data on %[1]s is not changed", old, next)
		notices[document.StartNew] = "Recovers the swarm on " + next + ". "
		notices[document.RetireOld] = retires + "."
	case m.ReplacesNodes():
		joins = fmt.Sprintf("Lets %s join the swarm without tasks. ", next)
		retires = fmt.Sprintf("Takes %s out of the swarm. Makes a backup, and moves the schedule if it was there", old)
		notices[document.StopOld] = joins
		notices[document.RetireOld] = "Takes " + old + " out of the swarm, and moves any schedule from there."
	}
	if from == state.MoveStopping {
		p.addCutOverStep(document.CatchUp, m.Targets(), document.Safe,
			"Makes a backup, copies what has changed to %s, and checks that it can be restored there. "+
				"The applications keep running", next)
		p.addCutOverStep(document.StopOld, m.Origins(), document.Interrupts,
			"%sStops %s, so that none starts again by itself. Then backs up their last writes", joins,
			describeStoppedWorkloads(m))
	}
	if from != state.MoveRetiring {
		failure := "If one does not start, the applications start on the old nodes again"
		if from != state.MoveStopping {
			failure = "If one does not start, the cut-over remains unfinished"
		}
		isData := func(id string) bool { return !strings.HasPrefix(id, state.DataImage+".") }
		if sources := lists.Filter(m.Sources, isData); len(sources) > 0 {
			setsAside := "Sets aside any files that are already there in " + words.List(sources)
			starts += ". " + setsAside
			notices[document.StartNew] += setsAside + "."
		}
		if slices.ContainsFunc(m.Sources, p.Cluster.Observed.HoldsPostgreSQLPrimary) {
			starts += ". A PostgreSQL primary of version 12 or later continues on a new timeline"
		}
		p.addCutOverStep(document.StartNew, m.Targets(), document.Interrupts,
			"%s. Waits for every service and container that was running before. %s",
			starts, failure)
	}
	p.addCredentialHazards(m)
	p.addRenameOldCopiesStep(m.OldCopies)
	p.addCutOverStep(document.RetireOld, m.Origins(), document.Safe, "%s", retires)
	for i, step := range p.Plan.Steps {
		p.Plan.Steps[i].Notice += strings.TrimSpace(notices[step.Kind])
	}
}

// addRenameOldCopiesStep adds the step that renames the copies of the moved data on the old nodes. The step's description
// lists every copy, however many there are.
func (p *Mover) addRenameOldCopiesStep(copies []state.MovedCopy) {
	if len(copies) == 0 {
		return
	}
	p.Plan.Move.SetAside = lists.Map(copies, func(c state.MovedCopy) document.OldCopy { return document.OldCopy(c) })
	nodes := lists.SortedUnique(lists.Map(copies, func(c state.MovedCopy) string { return c.Node }))
	p.addCutOverStep(document.SetAside, nodes, document.Safe,
		"Sets aside %s, so that no task starts on outdated data. The files are renamed, not deleted",
		words.List(lists.Map(copies, state.MovedCopy.String)))
}

// describeStoppedWorkloads returns a phrase that counts and names the services and containers which a cut-over stops.
func describeStoppedWorkloads(m *state.Move) string {
	names := lists.Map(m.Stopped(), func(s state.MovedService) string { return s.Name })
	text := words.Count(len(names), "service", "services")
	if len(m.Containers) > 0 {
		text += " and " + words.Count(len(m.Containers), "container", "containers")
	}
	names = append(names, lists.Map(m.Containers, func(c state.MovedContainer) string { return c.Name })...)
	if len(names) > 0 {
		text += " (" + words.Few(names, 8) + ")"
	}
	return text
}

// addCutOverStep appends a step of a cut-over. It bypasses the quorum simulation, which does not know the nodes that
// have yet to join.
func (p *Mover) addCutOverStep(kind document.Kind, nodes []string, risk document.Risk, format string, args ...any) {
	p.Plan.Steps = append(p.Plan.Steps, document.Step{
		ID:             len(p.Plan.Steps) + 1,
		Kind:           kind,
		Node:           nodes[0],
		With:           slices.Clip(nodes[1:]),
		Risk:           risk,
		Margin:         p.InitialQuorumMargin,
		TimeoutSeconds: draft.Seconds(cutOverStepTimeout),
		Reason:         words.Sentence(fmt.Sprintf(format, args...)),
	})
}

// CutOverSummary returns the one-line summary of a cut-over plan.
func (p *Mover) CutOverSummary() string {
	if m := p.Plan.Move; m != nil {
		return fmt.Sprintf("cut over from %s to %s; the applications are down meanwhile", words.Some(m.From), words.Some(m.To))
	}
	return "no cut-over (" + strings.Join(draft.DistinctDiagnosticCodes(p.Plan.Unmet), ", ") + ")"
}

const (
	noBackupBlockReason  = "A move needs a backup of all applications, but no backup block makes one."
	addBackupBlockRemedy = "Add these lines to a backup block: incremental = true, applications {}"
)

// reportObstaclesToMove adds an unmet goal for each reason why a move would lose writes, or why the target nodes can't take the
// applications.
func (p *Mover) reportObstaclesToMove(m *cluster.Move) {
	if m.Block == "" {
		p.refuseMove(m, noBackupBlockReason, addBackupBlockRemedy)
		return
	}
	resting := cluster.ServicesLeftStopped(p.Cluster.Observed)
	if len(resting)+len(cluster.PendingRestores(p.Cluster.Observed)) > 0 {
		p.refuseMove(m, "A backup or a restore is in progress, or was interrupted.",
			"Wait for it, or finish it: requeen apply")
	}
	p.refuseIfCannotDecryptBackup(m)
	p.reportObstaclesOnOldNodes(m)
	p.reportUnusableTargetNodes(m)
	if len(p.Plan.Unmet) == 0 {
		p.reportTargetHostDifferences(m)
	}
	for _, s := range m.Stopped() {
		db := p.Cluster.Workloads.DatabaseLostByStop(s.Name)
		if db != nil && !slices.Contains(slices.Collect(maps.Values(s.Anonymous)), db.Volume) {
			p.refuseMove(m, "The service "+db.ReasonNotToStop(), db.RemedyBeforeStop()+".")
		}
	}
	for _, db := range p.Cluster.Sources.DatabasesOutsideAnyMount() {
		if slices.Contains(m.AffectedApplications, p.Cluster.Workloads.ApplicationOf(db.Name)) {
			p.refuseMove(m,
				fmt.Sprintf("The database of %s is not in a volume, and would be lost with its container", db.Name),
				"Dump the database, mount a named volume for its files, and load the dump.")
		}
	}
	for _, id := range m.StoredSources() {
		if p.Cluster.History.HadSQLiteLogInContainer(m.Block, id) {
			p.refuseMove(m,
				"The SQLite file "+id+" is mounted without its directory, "+
					"so its latest writes are in a container that does not move",
				state.SQLiteFileMountRemedy+".")
		}
	}
	for _, r := range forecast.NewObservedWorld(p.Cluster).ServiceResults() {
		if r.Outcome != document.WithoutData {
			continue
		}
		if m.StopsService(r.Name) || slices.Contains(m.Origins(), r.HomeNodes[0].Name) && len(m.Applications) == 0 {
			p.refuseMove(m, r.Name+" "+r.Text+" Decide first which copy of the data to keep.",
				"To see the choices: requeen status")
		}
	}
	if len(m.Applications) > 0 {
		p.reportUnmovableApplications(m)
	}
}

// reportObstaclesOnOldNodes adds an unmet goal if a move's source node can't be inspected, if a container there would keep
// writing to the moved data, or if a move of the whole swarm would leave an undeclared node behind.
func (p *Mover) reportObstaclesOnOldNodes(m *cluster.Move) {
	for _, name := range m.Origins() {
		n := p.Cluster.Membership.Node(name)
		if n.Doubt != nil || n.Entry == nil || n.Host.Storage == nil {
			p.refuseMove(m, name+" can't be inspected, or is not in the swarm", fmt.Sprintf(
				"Bring the node back. If it is lost, remove its node block. "+
					"To see what is wrong with %s: requeen status", name))
			continue
		}
		for _, o := range n.Host.Storage.Containers {
			isSameContainer := func(c state.MovedContainer) bool { return c.Name == o.Name && c.Node == name }
			isStopped := m.StopsService(o.Service) || slices.ContainsFunc(m.Containers, isSameContainer)
			if o.Running && !isStopped && p.Cluster.Moves.WritesToMovedData(m, name, o) {
				p.refuseMove(m,
					fmt.Sprintf("%s on %s writes to data that is to be moved, but the move would not stop it",
						cmp.Or(o.Service, o.Name), name),
					"Wait until it ends, or stop it. If it belongs to another application, move that application too.")
			}
		}
	}
	if !m.Whole {
		return
	}
	for _, e := range p.Cluster.Drift.UndeclaredEntries() {
		if !e.Down() {
			p.refuseMove(m,
				fmt.Sprintf("The node %s is not in the configuration, so its data would stay behind", e.Hostname),
				"Declare the node, and add its name to replaces in a new node's block.")
		}
	}
}

// reportUnusableTargetNodes adds an unmet goal for each target of a move that is neither an active node of the swarm nor an
// empty, reachable host.
func (p *Mover) reportUnusableTargetNodes(m *cluster.Move) {
	for _, name := range m.Targets() {
		if n := p.Cluster.Membership.Node(name); n != nil {
			if n.Doubt != nil || n.Entry == nil || !n.Entry.TakesTasks() || n.Host.Storage == nil {
				p.refuseMove(m, name+" is not in the swarm, is not active, or can't be inspected",
					"Let it join first: requeen apply")
			}
			continue
		}
		switch h := lists.FindPointer(p.In.Move.Arriving, func(h *state.Host) bool { return h.Name == name }); {
		case h == nil:
			p.refuseMove(m, name+" was not observed", "Plan from a machine that can reach the hosts: requeen plan -cut-over")
		case h.Problem != nil:
			p.refuseMove(m, name+": "+h.Problem.Text, cmp.Or(h.Problem.Remedy, "Check that SSH reaches "+name+"."))
		case !h.Fresh():
			p.refuseMove(m, name+" is in a swarm, or its Docker does not answer",
				fmt.Sprintf("A new host needs Docker and nothing else. "+
					"If the swarm on %s is not needed, type on that host: docker swarm leave --force", name))
		}
	}
}

// reportTargetHostDifferences compares each target host of a move with the host whose applications it gets, and reports the
// differences that matter as hazards or unmet goals.
func (p *Mover) reportTargetHostDifferences(m *cluster.Move) {
	containers := p.Cluster.Sources.StandaloneContainersOf(*p.Cluster.Declared.Backup(m.Block))
	for _, moved := range m.Nodes {
		h := lists.FindPointer(p.In.Move.Arriving, func(h *state.Host) bool { return h.Name == moved.To })
		if n := p.Cluster.Membership.Node(moved.To); n != nil {
			h = &n.Host
		}
		s := newhost.HostReplacement{
			Cluster: p.Cluster.Declared.Cluster,
			NewHost: h,
			NewRole: p.Cluster.Membership.Node(moved.Name).Declared.Role,
			OldNode: state.BackupNode{
				Name:   moved.Name,
				NodeID: moved.ID,
				Setup:  p.Cluster.Membership.Node(moved.Name).Host.Setup(),
			},
			AllRestoredServices: lists.Filter(p.Cluster.Observed.Swarm.Applications, func(a state.Application) bool {
				return m.ReplacesNodes() || m.Whole || m.StopsService(a.Name)
			}),
			AllRestoredContainers: lists.Filter(containers, func(c state.BackupContainer) bool {
				return slices.ContainsFunc(m.Containers, func(o state.MovedContainer) bool {
					return o.Name == c.Name && o.Node == c.Node
				})
			}),
		}
		for _, d := range p.Cluster.Moves.MovableSources(m) {
			if d.Node != moved.Name || !slices.Contains(m.Sources, d.ID()) {
				continue
			}
			s.NeedsFileOwnershipCheck = true
			isEmpty := state.IsCopyKnownEmpty(h.Storage, state.DataVolume+"."+state.DiscoveredSourceName(d.Volume, ""))
			if h.Storage != nil && h.Storage.Volume(d.Volume) != nil && !d.IsShared && !isEmpty {
				p.AddHazard(diag.VolumeInTheWay, 0, "", "%s already has a volume %s. Its files are moved aside", h.Name,
					d.Volume)
			}
		}
		for _, u := range p.data.Places.CheckReplacementHost(s) {
			p.AddUnmetGoal(u)
		}
	}
}

// reportUnmovableApplications adds an unmet goal for each reason why the applications in a takes attribute can't move to
// that node, such as an unsatisfied constraint, a name conflict, or data that they share with other applications.
func (p *Mover) reportUnmovableApplications(m *cluster.Move) {
	target := p.Cluster.Membership.Node(m.Targets()[0])
	if target.Entry == nil {
		return
	}
	name := target.Declared.Name
	for _, s := range m.Services {
		entries := map[string]state.SwarmNode{name: *target.Entry}
		placed := placement.ConstraintsAfterMove(&m.Move, p.Cluster.Observed, s.Constraints, entries)
		if unfulfilled := placement.UnsatisfiedConstraints(target.Entry, placed); len(unfulfilled) > 0 {
			p.refuseMove(m, fmt.Sprintf("%s does not satisfy %s, which the service %s requires", name,
				words.List(unfulfilled), s.Name),
				"Give the node that label or role, or remove the constraint.")
		}
	}
	for _, c := range m.Containers {
		if target.Host.Storage.Container(c.Name) != nil {
			p.refuseMove(m, fmt.Sprintf("%s already has a container named %s", name, c.Name), "Remove or rename it.")
		}
	}
	for _, d := range p.Cluster.Moves.MovableSources(m) {
		others := lists.Filter(d.Applications, func(application string) bool {
			users := lists.Filter(d.Services, func(name string) bool {
				return p.Cluster.Workloads.ApplicationOf(name) == application
			})
			stays := func(name string) bool { return !slices.Contains(m.Applications, name) }
			areAllTaken := len(users) > 0 && !slices.ContainsFunc(users, stays)
			return !slices.Contains(m.Applications, application) && !areAllTaken
		})
		switch {
		case !slices.Contains(m.Sources, d.ID()):
		case len(others) > 0:
			p.refuseMove(m, fmt.Sprintf("%s also belongs to %s", d.ID(), words.List(others)),
				"Add those applications to takes too.")
		case !d.IsDiscovered:
			p.refuseMove(m,
				fmt.Sprintf("The block of %s names the node %s, where later backups would read old data", d.ID(), d.Node),
				"Remove that block for the move, and declare it again with the new node.")
		case len(cluster.RunningContainersWritingTo(p.Cluster.Observed, name, d.Volume, d.Path)) > 0:
			p.refuseMove(m, fmt.Sprintf("%s already has other data at the location of %s, and that data is in use",
				name, d.ID()),
				"Stop the containers that use that data, or choose another node.")
		}
	}
}

// addUnmovedDataHazards adds hazards for the data that a move does not bring to the target nodes. Each hazard needs an
// approval.
func (p *Mover) addUnmovedDataHazards(m *cluster.Move) {
	p.Plan.Move.Losses = slices.Concat(m.NotTransferred, m.LostAnonymousVolumes)
	if len(m.NotTransferred) > 0 {
		p.AddHazard(diag.NotMoved, 0, "", "Backup %q does not include %s. That data stays on %s",
			m.Block, words.Few(m.NotTransferred, 20), words.Some(m.Origins()))
	}
	if len(m.LostAnonymousVolumes) > 0 {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.NotMoved,
			Text: fmt.Sprintf("A service with several tasks gets new anonymous volumes, as in a deployment. "+
				"These volumes start empty, on both the old and the new nodes: %s.", words.Few(m.LostAnonymousVolumes, 20)),
			Remedy: "If the files matter, mount a named volume at that path first. Otherwise approve this code."})
	}
}

// warnOfServiceChanges adds a warning for each service whose definition the move changes: its anonymous volume becomes
// a named one, or its constraints name a node ID that changes. Only the manager from which a new swarm is created keeps
// its node ID.
func (p *Mover) warnOfServiceChanges(m *cluster.Move) {
	for _, s := range m.Services {
		for _, target := range slices.Sorted(maps.Keys(s.Anonymous)) {
			p.Plan.Hazards = append(p.Plan.Hazards,
				data.AnonymousVolumeReplacedHazard(state.ServiceVolume{Service: s.Name, Target: target}))
		}
	}
	for _, n := range m.Nodes {
		verb := "does not get"
		if m.Whole && p.Cluster.Membership.Node(n.Name).IsManager() {
			verb = "may not get"
			if len(p.Cluster.Membership.Managers()) == 1 {
				continue
			}
		}
		var pinned []string
		for _, s := range m.Services {
			if slices.ContainsFunc(s.Constraints, func(c string) bool { return strings.Contains(c, n.ID) }) {
				pinned = append(pinned, s.Name)
			}
		}
		if len(pinned) > 0 {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.ServiceAdapted,
				Text: fmt.Sprintf("%s %s the node ID of %s. requeen updates the constraints that name that ID in %s.",
					n.To, verb, n.Name, words.Few(pinned, 8)),
				Remedy: "Your panel or stack file still has the old ID, and the next deployment would use it. " +
					"Replace it with the new ID, which the cut-over prints at the end."})
		}
	}
}
