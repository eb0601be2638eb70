package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/schema"
)

// restoreApplications ends the restore of a swarm with its applications: new workers, images, data, and the
// wait for the services.
func (p *recovering) restoreApplications(c *lineage.Candidate, target *cluster.Node) {
	list, _ := p.data.Restorable(c, p.data.ComesAlong(c)) // restorable has refused the plan otherwise
	for i := range list {
		list[i].Fills = p.plan.Move != nil && list[i].Held.Shared // the old side may need its share again
	}
	p.applicationSteps(data.Restore{From: c, List: list, Replace: p.in.Restore != "", Through: target}, c.Backup.Opening.Content(), nil)
}

// forceApplications brings the applications back after a new cluster was made of a survivor, where a block
// protects them. Hosts that are new or were wiped get their data from the newest backup.
func (p *recovering) forceApplications(survivor *cluster.Node) {
	c := p.newestUsable(p.protectsApplications)
	if c == nil {
		p.awaitUnprotected(survivor)
		return
	}
	c = p.firstCopy(c)
	var lost, lacks []string
	for _, held := range c.Backup.Data {
		d, _ := p.cluster.PlaceOf(c.Backup, held)
		switch n := p.cluster.Node(d.Node); {
		case held.Kind == state.DataImage || !p.data.ComesAlong(c)(held.ID()):
		case held.Dump != nil:
			lost = append(lost, held.ID())
		case n != nil && n.Host.Looked == state.Present:
			if u := p.data.UnmountedShares(c.Backup, func(id string) bool { return id == held.ID() }, p.cluster.Nodes); u != nil { // the other data do not wait for that
				lacks = append(lacks, fmt.Sprintf("%s Mount the share there, then start its services again. If its data are lost, restore them then: requeen plan -restore=%s -only=%s",
					u.Reason, c.Backup.ID, words.Argument(held.ID())))
			} else if n.Fresh() || !held.Shared && held.Machine != state.MachineMark(n.Host.MachineID) {
				lost = append(lost, held.ID())
			} else if text := p.data.EmptiedWords(c.Backup, held, n); text != "" {
				lacks = append(lacks, text)
			}
		case !held.Shared && (n == nil || n.IsManager()) && mayMove(survivor.Host.SwarmDir.Store, held):
			lacks = append(lacks, fmt.Sprintf("%s was on %s, which is lost, so its service starts without it. To restore it on another node, remove the block of %[2]s, "+
				"write replaces = [%[2]q] into that node's, and plan again. Afterwards it is: requeen plan -restore=%s -only=%s", held.ID(), held.Node, c.Backup.ID, words.Argument(held.ID())))
		}
	}
	r := data.Restore{From: c, Through: survivor}
	list, u := p.data.Restorable(c, func(id string) bool { return slices.Contains(lost, id) })
	if why := p.unreadable(c); why != "" || u != nil { // the swarm does not wait for that
		r.WithoutImages = true
		if u != nil {
			why = u.Reason
		}
		if len(lost) > 0 {
			lacks = append(lacks, fmt.Sprintf("%s %s not restored. %s Once that is fixed: requeen plan -restore=%s%s", words.Few(lost, 8), words.Plural(len(lost), "is", "are"), why, c.Backup.ID, data.Flags("only", lost)))
		}
	} else {
		r.List = list
		p.newerPartialHazards(c.Backup, goodCopies(list, false))
	}
	p.applicationSteps(r, survivor.Host.SwarmDir.Store, lacks)
}

// awaitUnprotected waits for the services of a swarm whose applications no backup holds: it has no backup block, as
// init declares a broken one, or none has been made.
func (p *recovering) awaitUnprotected(survivor *cluster.Node) {
	disk, blocks := survivor.Host.SwarmDir, p.cluster.Declared.Backups
	takesSwarmAlone := len(blocks) > 0 && !slices.ContainsFunc(blocks, func(b schema.Backup) bool { return b.Applications != nil })
	if disk.Store == nil || takesSwarmAlone {
		return
	}
	isOnLostManager := func(t state.PlannedTask) bool {
		isThere := slices.ContainsFunc(p.cluster.Nodes, func(n *cluster.Node) bool { return n.Host.IsNode(t.NodeID) })
		return slices.Contains(disk.Raft.ManagerNodes, t.NodeID) && !isThere
	}
	isOwnVolume := func(m state.DataMount) bool { return m.Type == state.MountVolume && !m.Shared && !m.ReadOnly }
	var wait ServiceWait
	for _, a := range disk.Store.Applications {
		if !a.Ran() {
			continue
		}
		wait.Services = append(wait.Services, a.Name)
		if at := slices.IndexFunc(a.Mounts, isOwnVolume); at >= 0 && a.Mode == state.ModeReplicated && slices.ContainsFunc(a.Tasks, isOnLostManager) {
			text := fmt.Sprintf("Service %s had its volume %s on a lost manager, and may start without its data.", a.Name, a.Mounts[at].Source)
			wait.Lacks = append(wait.Lacks, text)
			p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.DataNotHeld, Text: text, Remedy: "No backup has these data. The swarm comes back, and the run ends as a failure."})
		}
	}
	p.awaitServices(data.Restore{Through: survivor, Recovers: true}, wait)
}

