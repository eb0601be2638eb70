package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// showsOutcome reports whether a plan is shown by its outcome in place of its steps: a rollback, a single server's
// recovery, or that of many nodes onto empty hosts.
func (s Screen) showsOutcome(p *plan.Plan) bool {
	restoresAll := p.Recovery != nil && p.Recovery.Rung == plan.RungRestore && p.Move == nil && slices.ContainsFunc(p.Steps, bringsData)
	return !s.Verbose && (p.Rollback != nil || restoresAll && (len(p.Fingerprint.Hosts) == 1 || manyJoins(p) != nil && isOntoEmptyHosts(p, askedCodes(p))))
}

// bringsData reports whether a step is sure to put the files of a source in their place.
func bringsData(step plan.Step) bool {
	return isSourceStep(step) && step.Kind == plan.RestoreVolume && (step.DataRestore.Replace || step.DataRestore.Gone)
}

// outcome writes which applications come back from when, and then the steps that say more than that.
func (s Screen) outcome(p *plan.Plan) {
	sources := lists.Filter(p.Steps, isSourceStep)
	names := func(steps []plan.Step) []string {
		return lists.Set(lists.Map(steps, func(step plan.Step) string { return cmp.Or(step.Origin.Application, sourceID(step)) }))
	}
	when := func(backup string) string {
		if o := lists.Find(sources, func(step plan.Step) bool { return step.DataRestore.Backup == backup }).Origin; o != nil {
			return fmt.Sprintf("%s (%s ago), from backup %s.", words.Time(o.TakenAt), words.Span(p.PlannedAt.Sub(o.TakenAt)), backup)
		}
		return "backup " + backup + "."
	}
	if r := p.Rollback; r != nil {
		s.labelled("", "You get:", words.List(r.Applications)+" as of "+when(r.Backup))
	} else {
		var parts []string
		for _, own := range words.Alike(lists.Filter(sources, bringsData), func(step plan.Step) string { return step.DataRestore.Backup }) {
			parts = append(parts, words.Few(names(own), mostNames)+" as of "+when(own[0].DataRestore.Backup))
		}
		s.labelled("", "You get:", "the swarm, with the data of "+strings.Join(parts, " Also those of "))
	}
	var stopped, moved, reasons []string
	joins, notable := manyJoins(p), []plan.Step{}
	for _, step := range p.Steps {
		switch {
		case step.Kind == plan.Quiesce && step.RestoresData():
			stopped = append(stopped, step.DataRestore.Services...)
		case step.Kind == plan.StopContainers && !slices.ContainsFunc(step.Containers, func(c document.ContainerWork) bool { return !c.Start }):
			stopped = append(stopped, lists.Map(step.Containers, func(c document.ContainerWork) string { return c.Name })...)
		case joins == nil && !isImplied(p, step):
			reasons = append(reasons, step.Reason)
		case isSourceStep(step) && joins != nil && step.Origin.Node != "":
			moved = lists.AppendNew(moved, "from "+step.Origin.Node+" to "+step.Node)
		case joins != nil && step.ID == joins[0].ID:
			notable = append(notable, plan.Step{ID: step.ID, Reason: joinsText(joins)})
		case !isImplied(p, step) && step.Kind != plan.Fence && !isPartOfJoin(p, step):
			notable = append(notable, step)
		}
	}
	if reasons = append(reasons, lists.Map(stepGroups(notable, nil), reasonOf)...); len(moved) > 0 {
		reasons = append(reasons, "Data go "+words.List(moved)+".")
	}
	for _, u := range cmp.Or(p.Recovery, &plan.Recovery{}).Unfenced {
		if u.Node != "" || u.Acknowledged { // a hazard has the address of any other
			reasons = append(reasons, "Could not be stopped, and may still be running: "+unfencedText(u)+".")
		}
	}
	loss := "all later changes."
	if len(stopped) > 0 {
		loss += " Down meanwhile: " + words.Few(stopped, mostNames) + "."
	}
	s.labelled("", "You lose:", loss)
	for _, text := range lists.Filter(append(reasons, afterSteps(p)), func(text string) bool { return text != "" }) {
		s.labelled("", "-", text)
	}
}

// isImplied reports whether the outcome and the hazards of a plan say all that matters of a step.
func isImplied(p *plan.Plan, step plan.Step) bool {
	switch step.Kind {
	case plan.Start, plan.Init, plan.RotateJoinTokens, plan.Resume, plan.AwaitServices, plan.RestoreContainers, plan.UpdateService:
		return true
	case plan.Hold, plan.Restore:
		return p.Fingerprint.Hosts[0].NodeID == "" && p.Fingerprint.Hosts[0].ClusterID == ""
	case plan.Adapt:
		return len(stepHazards(p, step.ID)) > 0
	case plan.RestoreFiles:
		return len(step.DataRestore.Routes) > 0
	}
	return isSourceStep(step) && (p.Rollback == nil || step.Origin.Node == "" && step.DataRestore.Backup == p.Rollback.Backup)
}

// briefHazard writes a hazard without the remedy that the run's last lines have, or that only says to approve.
func (s Screen) briefHazard(h warned) {
	text, color := h.text()+" "+h.Remedy, yellow
	isPurpose := slices.Contains([]string{diag.DataReplaced, diag.ImageReplaced, diag.ServiceReplaced, diag.StateGoesBack}, h.Code)
	isChoice := h.asked || h.Code == diag.DataShrunk || h.Code == diag.DependencyStays
	isForLater := !isChoice && (h.Task.Kind == document.TaskRequired || h.Task.Kind == document.TaskOptional)
	if isForLater || isPurpose && h.Remedy == diag.Remedy(h.Code) {
		text = h.text()
	}
	if isForLater && h.Code == diag.PanelDiffers {
		text = sentences(text, 1)
	}
	if h.asked {
		color = red
	}
	s.labelled("  ", s.paint(color, h.Code), text)
}
