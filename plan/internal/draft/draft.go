// Package draft holds what all rooms share of a plan that is being made: its input, the joined cluster, and the
// steps so far. It decides on no step.
package draft

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/plan/simulation"
	"github.com/requeen/requeen/schema"
)

// Draft is a plan that is being made.
type Draft struct {
	In      Input
	Cluster *cluster.Cluster
	Plan    *document.Plan
	Sim     *simulation.Simulation // the cluster after the steps so far
	Was     document.Margin        // before the first step
	Needs   []*cluster.Need        // how each backup block stands; nil in a plan that is about no backup
	Busy    []string               // the nodes on which another run is at work
	Err     error                  // the first invariant that a step breaks
	// World is the swarm after the steps. It is nil unless the plan has a forecast.
	World *forecast.World

	findings  []health.Finding // see Findings
	typedOnly []string         // In.Only before databases and applications are expanded to their sources
}

// New joins the configuration with the observation, and returns a plan without steps.
func New(in Input) *Draft {
	p := &Draft{In: in, typedOnly: slices.Clone(in.Only)}
	id := cluster.Identify(in.Config, in.State)
	if in.Restore != "" && p.WantsPart(selection.PartSwarm) {
		p.Cluster = cluster.JoinAs(in.Config, in.State, id.ReplaceBegun())
		p.Cluster.Quorum.MarkVotersAsManagers()
	} else {
		p.Cluster = cluster.JoinAs(in.Config, in.State, id)
	}
	p.Sim = simulation.Begin(p.Cluster)
	p.Was = p.Sim.Margin()
	p.Plan = &document.Plan{
		FormatVersion: document.FormatVersion, ToolVersion: in.ToolVersion,
		Cluster: in.Config.Cluster.Name, SwarmID: p.Cluster.Membership.Identity.ID, ConfigSHA256: in.Config.SHA256,
		PlannedAt: in.Now.UTC().Round(0), Condition: p.Cluster.Quorum.Condition, Targets: in.Targets, AsOf: in.AsOf,
		Steps: make([]document.Step, 0, 16), Unmet: []cluster.Unmet{}, Hazards: []document.Hazard{},
	}
	if swarm := p.Cluster.Observed.Swarm; swarm != nil {
		p.Plan.Epoch = swarm.Epoch
	}
	return p
}

// IsBusy reports whether another run is at work on a host.
func (p *Draft) IsBusy() bool { return len(p.Busy) > 0 }

// WantsPart reports whether a part of a backup is to be restored.
func (p *Draft) WantsPart(part string) bool {
	return (len(p.In.Only) == 0 || state.NamedBy(p.In.Only, part)) && !state.NamedBy(p.In.Exclude, part)
}

// NamesPart reports whether -only asks for a part of a backup.
func (p *Draft) NamesPart(part string) bool { return len(p.In.Only) > 0 && p.WantsPart(part) }

// WantsApplication reports whether -only names an application, and -exclude does not.
func (p *Draft) WantsApplication(name string) bool {
	return name != "" && p.NamesPart(selection.ApplicationPrefix+name)
}

// RollsBack reports whether -only names an application.
func (p *Draft) RollsBack() bool { return slices.ContainsFunc(p.In.Only, selection.IsApplication) }

// Wanted returns the backups that are planned where they are due.
func (p *Draft) Wanted() []*cluster.Need {
	return lists.Filter(p.Needs, func(n *cluster.Need) bool {
		return !p.Partial() || slices.Contains(p.In.Targets, TargetBackup+n.Block.Name)
	})
}

func Seconds(d time.Duration) int { return int(d / time.Second) }

// CannotSign says why no backup that counts can be stored in a repository, "" where
// one can: a verify key is declared, and its private half is not at hand.
func (p *Draft) CannotSign(repository string) string {
	r := p.Cluster.Declared.Repository(repository)
	switch {
	case r == nil || !r.Signs():
		return ""
	case !r.SignKeySet():
		return "it has a verify_key but no sign_key"
	}
	return p.In.Here.CannotSign[repository]
}

