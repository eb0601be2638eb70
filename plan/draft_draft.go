package plan

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

func seconds(d time.Duration) int { return int(d / time.Second) }

// cannotSign says why no backup that counts can be stored in a repository, "" where
// one can: a verify key is declared, and its private half is not at hand.
func (p *planner) cannotSign(repository string) string {
	r := p.cluster.Declared.Repository(repository)
	switch {
	case r == nil || !r.Signs():
		return ""
	case !r.SignKeySet():
		return "it has a verify_key but no sign_key"
	}
	return p.in.Here.CannotSign[repository]
}

// mended tells whether the steps so far bring a quorum back.
func (p *planner) mended() bool {
	return len(p.plan.Steps) > 0 && p.cluster.Observed.Swarm == nil && p.cluster.Tally().Spare() >= 0
}

// upToRun leaves a goal to the run that is at work, where one is: what it has begun looks like
// what a cut one has left. A backup's run does not bring a manager back.
func (p *planner) upToRun(goal cluster.Goal) bool {
	l := p.cluster.AtWork()
	if l == nil {
		return false
	}
	p.unmet(Unmet{Code: diag.RunInProgress, About: goal,
		Reason: fmt.Sprintf("%s has been at work on the cluster since %s and may be about to do this. The next plan does what is left.", l.Owner, words.Time(l.CreatedAt)),
		Remedy: "Wait for that run to end, then plan again."})
	return true
}

func (p *planner) unmet(u Unmet) { p.plan.Unmet = append(p.plan.Unmet, u.Worded()) }

func (p *planner) unmetNeed(n *cluster.Need, u Unmet) {
	n.Unmet = true
	p.unmet(u)
}

// add appends a step on a declared node: its place, margin and binding are found here.
func (p *planner) add(n *cluster.Node, s Step) int {
	s.Node, s.NodeID = n.Declared.Name, cmp.Or(n.NodeID(), n.State.NodeID)
	return p.append(s)
}

// append gives a step its place and margin.
func (p *planner) append(s Step) int {
	s.ID, s.Reason = len(p.plan.Steps)+1, diag.Hide(s.Reason) // a command in it may hold a key
	if err := p.sim.Step(s); err != nil && p.err == nil {
		p.err = err
	}
	s.Margin = p.sim.Margin()
	p.plan.Steps = append(p.plan.Steps, s)
	return s.ID
}

func (p *planner) hazard(code string, step int, node, format string, args ...any) {
	p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: code, Step: step, Node: node,
		Text: words.Sentence(fmt.Sprintf(format, args...)), Remedy: diag.Remedy(code)})
}

func isMissing(s schema.Secret) bool { return s.Set() && !s.Known() }

func (p *planner) goalLeader() cluster.Goal { return GoalLeader(p.cluster.Declared) }

// GoalLeader is the goal of a plan that the swarm is brought back.
func GoalLeader(cfg *schema.Config) cluster.Goal {
	return cluster.Goal{Aspect: cluster.Led, Subject: cfg.Cluster.Name}
}

// shapes tells whether the plan changes the cluster's shape.
func (p *planner) shapes() bool { return slices.ContainsFunc(p.plan.Steps, Step.Shapes) }

// GoalBack is the goal of a plan that a declared node takes part in the swarm again.
func GoalBack(name string) cluster.Goal { return cluster.Goal{Aspect: cluster.Back, Subject: name} }

// codesOf are the codes of unmet goals, each once.
func codesOf(list []Unmet) []string {
	var codes []string
	for _, u := range list {
		codes = lists.AppendNew(codes, u.Code)
	}
	return codes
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

// partial tells whether the plan is about its targets alone.
func (p *planner) partial() bool { return len(p.in.Targets) > 0 }

// wantsNode tells whether what a node is to be is planned; "" stands for what is
// about the swarm as a whole, which no target names. What a cut run left on a
// host is planned whatever the targets: it belongs to nothing that could be left
// for later.
func (p *planner) wantsNode(name string) bool {
	return !p.partial() || name != "" && slices.Contains(p.in.Targets, name)
}
