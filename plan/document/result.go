package document

import (
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/outcome"
	"github.com/requeen/requeen/internal/state"
)

// ExpectedResultIfStepsSucceed returns the result that applying the plan has if all its steps succeed.
func (p *Plan) ExpectedResultIfStepsSucceed() outcome.Result {
	lacksRecord := func(u cluster.Unmet) bool { return u.Code == diag.RecordUnusable && !u.IsFollowUp }
	return outcome.Decide(outcome.Facts{
		UnmetGoals:            slices.Concat(p.Unmet, p.schedulesOnUnreachableManagers()),
		IsSwarmUnverifiable:   slices.ContainsFunc(p.Unmet, lacksRecord),
		OmittedSources:        p.sourcesOmittedFromBackups(),
		UnrestoredPartTexts:   p.unrestoredParts(),
		WorkloadsWithProblems: p.expectedWorkloads(),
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

// expectedWorkloads returns the expected state after the plan of each service and container that has a problem now, is
// affected by the steps, or restarts slowly.
func (p *Plan) expectedWorkloads() (workloads []outcome.ProblemWorkload) {
	for _, t := range p.Troubles {
		workloads = append(workloads, p.expectedStateOfTroubledWorkload(t))
	}
	for _, f := range lists.Filter(p.Applications, func(f Forecast) bool { return !f.Refused }) {
		workloads = append(workloads, p.expectedStateFromForecast(f))
	}
	for _, step := range lists.Filter(p.Steps, func(s Step) bool { return s.Await != nil }) {
		likelihood := outcome.Possible
		if step.Await.All { // The restart delay has already begun.
			likelihood = outcome.Likely
		}
		for _, name := range lists.Filter(step.Await.SlowToRestart, func(name string) bool { return !p.MayForce(name) }) {
			workloads = append(workloads, outcome.ProblemWorkload{Name: name, Blame: health.Requeen, Likelihood: likelihood})
		}
	}
	return workloads
}

// expectedStateOfTroubledWorkload returns the expected state after the plan of a workload that has the problem t now.
func (p *Plan) expectedStateOfTroubledWorkload(t Trouble) outcome.ProblemWorkload {
	w := outcome.ProblemWorkload{Name: t.Name, Blame: health.Itself}
	mayComeUp := t.State == string(health.Starting) || t.State == string(health.Crashes)
	switch {
	case t.Fails && mayComeUp:
		w.Blame, w.Likelihood = health.Requeen, outcome.Likely
	case t.Fails:
		w.Blame = health.Requeen
	case (mayComeUp || t.HasCrashed) && (t.Code == diag.ServicesDown || p.findServiceWait(t.Name) != nil):
		// It is unknown whether the steps remove the cause.
		w.Blame, w.Likelihood = health.Requeen, outcome.Possible
	}
	return w
}

// expectedStateFromForecast returns the expected state after the plan of the workload with the forecast f.
func (p *Plan) expectedStateFromForecast(f Forecast) outcome.ProblemWorkload {
	w := outcome.ProblemWorkload{Name: f.Name, Blame: health.Itself}
	wait := p.findServiceWait(f.Name)
	isDown := (f.Outcome == Waits || f.Outcome == NoNode) && len(f.After) == 0
	switch {
	case f.Outcome == WithoutData && !p.acceptsLossOfAll(f.Data):
		w.Blame = health.Data
		if f.MayKeepData {
			w.Likelihood = outcome.Possible
		}
	case isDown && f.Outcome == NoNode && !p.acceptsLossOfAll(f.Data) && p.recoveryRestartsService(f.Name):
		w.Blame = health.Requeen
	case wait == nil, wait.All && f.Outcome == Waits:
	case isDown && !wait.All: // A wait for all services accepts one whose node is declared as drained.
		w.Blame = health.Requeen
	case isDown, f.Outcome == MayNotRun:
		w.Blame, w.Likelihood = health.Requeen, outcome.Possible
	}
	return w
}

// findServiceWait returns the ServiceWait of the first step that waits for the named service or container, or nil if no
// step does.
func (p *Plan) findServiceWait(name string) *ServiceWait {
	isContainer := func(c ContainerAt) bool { return c.Name == name }
	return lists.Find(p.Steps, func(s Step) bool {
		if s.Await == nil {
			return false
		}
		return s.Await.All || slices.Contains(s.Await.Services, name) ||
			slices.ContainsFunc(s.Await.Containers, isContainer)
	}).Await
}

// recoveryRestartsService reports whether the plan's recovery is expected to start the service again, because it was
// running before.
func (p *Plan) recoveryRestartsService(service string) bool {
	return slices.ContainsFunc(p.Services, func(s ServiceForecast) bool { return s.Name == service && s.Ran })
}

// acceptsLossOfAll reports whether the plan accepts the loss of every source in data.
func (p *Plan) acceptsLossOfAll(data []string) bool {
	return !slices.ContainsFunc(data, func(id string) bool { return !state.AnyPatternMatchesID(p.GivenUp, id) })
}
