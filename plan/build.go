package plan

import (
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/forecast"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/plan/simulation"
	"github.com/requeen/requeen/schema"
)

// notHealthy says that no manager is stopped for a backup as the cluster is,
// unless what a cut run left was the cause and the plan mends it.
func (p *planner) notHealthy(needs []*cluster.Need) {
	if p.cluster.Usable() {
		p.afterRecovery(needs)
		return
	}
	mended, told := p.mended() || p.plan.Recovery != nil, p.judged
	reason := fmt.Sprintf("The cluster is %s: %s", p.cluster.Condition.Name, words.Sentence(p.cluster.Condition.Reason))
	if !mended && !told {
		p.unmet(Unmet{Code: diag.NotHealthy, About: p.goalLeader(), Because: cluster.Cause{Of: cluster.ConditionReason},
			Reason: reason, Remedy: p.cluster.ByHand()})
	}
	for _, n := range needs {
		if !n.Due || n.Met || n.Unmet {
			continue
		}
		u := Unmet{Code: diag.NotHealthy, About: n.Goal(), Remedy: "Bring the swarm back first, then plan again.",
			Reason: fmt.Sprintf("%s. The cluster is %s, and a new backup needs a leader that answers.", words.Capital(n.Reason), p.cluster.Condition.Name)}
		if p.plan.Recovery.MakesCluster() && n.Repo != nil && !p.in.NoLock {
			u.Reason = words.Capital(n.Reason) + ". Once its managers are back, the next plan picks one to copy."
		}
		if mended {
			u.Remedy = "Run requeen apply to bring the swarm back, then plan again."
		}
		p.unmetNeed(n, u)
	}
}

// planner puts a plan together: the steps so far, and where they lead.
type planner struct {
	in      Input
	cluster *cluster.Cluster
	was     Margin // before the first step
	sim     *simulation.Simulation
	plan    *Plan
	err     error // the first invariant that a step breaks
	busy    []string

	restores *restore.Planner
	data     *data.Planner
	differs  []Unmet // the last of the plan's unmet goals
	// bringsApplications reports that the recovery goes on until the services run.
	bringsApplications bool
	judged             bool // the ladder said why the swarm is not brought back now

	restraints restraints
	isShaped   bool // the plan compares the swarm's shape with the configuration
	// world is the swarm after the steps, and results are its services.
	world   *forecast.World
	results []forecast.Result
}

// Build decides what to do. The same input gives the same plan, byte for byte.
// An error says that the plan would break an invariant: a mistake of this
// package, never of the operator's.
func Build(in Input) (*Plan, error) {
	if in.Config == nil || in.State == nil {
		return nil, errors.New("plan: a configuration and an observation are needed")
	}
	in, err := in.targeted()
	if err != nil {
		return nil, err
	}
	for restrained := (restraints{}); ; {
		p, err := build(in, restrained)
		if err != nil {
			return nil, err
		}
		var isNew bool
		if restrained, isNew = p.restrain(); !isNew {
			return p.plan, nil
		}
	}
}

// build makes one plan, with the restraints that the plans before it have shown to be needed.
func build(in Input, restrained restraints) (*planner, error) {
	in.Config = restrained.withPostponed(in.Config, in.State)
	asked := AskedBy(in.Restore, in.Only, in.Exclude)
	id := cluster.Identify(in.Config, in.State)
	if in.Restore != "" && in.wantsPart(PartSwarm) {
		id = id.ReplaceBegun()
	}
	c := cluster.JoinAs(in.Config, in.State, id)
	if in.Restore != "" && in.wantsPart(PartSwarm) {
		c.ReplaceActing()
	}
	p := &planner{in: in, restraints: restrained, cluster: c, sim: simulation.Begin(c), plan: &Plan{
		FormatVersion: FormatVersion, ToolVersion: in.ToolVersion,
		Cluster: in.Config.Cluster.Name, SwarmID: c.Identity.ID, ConfigSHA256: in.Config.SHA256,
		PlannedAt: in.Now.UTC().Round(0), Condition: c.Condition, Targets: in.Targets, AsOf: in.AsOf,
		Steps: make([]Step, 0, 16), Unmet: []Unmet{}, Hazards: []Hazard{},
	}}
	p.beginRestores()
	if c.Observed.Swarm != nil {
		p.plan.Epoch = c.Observed.Swarm.Epoch
	}
	before, drawn := simulation.Begin(c), simulation.Begin(c)
	p.was = before.Margin()
	if in.Move.CutOver { // its steps stand for plans that are simulated when they are made
		p.cutOver()
		p.protectionChanges(nil)
		p.plan.Fingerprint, p.plan.Summary = fingerprint(c, &Plan{}, nil), p.cutOverSummary()+p.protectionSummary()
		return p, nil
	}
	needs := p.decideWithHelpers()
	if p.err != nil {
		return nil, fmt.Errorf("plan: %w", p.err)
	}
	if p.in.Restore != "" {
		p.plan.Asked = append(asked, AskedFiles(in.Files)...)
	}
	p.forecast()
	p.causeFirst()
	p.expires()
	p.plan.Fingerprint = fingerprint(c, p.plan, needs)
	p.hazards(needs)
	p.otherSwarmHazard()
	p.findAway()
	p.protectionChanges(needs)
	p.plan.Summary = p.partly(p.summary(p.wanted(needs))) + p.restores.TimeMeaning() + p.protectionSummary()
	if err := simulation.Check(before, p.plan, c); err != nil {
		return nil, fmt.Errorf("plan: %w", err)
	}
	p.plan.Picture = simulation.Picture(c, p.plan, drawn)
	return p, nil
}

