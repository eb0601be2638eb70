package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/forecast"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/plan/simulation"
	"github.com/requeen/requeen/schema"
)

// Input is all that a plan is made from.
type Input struct {
	Config *schema.Config
	State  *state.State
	Now    time.Time // read once by the caller; stored as PlannedAt
	// Zone is that of the days and clock times in Restore; nil = UTC.
	Zone        *time.Location
	ToolVersion string
	Backup      bool // every backup is asked for, whatever the age of the newest
	// Made are the backup blocks whose backup was asked for and is there already, since an interrupted
	// run with the same request was finished.
	Made []string
	// Quick limits the backups that are asked for to these applications, such as application.shop. Such a backup
	// counts for nothing in its block.
	Quick []string
	// Restore asks for a restore of this backup (an ID, "latest", or a time such as "yesterday"), also where
	// the swarm is well; Onto names the manager, "" leaves it to the configuration.
	Restore, Onto string
	// Only and Exclude say which parts of a backup are restored: PartSwarm, and its data
	// by kind and name; without Only all that is not excluded.
	Only, Exclude []string
	// SkipBackup rolls applications back without a backup of what is replaced (-skip-backup).
	SkipBackup bool
	// Files are the clean, relative paths that are put back into the one volume or directory of Only (-files).
	Files []string
	// Targets make the plan a partial one: names of declared nodes, and "backup."
	// with the name of a declared backup (-target).
	Targets []string
	// NoLock plans what runs without any repository's lock (-lock=false): nothing
	// is written to a repository then, and nothing that another run may be storing
	// is removed from a host.
	NoLock bool
	// AsOf is set where the repositories were observed as they once were (-as-of). No step writes to one.
	AsOf string
	// Prune plans the removal of backups that no rule keeps, and nothing else
	// (backup prune).
	Prune bool
	// First plans the first backups after a recovery (Plan.FirstBackups): they stop no manager, and no
	// backup is removed.
	First bool
	// Schedules plans these schedules, which follow a recovery (Plan.LaterSchedules), and nothing else.
	Schedules []LaterSchedule
	// Move is what the plan does for a move.
	Move MoveRequest
	// HelperSystems are the systems ("linux/amd64") for which a helper is at
	// hand; nil says that there is one for any.
	HelperSystems []string
	// HelperLacks say why there is none for other systems, by system.
	HelperLacks map[string]HelperLack
	// Here is what is at hand where the plan is made.
	Here Here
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

// mayStore says of a backup that is due where nothing can be stored for it.
func (p *planner) mayStore(n *cluster.Need) {
	if p.in.NoLock {
		p.unmetNeed(n, lockNeeded(n))
	} else if u := p.signNeeded(n); u != nil {
		p.unmetNeed(n, *u)
	}
}

// backup plans one new backup: a manager is stopped, copied and brought back,
// and the copy verified.
func (p *planner) backup(n *cluster.Need) {
	if len(p.busy) > 0 {
		p.unmetNeed(n, Unmet{Code: diag.RunInProgress, About: n.Goal(),
			Reason: words.Capital(n.Reason) + ". No manager is stopped while another run is at work on " + words.List(p.busy) + ".",
			Remedy: diag.Remedy(diag.RunInProgress)})
		return
	}
	c, u := p.choose(n)
	if u == nil {
		u = p.data.BackupUnmet(n)
	}
	if u == nil && p.cluster.Autolocked(c.voter.Node) && !p.cluster.KeyKnown() {
		u = p.noKey(n.Goal(), c.voter.Node)
		if isLive(n) {
			u.Reason = fmt.Sprintf("The swarm is auto-locked, and its unlock key is not known: no running manager gives it, and cluster.unlock_key is %s. Without the key, a copy of %s can't be checked.",
				keyWord(p.cluster.Declared.Cluster.UnlockKey), c.voter.Node.Declared.Name)
		}
	}
	if u != nil {
		p.unmetNeed(n, *u)
		return
	}
	if !isLive(n) {
		p.copyLiveIfNeeded(n, &c)
	}
	n.Met = true
	p.data.BackupSteps(n, c.voter.Node)
	p.backupSteps(n, c)
}

func (p *planner) noKey(goal cluster.Goal, n *cluster.Node) *Unmet {
	return &Unmet{Code: diag.NoUnlockKey, About: goal, Node: n.Declared.Name,
		Reason: fmt.Sprintf("The swarm is auto-locked, and its unlock key is not known: no running manager gives it, and cluster.unlock_key is %s. Without the key, %s can't come back after its engine has stopped.",
			keyWord(p.cluster.Declared.Cluster.UnlockKey), n.Declared.Name),
		Remedy: diag.Remedy(diag.NoUnlockKey) + p.keyBeside()}
}

func keyWord(s schema.Secret) string {
	if s.Set() {
		return "set to a value that is not known here"
	}
	return "not set"
}

// causeFirst puts a swarm without a leader above backups, which wait for one.
func (p *planner) causeFirst() {
	list := p.plan.Unmet
	lost := slices.IndexFunc(list, func(u Unmet) bool { return u.About == GoalLeader(p.in.Config) })
	if lost > 0 && !slices.ContainsFunc(list[:lost], func(u Unmet) bool { return u.About.Aspect != cluster.Stored }) {
		p.plan.Unmet = slices.Concat(list[lost:lost+1], list[:lost], list[lost+1:])
	}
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

// expires bounds a plan that destroys and is no recovery's, and one that brings back what there was:
// weeks later a service or a job of those days is to start for nobody.
func (p *planner) expires() {
	bounded := func(s Step) bool { return s.Destroys() || s.BringsObjects() }
	if slices.ContainsFunc(p.plan.Steps, bounded) && p.plan.BegunUntil().IsZero() {
		p.plan.Expires = p.plan.PlannedAt.Add(document.Expiry)
	}
}