// unreadable says why a backup can't be decrypted here, "" where it can.
func (p *planner) unreadable(c *lineage.Candidate) string {
	if repo := p.cluster.Declared.Repository(c.Repository); repo != nil && !repo.Plaintext && repo.Identity == "" {
		return fmt.Sprintf("Repository %q has no identity, and its backups can't be decrypted without one.", c.Repository)
	}
	return p.identityLack(c)
}

// mayMove reports whether a service that the swarm would start elsewhere may use a source. store may be nil.
func mayMove(store *state.Store, held state.BackupData) bool {
	if store == nil {
		return true
	}
	d := &cluster.Source{Kind: held.Kind, Volume: state.SourceSubject(held.Name), Path: state.SourceSubject(held.Name)}
	if v, isOfService := held.ServiceVolume(); isOfService {
		d.Replaces = &v
	}
	return slices.ContainsFunc(store.Applications, func(a state.Application) bool {
		return a.Mode == state.ModeReplicated && a.Replicas > 0 && (!held.Found || data.Uses(&a, d))
	})
}

// applicationSteps are the steps after the new cluster is made of a store, which may be nil. lacks say which data
// are known not to come back.
func (p *recovering) applicationSteps(r data.Restore, store *state.Store, lacks []string) {
	b := r.From.Backup
	p.bringsApplications = true
	p.joinNewWorkers()
	p.replaceLostNodes(b, store)
	r.ID, r.Recovers, r.To = p.plan.Recovery.ID, true, p.recoveredDestination(b, store)
	if !r.WithoutImages {
		r.Images = p.data.ImageLoads(b, r.To, p.wantsPart, r.Replace)
	}
	lost, _ := p.data.ChooseContainers(&r, func(c data.Container) bool { return p.wantsPart(c.Held.ID()) && (r.Replace || c.IsLost()) })
	lacks = append(lacks, lost...)
	p.data.RestoreSteps(r)
	p.data.ContainersHazard(r)
	p.data.LostDatabasesHazard(b)
	wait := ServiceWait{All: !r.To.Known, Containers: p.data.Awaited(r), Volumes: append(p.workingVolumes(b, r.To), p.data.DumpedVolumes(r)...), Lacks: slices.Concat(lacks, p.lackingFound(r), p.data.LackingDumps(r))}
	for _, text := range wait.Lacks {
		p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.DataNotHeld, Text: text, Remedy: "Services that use these data start without them, and the run ends as a failure."})
	}
	p.data.Forecast(r)
	for _, s := range p.plan.Services {
		if s.Ran {
			wait.Services = append(wait.Services, s.Name)
		}
	}
	p.awaitServices(r, wait)
}

// joinNewWorkers plans that the declared workers join that are in no swarm.
func (p *recovering) joinNewWorkers() {
	for _, n := range p.cluster.Workers() {
		if isNewWorker(n) && !p.joins(n.Declared.Name) {
			p.joinNewWorker(n)
		}
	}
}

// isNewWorker reports whether a declared worker is in no swarm, and can join one.
func isNewWorker(n *cluster.Node) bool {
	isFree := n.Fresh() && n.Fenceable() && n.FencedBy() == ""
	return isFree && canJoin(n)
}

func (p *recovering) joinNewWorker(n *cluster.Node) {
	p.step(n, Fence, Safe, holdTimeout, "%s is in no swarm. Checks that once more, and stops its engine only if it may be in one after all", n.Declared.Name)
	p.add(n, Step{Kind: Join, Recovery: p.plan.Recovery.ID, Risk: Safe, TimeoutSeconds: seconds(joinTimeout), Join: &JoinAs{Role: schema.RoleWorker},
		Reason: fmt.Sprintf("%s joins at %s as a new worker.", n.Declared.Name, cmp.Or(p.plan.Recovery.Address, "a manager"))})
}