// Mended tells whether the steps so far bring a quorum back.
func (p *Draft) Mended() bool {
	return len(p.Plan.Steps) > 0 && p.Cluster.Observed.Swarm == nil && p.Cluster.Quorum.Tally().Spare() >= 0
}

// UpToRun leaves a goal to the run that is at work, where one is: what it has begun looks like
// what a cut one has left. A backup's run does not bring a manager back.
func (p *Draft) UpToRun(goal cluster.Goal) bool {
	l := cluster.ActiveLock(p.Cluster.Observed)
	if l == nil {
		return false
	}
	p.Unmet(cluster.Unmet{Code: diag.RunInProgress, About: goal,
		Reason: fmt.Sprintf("%s has been at work on the cluster since %s and may be about to do this. The next plan does what is left.", l.Owner, words.Time(l.CreatedAt)),
		Remedy: "Wait for that run to end, then plan again."})
	return true
}

func (p *Draft) Unmet(u cluster.Unmet) { p.Plan.Unmet = append(p.Plan.Unmet, u.Worded()) }

func (p *Draft) UnmetNeed(n *cluster.Need, u cluster.Unmet) {
	n.Unmet = true
	p.Unmet(u)
}

// Add appends a step on a declared node: its place, margin and binding are found here.
func (p *Draft) Add(n *cluster.Node, s document.Step) int {
	s.Node, s.NodeID = n.Declared.Name, cmp.Or(n.NodeID(), n.State.NodeID)
	return p.Append(s)
}

// Append gives a step its place and margin.
func (p *Draft) Append(s document.Step) int {
	s.ID, s.Reason = len(p.Plan.Steps)+1, diag.Hide(s.Reason) // a command in it may hold a key
	if err := p.Sim.Step(s); err != nil && p.Err == nil {
		p.Err = err
	}
	s.Margin = p.Sim.Margin()
	p.Plan.Steps = append(p.Plan.Steps, s)
	return s.ID
}

func (p *Draft) Hazard(code string, step int, node, format string, args ...any) {
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: code, Step: step, Node: node,
		Text: words.Sentence(fmt.Sprintf(format, args...)), Remedy: diag.Remedy(code)})
}

func IsMissing(s schema.Secret) bool { return s.Set() && !s.Known() }

// GoalLeader returns the goal that the declared cluster is brought back.
func (p *Draft) GoalLeader() cluster.Goal { return GoalLeader(p.Cluster.Declared) }

// GoalLeader is the goal of a plan that the swarm is brought back.
func GoalLeader(cfg *schema.Config) cluster.Goal {
	return cluster.Goal{Aspect: cluster.Led, Subject: cfg.Cluster.Name}
}

// Shapes tells whether the plan changes the cluster's shape.
func (p *Draft) Shapes() bool { return slices.ContainsFunc(p.Plan.Steps, document.Step.Shapes) }

// GoalBack is the goal of a plan that a declared node takes part in the swarm again.
func GoalBack(name string) cluster.Goal { return cluster.Goal{Aspect: cluster.Back, Subject: name} }

// CodesOf are the codes of unmet goals, each once.
func CodesOf(list []cluster.Unmet) []string {
	return lists.AppendNew(nil, lists.Map(list, func(u cluster.Unmet) string { return u.Code })...)
}

// Verb says what a step does to the nodes that follow. It is safe to remove the entry from before of a node that is
// back: the node stays.
func Verb(s document.Step) string {
	if s.Kind == document.RemoveNode && s.Risk == document.Safe {
		return "remove the old entry of"
	}
	if s.Tie != nil && s.Tie.Home == "" {
		return "untie"
	}
	return s.Kind.Word()
}

// Partial tells whether the plan is about its targets alone.
func (p *Draft) Partial() bool { return len(p.In.Targets) > 0 }

// WantsNode tells whether what a node is to be is planned; "" stands for what is
// about the swarm as a whole, which no target names. What a cut run left on a
// host is planned whatever the targets: it belongs to nothing that could be left
// for later.
func (p *Draft) WantsNode(name string) bool {
	return !p.Partial() || name != "" && slices.Contains(p.In.Targets, name)
}
