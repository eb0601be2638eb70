package plan

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/backup"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/recovery"
	"github.com/requeen/requeen/plan/internal/restore"
	"github.com/requeen/requeen/plan/internal/schedule"
	"github.com/requeen/requeen/plan/internal/shape"
	"github.com/requeen/requeen/plan/simulation"
)

// planner has the rooms that work on one draft.
type planner struct {
	*draft.Draft
	finder    *latest.Finder
	hosts     *hosts.Checks
	restores  *restore.Planner
	recovery  *recovery.Planner
	backups   *backup.Planner
	shape     *shape.Planner
	moves     *shape.Mover
	schedules *schedule.Planner

	restraints shape.Restraints
	asked      []string // the flags of a restore, as they were typed
	// checked and drawn are the cluster before the first step, for the check and for the picture.
	checked, drawn *simulation.Simulation
	hasEnded       bool // no further phase runs
}

// join joins the configuration with the observation, and returns a planner with an empty draft.
func join(in Input, restraints shape.Restraints) *planner {
	in.Config = restraints.WithPostponed(in.Config, in.State)
	p := &planner{Draft: draft.New(in), restraints: restraints, asked: append(AskedBy(in.Restore, in.Only, in.Exclude), AskedFiles(in.Files)...)}
	p.finder = latest.NewFinder(p.Draft)
	p.hosts = hosts.NewChecks(p.Draft, p.finder)
	p.restores = restore.NewPlanner(p.Draft, p.finder, p.hosts)
	p.checked, p.drawn = simulation.Begin(p.Cluster), simulation.Begin(p.Cluster)
	p.resetRooms()
	return p
}

// resetRooms makes the rooms that remember steps of the swarm.
func (p *planner) resetRooms() {
	p.recovery = recovery.NewPlanner(p.Draft, p.finder, p.hosts, p.restores)
	p.backups = backup.NewPlanner(p.Draft, p.finder, p.hosts, p.recovery)
	p.shape = shape.NewPlanner(p.Draft, p.hosts, p.restores, p.restraints)
	p.moves = shape.NewMover(p.shape, p.finder, p.recovery, p.backups)
	p.schedules = schedule.NewPlanner(p.Draft, p.finder, p.hosts, p.restores, p.recovery)
}

// addSteps runs the phases. It plans nothing if a step would fail for want of requeen's program: an engine that is
// stopped now is not asked when it is observed, so a recovery would find that out halfway.
func (p *planner) addSteps(phases []phase) error {
	empty := *p.Plan
	for _, run := range phases {
		if run(); p.hasEnded {
			break
		}
	}
	lacking := p.unrelayedNodes()
	if len(lacking) == 0 || p.Err != nil {
		return p.Err
	}
	*p.Plan, p.Sim, p.Needs, p.Busy = empty, simulation.Begin(p.Cluster), nil, nil
	p.resetRooms()
	for _, n := range lacking {
		p.Unmet(p.hosts.HelperUnmet(cluster.Goal{Value: "reach the engine of " + n.Declared.Name}, n))
	}
	return nil
}

// engineKinds are the steps that can't be done without the engine of their own nodes.
var engineKinds = []Kind{Retain, Init, Join, Leave, Unlock, RestoreVolume, LoadImage, MakeMounts, StopContainers, RestoreContainers}

// unrelayedNodes returns the nodes whose engines a step needs and can't reach.
func (p *planner) unrelayedNodes() (nodes []*cluster.Node) {
	for _, s := range p.Plan.Steps {
		if !slices.Contains(engineKinds, s.Kind) {
			continue
		}
		for _, name := range append([]string{s.Node}, s.With...) {
			if n := p.Cluster.Membership.Node(name); p.hosts.IsUnrelayed(n) {
				nodes = lists.AppendNew(nodes, n)
			}
		}
	}
	return nodes
}

// describe adds what a reader and a later apply have to know of the steps.
func (p *planner) describe() {
	if p.In.Restore != "" {
		p.Plan.Asked = p.asked
	}
	p.causeFirst()
	p.markFollowUps()
	p.backups.AnnounceFollowing()
	p.expires()
	p.Plan.Fingerprint = fingerprint(p.Cluster, p.Plan, p.Needs)
	p.hazards()
	p.recovery.OtherSwarmHazard()
	p.findAway()
	p.findBackupGaps()
	p.findTroubles()
	p.backups.Protection.ProtectionChanges()
	p.Plan.Summary = p.partly(p.summary(p.Wanted())) + p.finder.TimeMeaning() + p.backups.Protection.ProtectionSummary()
}

// check plays the steps through, and draws the cluster after each.
func (p *planner) check() error {
	if err := simulation.Check(p.checked, p.Plan, p.Cluster); err != nil {
		return err
	}
	p.Plan.Picture = simulation.Picture(p.Cluster, p.Plan, p.drawn)
	return nil
}

func (p *planner) planCutOver() {
	p.moves.CutOver()
	p.findTroubles()
	p.backups.Protection.ProtectionChanges()
	p.Plan.Fingerprint, p.Plan.Summary = fingerprint(p.Cluster, &Plan{}, nil), p.moves.CutOverSummary()+p.backups.Protection.ProtectionSummary()
}

// causeFirst puts a swarm without a leader above backups, which wait for one.
func (p *planner) causeFirst() {
	list := p.Plan.Unmet
	lost := slices.IndexFunc(list, func(u Unmet) bool { return u.About == p.GoalLeader() })
	if lost > 0 && !slices.ContainsFunc(list[:lost], func(u Unmet) bool { return u.About.Aspect != cluster.Stored }) {
		p.Plan.Unmet = slices.Concat(list[lost:lost+1], list[:lost], list[lost+1:])
	}
}

// expires bounds a plan that destroys and is no recovery's, and one that brings back what there was:
// weeks later a service or a job of those days is to start for nobody.
func (p *planner) expires() {
	bounded := func(s Step) bool { return s.Destroys() || s.BringsObjects() }
	if slices.ContainsFunc(p.Plan.Steps, bounded) && p.Plan.BegunUntil().IsZero() {
		p.Plan.Expires = p.Plan.PlannedAt.Add(document.Expiry)
	}
}
