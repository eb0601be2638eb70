package data

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/newhost"
	"github.com/requeen/requeen/schema"
)

// CompareSuccessors compares the empty ones among some hosts with the nodes of a backup whose places they take.
// Owners are compared with each source, since it may come from another backup.
func (p *Planner) CompareSuccessors(b *state.Backup, services []state.Application, hosts []*cluster.Node) (refusals []cluster.Unmet) {
	containers := lists.Filter(b.Containers, func(c state.BackupContainer) bool { return p.in.Wants(c.ID()) })
	for _, f := range p.cluster.FormerNodes(b, nil) {
		if f.Successor.Fresh() && slices.Contains(hosts, f.Successor) {
			refusals = lists.AppendNew(refusals, p.CompareHost(newhost.Succession{Cluster: p.cluster.Declared.Cluster,
				Old: p.recordedNode(b, f.Name, f.NodeID), Host: &f.Successor.Host, Services: services, Containers: containers})...)
		}
	}
	return refusals
}

// CompareHost returns the differences of a host that refuse a plan, and adds the others as hazards.
func (p *Planner) CompareHost(s newhost.Succession) (refusals []cluster.Unmet) {
	for _, d := range s.Differences() {
		if !d.MayBeWanted {
			refusals = append(refusals, cluster.Unmet{Code: diag.HostUnfit, About: cluster.Goal{Value: "run the applications on " + s.Host.Name}, Reason: d.Reason, Remedy: d.Remedy})
		} else if !slices.ContainsFunc(p.plan.Hazards, func(h document.Hazard) bool { return h.Text == d.Reason }) {
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.HostDiffers, Text: d.Reason, Remedy: d.Remedy})
		}
	}
	return refusals
}

// otherOwners returns why restored files would belong to other users, or nil. A dump has no owners.
func (p *Planner) otherOwners(c *lineage.Candidate, d Restored) *newhost.Difference {
	if d.IsDump() {
		return nil
	}
	return newhost.OtherOwners(p.recordedNode(p.Holder(c, d.Held.Earlier).Backup, d.Held.Node, d.Held.NodeID), &d.Node.Host)
}

// recordedNode returns a node with its settings at the time of a backup. If it was down then, an earlier backup has
// them. Older releases have recorded only the managers' data roots, and one address.
func (p *Planner) recordedNode(b *state.Backup, name, id string) state.BackupNode {
	setupIn := func(b *state.Backup) state.Setup {
		return lists.Find(b.Nodes, func(n state.BackupNode) bool { return n.NodeID == id }).Setup
	}
	old := state.BackupNode{Name: name, NodeID: id, Setup: setupIn(b)}
	if old.Setup.DataRoot != "" {
		return old
	}
	if b.DataRoots[name] == "" {
		if c := p.builder.NewestUsable(func(o *state.Backup) bool { return o.TakenAt.Before(b.TakenAt) && setupIn(o).DataRoot != "" }); c != nil {
			old.Setup = setupIn(c.Backup)
			return old
		}
	}
	old.Setup.DataRoot = b.DataRoots[name]
	old.Setup.Machine = cmp.Or(lists.Find(b.Data, func(d state.BackupData) bool { return d.Node == name }).Machine,
		lists.Find(b.Containers, func(c state.BackupContainer) bool { return c.Node == name }).Machine)
	if b.Node == name {
		old.Setup.Address = state.HostOf(b.Address)
	}
	return old
}

// Target is the swarm that applications are restored into: the one that answers, or the one that the
// plan's recovery makes.
type Target struct {
	// Services are its services; Known is false where the backup was not opened.
	Services []state.Application
	Known    bool
	Nodes    []TargetNode // that take tasks
	// Arriving are the hosts that get their data before they take tasks, as in a refill or a move.
	Arriving []*cluster.Node
	Formers  []cluster.Former
	// successors are for the plan, and Successions are the same with the IDs of nodes.
	successors  []document.Successor
	Successions []state.Succession
	// dropped are the placement constraints that services lose, by their names.
	dropped map[string][]string
}

// TargetNode is a node as placement constraints see it.
type TargetNode struct {
	state.SwarmNode
	Declared    *cluster.Node // nil where no node block declares it
	LabelsKnown bool
}

// NewID stands for the ID of a node that gets one when it joins.
func NewID(n *cluster.Node) string { return "(new ID of " + n.Declared.Name + ")" }

// LiveTarget returns the swarm that answers.
func (p *Planner) LiveTarget(b *state.Backup) *Target {
	swarm := p.cluster.Observed.Swarm
	d := &Target{Services: swarm.Applications, Known: true}
	for _, n := range swarm.Nodes {
		if n.TakesTasks() {
			d.Nodes = append(d.Nodes, TargetNode{SwarmNode: n, Declared: p.cluster.DeclaredAs(n.ID), LabelsKnown: true})
		}
	}
	for _, f := range p.cluster.FormerNodes(b, b.Opening.Content()) {
		old, now := p.cluster.EntryOf(f.NodeID), f.Successor.Entry
		if isLost := old == nil || old.Lost() || old == now; isLost && now != nil && now.Ready() {
			d.AddSuccessor(f, now.ID, now.Hostname)
		}
	}
	return d
}

