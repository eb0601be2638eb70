package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/simulation"
)

// HelperLack is why there is no requeen program for the hosts of a system.
type HelperLack struct {
	Reason string // a clause
	Remedy string // a sentence that names the file, and where it belongs
}

// lacksHelper reports whether there is no program for the node's system.
func (p *planner) lacksHelper(n *cluster.Node) bool {
	return p.in.HelperSystems != nil && !slices.Contains(p.in.HelperSystems, n.Host.System)
}

// isKnownToLackHelper reports whether the node's system was observed, and there is no program for it.
func (p *planner) isKnownToLackHelper(n *cluster.Node) bool {
	return n != nil && n.Host.System != "" && p.lacksHelper(n)
}

// helperNeed returns a clause without its subject: what the node needs, and why that is missing.
func (p *planner) helperNeed(n *cluster.Node) string {
	why := p.in.HelperLacks[n.Host.System].Reason
	if why == "" {
		why = fmt.Sprintf("only that for %s is available", cmp.Or(words.List(p.in.HelperSystems), "nothing"))
	}
	return fmt.Sprintf("needs the requeen program for %s, and %s", cmp.Or(n.Host.System, "its system, which is not known"), why)
}

func (p *planner) helperRemedy(n *cluster.Node) string {
	return cmp.Or(p.in.HelperLacks[n.Host.System].Remedy, diag.Remedy(diag.HelperMissing))
}

func (p *planner) helperUnmet(goal cluster.Goal, n *cluster.Node) Unmet {
	return Unmet{Code: diag.HelperMissing, About: goal, Node: n.Declared.Name,
		Reason: words.Sentence(n.Declared.Name + " " + p.helperNeed(n)), Remedy: p.helperRemedy(n)}
}

// isUnrelayed reports whether the node's engine is reached through the program, and there is none.
func (p *planner) isUnrelayed(n *cluster.Node) bool {
	return p.isKnownToLackHelper(n) && n.Declared.Connection.Become != ""
}

// engineKinds are the steps that can't be done without the engine of their own nodes.
var engineKinds = []Kind{Retain, Init, Join, Leave, Unlock, RestoreVolume, LoadImage, MakeMounts, StopContainers, RestoreContainers}

// decideWithHelpers decides, and plans nothing if a step would fail for want of the program. An engine that is
// stopped now is not asked when it is observed, so a recovery would find that out halfway.
func (p *planner) decideWithHelpers() []*cluster.Need {
	before, empty := *p, *p.plan
	needs := p.decide()
	var lacking []*cluster.Node
	for _, s := range p.plan.Steps {
		if !slices.Contains(engineKinds, s.Kind) {
			continue
		}
		for _, name := range append([]string{s.Node}, s.With...) {
			if n := p.cluster.Node(name); p.isUnrelayed(n) && !slices.Contains(lacking, n) {
				lacking = append(lacking, n)
			}
		}
	}
	if len(lacking) == 0 || p.err != nil {
		return needs
	}
	*p, *p.plan = before, empty
	p.sim = simulation.Begin(p.cluster)
	for _, n := range lacking {
		p.unmet(p.helperUnmet(cluster.Goal{Value: "reach the engine of " + n.Declared.Name}, n))
	}
	return nil
}

// helperHazards names the program where a step goes on without it.
func (p *planner) helperHazards(s Step) {
	if s.Drill == "" && s.Kind != ArchiveData && s.Kind != PutSchedule {
		return // a plan may have a step for each node
	}
	warn := func(n *cluster.Node, consequence string) {
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.HelperMissing, Step: s.ID, Node: n.Declared.Name,
			Text: words.Sentence(fmt.Sprintf("%s: it %s", consequence, p.helperNeed(n))), Remedy: p.helperRemedy(n)})
	}
	for _, n := range p.cluster.Nodes {
		switch name := n.Declared.Name; {
		case !p.isKnownToLackHelper(n):
		case s.Drill == name && p.isUnrelayed(n):
			warn(n, "The drill can't run on "+name)
		case s.Kind == ArchiveData && isIncrementalOn(s, name):
			warn(n, "The data of "+name+" are stored as full archives")
		case s.Kind == PutSchedule:
			warn(n, "Scheduled runs can't use sudo, unlock a manager or store only changes on "+name)
		}
	}
}

// isIncrementalOn reports whether a step stores data of the node with restic.
func isIncrementalOn(s Step, node string) bool {
	return s.Data != nil && slices.ContainsFunc(s.Data.Sources, func(d DataSource) bool { return d.Node == node && d.Incremental && d.LeftOut == "" })
}

// carriedHelpers are the other systems whose programs a schedule on the node takes along: those of the declared
// nodes. While the system of one is not known, what the schedule has already goes along again.
func (p *planner) carriedHelpers(on *cluster.Node, backup string) []string {
	systems := lists.Map(p.cluster.Nodes, func(n *cluster.Node) string { return n.Host.System })
	if have := on.Host.Schedule(p.cluster.Declared.Cluster.Name, backup); have != nil && slices.Contains(systems, "") {
		systems = append(systems, have.Helpers...)
	}
	return lists.Set(lists.Filter(systems, func(system string) bool {
		return system != "" && system != on.Host.System && (p.in.HelperSystems == nil || slices.Contains(p.in.HelperSystems, system))
	}))
}

// uncarried returns the systems whose programs a schedule should have, and has not.
func uncarried(have *state.HostSchedule, want Schedule) []string {
	return lists.Filter(want.Helpers, func(system string) bool { return !slices.Contains(have.Helpers, system) })
}

// scheduledResticHazards names the nodes that get restic from this machine, but can't from a schedule's host.
func (p *planner) scheduledResticHazards(s Step) {
	if s.Kind != PutSchedule || !p.cluster.Declared.Backup(s.Schedule.Backup).Incremental {
		return
	}
	on := p.cluster.Node(s.Node)
	for _, n := range p.cluster.Nodes {
		if h := n.Host; h.System != "" && h.System != on.Host.System && !h.Restic.IsUsable() {
			p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.ResticMissing, Step: s.ID, Node: n.Declared.Name, Remedy: state.InstallRestic(n.Declared.Name),
				Text: fmt.Sprintf("Scheduled runs can't back up data on %s: it has no usable restic, and that of %s is no program for %s.", n.Declared.Name, s.Node, h.System)})
		}
	}
}