// canJoin reports whether a host's clock and engine let it join. The next plan says why one can't.
func canJoin(n *cluster.Node) bool {
	return n.Host.ClockSkew.Abs() <= cluster.MaxSkew && !n.Host.HasLiveRestore()
}

// replaceLostNodes gives each new node what its predecessor's entry had, and removes that entry: the swarm
// would wait for it, and its tasks would seem to run.
func (p *recovering) replaceLostNodes(b *state.Backup, store *state.Store) {
	has := func(kind Kind, is func(Step) bool) bool {
		return slices.ContainsFunc(p.plan.Steps, func(s Step) bool { return s.Kind == kind && is(s) })
	}
	isNew := func(n *cluster.Node) bool {
		return p.recoveredID(n, b) == data.NewID(n) && !has(UpdateNode, func(s Step) bool { return s.Node == n.Declared.Name })
	}
	for _, f := range p.cluster.FormerNodes(b, store) {
		n := f.Successor
		isKept := slices.ContainsFunc(p.cluster.Nodes, func(o *cluster.Node) bool { return p.recoveredID(o, b) == f.NodeID })
		switch {
		case isKept || p.recoveredID(n, b) == "" || !isListed(store, f.NodeID) || has(RemoveNode, func(s Step) bool { return s.Entry == f.NodeID }):
		case isNew(n):
			p.replaceEntry(n, f.NodeID)
		default:
			p.add(n, Step{Kind: RemoveNode, Recovery: p.plan.Recovery.ID, Risk: Safe, TimeoutSeconds: seconds(nodeTimeout), Entry: f.NodeID,
				Reason: fmt.Sprintf("Removes the entry %s of the lost node %s, whose place %s takes.", f.NodeID, f.Name, n.Declared.Name)})
		}
	}
	for _, n := range p.cluster.Nodes {
		if declares := len(n.Declared.Labels) > 0 || n.Declared.Availability != ""; declares && isNew(n) {
			p.add(n, Step{Kind: UpdateNode, Recovery: p.plan.Recovery.ID, Risk: Safe, TimeoutSeconds: seconds(nodeTimeout),
				Join:   &JoinAs{Role: n.Declared.Role, Labels: n.Declared.Labels, Availability: n.Declared.Availability},
				Reason: fmt.Sprintf("Gives %s its declared labels and availability.", n.Declared.Name)})
		}
	}
}

// isListed reports whether a store has a node, or is not known.
func isListed(store *state.Store, nodeID string) bool {
	if store == nil {
		return true
	}
	_, listed := store.Nodes[nodeID]
	return listed
}

// lackingFound says which found data the backup was made without, and that no surviving host has.
func (p *planner) lackingFound(r data.Restore) (texts []string) {
	b := r.From.Backup
	for _, held := range b.Data {
		if !held.Found || !held.Missing || held.Kind == state.DataImage || !p.wantsPart(held.ID()) {
			continue
		}
		if n := p.cluster.Successor(held.Node, held.NodeID); n != nil && n.NodeID() != "" && !n.Fresh() {
			continue
		}
		text := fmt.Sprintf("%s is not restored: it could not be read when backup %s was made.", held.ID(), b.ID)
		if other := p.data.Holding(held.ID(), b, b.Backup); other != nil {
			text += fmt.Sprintf(" Backup %s (%s old) has it: requeen plan -restore=%[1]s -only=%[3]s", other.ID, words.Span(p.in.Now.Sub(other.TakenAt)), other.CopyOf(held).ID())
		}
		texts = append(texts, text)
	}
	return texts
}

// workingVolumes returns the volumes on the nodes' own disks that tasks worked with, with their nodes now.
func (p *planner) workingVolumes(b *state.Backup, to *data.Destination) (list []VolumeAt) {
	for _, held := range b.Data {
		d, placed := p.cluster.PlaceOf(b, held)
		if held.Kind != state.DataVolume || held.Shared || held.Missing || !placed || !p.wantsPart(held.ID()) {
			continue
		}
		if slices.ContainsFunc(to.Services, func(a state.Application) bool { return data.WorkedWith(&a, d, held) }) && (d.Replaces == nil || p.restoresSource(held)) {
			list = append(list, VolumeAt{Volume: d.Volume, Node: d.Node})
		}
	}
	return list
}