// AddUnseen adds the nodes of a store that no declared node stands for, and the workers whose hosts requeen has
// no way to. They may come back by themselves.
func (d *Target) AddUnseen(store *state.Store) {
	for _, id := range slices.Sorted(maps.Keys(store.Nodes)) {
		isDeclared := slices.ContainsFunc(d.Formers, func(f cluster.Former) bool { return f.NodeID == id && !f.Successor.Declared.Connection.None })
		if !isDeclared {
			d.Nodes = append(d.Nodes, TargetNode{SwarmNode: state.SwarmNode{ID: id, Hostname: store.Nodes[id].Hostname, Role: state.RoleWorker}})
		}
	}
}

// AddSuccessor notes what is different of the node that stands for a former one. A hostname that a node
// has now names that node.
func (d *Target) AddSuccessor(f cluster.Former, id, hostname string) {
	s := state.Succession{FormerID: f.NodeID, ID: id}
	isInUse := slices.ContainsFunc(d.Nodes, func(n TargetNode) bool { return n.Declared != nil && strings.EqualFold(n.Hostname, f.Hostname) })
	if !isInUse && !strings.EqualFold(f.Hostname, hostname) {
		s.FormerHostname, s.Hostname = f.Hostname, hostname
	}
	if s.FormerID != s.ID || s.FormerHostname != "" {
		d.Successions = append(d.Successions, s)
		d.successors = append(d.successors, document.Successor{Node: f.Successor.Declared.Name, FormerID: f.NodeID, FormerHostname: s.FormerHostname})
	}
}

// constraints returns the placement constraints of a service's owner, as they are once it is adapted.
func (d *Target) constraints(a *state.Application) []string {
	return state.WithSuccessors(d.keptConstraints(a), d.Successions)
}

func (d *Target) keptConstraints(a *state.Application) []string {
	return slices.DeleteFunc(state.OwnConstraints(a.Constraints), func(c string) bool { return slices.Contains(d.dropped[a.Name], c) })
}

// Takers returns the nodes that a service may start on. A constraint on labels that are not known keeps it
// from none.
func (d *Target) Takers(a *state.Application) (list []TargetNode) {
	return lists.Filter(d.Nodes, func(n TargetNode) bool { return len(d.unfulfilled(a, n)) == 0 })
}

// unfulfilled returns the constraints that keep a service from a node, as its spec has them now.
func (d *Target) unfulfilled(a *state.Application, n TargetNode) []string {
	return lists.Filter(d.keptConstraints(a), func(c string) bool {
		isJudged := n.LabelsKnown || !strings.HasPrefix(strings.TrimSpace(c), "node.labels.")
		return isJudged && len(state.Unfulfilled(&n.SwarmNode, state.WithSuccessors([]string{c}, d.Successions))) > 0
	})
}

// Uses reports whether a service mounts a volume or a directory.
func Uses(a *state.Application, d *cluster.Source) bool {
	if d.Kind == schema.DataVolume {
		return a.MountsVolume(d.Volume) || d.Replaces != nil && d.Replaces.Service == a.Name
	}
	if d.IsInner { // a panel or a file manager that mounts a directory around it keeps running
		return slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool {
			return state.SourceMatches(m.Directory(), d.Path) || state.Within(m.Directory(), d.Path) || m.HasSubpathIn(d.Path)
		})
	}
	return d.Dump == nil && d.Kind != state.DataImage && a.UsesPath(d.Path)
}

// usersNow returns the services of the swarm that answers whose tasks may use a place: those with a task on
// its node, or with none anywhere. A job, or a service that has finished, would run again if it were
// stopped and started.
func (p *Planner) usersNow(d Restored) (names []string) {
	if !p.cluster.Usable() {
		return nil
	}
	device, storage := "", cmp.Or(d.Node.Host.Storage, &state.Storage{})
	if v := storage.Volume(d.Place.Volume); v != nil {
		device = v.Device
	}
	for i := range p.cluster.Observed.Swarm.Applications {
		a := &p.cluster.Observed.Swarm.Applications[i]
		isHere := func(t state.PlannedTask) bool { return t.NodeID == "" || d.Node.Host.IsNode(t.NodeID) }
		mayBeHere := d.Held.Shared || len(a.Tasks) == 0 || slices.ContainsFunc(a.Tasks, isHere) || p.IsAdrift(a)
		hasBoundVolume := slices.ContainsFunc(storage.Containers, func(c state.LocalContainer) bool { // which its spec may only name
			return c.Service == a.Name && c.Running && mounts(lists.Filter(c.Mounts, func(m state.DataMount) bool { return m.Device != "" }), &d.Place)
		})
		if isUser := Uses(a, &d.Place) || device != "" && a.UsesPath(device) || hasBoundVolume; isUser && mayBeHere && !a.IsJob() && !a.Finished {
			names = append(names, a.Name)
		}
	}
	return names
}

// IsAdrift reports whether a replicated service has no task that runs: its next one may start anywhere.
func (p *Planner) IsAdrift(a *state.Application) bool {
	return a.Mode == state.ModeReplicated && !slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool {
		n := p.cluster.EntryOf(t.NodeID)
		return t.Running && n != nil && !n.Down()
	})
}

// WorkedWith reports whether a service had a task on the node on which its data were read.
func WorkedWith(a *state.Application, d *cluster.Source, held state.BackupData) bool {
	return Uses(a, d) && slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return held.Shared || t.NodeID == held.NodeID })
}
