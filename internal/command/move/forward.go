package move

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/shape"
	"github.com/requeen/requeen/plan/document"
)

// CatchUp implements CutOverSteps.
func (c *cutOverRun) CatchUp(ctx context.Context) (*state.Move, error) {
	// The plan may have expired during the return of an interrupted cut-over.
	if c.viewBeforeMove.Now().After(c.approvedPlan.BegunUntil()) {
		return nil, expiredPlanError("The applications run on " + words.Some(c.approvedPlan.Move.From) + ".")
	}
	c.beginStep(document.CatchUp)
	closeErr := c.undoOrCloseInterruptedStages(ctx, c.viewBeforeMove.Config().MovesWholeSwarm())
	resumeErr := c.mover.runInView(c.viewBeforeMove, func(progress execution.Progress) (execution.Progress, error) {
		return c.viewBeforeMove.runner.ResumeRunsNeedingNoApproval(ctx, progress)
	})
	if err := errors.Join(closeErr, resumeErr); err != nil {
		return nil, err
	}
	m, err := c.replanApprovedMove(ctx)
	if err != nil {
		return nil, err
	}
	b, err := c.runBackupStage(ctx, document.StageBackup, m, nil)
	if err != nil {
		return nil, err
	}
	// The last backup is made after the containers stop, so it can't capture writes that exist only inside them.
	for _, d := range b.Data {
		hasWritesElsewhere := d.HasLoneSQLite() || len(d.MissedWrites) > 0
		if hasWritesElsewhere && slices.Contains(m.StoredSources(), d.ID()) {
			return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.SourcesFailed,
				Summary: "A container has writes to " + d.ID() + " that would not move",
				Detail: "The container mounts a SQLite file without its directory, " +
					"or a path that was replaced after the container started. Nothing was stopped.",
				Remedy: "Mount the SQLite file's directory instead. " +
					"To see what to do about a replaced path: requeen apply -backup"}
		}
	}
	for _, db := range incompleteDatabases(b, m) {
		c.printNote(db.Words() + " will move with all its files, which are copied again once it has stopped")
	}
	restorePlan, err := c.precopyBackupAndPlanRestore(ctx, m)
	if err != nil {
		return nil, err
	}
	lacksApproval := func(code string) bool {
		return slices.Contains(document.CodesNeedingApproval(restorePlan), code) && !slices.Contains(c.approvedCodes, code)
	}
	if lacksApproval(diag.ConstraintDropped) {
		return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NotApproved,
			Summary: "Services would lose placement constraints",
			Detail:  "The warnings above name them. Nothing was stopped.",
			Remedy:  "To move anyway, add: " + cmdline.Approve(diag.ConstraintDropped)}
	}
	if lacksApproval(diag.LinkMoved) {
		return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.NotApproved,
			Summary: "The move would replace data behind symbolic links that differ from those on the old hosts",
			Detail:  "The warnings above name them. Nothing was stopped.",
			Remedy:  "To move anyway, add: " + cmdline.Approve(diag.LinkMoved)}
	}
	if m, err = c.replanApprovedMove(ctx); err != nil { // the copy may have taken hours
		return nil, err
	}
	return m, cmp.Or(c.oldSwarmEffects.ReadRestartPolicies(ctx, m), c.checkNotInterrupted())
}

// incompleteDatabases returns the moving databases whose copies in a backup are incomplete because their servers were
// running.
func incompleteDatabases(b *state.Backup, m *state.Move) (list []state.Database) {
	for _, d := range b.Data {
		for _, db := range d.Databases {
			if db.Lacks != "" && slices.Contains(m.Sources, d.ID()) {
				list = append(list, db)
			}
		}
	}
	return list
}