// decide fills steps and unmet goals.
func (p *planner) decide() []*cluster.Need {
	if other := p.in.State.Cluster; other != "" && other != p.in.Config.Cluster.Name {
		p.unmet(Unmet{Code: diag.WrongCluster, About: cluster.GoalCluster(p.in.Config),
			Reason: fmt.Sprintf("The observed cluster is %q, but the configuration is for %q. Nothing is planned.", other, p.in.Config.Cluster.Name),
			Remedy: diag.Remedy(diag.WrongCluster)})
		return nil
	}
	if p.cluster.Identity.Problem != nil {
		p.unmet(*p.cluster.Identity.Problem)
		return nil
	}
	if u := p.restores.TimeRefusal(); u != nil {
		p.unmet(*u)
		return nil
	}
	if p.in.Move.Stage != "" {
		p.moveStage()
		return nil
	}
	if u := p.cluster.MoveInTheWay(); u != nil {
		p.unmet(*u)
		return nil
	}
	if len(p.in.Schedules) > 0 {
		p.laterSchedules()
		return nil
	}
	if p.in.Prune {
		needs := p.cluster.Needs(p.in.Now, nil)
		p.pruneAlone(needs)
		return needs
	}
	for _, n := range p.cluster.Nodes {
		if n.Doubt != nil {
			p.unmet(*n.Doubt)
		}
	}
	move := p.aheadMove()
	needs := p.cluster.Needs(p.in.Now, func(block string) bool {
		return p.in.Backup && !slices.Contains(p.in.Made, block) || move != nil && move.Block == block
	})
	for _, n := range needs {
		if move != nil && move.Block == n.Block.Name {
			n.Reason = neededByMove
		}
	}
	if p.in.First {
		for _, n := range needs {
			n.Block.Consistency, n.Block.Keep = schema.ConsistencyLive, nil
		}
	}
	if p.limitToApplications(needs); p.recoveryTargeted() {
		return needs
	}
	for _, n := range p.wanted(needs) {
		if n.Repo != nil {
			p.unlookedCopies(n)
		}
		if n.Repo == nil {
			p.unmetNeed(n, p.cluster.UnusableRepository(n))
		} else if p.in.AsOf != "" {
			n.Due = false // only the present shows whether it is
		} else if n.Unsure != nil {
			p.unmetNeed(n, unsureNeed(n))
		} else if n.Suspect != nil {
			p.unmetNeed(n, suspectNeed(n))
		} else if n.Due {
			p.mayStore(n)
		}
	}
	p.resumeLeft()
	if p.in.AsOf == "" {
		p.leftovers(needs)
	}
	recovery := &recovering{p}
	switch {
	case p.partial(): // recoveries are planned as a whole
	case p.in.Restore != "" && len(p.in.Files) > 0:
		p.orNothing(needs, p.restores.Files)
		return needs
	case p.in.Restore != "" && !p.wantsPart(PartSwarm):
		p.orNothing(needs, p.restores.Parts)
		return needs
	case p.in.Restore != "":
		if !p.orNothing(needs, recovery.restoreAsked) {
			p.notHealthy(p.wanted(needs))
			p.scheduleLacks()
			return needs
		}
	default:
		recovery.recover()
		p.madeAnew()
		recovery.grow()
		p.restores.Continue()
		p.restores.FinishRecovery(needs)
	}
	p.startAway()
	if p.in.AsOf != "" {
		p.endFromPast(needs)
		return needs
	}
	p.dataBack(needs)
	p.checks()
	p.freshBackups(needs)
	if p.shapeWaits().Reason == "" {
		p.restores.PlanRefill(needs, p.wanted(needs))
	}
	p.notHealthy(p.wanted(needs))
	for _, n := range p.wanted(needs) {
		if n.Due && !n.Met && !n.Unmet && p.plan.Recovery == nil {
			p.backup(n)
		}
	}
	p.announceMove(move)
	p.announcePostponed()
	p.lateData(needs)
	p.shape()
	if p.isRecoveryRefused() { // other steps would make the plan look like one that recovers
		p.scheduleLacks()
		return needs
	}
	if len(p.restraints.refusals) == 0 { // its runs would not back up a node that has lost its block
		p.schedules() // before a copy, which can take a day: from then on others may change the cluster
	}
	p.copies(needs)
	p.prune(needs)
	return needs
}

