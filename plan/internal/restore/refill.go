package restore

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/schema"
)

// refill is what empty hosts get before they join a swarm that lives: the data and images of the nodes whose
// places they take. No task runs there yet, so none can start without them, and no service has to be stopped.
type refill struct {
	hosts      []*cluster.Node
	to         *data.Destination
	restores   []data.Restore // one for each backup
	containers data.Restore   // of the newest backup, with its containers alone
	lacks      []string       // say which data do not come back
	unmet      *cluster.Unmet // why the data can't come
}

// ProtectsApplications reports whether a backup is of a block that has applications, and holds all of them.
func (p *Planner) ProtectsApplications(b *state.Backup) bool {
	block := p.cluster.Declared.Backup(b.Backup)
	return block != nil && block.Applications != nil && !b.IsPartial()
}

// PlanRefill finds out what the empty hosts get. Each source comes from the newest backup with a good copy,
// because backups go on while a node is lost. A backup that is due waits until the data are back.
func (p *Planner) PlanRefill(needs, wanted []*cluster.Need) {
	hosts := p.refillHosts()
	mayJoin := p.cluster.Usable() && p.cluster.Through() != nil
	if !mayJoin || !p.Refills() {
		return
	}
	f, newest := &p.refill, p.NewestUsable(p.ProtectsApplications)
	if newest == nil {
		f.unmet = p.unreadRepository(needs)
		return
	}
	f.hosts, f.to = hosts, p.destinationWith(newest.Backup, hosts)
	if len(hosts) == 0 && !p.namesLostNode(f.to) {
		return
	}
	all := p.withNewerSources(newest.Backup)
	if f.unmet = p.data.UnmountedShares(all, p.wantsPart, hosts); f.unmet != nil {
		return
	}
	var backups []*lineage.Candidate
	from := map[string][]string{} // the sources by the IDs of their backups
	for _, listed := range all.Data {
		c := p.bestCopy(listed)
		if c == nil || !p.wantsPart(listed.ID()) {
			continue
		}
		if from[c.Backup.ID] == nil {
			backups = append(backups, c)
		}
		from[c.Backup.ID] = append(from[c.Backup.ID], c.Backup.CopyOf(listed).ID())
	}
	for _, c := range backups {
		if f.unmet = p.addRefill(f, c, func(id string) bool { return slices.Contains(from[c.Backup.ID], id) }); f.unmet != nil {
			f.restores = nil
			return
		}
	}
	p.chooseRefillContainers(newest)
	if len(f.restores) == 0 { // constraints may name the lost nodes all the same
		f.restores = []data.Restore{{ID: p.data.NewRestoreID(newest), From: newest, To: f.to, Through: p.cluster.Through()}}
		return
	}
	for _, n := range wanted {
		if isToCome := n.Due && !n.Met && !n.Unmet; isToCome && n.Block.Applications != nil {
			n.Due, p.plan.FirstBackups = false, append(p.plan.FirstBackups, n.Block.Name)
		}
	}
}

// refillHosts returns the empty hosts that can join.
func (p *Planner) refillHosts() []*cluster.Node {
	return slices.DeleteFunc(p.swarm.EmptyHosts(), func(n *cluster.Node) bool { return !p.swarm.CanJoin(n) })
}

// Refills reports whether empty hosts are filled before they join. An interrupted recovery that has data
// left to restore brings those itself.
func (p *Planner) Refills() bool {
	hasApplications := slices.ContainsFunc(p.cluster.Declared.Backups, func(b schema.Backup) bool { return b.Applications != nil })
	return hasApplications && p.cluster.Usable() && p.recoveryRestore() == nil
}

// unreadRepository says that the applications' backups can't be seen, nil where they can.
func (p *Planner) unreadRepository(needs []*cluster.Need) *cluster.Unmet {
	at := slices.IndexFunc(needs, func(n *cluster.Need) bool { return n.Block.Applications != nil && n.Repo == nil })
	if at < 0 || len(p.in.Exclude) > 0 {
		return nil
	}
	return &cluster.Unmet{Code: diag.BackupUnfit, Reason: fmt.Sprintf("Repository %q can't be read, and may hold data for it.", needs[at].Block.Repository),
		Remedy: "Make the repository reachable, then plan again. " + withoutRefill}
}

const withoutRefill = "To join without the data: -exclude='volume.*,directory.*'"

// namesLostNode reports whether a service has no task because a constraint names a node that has been replaced,
// as after an interrupted refill, and no step changes that yet.
func (p *Planner) namesLostNode(to *data.Destination) bool {
	isAdapted := slices.ContainsFunc(p.plan.Steps, func(s document.Step) bool { return s.Kind == document.Adapt })
	return !isAdapted && !p.in.HasTargets && slices.ContainsFunc(to.Services, func(a state.Application) bool {
		return p.lacksTask(a) && data.Adaptation(&a, to, nil) != ""
	})
}

