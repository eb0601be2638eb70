package restore

import (
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/selection"
)

// Planner adds the restores of applications to a plan.
type Planner struct {
	*common
	Refill *Refill
}

// The parts of the room that several kinds of restores use.
type (
	// InnerSources divides directories that applications share, and gives sources other names.
	InnerSources struct{ *common }
	// comparer compares what is restored with what runs.
	comparer struct{ *common }
)

// common is what the types of this room share.
type common struct {
	*draft.Draft
	// AllThere says that the swarm has what was asked for, "" where it lacks any of it.
	AllThere string
	Data     *data.Planner
	Inner    *InnerSources

	finder   *latest.Finder
	search   *latest.Search
	hosts    *hosts.Checks
	places   *data.Places
	images   *data.Images
	comparer *comparer
	newer    []newer // of the recovery, newest first
	// serverOrigins are the older backups from which a recovery takes database services, by their names.
	serverOrigins map[string]*lineage.Candidate
}

// NewPlanner returns the Planner of a draft.
func NewPlanner(d *draft.Draft, finder *latest.Finder, checks *hosts.Checks) *Planner {
	steps := data.NewPlanner(d, finder)
	c := &common{Draft: d, Data: steps, finder: finder, search: latest.NewSearch(finder), hosts: checks, places: steps.Places, images: steps.Images}
	p := &Planner{common: c}
	c.Inner, c.comparer, p.Refill = &InnerSources{c}, &comparer{c}, &Refill{common: c, planner: p}
	return p
}

// withScratchPlan returns a copy for choosing objects. It has its own input, and its findings go to an empty plan.
func (p *Planner) withScratchPlan() *common {
	c, d, finder := *p.common, *p.Draft, *p.finder
	d.Plan, finder.Draft = &document.Plan{}, &d
	c.Draft, c.finder, c.search = &d, &finder, latest.NewSearch(&finder)
	return &c
}

// PlanParts plans a restore into a living swarm, unless it stops a service whose database is in an
// anonymous volume that it does not restore.
func (p *Planner) PlanParts() {
	before := len(p.Plan.Steps)
	p.restorePartsAsked()
	var stopped []string
	for _, s := range p.Plan.Steps[before:] {
		if s.Kind == document.Quiesce && s.DataRestore != nil {
			stopped = append(stopped, s.DataRestore.Services...)
		}
	}
	slices.Sort(stopped)
	for _, service := range slices.Compact(stopped) {
		if db := p.Cluster.Workloads.DatabaseLostByStop(service); db != nil && !p.restoresAnonymous(db) {
			p.Plan.Steps, p.Plan.Rollback, p.Plan.Comparisons = p.Plan.Steps[:before], nil, nil
			p.Unmet(cluster.Unmet{Code: diag.DataUnfit, About: cluster.Goal{Value: "restore data of backup " + p.In.Restore},
				Reason: "The service " + db.Reason() + ".", Remedy: db.Remedy() + "."})
		}
	}
	p.warnOfPasswords(p.Plan.Steps[before:])
}

// PlanFiles plans the step that puts single files back.
func (p *Planner) PlanFiles() {
	goal := cluster.Goal{Value: "put files back from backup " + p.In.Restore}
	if p.IsBusy() || p.In.Restore == "latest" && p.finder.RefusesClock(goal) {
		return
	}
	c, why := p.finder.AskedBackup()
	switch {
	case c == nil:
		p.Unmet(p.finder.NoBackup(goal, why))
	case p.finder.Unreadable(c) != "":
		p.Unmet(cluster.Unmet{Code: diag.BackupUnfit, About: goal, Reason: p.finder.Unreadable(c), Remedy: diag.Remedy(diag.BackupUnfit)})
	case !p.Cluster.Quorum.IsSwarmUsable():
		p.Unmet(cluster.Unmet{Code: diag.NotHealthy, About: goal, Reason: "No manager answers for the swarm.",
			Remedy: "Bring the swarm back first: requeen plan. Or get the files onto this machine: requeen backup files"})
	default:
		if u := p.Data.FilesStep(goal, c, p.In.Files); u != nil {
			p.Unmet(*u)
		} else if u := p.hosts.HelperLack(goal, p.Cluster.Membership.Node(p.Plan.Steps[len(p.Plan.Steps)-1].Node)); u != nil {
			p.Plan.Steps = p.Plan.Steps[:0]
			p.Unmet(*u)
		}
	}
}