// restoresSource reports whether a step restores a volume or directory.
func (p *planner) restoresSource(held state.BackupData) bool {
	return slices.ContainsFunc(p.plan.Steps, func(s Step) bool {
		return s.Kind == RestoreVolume && s.DataRestore.Kind == held.Kind && s.DataRestore.Name == held.Name
	})
}

// awaitServices plans the wait for the services, where there may be any.
func (p *planner) awaitServices(r data.Restore, wait ServiceWait) {
	if !wait.All && len(wait.Services)+len(wait.Containers)+len(wait.Lacks) == 0 {
		return
	}
	limit := cmp.Or(p.cluster.Rules().ServiceTimeout, schema.DefaultServiceTimeout)
	which := "the " + words.Count(len(wait.Services), "service", "services")
	if wait.All {
		which = "the services"
	}
	named := wait.Services
	if len(wait.Containers) > 0 {
		which += " and " + words.Count(len(wait.Containers), "container", "containers")
		named = slices.Concat(named, lists.Map(wait.Containers, func(c ContainerAt) string { return c.Name }))
	}
	if r.Recovers {
		p.step(r.Through, AwaitServices, Safe, limit, "Waits up to %s for %s that ran before. The recovery fails if one does not run again, and says why", words.Span(limit), which).Await = &wait
		return
	}
	id := p.data.Step(r.Through, AwaitServices, Safe, limit, DataRestore{ID: r.ID, Backup: r.From.Backup.ID},
		"Waits up to %s for %s. The run fails if one does not run, and says why", words.Span(limit), cmp.Or(words.Some(named), "the services"))
	p.plan.Steps[id-1].Await = &wait
}

// recoveredDestination returns the swarm that the steps so far make of a store, which may be nil.
func (p *recovering) recoveredDestination(b *state.Backup, store *state.Store) *data.Destination {
	d := &data.Destination{Known: store != nil, Formers: p.cluster.FormerNodes(b, store)}
	for _, n := range p.cluster.Nodes {
		id := p.recoveredID(n, b)
		if id == "" || n.Declared.Availability != "" && n.Declared.Availability != schema.AvailabilityActive {
			continue
		}
		labels, areKnown := p.recoveredLabels(n, b, store)
		entry := state.SwarmNode{ID: id, Hostname: n.Host.Hostname, Role: n.Declared.Role, Labels: labels}
		d.Nodes = append(d.Nodes, data.DestinationNode{SwarmNode: entry, Declared: n, LabelsKnown: areKnown})
	}
	if store != nil {
		d.Services = store.Applications
		d.AddUnseen(store)
	}
	for _, f := range d.Formers {
		if id := p.recoveredID(f.Successor, b); id != "" {
			d.AddSuccessor(f, id, f.Successor.Host.Hostname)
		}
	}
	return d
}

// recoveredLabels returns the labels of a node in the new cluster: the declared ones, or those of the entry that it
// keeps or takes over.
func (p *recovering) recoveredLabels(n *cluster.Node, b *state.Backup, store *state.Store) (labels map[string]string, areKnown bool) {
	if n.Declared.Labels != nil || store == nil {
		return n.Declared.Labels, n.Declared.Labels != nil
	}
	id := p.recoveredID(n, b)
	for _, s := range p.plan.Steps {
		if s.Kind == UpdateNode && s.Node == n.Declared.Name && s.Entry != "" {
			id = s.Entry
		}
	}
	_, isListed := store.Nodes[id]
	return store.NodeLabels[id], isListed && store.NodeLabels != nil
}

// recoveredID returns the ID of a node in the new cluster, "" where it is not known to take part.
func (p *recovering) recoveredID(n *cluster.Node, b *state.Backup) string {
	r := p.plan.Recovery
	isTarget := n.Declared.Name == r.Node
	switch {
	case isTarget && r.FreshIdentity, p.joinsAsNew(n):
		return data.NewID(n)
	case isTarget && r.Rung == RungRestore:
		return b.NodeID
	}
	return n.NodeID()
}

// joinsAsNew reports whether a step lets a node join without its certificates.
func (p *planner) joinsAsNew(n *cluster.Node) bool {
	return slices.ContainsFunc(p.plan.Steps, func(s Step) bool { return s.Kind == Join && s.Node == n.Declared.Name && !s.Join.Keep })
}
