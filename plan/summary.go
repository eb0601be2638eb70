package plan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/lists"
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

// summarize says what is done for one backup: "stop m2, copy, start, verify
// into local".
func (p *planner) summarize(n *cluster.Need) string {
	var words []string
	node := ""
	for _, s := range p.plan.Steps {
		if !partOf(s, n) {
			continue
		}
		if s.Data != nil {
			words = append(words, s.Data.Words(s.Kind))
			continue
		}
		word := s.Kind.Word()
		if s.Node != node {
			word += " " + s.Node
			node = s.Node
		}
		words = append(words, word)
	}
	return strings.Join(words, ", ") + " into " + p.intoWords(n)
}

// partOf tells whether a step leads to a backup.
func partOf(s Step, n *cluster.Need) bool {
	return n.Met && s.Backup == n.Block.Name && s.Run == n.Adopted && s.Kind != CleanUp && !s.OnRepository()
}

// leftSteps names what is done about cut runs beside a backup.
func (p *planner) leftSteps(needs []*cluster.Need) string {
	var words []string
	for _, s := range p.plan.Steps {
		part := s.Purpose() != ForBackup
		for _, n := range needs {
			part = part || partOf(s, n)
		}
		switch {
		case part:
		case s.Data != nil:
			words = append(words, s.Data.Words(s.Kind))
		default:
			words = append(words, s.Kind.Word()+" "+s.Node)
		}
	}
	if len(words) == 0 {
		return ""
	}
	return "after an interrupted run: " + strings.Join(words, ", ")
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

// codesOf are the codes of unmet goals, each once.
func codesOf(list []Unmet) []string {
	var codes []string
	for _, u := range list {
		codes = lists.AppendNew(codes, u.Code)
	}
	return codes
}

// recoverySummary says out of what the swarm is brought back, and names the steps where these are few kinds.
func (p *planner) recoverySummary() string {
	r := p.plan.Recovery
	if r == nil {
		return ""
	}
	var parts []string
	steps := 0
	for _, s := range p.plan.Steps {
		if s.OfRecovery() || s.RestoresData() || s.BringsObjects() {
			steps++
		}
		word := verb(s) + " " + words.List(append([]string{s.Node}, s.With...))
		if s.OfRecovery() && (len(parts) == 0 || parts[len(parts)-1] != word) {
			parts = append(parts, word)
		}
	}
	list, in := strings.Join(parts, ", "), ", in "+words.Count(steps, "step", "steps")
	what := map[Rung]string{
		RungStart: "1 recovery, with the existing managers: " + list, RungForce: "1 recovery, from the state of " + r.Node + in,
		RungRestore: "1 recovery, from backup " + r.Backup + in, RungGrow: "nodes come back: " + list,
	}[r.Rung]
	m := p.plan.Steps[len(p.plan.Steps)-1].Margin
	return fmt.Sprintf("%s; then %d of %s, quorum %d", what, m.Up, words.Count(m.Managers, "manager", "managers"), m.Quorum)
}

// verb says what a step does to the nodes that follow. It is safe to remove the entry from before of a node that is
// back: the node stays.
func verb(s Step) string {
	if s.Kind == RemoveNode && s.Risk == Safe {
		return "remove the old entry of"
	}
	if s.Tie != nil && s.Tie.Home == "" {
		return "untie"
	}
	return s.Kind.Word()
}
