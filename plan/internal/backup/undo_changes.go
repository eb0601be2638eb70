package backup

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/selection"
)

// canStoreBeforeStop reports whether the undo of r can be stored while the application runs, so that the stop only has to
// catch the last changes. The hosts can do that for incremental directories on their own disks that r takes out of use.
func canStoreBeforeStop(r data.Restore, sources []*cluster.Source) bool {
	stopped := r.StoppedServices()
	keepsRunning := func(service string) bool { return !slices.Contains(stopped, service) }
	needsLateRead := func(s *cluster.Source) bool {
		isLocalDirectory := s.Dump == nil && !s.IsShared && !s.IsFile
		return s.Image == nil && (!s.Incremental || !isLocalDirectory || slices.ContainsFunc(s.Services, keepsRunning))
	}
	replacesFiles := slices.ContainsFunc(r.ReplacedSources(), func(d data.RestoredSource) bool { return !d.IsDump() })
	restartsApplication := r.Purpose != data.PurposeSwarmUndo && r.Purpose != data.PurposeFiles && mayBeInUse(r)
	return restartsApplication && replacesFiles && slices.ContainsFunc(sources, hasFiles) &&
		!slices.ContainsFunc(sources, needsLateRead)
}

func hasFiles(s *cluster.Source) bool { return s.Image == nil }

// addCatchStep adds the step that catches the last changes to the sources of u.
func (p *Planner) addCatchStep(u *undoBackup) {
	nodes := lists.Map(lists.Filter(u.need.Sources, hasFiles), func(s *cluster.Source) string { return s.Node })
	p.addUndoChangesStep(lists.SortedUnique(nodes), document.Step{
		Kind: document.CatchChanges, Undoes: u.ID, Repository: u.need.Block.Repository,
		Reason: "Copies the files that have changed since they were read for the undo. The copies stay on their host for now.",
	})
}

func (p *Planner) addUndoChangesStep(nodes []string, s document.Step) {
	s.Risk, s.TimeoutSeconds = document.Safe, draft.Seconds(verifyTimeout)
	s.With = append(s.With, nodes[1:]...)
	p.AddNodeStep(p.Cluster.Membership.Node(nodes[0]), s)
}

const storeChangesReason = "Stores the last changes before the stop. If there are any, a backup that has them takes the place of "

// AddStoreChangesStep adds the step that completes the plan's undo, if hosts keep its last changes by then.
func (p *Planner) AddStoreChangesStep() {
	if p.Plan.Undo == nil || p.Plan.StepOf(document.StoreChanges).ID != 0 {
		return
	}
	if catch := p.Plan.StepOf(document.CatchChanges); catch.ID != 0 {
		p.addUndoChangesStep(append([]string{catch.Node}, catch.With...), document.Step{
			Kind: document.StoreChanges, Undoes: catch.Undoes, Repository: catch.Repository, Reason: storeChangesReason + "the undo.",
		})
	} else if !p.Plan.MakesUndo() {
		p.addStepForUnstoredChanges(p.Plan.Undo.ID)
	}
}

// PlanUnstoredUndoChanges completes an undo whose last changes an earlier run has left on the hosts, and makes the plan
// print it. A plan completes one undo.
func (p *Planner) PlanUnstoredUndoChanges() {
	followsOtherPlan := p.In.AfterRestore != nil || p.In.First
	if followsOtherPlan || p.Plan.Recovery != nil || !p.Cluster.Quorum.IsSwarmUsable() || p.IsAnotherRunActive() {
		return
	}
	p.AddStoreChangesStep()
	var caught []string
	for _, h := range p.Cluster.Observed.Hosts {
		caught = append(caught, h.UndoChanges...)
	}
	for _, repo := range p.Cluster.Observed.Repositories {
		for i := 0; i < len(repo.Backups) && len(caught) > 0 && p.Plan.Undo == nil; i++ {
			b := &repo.Backups[i]
			if b.Undoes != "" && slices.Contains(caught, b.ID) && p.addStepForUnstoredChanges(b.Undoes) {
				p.Plan.Undo = &document.Undo{ID: b.Undoes, Parts: selection.OnlyAndExcludeFlags(b.Only, nil)}
			}
		}
	}
}