// ContinueRestores plans what is left of restores of data that were cut.
func (p *Planner) ContinueRestores() {
	if !p.Cluster.Quorum.IsSwarmUsable() || p.IsBusy() {
		return
	}
	for _, r := range cluster.PendingRestores(p.Cluster.Observed) {
		if p.Plan.Recovery == nil && !p.Refill.ComesFirst() {
			p.goOnRestore(r)
			continue
		}
		remedy := "Run requeen apply to bring the nodes back, then plan again."
		if slices.ContainsFunc(r.Sources, func(source string) bool { return !p.WantsPart(source) }) {
			remedy = "This plan brings the nodes back first. After that, leave the data out again, or they are restored: requeen apply" + selection.Flags("exclude", p.In.Exclude)
		} else if r.Backup != "" && len(r.Sources) > 0 && len(r.Newer) == 0 {
			remedy += " To restore the data now, without waiting for them: requeen plan -restore=" + r.Backup + selection.Flags("only", r.Sources)
		}
		p.Unmet(cluster.Unmet{Code: diag.NotHealthy, About: goal(r), Remedy: remedy,
			Reason: "A restore of their data was interrupted. It continues once the nodes are back."})
	}
	if p.Plan.Recovery == nil && slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData) {
		p.postponeApplicationBackups()
	}
}

// postponeApplicationBackups lets the due backups of applications follow the steps. Before the data are back, they
// would not find what they are to hold.
func (p *Planner) postponeApplicationBackups() {
	for _, n := range p.Wanted() {
		if isOpen := n.Due && !n.Met && !n.Unmet; isOpen && n.Block.Applications != nil {
			n.Due, p.Plan.FirstBackups = false, append(p.Plan.FirstBackups, n.Block.Name)
		}
	}
}

// FinishRecovery plans the end of an interrupted recovery, once its nodes are back: services name the
// successors of lost nodes, and the run waits for them.
func (p *Planner) FinishRecovery() {
	from, through := p.UnfinishedFrom(), p.Cluster.Quorum.PreferredManager()
	if from == nil || through == nil || p.Plan.Recovery != nil || p.IsBusy() {
		return
	}
	if p.Refill.Refills() && len(p.hosts.EmptyHosts()) > 0 || p.Refill.ComesFirst() {
		return // their refill waits for the services
	}
	swarm := p.Cluster.Observed.Swarm
	r := data.Restore{ID: swarm.Epoch, From: from, Through: through, To: p.places.LiveTarget(from.Backup)}
	continues := slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData)
	if !continues && len(cluster.PendingRestores(p.Cluster.Observed)) > 0 {
		return // an unmet goal says why it can't continue
	}
	if !slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool { return s.Kind == document.Adapt }) {
		p.Data.AdaptStep(r, nil)
	}
	delayed := delayedByRecovery(swarm)
	lacksTasks := len(delayed) > 0 || slices.ContainsFunc(swarm.Applications, p.lacksTask)
	if !slices.ContainsFunc(p.Plan.Steps, document.Step.RestoresData) && !lacksTasks {
		return
	}
	if last := len(p.Plan.Steps) - 1; continues && p.Plan.Steps[last].Await != nil { // one wait serves both
		r.Wait, p.Plan.Steps = *p.Plan.Steps[last].Await, p.Plan.Steps[:last]
	}
	r.Wait.All, r.Wait.Services, r.Wait.Volumes = true, nil, p.workingVolumes(r)
	r.Wait.SlowToRestart = delayed
	p.Data.Await(r)
	s := &p.Plan.Steps[len(p.Plan.Steps)-1]
	s.Reason = "Recovery " + r.ID + " has not ended with a backup. " + s.Reason
}