// replanApprovedMove plans the move again, and returns what would move now. It returns an error if the new plan has
// unmet goals, involves other nodes, or leaves more data behind than the approved plan.
func (c *cutOverRun) replanApprovedMove(ctx context.Context) (*state.Move, error) {
	current, err := c.mover.planInView(ctx, c.viewBeforeMove, planning.Request{CutOver: true})
	if err == nil {
		err = unmetGoalsError(current)
	}
	if err != nil {
		return nil, err
	}
	approved := c.approvedPlan.Move
	isNewLoss := func(id string) bool { return !slices.Contains(approved.Losses, id) }
	hasSameNodes := slices.Equal(current.Move.From, approved.From) && slices.Equal(current.Move.To, approved.To)
	if current.Move.Continues != "" || !hasSameNodes || slices.ContainsFunc(current.Move.Losses, isNewLoss) {
		return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.PlanStale,
			Summary: "The move is not the one that was approved",
			Detail:  "It now involves different nodes, or would leave more data behind. Nothing was stopped.",
			Remedy:  "requeen apply -cut-over"}
	}
	m := cluster.Join(c.viewBeforeMove.Config(), c.viewBeforeMove.lastObservation()).Moves.NextDeclaredMove()
	m.ID, m.PlanDigest = layout.NewBackupID(c.viewBeforeMove.Now().UTC(), rand.Reader), c.approvedPlanDigest
	return &m.Move, nil
}

// runBackupStage plans and runs a stage that makes a backup. It returns the backup without an error even if some data
// is missing from it.
func (c *cutOverRun) runBackupStage(
	ctx context.Context, stage document.MoveStage, m *state.Move, stop stopApplicationsFunc,
) (*state.Backup, error) {
	p, err := c.planStage(ctx, stage, m, "")
	if err != nil {
		return nil, err
	}
	result, err := c.executeStage(ctx, p, m.Whole, stop)
	if len(result.Backups) == 0 {
		return nil, cmp.Or(err, errors.New("another run has made a backup in the meantime"))
	}
	return &result.Backups[0], nil
}

// StopOld implements CutOverSteps.
func (c *cutOverRun) StopOld(ctx context.Context, m *state.Move) (string, error) {
	c.beginStep(document.StopOld)
	if m.ReplacesNodes() {
		if err := c.planAndExecuteStage(ctx, document.StageJoin, m); err != nil {
			return "", err
		}
	}
	b, err := c.runBackupStage(ctx, document.StageLast, m, func(ctx context.Context, seen *state.State) error {
		c.printNote("stopping the applications on " + words.Some(m.Origins()))
		c.applicationsStoppedAt = c.viewBeforeMove.Now()
		onSaveFailure := func(name string, cause error) error { return c.handleDatabaseSaveFailure(seen, m, name, cause) }
		return c.oldSwarmEffects.StopWorkloads(ctx, m, m.Origins(), false, onSaveFailure)
	})
	if err != nil {
		return "", err
	}
	for _, id := range m.StoredSources() {
		if d := b.Source(id); d == nil || d.Missing {
			return "", fmt.Errorf("the last backup does not contain %s", id)
		} else if d.Changed || d.Busy {
			return "", fmt.Errorf("something still writes to %s, though its applications are stopped", id)
		}
	}
	if c.applicationsStoppedAt.IsZero() {
		return "", errors.New("the last backup was made before the applications were stopped")
	}
	// The restart policies are changed only now, so that the backup contains the original ones.
	if err := c.oldSwarmEffects.DisableContainerRestarts(ctx, m); err != nil {
		return "", err
	}
	return b.ID, cmp.Or(c.checkNoWritersOnOldNodes(ctx, m), c.checkNotInterrupted())
}

// handleDatabaseSaveFailure handles a database server that could not save its data before it was stopped. It returns an error
// if any of the server's data is part of the move, and otherwise only prints a note.
func (c *cutOverRun) handleDatabaseSaveFailure(seen *state.State, m *state.Move, name string, cause error) error {
	if name == "" {
		return cause
	}
	for _, d := range cluster.Join(c.viewBeforeMove.Config(), seen).Sources.OfBlock(m.Block) {
		isMoved := d.IsShared || slices.Contains(m.StoredSources(), d.ID())
		if isMoved && slices.Contains(slices.Concat(d.Services, d.Containers), name) {
			return diag.Diagnostic{Severity: diag.Error, Code: diag.MoveFailed, Summary: cause.Error(),
				Remedy: "If requeen can't log in to the server, set appendonly yes in its configuration, " +
					"or stop it yourself before the move."}
		}
	}
	return c.noteDatabaseSaveFailure(name, cause)
}

func (c *cutOverRun) noteDatabaseSaveFailure(_ string, cause error) error {
	c.printNote(cause.Error())
	return nil
}

