package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/copyof"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/maintenance"
	"github.com/requeen/requeen/schema"
)

// summary is the plan in one line.
func (p *planner) summary(needs []*cluster.Need) string {
	if m := p.Plan.Move; m != nil && m.Stage != "" {
		return fmt.Sprintf("move from %s to %s, stage %s: %s", words.Some(m.From), words.Some(m.To), m.Stage, words.Count(len(p.Plan.Steps), "step", "steps"))
	}
	if p.Plan.Rollback != nil && p.In.Config.IsCopy() {
		return copyof.Summary(p.In.Config, p.Plan.Rollback)
	}
	if p.Plan.Rollback != nil {
		return p.restores.RollbackSummary()
	}
	var parts []string
	for _, n := range needs {
		if n.Met {
			parts = append(parts, p.backups.SummarizeBackupSteps(n))
		}
	}
	if len(parts) > 1 {
		parts = []string{fmt.Sprintf("%d backups: %s", len(parts), strings.Join(parts, "; "))}
	} else if len(parts) == 1 {
		parts = []string{"1 backup: " + parts[0]}
	}
	if text := p.recovery.Summary(); text != "" { // the backups are those of the swarm that is back
		parts = slices.Insert(parts, 0, text)
	}
	parts = append(parts, p.restores.DataRestoreSummary(), p.shape.CreationSummary())
	if len(p.Plan.FirstBackups) > 0 && (p.Plan.Recovery != nil || p.Plan.Creates()) {
		parts = append(parts, "then the first backup")
	}
	if len(p.Plan.LaterSchedules) > 0 && (p.Plan.Recovery.MakesCluster() || p.Plan.Creates()) && !p.In.NoLock {
		parts = append(parts, "then the "+words.Plural(len(p.Plan.LaterSchedules), "schedule", "schedules"))
	}
	if m := p.Plan.Move; m != nil && m.Ahead != "" {
		parts = append(parts, "then the copy ahead to "+words.Some(m.To))
	}
	if text := p.restores.SwarmObjectsSummary(); text != "" && p.Plan.Recovery == nil {
		parts = append(parts, text)
	}
	parts = append(parts, p.backups.CleanupSummary(needs), p.shape.Summary(), maintenance.Summary(p.Plan),
		p.backups.CopyAndPrune.CopySummary(needs), p.backups.CopyAndPrune.PruneSummary(), p.schedules.Summary(), p.backups.WAL.Summary())
	parts = slices.DeleteFunc(parts, func(text string) bool { return text == "" })
	if len(parts) > 0 && p.Plan.Recovery == nil && !p.Plan.Creates() {
		parts = append(parts, p.kept())
	}
	others := p.Plan.Unmet[:len(p.Plan.Unmet)-len(p.shape.UnresolvedConfigDifferences)]
	if n := len(others); n > 0 {
		parts = append(parts, fmt.Sprintf("%s not reached (%s)", words.Count(n, "goal", "goals"), strings.Join(draft.DistinctDiagnosticCodes(others), ", ")))
	}
	if n := len(p.shape.UnresolvedConfigDifferences); n > 0 {
		parts = append(parts, fmt.Sprintf("%s from the configuration (%s)", words.Count(n, "difference", "differences"), strings.Join(draft.DistinctDiagnosticCodes(p.shape.UnresolvedConfigDifferences), ", ")))
	}
	switch {
	case len(parts) > 0:
		return strings.Join(parts, "; ")
	case p.In.Prune:
		return "no backup is to be deleted"
	case p.restores.NothingToDoSummary != "" && len(document.Tasks(p.Plan.Hazards, document.TaskMissing)) > 0:
		return "no step can restore what differs from the backup"
	case p.restores.NothingToDoSummary != "":
		return "nothing to do: " + p.restores.NothingToDoSummary
	}
	text := "no backup is declared"
	if len(needs) > 0 {
		text = words.Count(len(needs), "backup is", "backups are") + " fresh"
	}
	if len(p.Plan.Away) > 0 {
		return "no steps: " + text + ", but " + words.List(p.Plan.Away) + " " +
			words.Plural(len(p.Plan.Away), "is unavailable", "are unavailable")
	}
	return "nothing to do: " + text
}

// findAway names who is away where the plan has nothing to do.
func (p *planner) findAway() {
	if len(p.Plan.Steps)+len(p.Plan.Unmet) > 0 || p.In.Prune {
		return
	}
	for _, n := range p.Cluster.Membership.Nodes {
		unseen := n.Host.Looked != state.Present && !n.Declared.Connection.None
		out := n.Entry != nil && n.Entry.Ails()
		if (unseen || out) && p.TargetFlagCoversNode(n.Declared.Name) && !slices.Contains(cluster.RecoveryRules(p.Cluster.Declared).AssumeDead, n.Declared.Name) {
			p.Plan.Away = append(p.Plan.Away, n.Declared.Name)
		}
	}
}

// kept says how near the plan comes to the quorum.
func (p *planner) kept() string {
	lowest := p.Plan.Steps[0].Margin
	stops, alone, counts := false, false, false
	for _, s := range p.Plan.Steps {
		if s.Margin.Spare < lowest.Spare {
			lowest = s.Margin
		}
		effect := s.Kind.Effect()
		stops = stops || effect == document.EngineStops
		alone = alone || effect == document.EngineStops && s.Margin.Managers == 1
		counts = counts || effect == document.RoleChanges || s.Shapes() && s.Role() == schema.RoleManager
	}
	switch {
	case alone:
		return "the only manager is down meanwhile"
	case lowest.Spare < 0:
		return "the swarm has no quorum meanwhile"
	case !stops && !counts:
		return "no manager is stopped"
	}
	return fmt.Sprintf("quorum %d of %d kept with %d to spare", lowest.Quorum, lowest.Managers, lowest.Spare)
}