// endFromPast ends a plan that can't write to the repositories. Backups and schedules follow in plans of their own.
func (p *planner) endFromPast(needs []*cluster.Need) {
	p.checks()
	if p.shapeWaits().Reason == "" {
		p.restores.PlanRefill(needs, nil)
	}
	p.notHealthy(nil)
	p.shape()
	if !p.defersSchedules() {
		return
	}
	p.plan.FirstBackups = nil
	for _, n := range needs {
		if !n.Unmet && !p.in.NoLock && !p.leavesDataOut(n.Block) {
			p.plan.FirstBackups = append(p.plan.FirstBackups, n.Block.Name)
		}
	}
	p.schedules()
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

// orNothing plans a restore that was asked for, and no step at all where it can't be planned: a
// backup of the state that somebody wants to leave would be the newest one afterwards.
func (p *planner) orNothing(needs []*cluster.Need, restore func()) bool {
	before := len(p.plan.Steps)
	if restore(); len(p.plan.Steps) > before {
		return true
	}
	p.plan.Steps, p.sim = p.plan.Steps[:0], simulation.Begin(p.cluster)
	for _, n := range needs {
		n.Met = false // by what a cut run had left
	}
	p.plan.Hazards = slices.DeleteFunc(p.plan.Hazards, func(h Hazard) bool { return h.Step > 0 })
	return false
}

// recovering plans how a swarm comes back that has lost its quorum, its disks or its data. What
// other parts ask of recoveries is the planner's own.
type recovering struct{ *planner }

// beginRestores sets up the planners of the applications' part.
func (p *planner) beginRestores() {
	in := p.in
	p.restores = restore.NewPlanner(restore.Input{Now: in.Now, Zone: in.Zone, Restore: in.Restore, Onto: in.Onto, Only: in.Only, Exclude: in.Exclude, Files: in.Files,
		SkipBackup: in.SkipBackup, NoLock: in.NoLock, Prune: in.Prune, HasTargets: p.partial(), CannotDecrypt: in.Here.CannotDecrypt}, p.cluster, p.plan, swarmPlanner{p})
	resolved := p.restores.Resolved()
	p.in.Restore, p.in.Only, p.in.Exclude, p.data = resolved.Restore, resolved.Only, resolved.Exclude, p.restores.Data()
}

// wantsPart reports whether a part of a backup is to be restored.
func (p *planner) wantsPart(part string) bool { return p.in.wantsPart(part) }

func (in Input) wantsPart(part string) bool {
	return data.Request{Only: in.Only, Exclude: in.Exclude}.Wants(part)
}

// swarmPlanner implements restore.Swarm.
type swarmPlanner struct{ p *planner }

func (s swarmPlanner) Add(n *cluster.Node, step Step) int { return s.p.add(n, step) }

func (s swarmPlanner) IsBusy() bool { return len(s.p.busy) > 0 }

func (s swarmPlanner) LeavesToRun(goal cluster.Goal) bool { return s.p.upToRun(goal) }

func (s swarmPlanner) EmptyHosts() []*cluster.Node { return s.p.emptyHosts() }

func (s swarmPlanner) CanJoin(n *cluster.Node) bool { return unjoinable(s.p.cluster, n) == nil }

func (s swarmPlanner) HelperLack(goal cluster.Goal, n *cluster.Node) *Unmet {
	if !s.p.isKnownToLackHelper(n) {
		return nil
	}
	return new(s.p.helperUnmet(goal, n))
}

// wanted are the backups that are planned where they are due.
func (p *planner) wanted(needs []*cluster.Need) []*cluster.Need {
	if !p.partial() {
		return needs
	}
	var list []*cluster.Need
	for _, n := range needs {
		if slices.Contains(p.in.Targets, TargetBackup+n.Block.Name) {
			list = append(list, n)
		}
	}
	return list
}
