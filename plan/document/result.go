package document

import (
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/outcome"
)

// ExpectedResultIfStepsSucceed returns what the plan knows about the result of applying it, if all its steps succeed.
func (p *Plan) ExpectedResultIfStepsSucceed() outcome.Result {
	lacksRecord := func(u cluster.Unmet) bool { return u.Code == diag.RecordUnusable && !u.IsFollowUp }
	isSureToFail := func(t Trouble) bool { return t.Fails && !slices.Contains(p.UncertainWorkloads, t.Name) }
	return outcome.Decide(outcome.Facts{
		UnmetGoals:             slices.Concat(p.Unmet, p.schedulesOnUnreachableManagers()),
		IsSwarmUnverifiable:    slices.ContainsFunc(p.Unmet, lacksRecord),
		OmittedSources:         p.sourcesOmittedFromBackups(),
		UnrestoredPartTexts:    p.unrestoredParts(),
		FailingWorkloadNames:   lists.Map(lists.Filter(p.Troubles, isSureToFail), func(t Trouble) string { return t.Name }),
		UncertainWorkloadNames: p.UncertainWorkloads,
	})
}

// schedulesOnUnreachableManagers returns a goal for each schedule that can't be installed after the plan's recovery,
// because its host can't be reached.
func (p *Plan) schedulesOnUnreachableManagers() (unmet []cluster.Unmet) {
	for _, l := range p.LaterSchedules {
		isItsHost := func(u Unfenced) bool { return u.Node == l.Node }
		if p.Recovery != nil && !l.LacksData && slices.ContainsFunc(p.Recovery.Unfenced, isItsHost) {
			unmet = append(unmet, cluster.Unmet{Code: diag.ScheduleUnplaced, Goal: "schedule backup " + l.Backup, Node: l.Node})
		}
	}
	return unmet
}

// sourcesOmittedFromBackups returns the sources that will be missing from the backups that the plan makes.
func (p *Plan) sourcesOmittedFromBackups() (omitted []outcome.MissingSource) {
	for _, step := range p.Steps {
		if step.Kind != ArchiveData || step.Data == nil {
			continue
		}
		for _, s := range lists.Filter(step.Data.Sources, func(s DataSource) bool { return s.LeftOut != "" }) {
			omitted = append(omitted, outcome.MissingSource{
				ID:           s.ID(),
				IsDiscovered: s.Found,
				IsDisposable: s.Durability.IsDisposable(),
			})
		}
	}
	for _, id := range p.BackupGaps {
		omitted = append(omitted, outcome.MissingSource{ID: id, IsDiscovered: true})
	}
	return omitted
}

func (p *Plan) unrestoredParts() []string {
	parts := lists.Map(Tasks(p.Hazards, TaskMissing), func(h Hazard) string { return h.Text })
	for _, step := range p.Steps {
		if step.Await != nil {
			parts = append(parts, step.Await.Lacks...)
		}
	}
	return parts
}
