package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// lockHazard tells of a run that is at work, for which an apply would have to wait.
func (p *planner) lockHazard() {
	l := p.cluster.AtWork()
	if l == nil {
		return
	}
	then := "Until that run ends, apply refuses to start"
	if p.in.NoLock {
		then = "With -lock=false, apply does not wait for that run, which may be at work on the same hosts"
	}
	p.held(l, "%s has locked the cluster since %s. %s", l.Owner, words.Time(l.CreatedAt), then)
}

// held tells of a lock, with what removes this one.
func (p *planner) held(l *state.Lock, format string, args ...any) {
	p.hazard(diag.LockHeld, 0, "", format, args...)
	p.plan.Hazards[len(p.plan.Hazards)-1].Remedy = fmt.Sprintf("Wait for it. If its machine is gone for good: requeen force-unlock %d", l.Number)
}

// hostHazards tells what of the declared managers, and of the hosts of data that is backed up,
// could not be looked at, unless an unmet goal on that node does.
func (p *planner) hostHazards(needs []*cluster.Need) {
	for _, n := range p.cluster.Nodes {
		h, name := n.Host, n.Declared.Name
		if !n.IsManager() && !slices.ContainsFunc(needs, func(o *cluster.Need) bool { return o.HasDataOn(name) }) {
			continue
		}
		tell := func(of cluster.CauseOf, pr *state.Problem, code, what string) {
			if pr == nil || slices.ContainsFunc(p.plan.Unmet, func(u Unmet) bool { return u.Because == n.Cause(of) }) {
				return
			}
			if _, known := diag.Lookup(pr.Code); known {
				code = pr.Code
			}
			fix := cmp.Or(pr.Remedy, diag.Remedy(code))
			p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: code, Node: name, Text: words.Sentence(what + pr.Text), Remedy: fix})
		}
		tell(cluster.HostProblem, h.Problem, diag.HostUnreachable, name+": ")
		if h.Looked != state.Present || !n.IsManager() {
			continue
		}
		if !h.Service.Stopped() && n.State.State != NodeStopped { // else it can't answer
			tell(cluster.EngineProblem, h.Engine.Problem, diag.EngineUnanswered, name+"'s engine: ")
		} else if d := n.Diagnosis(); d.Crashed && d.Repair != cluster.SetAsideFile && n.State.State != NodeDamaged {
			tell(cluster.LastWords, &state.Problem{Text: fmt.Sprintf("it stopped by itself, with the message %q", d.Words), Remedy: "If the cause is still there, fix it first. Otherwise the engine stops again."}, diag.EngineUnanswered, name+"'s engine: ")
		}
		tell(cluster.DiskProblem, h.SwarmDir.Problem, diag.DiskUnread, name+"'s swarm directory: ")
		tell(cluster.LogProblem, h.SwarmDir.RaftProblem, diag.DiskUnread, name+": ")
	}
}

// managerHazards tells of managers that are not declared, but for those that
// are to be removed, which the unmet goals tell. Of a swarm that does not answer
// the recovery tells them.
func (p *planner) managerHazards() {
	if p.cluster.Observed.Swarm == nil {
		return
	}
	pruned := p.cluster.Undeclared()
	for _, v := range p.cluster.Voters {
		if slices.Contains(pruned, v.Entry) {
			continue
		}
		if v.Node == nil && !p.cluster.MayBeDeclared(v.Entry) {
			p.hazard(diag.UndeclaredManager, 0, "", "Manager %s (%s, node %s) is not in the configuration. It counts for the quorum, but requeen can't check its host",
				cmp.Or(v.Entry.Hostname, "?"), cmp.Or(v.Entry.ManagerAddr, v.Entry.Addr), v.ID)
		}
	}
}

// withoutLock says of every plan that is made without the lock what that means.
func (p *planner) withoutLock() {
	if !p.in.NoLock || len(p.plan.Steps) == 0 {
		return
	}
	for _, h := range p.plan.Hazards {
		if h.Code == diag.NoSharedLock {
			return
		}
	}
	text := "Neither the cluster nor a repository is locked (-lock=false). Only the locks on the hosts keep a second run out"
	if r := p.plan.Recovery; r != nil && r.Backup != "" {
		text += fmt.Sprintf(". Repository %q is only read", r.Repository)
	}
	p.hazard(diag.NoSharedLock, 0, "", "%s", text)
}

// cloneHazard names the hosts that have one machine ID and are several machines.
func (p *planner) cloneHazard() {
	names := map[string][]string{}
	for _, n := range p.cluster.Nodes {
		if n.Host.Looked == state.Present && (n.Doubt == nil || n.Doubt.Code != diag.OneMachineTwice) {
			names[n.Host.MachineID] = append(names[n.Host.MachineID], n.Declared.Name)
		}
	}
	delete(names, "")
	for _, id := range slices.Sorted(maps.Keys(names)) {
		if len(names[id]) > 1 {
			p.hazard(diag.MachineIDShared, 0, "", "%s are different machines with the same machine ID, %s", words.List(names[id]), id)
		}
	}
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

func (p *planner) strayScheduleHazards() {
	for _, b := range StraySchedules(p.cluster.Declared, p.cluster.Observed, p.in.Now) {
		p.hazard(diag.ScheduleStray, 0, b.ScheduledOn, "%s is not in the configuration, but a schedule there made the %q backup %s, %s ago. Its timer, its keys and an old configuration are still on that host, unless someone has removed them",
			b.ScheduledOn, b.Backup, b.ID, words.Span(p.in.Now.Sub(b.TakenAt)))
		p.plan.Hazards[len(p.plan.Hazards)-1].Remedy = state.StrayScheduleRemedy(&b)
	}
}