// wasRestored reports whether a host remembers a finished restore of the data.
func wasRestored(d data.Restored) bool {
	return slices.ContainsFunc(d.Node.RestoresOf(d.Held.ID()), func(r state.HostRestore) bool { return r.Phase == state.RestoreDone })
}

// RefillRefusal says why a host does not join, nil where it does.
func (p *Planner) RefillRefusal(n *cluster.Node) *cluster.Unmet {
	if p.refill.unmet == nil {
		return nil
	}
	u := *p.refill.unmet
	u.Reason = n.Declared.Name + " does not join yet, so that no service starts without its data. " + u.Reason
	return &u
}

// bestCopy returns the newest backup with a good copy of a source, else the newest with any, else nil.
func (p *Planner) bestCopy(listed state.BackupData) *lineage.Candidate {
	isGood := func(b *state.Backup) bool { return b.CopyOf(listed) != nil && b.HoldsWhole(b.CopyOf(listed).ID()) }
	if c := p.NewestUsable(isGood); c != nil {
		return c
	}
	return p.NewestUsable(func(b *state.Backup) bool { return b.CopyOf(listed) != nil })
}

// destinationWith returns the swarm that answers, once the hosts have joined it.
func (p *Planner) destinationWith(b *state.Backup, hosts []*cluster.Node) *data.Destination {
	d := p.data.LiveDestination(b)
	for _, n := range hosts {
		entry := state.SwarmNode{ID: data.NewID(n), Hostname: n.Host.Hostname, Role: n.Declared.Role, Labels: n.Declared.Labels}
		d.Nodes = append(d.Nodes, data.DestinationNode{SwarmNode: entry, Declared: n, LabelsKnown: n.Declared.Labels != nil})
	}
	for _, f := range p.cluster.FormerNodes(b, nil) {
		if old := p.cluster.EntryOf(f.NodeID); slices.Contains(hosts, f.Successor) && (old == nil || old.Lost()) {
			d.AddSuccessor(f, data.NewID(f.Successor), f.Successor.Host.Hostname)
		}
	}
	return d
}

// addRefill adds those of the wanted sources of a backup that the hosts lack.
func (p *Planner) addRefill(f *refill, c *lineage.Candidate, wanted func(id string) bool) *cluster.Unmet {
	b := c.Backup
	list, u := p.data.Restorable(c, func(id string) bool { return wanted(id) && p.wasLostWith(f.hosts, b, *b.Source(id)) })
	if u != nil {
		return u
	}
	r := data.Restore{ID: p.data.NewRestoreID(c), From: c, To: f.to, Through: p.cluster.Through()}
	for _, d := range list {
		isItsOwn := d.Held.Machine == state.MachineMark(d.Node.Host.MachineID) || wasRestored(d)
		if d.Place.Quiesce = nil; d.IsGone() || !isItsOwn {
			r.List = append(r.List, d)
		}
	}
	for _, load := range p.data.ImageLoads(b, f.to, wanted, false) {
		onHosts := slices.DeleteFunc(slices.Clone(load.Nodes), func(n *cluster.Node) bool { return !p.needsImage(f, n, b, load.Held) })
		if len(onHosts) == 0 {
			continue
		}
		if !state.IsPinned(load.Held.Image.Reference) {
			load.Nodes = onHosts
		}
		r.Images = append(r.Images, load)
	}
	why := p.Unreadable(c)
	switch {
	case why != "" && len(r.List) > 0:
		return &cluster.Unmet{Code: diag.BackupUnfit, Reason: why, Remedy: "Plan where the identity is. " + withoutRefill}
	case why == "" && len(r.List)+len(r.Images) > 0:
		f.restores = append(f.restores, r)
	}
	return nil
}

// needsImage reports whether one of the hosts had an image, or a service can't run without it there. On
// any other node the image would let a service start without its data.
func (p *Planner) needsImage(f *refill, n *cluster.Node, b *state.Backup, held state.BackupData) bool {
	isBound := func(a *state.Application) bool {
		takers := f.to.Takers(a)
		hasOther := slices.ContainsFunc(takers, func(o data.DestinationNode) bool { return !slices.Contains(f.hosts, o.Declared) })
		return a.Mode == state.ModeGlobal || !hasOther
	}
	hadIt := p.cluster.Successor(held.Node, held.NodeID) == n || slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool {
		return c.Image == held.Image.Reference && p.cluster.Successor(c.Node, c.NodeID) == n
	})
	return slices.Contains(f.hosts, n) && (hadIt || slices.ContainsFunc(data.UsersOfImage(f.to, held.Image.Reference), isBound))
}

