package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/forecast"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/restore"
)

// MoveRequest is what a plan is to do for a move. The zero value is nothing.
type MoveRequest struct {
	// Ahead lets the plan make a backup that is copied ahead, if a move is declared.
	Ahead bool
	// CutOver plans the cut-over and nothing else. Arriving are the hosts of the incoming nodes.
	CutOver  bool
	Arriving []state.Host
	// Stage plans one part of the move that Record describes.
	Stage  MoveStage
	Record *state.Move
}

// moveTimeout stands in the steps of a cut-over. The steps of its stages have their own.
const moveTimeout = 12 * time.Hour

// aheadMove returns the move for which the plan makes a backup, or nil.
func (p *planner) aheadMove() *cluster.Move {
	if !p.in.Move.Ahead || p.partial() || p.in.Restore != "" || p.in.NoLock {
		return nil
	}
	return p.cluster.DeclaredMove()
}

// announceMove says that the plan's backup is copied ahead afterwards. m may be nil.
func (p *planner) announceMove(m *cluster.Move) {
	if m == nil {
		return
	}
	if m.Block == "" {
		p.refuseMove(m, noMoveBlock, addMoveBlock)
	}
	if !p.markAhead(m.Block) {
		return
	}
	to := words.Some(m.Targets())
	text := fmt.Sprintf("Then the same apply copies the data and images of %s ahead to %s, and starts nothing there.", subjectOf(&m.Move), to)
	if !p.cluster.Declared.Backup(m.Block).Incremental {
		text = fmt.Sprintf("Then the same apply loads the images of %s on %s. Data are copied ahead only from a backup with incremental = true.", subjectOf(&m.Move), to)
	}
	p.plan.Move = &Move{From: m.Origins(), To: m.Targets(), Ahead: text + " To move: requeen apply -cut-over"}
}

// markAhead reports whether the plan makes a backup of a block, and has that store what a copy ahead needs.
func (p *planner) markAhead(block string) (isMade bool) {
	for _, s := range p.plan.Steps {
		if s.Backup == block && s.Kind == ArchiveData {
			s.Data.Ahead = true
		}
		isMade = isMade || s.Backup == block && s.Kind == Verify
	}
	return isMade
}

// subjectOf names what moves.
func subjectOf(m *state.Move) string {
	return cmp.Or(words.Some(m.Applications), words.Some(m.Origins()))
}

func (p *planner) refuseMove(m *cluster.Move, reason, remedy string) {
	p.unmet(Unmet{Code: diag.MoveUnfit, About: cluster.Goal{Value: "move " + subjectOf(&m.Move) + " to " + words.Some(m.Targets())}, Reason: words.Sentence(reason), Remedy: remedy})
}

// cutOver plans a cut-over, or the rest of an interrupted one.
func (p *planner) cutOver() {
	goal := cluster.Goal{Value: "cut over to the new side"}
	if swarm := p.cluster.Observed.Swarm; swarm != nil && swarm.Move.IsOpen() {
		p.continueCutOver(swarm.Move)
		return
	}
	m := p.cluster.DeclaredMove()
	switch inTheWay := p.cluster.MoveInTheWay(); {
	case inTheWay != nil:
		p.unmet(*inTheWay)
	case !p.cluster.Usable() && p.cluster.Declared.DeclaresMove():
		p.unmet(Unmet{Code: diag.NotHealthy, About: goal, Reason: "A move needs the old swarm. " + p.cluster.Condition.Reason,
			Remedy: "Bring it back first. If the old hosts are lost, remove their blocks and recover: requeen apply"})
	case m == nil:
		p.unmet(Unmet{Code: diag.MoveUnfit, About: goal, Reason: "Nothing is to move: no node replaces one that still runs, and every application is on the node that takes it." + p.unknownTaken(),
			Remedy: `Write replaces = ["OLD"] into the block of the new node, or takes = ["APPLICATION"]. If the move is done, remove the block of the old node.`})
	default:
		if p.checkMove(m); len(p.plan.Unmet) == 0 {
			p.cutOverSteps(&m.Move, state.MoveStopping)
			p.moveHazards(m)
			p.warnOfAdaptations(m)
		}
	}
}

// unknownTaken returns a sentence about the names in takes that no application has, or "".
func (p *planner) unknownTaken() string {
	known := p.cluster.ApplicationNames()
	for _, n := range p.cluster.Declared.Nodes {
		if unknown := lists.Filter(n.Takes, func(name string) bool { return !slices.Contains(known, name) && p.cluster.Application(name) == nil }); len(unknown) > 0 {
			return fmt.Sprintf(" There is no application %s, only %s.", words.List(unknown), words.Few(known, restore.MostApplications))
		}
	}
	return ""
}