// addStepForUnstoredChanges adds the step that completes the undo of an earlier run, if that is needed and possible.
func (p *Planner) addStepForUnstoredChanges(restoreID string) (isAdded bool) {
	b, nodes := p.Cluster.Observed.UnstoredUndoChanges(restoreID)
	if len(nodes) == 0 {
		return false
	}
	repo := lists.Find(p.Cluster.Observed.Repositories, func(r state.Repository) bool {
		return slices.ContainsFunc(r.Backups, func(o state.Backup) bool { return o.ID == b.ID })
	})
	if why := p.whyChangesCannotBeStored(b, repo); why != "" {
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.LeftAsItIs,
			Text:   describeUnstoredChanges(b, nodes) + " This plan does not store them, because " + why + ".",
			Remedy: "To store them later: requeen apply"})
		return false
	}
	p.addUndoChangesStep(nodes, document.Step{Kind: document.StoreChanges, Undoes: restoreID, Completes: b.ID,
		Repository: repo.Name, Reason: storeChangesReason + "the undo " + b.ID + "."})
	return true
}

// whyChangesCannotBeStored returns why the undo b can't be completed now, or "".
func (p *Planner) whyChangesCannotBeStored(b *state.Backup, repo state.Repository) string {
	switch {
	case p.In.SkipBackup:
		return "you passed -skip-backup"
	case p.In.AsOf != "" || p.In.NoLock || repo.IsReadOnly:
		return "it writes to no repository"
	case repo.Room != nil && repo.Room.FreeBytes < state.MinFreeRepositoryBytes:
		return fmt.Sprintf("repository %q is full", repo.Name)
	}
	for _, d := range b.Data {
		if h := p.Cluster.Observed.Host(d.Node); d.Image == nil && h != nil && h.Looked != state.Present {
			return d.Node + " can't be reached, and may have some of them"
		}
	}
	return ""
}

func describeUnstoredChanges(b *state.Backup, nodes []string) string {
	return fmt.Sprintf("The undo %s lacks the last writes before its restore, which are kept on %s.", b.ID, words.List(nodes))
}

// reportIncompleteUndoAsSource asks for an approval if r restores an undo that lacks its last changes, or may lack them.
func (p *Planner) reportIncompleteUndoAsSource(r data.Restore) {
	if r.From == nil || r.From.Backup.Undoes == "" || r.Purpose == data.PurposeContinuation {
		return
	}
	b := r.From.Backup
	restored := lists.Map(r.Sources, func(d data.RestoredSource) state.BackupData { return d.BackupRecord })
	unknown := p.Cluster.Observed.NodesWithUnknownUndoChanges(b.ID, restored)
	isEarly := slices.ContainsFunc(restored, func(d state.BackupData) bool { return d.MayLackLastWrites })
	switch newest, nodes := p.Cluster.Observed.UnstoredUndoChanges(b.Undoes); {
	case newest != nil && (newest.Completes(b) || isEarly && newest.ID != b.ID):
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderCopyUsed,
			Text:   fmt.Sprintf("The undo %s lacks the last writes before its restore.", b.ID),
			Remedy: "Restore the backup that has them: " + cmdline.PlanRestore(newest.ID, p.In.Only...).String()})
	case newest != nil && newest.ID == b.ID && len(nodes) > 0:
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderCopyUsed, Text: describeUnstoredChanges(b, nodes),
			Remedy: "Store them first, which prints the complete undo: requeen apply"})
	case len(unknown) > 0:
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderCopyUsed,
			Text: fmt.Sprintf("The undo %s may lack the last writes before its restore, and a database in it may not start. "+
				"It was read while the application ran, and no record of later changes was found on %s.", b.ID, words.List(unknown)),
			Remedy: "To restore it anyway, approve this code. To choose another backup: requeen backup list"})
	}
}