// wasLostWith reports whether a volume or directory belongs on one of the hosts. It warns of one that was there,
// and whose service has started elsewhere since.
func (p *Planner) wasLostWith(hosts []*cluster.Node, b *state.Backup, held state.BackupData) bool {
	if held.Dump != nil {
		p.lostDump(hosts, b, held)
		return false
	}
	d, placed := p.cluster.PlaceOf(b, held)
	if !placed || held.Shared || held.Kind == state.DataImage {
		return false
	}
	belongs := slices.Contains(hosts, p.cluster.Node(d.Node))
	if !belongs && slices.Contains(hosts, p.cluster.Successor(held.Node, held.NodeID)) {
		h := document.Hazard{Code: diag.DataLeftBehind, Node: d.Node,
			Text:   fmt.Sprintf("%s was on %s, whose host is lost. Its service works on %s now, without these data.", held.ID(), held.Node, d.Node),
			Remedy: fmt.Sprintf("To restore them there: requeen plan -restore=%s -only=%s", b.ID, words.Argument(held.ID()))}
		p.plan.Hazards, p.refill.lacks = append(p.plan.Hazards, h), append(p.refill.lacks, h.Text+" "+h.Remedy)
	}
	return belongs
}

// FillSteps are the steps before the hosts join.
func (p *Planner) FillSteps() {
	for _, r := range p.refill.restores {
		for _, load := range r.Images {
			p.data.LoadImageStep(r, load)
		}
		for _, d := range r.List {
			p.data.RestoreVolumeStep(r, d)
		}
		p.data.ContainersHazard(r)
	}
	if len(p.refill.restores) > 0 && p.refill.containers.From != nil {
		p.data.ExcludedSteps(p.refill.containers, p.refill.hosts)
		if !p.refill.containers.WithoutImages { // the identity is here
			p.data.SharedVolumeSteps(p.refill.containers, p.refill.hosts)
		}
	}
	p.recordRefillContainers()
}

// StartSteps are the steps after the hosts have joined: services that have no task get theirs.
func (p *Planner) StartSteps() {
	f := &p.refill
	if len(f.restores) == 0 {
		return
	}
	all := f.restores[0]
	for _, r := range f.restores[1:] {
		all.List, all.Images = slices.Concat(all.List, r.List), slices.Concat(all.Images, r.Images)
	}
	p.data.AdaptStep(all, nil)
	p.refillContainerSteps()
	wait := document.ServiceWait{Containers: p.data.Awaited(f.containers), Lacks: f.lacks}
	for i := range f.to.Services {
		a := &f.to.Services[i]
		isTaken := slices.ContainsFunc(f.to.Takers(a), func(n data.DestinationNode) bool { return slices.Contains(f.hosts, n.Declared) })
		isDown := a.Replicas > 0 && !a.Finished && p.data.IsAdrift(a)
		if !isTaken && len(f.hosts) > 0 || !isDown || !serves(all, a) {
			continue
		}
		wait.Services = append(wait.Services, a.Name)
		for _, d := range all.List {
			if d.Place.Volume != "" && data.Uses(a, &d.Place) {
				wait.Volumes = append(wait.Volumes, document.VolumeAt{Volume: d.Place.Volume, Node: d.Place.Node})
			}
		}
	}
	p.AwaitServices(all, wait)
}

// serves reports whether a restore brings something that a service needs.
func serves(r data.Restore, a *state.Application) bool {
	return slices.ContainsFunc(r.List, func(d data.Restored) bool { return data.Uses(a, &d.Place) }) ||
		slices.ContainsFunc(r.Images, func(l data.ImageLoad) bool { return slices.Contains(l.Waiting, a.Name) }) ||
		data.Adaptation(a, r.To, nil) != ""
}

// lostDump notes a dump of which a replaced host had the only files. It can't be fed before that host has joined.
func (p *Planner) lostDump(hosts []*cluster.Node, b *state.Backup, held state.BackupData) {
	if !slices.Contains(hosts, p.cluster.Successor(held.Node, held.NodeID)) || p.data.IsRedundant(b, held, p.wantsPart) {
		return
	}
	h := document.Hazard{Code: diag.DataLeftBehind, Text: fmt.Sprintf("%s ran on %s, whose host is lost. Its dump is not restored by this plan.", held.Dump.Service, held.Node),
		Remedy: fmt.Sprintf("Once the service runs: requeen plan -restore=%s -only=%s", b.ID, held.ID())}
	p.plan.Hazards, p.refill.lacks = append(p.plan.Hazards, h), append(p.refill.lacks, h.Text+" "+h.Remedy)
}
