package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/forecast"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// forecast writes into the plan what its steps do to the applications. A recovery that makes a cluster has done so itself.
func (p *planner) forecast() {
	isStage := p.plan.Move != nil && p.plan.Move.Stage != ""
	if isStage || p.plan.Recovery.MakesCluster() || len(p.plan.Steps) == 0 && !p.isShaped {
		return
	}
	p.world = forecast.Observed(p.cluster).Follow(p.plan.Steps)
	p.results = p.world.Results()
	changesNodes := p.shapes() || p.plan.Recovery != nil || len(p.restraints.refusals) > 0
	list := slices.Concat(p.restraints.refused, p.world.Containers())
	for _, r := range p.results {
		isRefused := slices.ContainsFunc(p.restraints.refused, func(f document.Forecast) bool { return f.Name == r.Name })
		switch {
		case isRefused:
		case r.Outcome != "" && (r.IsChanged || changesNodes), r.Outcome == document.WithoutData && p.judgesPlacement():
			r.Remedy = cmp.Or(r.Remedy, p.otherWay(r))
			list = append(list, r.Forecast)
			p.raiseRisk(r)
		case changesNodes:
			p.plan.Untouched++
		}
		if p.judgesPlacement() && !isRefused {
			p.staysDown(r)
			p.staysWithoutData(r)
		}
	}
	p.plan.Applications = forecast.Sorted(list)
}

// raiseRisk marks the step that leaves a service without a node. One that parts it from its data needs an approval.
func (p *planner) raiseRisk(r forecast.Result) {
	if !r.IsChanged || !r.Outcome.IsTrouble() || r.Step == 0 {
		return
	}
	step := &p.plan.Steps[r.Step-1]
	switch {
	case !step.Shapes() && !step.OfRecovery(): // a restore has its own approvals
	case r.Outcome == document.WithoutData:
		step.Risk = Destructive
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.DataLeftBehind, Step: r.Step, Text: r.Name + " " + r.Text, Remedy: "If it is to start empty, approve this code."})
	case step.Risk == Safe:
		step.Risk = Interrupts
	}
}

// otherWay returns how a service that is down can run again, "" where its outcome says that.
func (p *planner) otherWay(r forecast.Result) string {
	switch {
	case r.Outcome != document.Waits && r.Outcome != document.NoNode || len(r.Homes) == 0:
		return ""
	case r.Homes[0].IsLost():
		return p.lostDataRemedy(r)
	case r.Outcome == document.Waits && isMovable(r) && !slices.Contains(p.restraints.postponed, r.Homes[0].Name):
		text := fmt.Sprintf("To move it with its data instead, write takes = [%s] into another node's block.", strings.Join(words.Quoted(r.Takes()), ", "))
		if r.Tie != "" {
			text += " A deployment takes requeen's constraint away, and the service then starts empty."
		}
		return text
	}
	return ""
}

// lostDataRemedy says how a service gets the data back that were on a lost node.
func (p *planner) lostDataRemedy(r forecast.Result) string {
	home := r.Homes[0]
	heir := p.world.Successor(home)
	switch {
	case heir == nil:
		return fmt.Sprintf("Bring %s back. If it is gone for good, remove its block, and write replaces = [%[1]q] into the block of the node that takes its place.", home.Name)
	case r.Outcome == document.NoNode:
		return fmt.Sprintf("Give %s, which takes the place of %s, the labels and the role that the service needs.", heir.Declared.Name, home.Name)
	case r.Backup == "":
		return "To start it empty: " + withoutData(r)
	}
	return fmt.Sprintf("To restore the data on %s: requeen apply -restore=%s -only=%s", heir.Declared.Name, r.Backup, words.Argument(strings.Join(r.Copies, ",")))
}

// withoutData returns the command that plans an empty start.
func withoutData(results ...forecast.Result) string {
	var ids []string
	for _, r := range results {
		ids = lists.AppendNew(ids, r.Data...)
	}
	return "requeen plan -exclude=" + words.Argument(strings.Join(ids, ","))
}

// staysDown adds an unmet goal for a service that requeen keeps for a node which is not declared to be drained, and for
// one that does not start on the successor of its lost node.
func (p *planner) staysDown(r forecast.Result) {
	if r.Outcome != document.Waits && r.Outcome != document.NoNode {
		return
	}
	isAsDeclared := r.Keeper != nil && !r.Keeper.Down() && r.Keeper.Declared != nil && r.Keeper.Declared.Declared.Availability != ""
	isAsDeclared = isAsDeclared || r.Keeper != nil && slices.Contains(p.restraints.postponed, r.Keeper.Name)
	hasHeir := len(r.Homes) > 0 && r.Homes[0].IsLost() && p.world.Successor(r.Homes[0]) != nil
	isExplained := slices.ContainsFunc(p.plan.Unmet, func(u Unmet) bool { return u.Fails && u.About.Aspect == cluster.InSwarm })
	fails := hasHeir || r.IsOrphaned() && p.shapes()
	if isAsDeclared || r.Tie == "" && !fails || isExplained {
		return
	}
	u := Unmet{Code: diag.ServiceWaits, About: cluster.Goal{Value: "run " + r.Name}, Reason: r.Name + " " + r.Text, Remedy: p.otherWay(r), Fails: fails}
	if r.Keeper != nil && !r.Keeper.Down() {
		u.Remedy = fmt.Sprintf("Let %s take tasks again. On a manager: docker node update --availability active %s", r.Keeper.Name, r.Keeper.Hostname)
	}
	u.Remedy = cmp.Or(u.Remedy, diag.Remedy(diag.ServiceWaits))
	p.plan.Unmet = slices.Insert(p.plan.Unmet, len(p.plan.Unmet)-len(p.differs), u.Worded())
}

// staysWithoutData adds an unmet goal for a service that runs without its data already. If their node lives, the owner
// may have copied them, and a backup settles that.
func (p *planner) staysWithoutData(r forecast.Result) {
	if r.Outcome != document.WithoutData || r.IsChanged || p.isWaived(r) {
		return
	}
	u := Unmet{Code: diag.DataLeftBehind, About: cluster.Goal{Value: "run " + r.Name + " with its data"}, Reason: r.Name + " " + r.Text, Remedy: r.Remedy,
		Fails: r.Homes[0].IsLost() || p.shapes()}
	p.plan.Unmet = slices.Insert(p.plan.Unmet, len(p.plan.Unmet)-len(p.differs), u.Worded())
}

// strays returns the services that the swarm may start without their data while a manager's engine is down.
func (p *planner) strays(v *cluster.Voter) (names []string) {
	for _, r := range forecast.Observed(p.cluster).Restart(v.ID).Changes() {
		if r.Outcome == document.WithoutData {
			names = append(names, r.Name)
		}
	}
	return names
}
