package data

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// AddUndoOfSwarmRestore adds the steps that back up the running swarm and the data that a requested restore of c replaces.
// The users of that data stay stopped until the swarm is replaced.
func (p *Planner) AddUndoOfSwarmRestore(c *lineage.Candidate) {
	if p.In.Restore == "" || p.Plan.Move != nil {
		return
	}
	sources, _ := p.Places.SourcesRestoredWithSwarm(c) // If this could fail, the plan would already have been refused.
	isDumpOfLostServer := func(d RestoredSource) bool {
		return d.IsDump() && p.Cluster.Locator.DumpedFilesPresence(d.BackupRecord) == state.Absent
	}
	r := Restore{
		ID: p.NewRestoreID(c), Purpose: PurposeSwarmUndo, From: c, Manager: p.Cluster.Quorum.PreferredManager(),
		Sources: slices.DeleteFunc(slices.Clone(sources), isDumpOfLostServer), ReplacesExistingData: true, Target: &TargetSwarm{},
	}
	r.Sources = r.ReplacedSources()
	if len(r.Sources) > 0 && p.Cluster.Quorum.IsSwarmUsable() {
		r.Sources = append(r.Sources, p.sourcesAddedSince(c.Backup)...)
		r.Target = p.Places.RunningSwarmAsTarget(c.Backup)
		for i, d := range r.Sources {
			r.Sources[i].Destination.Quiesce = p.runningUsersOf(d)
		}
	}
	r.StopsContainers = len(p.containersToStop(r)) > 0
	p.AddStopAndUndoSteps(r, func() {
		if p.Plan.Undo != nil {
			p.addStepsStoppingOldSwarm(r)
		}
	})
}

// sourcesAddedSince returns the data of services that b's block has now, and that b lacks. The restore leaves that data
// alone, but an undo that lacked it would not start its services on its nodes.
func (p *Planner) sourcesAddedSince(b *state.Backup) (added []RestoredSource) {
	for _, s := range p.Cluster.Sources.OfBlock(b.Backup) {
		isOfServices := s.Image == nil && s.Dump == nil && len(s.Services) > 0 && len(s.Containers) == 0
		isNew := s.CopyInBackup(b) == nil && !s.IsAnonymous && !s.IsOldCopy() && p.FlagsSelectPart(s.ID())
		n := p.Cluster.Membership.Node(s.Node)
		if isOfServices && isNew && n != nil && p.Cluster.Sources.ReadObstacle(s).Code == "" {
			record := state.BackupData{Kind: s.Kind, Name: s.Name, Node: s.Node, Path: s.Path, Shared: s.IsShared}
			added = append(added, RestoredSource{BackupRecord: record, Destination: *s, Node: n})
		}
	}
	return added
}

// runningUsersOf returns the services of the running swarm that may write to the destination of d. Those that wait for
// another restore stay with that.
func (p *Planner) runningUsersOf(d RestoredSource) []string {
	names := lists.AppendIfAbsent(slices.Clone(d.Destination.Quiesce), p.Places.servicesUsingDestination(d)...)
	return lists.Filter(names, func(name string) bool {
		service := p.Cluster.Observed.Swarm.Service(name)
		return service != nil && service.Waits == "" && !p.Places.hasServiceCompleted(name)
	})
}

func (p *Planner) addStepsStoppingOldSwarm(r Restore) {
	services, containers := r.serviceNamesToStop(), p.containersToStop(r)
	if len(services)+len(containers) == 0 {
		return
	}
	how := "Records the stop of the containers that use the data in the swarm"
	if len(services) > 0 {
		how = "Scales the services that use the data to 0 (" + words.List(services) + ")"
	}
	id := p.AddRestoreStep(r.Manager, document.Quiesce, document.Interrupts, stopWorkloadsTimeout, r.swarmRecordPayload(),
		"%s, so that the undo has their last writes. If the swarm is not replaced, they start again", how)
	p.Plan.Steps[id-1].Repository = r.From.Repository
	p.addStopContainersSteps(r, containers)
}