// checkNoWritersOnOldNodes returns an error if a workload that could write to the moving data runs on an old node, as can
// happen after a deployment or a reboot.
func (c *cutOverRun) checkNoWritersOnOldNodes(ctx context.Context, m *state.Move) error {
	for _, node := range m.Origins() {
		running, err := c.oldSwarmEffects.RunningContainers(ctx, node)
		if err != nil {
			return err
		}
		for _, o := range running {
			isMovedTask := slices.ContainsFunc(m.Stopped(), func(s state.MovedService) bool {
				return s.Name == o.ServiceName
			})
			isMovedContainer := slices.ContainsFunc(m.Containers, func(k state.MovedContainer) bool {
				return k.Name == o.Name && k.Node == node
			})
			isNewWriter := m.Whole && o.TaskID != "" && len(o.Writable) > 0
			if isMovedTask || isMovedContainer || isNewWriter {
				return fmt.Errorf("%s is running on %s, so the last backup may be missing its writes", o.Name, node)
			}
		}
	}
	return nil
}

// Restore implements CutOverSteps. In the move of a whole swarm it restores nothing, because the recovery in StartNew
// restores the data, and starts each application as early as possible.
func (c *cutOverRun) Restore(ctx context.Context, m *state.Move) error {
	c.beginStep(document.StartNew)
	if c.applicationsStoppedAt.IsZero() { // an earlier run stopped the applications
		if err := c.checkNoWritersOnOldNodes(ctx, m); err != nil {
			return err
		}
	}
	if m.Whole {
		return nil
	}
	if isFinished, err := c.resumeInterruptedStage(ctx, document.StageRestore, m); isFinished || err != nil {
		return err
	}
	return cmp.Or(c.planAndExecuteStage(ctx, document.StageRestore, m), c.checkNotInterrupted())
}

// StartNew implements CutOverSteps.
func (c *cutOverRun) StartNew(ctx context.Context, m *state.Move) (err error) {
	c.beginStep(document.StartNew)
	if c.applicationsStoppedAt.IsZero() {
		if err := c.checkNoWritersOnOldNodes(ctx, m); err != nil {
			return err
		}
	}
	swarm, homes := c.oldSwarmEffects, map[string]string{}
	if m.Whole {
		swarm, err = c.createNewSwarmFromBackup(ctx, m)
		if c.hasStageMissedData { // Record this now, because a finished recovery does not report missing data again.
			m.LacksData = true
			err = errors.Join(err, c.Record(ctx, m))
		}
	} else {
		homes, err = c.redirectTasksToNewNodes(ctx, m)
	}
	if err == nil {
		err = swarm.SetServiceHostnames(ctx, m, m.Targets())
	}
	if err == nil {
		err = swarm.StartServices(ctx, m, homes)
	}
	if err == nil {
		err = c.planAndExecuteStage(ctx, document.StageStart, m)
	}
	if err == nil {
		err = swarm.StartServices(ctx, m, homes)
	}
	return err
}

// createNewSwarmFromBackup creates the new swarm from the move's last backup, or continues an interrupted attempt. It
// restores the backup only onto empty hosts, because an existing swarm may have accepted writes.
func (c *cutOverRun) createNewSwarmFromBackup(ctx context.Context, m *state.Move) (shape.MoveOperations, error) {
	swarm := c.mover.swarmEffects(c.viewAfterMove, c.swarmID)
	isFinished, err := c.resumeInterruptedStage(ctx, document.StageRestore, m)
	if isFinished || err != nil {
		return swarm, err
	}
	backup := m.Backup
	isInUse := func(h state.Host) bool { return !h.Fresh() }
	if c.applicationsStoppedAt.IsZero() &&
		slices.ContainsFunc(c.viewBeforeMove.runner.Observer.ObserveMoveTargetNodes(ctx).Hosts, isInUse) {
		backup = ""
	}
	p, err := c.planStage(ctx, document.StageRestore, m, backup)
	if err != nil {
		return swarm, err
	}
	_, err = c.executeStage(ctx, p, true, nil)
	return swarm, err
}

