package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// summary is the plan in one line.
func (p *planner) summary(needs []*cluster.Need) string {
	if m := p.plan.Move; m != nil && m.Stage != "" {
		return fmt.Sprintf("move from %s to %s, stage %s: %s", words.Some(m.From), words.Some(m.To), m.Stage, words.Count(len(p.plan.Steps), "step", "steps"))
	}
	if p.plan.Rollback != nil {
		return p.restores.RollbackSummary()
	}
	var parts []string
	for _, n := range needs {
		if n.Met {
			parts = append(parts, p.summarize(n))
		}
	}
	if len(parts) > 1 {
		parts = []string{fmt.Sprintf("%d backups: %s", len(parts), strings.Join(parts, "; "))}
	} else if len(parts) == 1 {
		parts = []string{"1 backup: " + parts[0]}
	}
	if text := p.recoverySummary(); text != "" { // the backups are those of the swarm that is back
		parts = slices.Insert(parts, 0, text)
	}
	if text := p.restores.DataSummary(); text != "" {
		parts = append(parts, text)
	}
	if len(p.plan.FirstBackups) > 0 && p.plan.Recovery != nil {
		parts = append(parts, "then the first backup")
	}
	if len(p.plan.LaterSchedules) > 0 && p.plan.Recovery.MakesCluster() && !p.in.NoLock {
		parts = append(parts, "then the "+words.Plural(len(p.plan.LaterSchedules), "schedule", "schedules"))
	}
	if m := p.plan.Move; m != nil && m.Ahead != "" {
		parts = append(parts, "then the copy ahead to "+words.Some(m.To))
	}
	if text := p.restores.ObjectsSummary(); text != "" && p.plan.Recovery == nil {
		parts = append(parts, text)
	}
	if text := p.leftSteps(needs); text != "" {
		parts = append(parts, text)
	}
	if text := p.shapeSummary(); text != "" {
		parts = append(parts, text)
	}
	if text := p.copySummary(needs); text != "" {
		parts = append(parts, text)
	}
	if text := p.pruneSummary(); text != "" {
		parts = append(parts, text)
	}
	if text := p.scheduleSummary(); text != "" {
		parts = append(parts, text)
	}
	if len(parts) > 0 && p.plan.Recovery == nil {
		parts = append(parts, p.kept())
	}
	others := p.plan.Unmet[:len(p.plan.Unmet)-len(p.differs)]
	if n := len(others); n > 0 {
		parts = append(parts, fmt.Sprintf("%s not reached (%s)", words.Count(n, "goal", "goals"), strings.Join(codesOf(others), ", ")))
	}
	if n := len(p.differs); n > 0 {
		parts = append(parts, fmt.Sprintf("%s from the configuration (%s)", words.Count(n, "difference", "differences"), strings.Join(codesOf(p.differs), ", ")))
	}
	switch {
	case len(parts) > 0:
		return strings.Join(parts, "; ")
	case p.in.Prune:
		return "no backup is to be deleted"
	case p.restores.AllThere != "" && len(document.Tasks(p.plan.Hazards, document.TaskMissing)) > 0:
		return "no step can restore what differs from the backup"
	case p.restores.AllThere != "":
		return "nothing to do: " + p.restores.AllThere
	}
	text := "no backup is declared"
	if len(needs) > 0 {
		text = words.Count(len(needs), "backup is", "backups are") + " fresh"
	}
	if len(p.plan.Away) > 0 {
		return "no steps: " + text + ", but " + words.List(p.plan.Away) + " " + words.Plural(len(p.plan.Away), "is away", "are away")
	}
	return "nothing to do: " + text
}

// findAway names who is away where the plan has nothing to do.
func (p *planner) findAway() {
	if len(p.plan.Steps)+len(p.plan.Unmet) > 0 || p.in.Prune {
		return
	}
	for _, n := range p.cluster.Nodes {
		unseen := n.Host.Looked != state.Present && !n.Declared.Connection.None
		out := n.Entry != nil && n.Entry.Ails()
		if (unseen || out) && p.wantsNode(n.Declared.Name) && !slices.Contains(p.cluster.Rules().AssumeDead, n.Declared.Name) {
			p.plan.Away = append(p.plan.Away, n.Declared.Name)
		}
	}
}

// kept says how near the plan comes to the quorum.
func (p *planner) kept() string {
	lowest := p.plan.Steps[0].Margin
	stops, alone, counts := false, false, false
	for _, s := range p.plan.Steps {
		if s.Margin.Spare < lowest.Spare {
			lowest = s.Margin
		}
		stops = stops || s.Kind == Stop
		alone = alone || s.Kind == Stop && s.Margin.Managers == 1
		counts = counts || s.Kind == Demote || s.Kind == Promote || s.Shapes() && s.Kind == Join && s.Join.Role == schema.RoleManager
	}
	switch {
	case alone:
		return "the only manager is down meanwhile"
	case !stops && !counts:
		return "no manager is stopped"
	}
	return fmt.Sprintf("quorum %d of %d kept with %d to spare", lowest.Quorum, lowest.Managers, lowest.Spare)
}