func (p *planner) continueCutOver(m *state.Move) {
	from := m.Phase
	if from == state.MoveStopping || from == state.MoveReturning {
		from = state.MoveStopping
		p.moveStep(GoBack, m.Origins(), Interrupts, "A cut-over was interrupted. Starts the applications on %s again, so that it can begin anew", words.Some(m.Origins()))
	}
	switch next := words.Some(m.Targets()); {
	case from == state.MoveStopping && m.HasStarted:
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.MoveLoses, Text: "What was written on " + next + " since the cut-over does not come back, and is moved aside there.",
			Remedy: "Copy what you need from the volumes there, then approve this code."})
	case from == state.MoveStarting && m.LacksData:
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.MoveLoses, Text: "The last run has reported data that " + next + " did not get. This plan does not bring them.",
			Remedy: "If you can do without them, approve this code. To return to the old side: requeen abandon"})
	}
	p.cutOverSteps(m, from)
	p.plan.Move.Continues = m.ID
}

func (p *planner) cutOverSteps(m *state.Move, from state.MovePhase) {
	old, next := words.Some(m.Origins()), words.Some(m.Targets())
	p.plan.Move = &Move{From: m.Origins(), To: m.Targets()}
	p.plan.Expires, p.plan.Applications = p.plan.PlannedAt.Add(document.Expiry), forecast.Move(p.cluster, m, p.in.Move.Arriving)
	joins, starts, retires := "", fmt.Sprintf("Restores what has changed on %s, and starts the applications there", next), "Makes a backup"
	switch {
	case m.Whole:
		starts = fmt.Sprintf("Recovers the swarm on %s, and transfers only what has changed since the copy", next)
		retires = fmt.Sprintf("Removes the schedule from %s. Makes the first backup of %s, and installs the schedule there", old, next)
	case m.ReplacesNodes():
		joins = fmt.Sprintf("Lets %s join the swarm without tasks. ", next)
		retires = fmt.Sprintf("Takes %s out of the swarm. Makes a backup, and moves the schedule if it was there", old)
	}
	if from == state.MoveStopping {
		p.moveStep(CatchUp, m.Targets(), Safe, "Makes a backup, copies what has changed to %s, and checks that it can be restored there. The applications run on", next)
		p.moveStep(StopOld, m.Origins(), Interrupts, "%sStops %s, so that none starts again by itself. Then backs up their last writes", joins, stoppedWords(m))
	}
	if from != state.MoveRetiring {
		failure := "If one does not run, the old side starts again"
		if from != state.MoveStopping {
			failure = "If one does not run, the cut-over stays open"
		}
		p.moveStep(StartNew, m.Targets(), Interrupts, "%s. Data that are in their way there are moved aside. Waits for all that ran before. %s", starts, failure)
	}
	p.moveStep(RetireOld, m.Origins(), Safe, "%s. The data on %s stay as they are", retires, old)
}

func stoppedWords(m *state.Move) string {
	names := lists.Map(m.Stopped(), func(s state.MovedService) string { return s.Name })
	text := words.Count(len(names), "service", "services")
	if len(m.Containers) > 0 {
		text += " and " + words.Count(len(m.Containers), "container", "containers")
	}
	if names = append(names, lists.Map(m.Containers, func(c state.MovedContainer) string { return c.Name })...); len(names) > 0 {
		text += " (" + words.Few(names, 8) + ")"
	}
	return text
}

// moveStep adds a step of a cut-over. Its nodes may be incoming ones, which the simulation does not know.
func (p *planner) moveStep(kind Kind, nodes []string, risk Risk, format string, args ...any) {
	p.plan.Steps = append(p.plan.Steps, Step{ID: len(p.plan.Steps) + 1, Kind: kind, Node: nodes[0], With: slices.Clip(nodes[1:]), Risk: risk, Margin: p.was,
		TimeoutSeconds: seconds(moveTimeout), Reason: words.Sentence(fmt.Sprintf(format, args...))})
}

// cutOverSummary is the plan of a cut-over in one line.
func (p *planner) cutOverSummary() string {
	if m := p.plan.Move; m != nil {
		return fmt.Sprintf("cut over from %s to %s; the applications are down meanwhile", words.Some(m.From), words.Some(m.To))
	}
	return "no cut-over (" + strings.Join(codesOf(p.plan.Unmet), ", ") + ")"
}