// redirectTasksToNewNodes changes availabilities and placement constraints so that the new nodes get the tasks in a
// move within a swarm. It returns the IDs of the new nodes, keyed by the names of the old nodes.
func (c *cutOverRun) redirectTasksToNewNodes(ctx context.Context, m *state.Move) (homes map[string]string, err error) {
	if err := c.undoOrCloseInterruptedStages(ctx, false); err != nil {
		return nil, err
	}
	st, err := c.viewDuringMove.observe(ctx)
	if err != nil {
		return nil, err
	}
	targets := c.joinedNewNodes(st, m)
	homes = map[string]string{}
	for _, n := range m.Nodes {
		homes[n.Name] = targets[n.To].ID
		if homes[n.Name] == "" {
			return nil, fmt.Errorf("%s is not in the swarm, or can't be reached", n.To)
		}
		if m.ReplacesNodes() {
			availability := cmp.Or(c.viewDuringMove.Config().Node(n.To).Availability, n.Availability)
			err = errors.Join(err, c.oldSwarmEffects.SetAvailability(ctx, homes[n.Name], availability),
				c.oldSwarmEffects.Drain(ctx, n.Name, n.ID, didDockerAnswer(st, n.Name)))
		}
	}
	if err != nil {
		return nil, err
	}
	return homes, c.oldSwarmEffects.SetPlacementConstraints(ctx, m, func(s state.MovedService) []string {
		return placement.ConstraintsAfterMove(m, st, s.Constraints, targets)
	})
}

// joinedNewNodes returns the swarm's entries for the new nodes that have joined it, keyed by node name.
func (c *cutOverRun) joinedNewNodes(st *state.State, m *state.Move) map[string]state.SwarmNode {
	joined := cluster.Join(c.viewDuringMove.Config(), st)
	entries := map[string]state.SwarmNode{}
	for _, name := range m.Targets() {
		if n := joined.Membership.Node(name); n != nil && n.Entry != nil {
			entries[name] = *n.Entry
		}
	}
	return entries
}

// RetireOld implements CutOverSteps.
func (c *cutOverRun) RetireOld(ctx context.Context, m *state.Move) error {
	if !c.applicationsStoppedAt.IsZero() {
		c.downtime = c.viewBeforeMove.Now().Sub(c.applicationsStoppedAt)
	}
	if err := c.undoOrCloseInterruptedStages(ctx, m.Whole); err != nil {
		return err
	}
	if m.Whole { // the old swarm keeps its data and volume holders, so that a return stays possible
		c.removeVolumeHolderContainers(ctx, m, c.viewAfterMove, m.Targets())
	} else {
		c.removeVolumeHolderContainers(ctx, m, c.viewDuringMove, slices.Concat(m.Origins(), m.Targets()))
		moved, err := c.mover.recordDataHomes(ctx, c.viewDuringMove)
		if err != nil {
			return err
		}
		if err := c.renameDataOnOldNodes(ctx, m, moved); err != nil {
			return err
		}
	}
	c.beginStep(document.RetireOld)
	if len(m.Applications) > 0 {
		return c.oldSwarmEffects.RenameSourceContainers(ctx, m)
	}
	if err := c.removeSchedules(ctx, c.moveRecordSwarmView, m.Origins()); err != nil {
		return err
	}
	if !m.Whole {
		return c.planAndExecuteStage(ctx, document.StageRetire, m)
	}
	st, err := c.viewAfterMove.observe(ctx)
	if err != nil || st.Swarm == nil {
		return cmp.Or(err, ports.ErrNoManager)
	}
	arrival := state.Move{ID: m.ID, Phase: state.MoveDone, Epoch: st.Swarm.Epoch, Whole: true, IsArrival: true,
		Block: m.Block, Nodes: m.Nodes}
	return c.mover.swarmEffects(c.viewAfterMove, c.swarmID).WriteMoveRecord(ctx, &arrival)
}

// removeSchedules removes the cluster's schedules from the named nodes. It skips nodes that can't be reached.
func (c *cutOverRun) removeSchedules(ctx context.Context, s *clusterView, nodes []string) error {
	st, err := s.observe(ctx)
	if err != nil {
		return err
	}
	world := effects.New(s.EffectsOptions())
	for _, h := range hostsNamed(st, nodes) {
		for _, have := range h.Schedules {
			if have.Cluster == s.Config().Cluster.Name {
				at := ports.ScheduleAt{
					Cluster: have.Cluster, Backup: have.Backup, Node: h.Name, Token: locking.HighestRunTokenOnHosts(st), Host: h,
				}
				notRemoved := world.Schedules.TakeSchedule(ctx, at)
				if err = errors.Join(err, notRemoved); notRemoved == nil {
					c.revokeSFTPLogins(ctx, world, at)
				}
			}
		}
	}
	return err
}
