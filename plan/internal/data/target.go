package data

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/newhost"
	"github.com/requeen/requeen/schema"
)

// CheckReplacementHosts compares each host in hosts that has no swarm state with the node of backup b that it replaces. It
// returns the differences that refuse the plan, and adds the others as hazards. File ownership is checked separately
// for each source, because a source may come from another backup.
func (p *DestinationResolver) CheckReplacementHosts(
	b *state.Backup, services []state.Application, hosts []*cluster.Node,
) (refusals []cluster.Unmet) {
	containers := lists.Filter(b.Containers, func(c state.BackupContainer) bool { return p.FlagsSelectPart(c.ID()) })
	for _, f := range p.Cluster.Membership.BackupNodesWithSuccessors(b, nil) {
		if f.Successor.Fresh() && slices.Contains(hosts, f.Successor) {
			refusals = lists.AppendIfAbsent(refusals, p.CheckReplacementHost(newhost.HostReplacement{
				Cluster:               p.Cluster.Declared.Cluster,
				OldNode:               p.nodeAtBackupTime(b, f.Name, f.NodeID),
				NewHost:               &f.Successor.Host,
				NewRole:               f.Successor.Declared.Role,
				AllRestoredServices:   services,
				AllRestoredContainers: containers,
			})...)
		}
	}
	return refusals
}

// CheckReplacementHost compares a replacement host with the node that it replaces. It returns the differences that refuse the
// plan, and adds the others as hazards.
func (p *DestinationResolver) CheckReplacementHost(s newhost.HostReplacement) (refusals []cluster.Unmet) {
	for _, d := range s.Differences() {
		if !d.IsApprovable {
			refusals = append(refusals, cluster.Unmet{
				Code:   diag.HostUnfit,
				About:  cluster.Goal{Value: "run the applications on " + s.NewHost.Name},
				Reason: d.Reason,
				Remedy: d.Remedy,
			})
		} else if !slices.ContainsFunc(p.Plan.Hazards, func(h document.Hazard) bool { return h.Text == d.Reason }) {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code:   diag.HostDiffers,
				Text:   d.Reason,
				Remedy: d.Remedy,
			})
		}
	}
	return refusals
}

// fileOwnerMismatch returns why the files of d would belong to different users on the destination host, or nil if they
// would not. A dump has no file owners.
func (p *DestinationResolver) fileOwnerMismatch(c *lineage.Candidate, d RestoredSource) *newhost.Difference {
	if d.IsDump() {
		return nil
	}
	backup := p.LendingBackupByID(c, d.BackupRecord.Earlier).Backup
	return newhost.CheckUserNamespaceRemap(p.nodeAtBackupTime(backup, d.BackupRecord.Node, d.BackupRecord.NodeID), &d.Node.Host)
}

// nodeAtBackupTime returns a node with the host settings that it had at the time of backup b. If the node was down then,
// the settings come from an earlier backup.
func (p *DestinationResolver) nodeAtBackupTime(b *state.Backup, name, id string) state.BackupNode {
	old := state.BackupNode{Name: name, NodeID: id, Setup: b.NodeSetup(name, id)}
	if old.Setup.DataRoot != "" {
		return old
	}
	hasEarlierSetup := func(o *state.Backup) bool {
		return o.TakenAt.Before(b.TakenAt) && o.NodeSetup("", id).DataRoot != ""
	}
	if c := p.finder.NewestUsable(hasEarlierSetup); c != nil {
		old.Setup = c.Backup.NodeSetup("", id)
	}
	return old
}

// TargetSwarm is the swarm into which applications are restored: either the running swarm, or the one that the plan's
// recovery creates.
type TargetSwarm struct {
	// Services are the swarm's services.
	Services      []state.Application
	ServicesKnown bool         // ServicesKnown is false if the services are unknown because the backup was not opened.
	ActiveNodes   []TargetNode // the nodes that accept tasks
	InactiveNodes []TargetNode // the drained and paused nodes
	// JoiningNodes lists the hosts that get their data before they accept tasks, as when a host is replaced or in a move.
	JoiningNodes []*cluster.Node
	// FormerNodes are the nodes from the time of the backup, each with the node that replaces it.
	FormerNodes []cluster.FormerNode
	// successors lists the replaced nodes in the form that the plan stores.
	successors []document.Successor
	// Successions lists the same replacements as successors, with the new nodes' IDs and hostnames.
	Successions []state.Succession
	// droppedConstraintsByService maps a service's name to the placement constraints that the restore removes from it.
	droppedConstraintsByService map[string][]string
}

// TargetNode is a node of the target swarm, with the attributes that placement constraints test.
type TargetNode struct {
	state.SwarmNode
	Declared    *cluster.Node // Declared is nil if no node block declares the node.
	LabelsKnown bool
}

// PlaceholderNodeID returns a placeholder for the ID that node n will get when it joins the swarm.
func PlaceholderNodeID(n *cluster.Node) string { return "(new ID of " + n.Declared.Name + ")" }

// RunningSwarmAsTarget returns the running swarm as the target for a restore from backup b.
func (p *DestinationResolver) RunningSwarmAsTarget(b *state.Backup) *TargetSwarm {
	swarm := p.Cluster.Observed.Swarm
	d := &TargetSwarm{Services: swarm.Applications, ServicesKnown: true}
	for _, n := range swarm.Nodes {
		node := TargetNode{SwarmNode: n, Declared: p.Cluster.Membership.NodeByEntryID(n.ID), LabelsKnown: true}
		if n.TakesTasks() {
			d.ActiveNodes = append(d.ActiveNodes, node)
		} else if n.Ready() {
			d.InactiveNodes = append(d.InactiveNodes, node)
		}
	}
	for _, f := range p.formerNodes(b) {
		old, now := p.Cluster.Membership.SwarmEntryByID(f.NodeID), f.Successor.Entry
		isLost := old == nil || old.Lost() || old == now
		if isLost && now != nil && now.Ready() {
			d.AddSuccessorIfIdentityDiffers(p.Cluster.Observed, f, now.ID, now.Hostname)
		}
	}
	return d
}

// AddUnobservedNodes adds the nodes in a backup's Raft store that requeen can't observe: nodes that no declared node replaces,
// and workers that are declared without a connection. They may rejoin by themselves.
func (d *TargetSwarm) AddUnobservedNodes(store *state.Store) {
	for _, id := range slices.Sorted(maps.Keys(store.Nodes)) {
		isDeclared := slices.ContainsFunc(d.FormerNodes, func(f cluster.FormerNode) bool {
			return f.NodeID == id && !f.Successor.Declared.Connection.None
		})
		if !isDeclared {
			d.ActiveNodes = append(d.ActiveNodes, TargetNode{
				SwarmNode: state.SwarmNode{ID: id, Hostname: store.Nodes[id].Hostname, Role: state.RoleWorker},
			})
		}
	}
}

// AddSuccessorIfIdentityDiffers records that the node with the given ID and hostname replaces the former node f, if
// either differs. The former hostname is not mapped if a declared node has that hostname now.
func (d *TargetSwarm) AddSuccessorIfIdentityDiffers(st *state.State, f cluster.FormerNode, id, hostname string) {
	s := state.Succession{FormerID: f.NodeID, ID: id}
	isInUse := slices.ContainsFunc(d.ActiveNodes, func(n TargetNode) bool {
		return n.Declared != nil && strings.EqualFold(n.Hostname, f.Hostname)
	})
	if !isInUse && !strings.EqualFold(f.Hostname, hostname) {
		s.FormerHostname, s.Hostname, s.IsHostnameShared = f.Hostname, hostname, st.IsHostnameShared(hostname)
	}
	if s.FormerID != s.ID || s.FormerHostname != "" {
		d.Successions = append(d.Successions, s)
		d.successors = append(d.successors, document.Successor{
			Node:           f.Successor.Declared.Name,
			FormerID:       f.NodeID,
			FormerHostname: s.FormerHostname,
		})
	}
}

// adaptedConstraints returns the user's own placement constraints of service a as they are after the restore: without
// the dropped ones, and with replaced nodes mapped to their successors.
func (d *TargetSwarm) adaptedConstraints(a *state.Application) []string {
	return placement.RewriteConstraintsToSuccessors(d.keptConstraints(a), d.Successions)
}

func (d *TargetSwarm) keptConstraints(a *state.Application) []string {
	return slices.DeleteFunc(state.OwnConstraints(a.Constraints), func(c string) bool {
		return slices.Contains(d.droppedConstraintsByService[a.Name], c)
	})
}

// EligibleNodes returns the active nodes that satisfy the placement constraints of service a. Label constraints count as
// satisfied on a node whose labels are unknown.
func (d *TargetSwarm) EligibleNodes(a *state.Application) (list []TargetNode) {
	return lists.Filter(d.ActiveNodes, func(n TargetNode) bool { return len(d.unsatisfiedConstraints(a, n)) == 0 })
}

// eligibleInactiveNodes returns the drained or paused nodes that satisfy the placement constraints of service a.
func (d *TargetSwarm) eligibleInactiveNodes(a *state.Application) []TargetNode {
	return lists.Filter(d.InactiveNodes, func(n TargetNode) bool { return len(d.unsatisfiedConstraints(a, n)) == 0 })
}

// unsatisfiedConstraints returns the placement constraints of service a that exclude node n, spelled as in the
// service's current spec.
func (d *TargetSwarm) unsatisfiedConstraints(a *state.Application, n TargetNode) []string {
	return lists.Filter(d.keptConstraints(a), func(c string) bool {
		isJudged := n.LabelsKnown || placement.Parse(c).NodeLabelKey() == ""
		return isJudged && len(placement.UnsatisfiedConstraints(&n.SwarmNode,
			placement.RewriteConstraintsToSuccessors([]string{c}, d.Successions))) > 0
	})
}

// ServiceMountsSource reports whether service a mounts the volume or directory d.
func ServiceMountsSource(a *state.Application, d *cluster.Source) bool {
	if d.Kind == schema.DataVolume {
		return a.MountsVolume(d.Volume) || d.ReplacedAnonymousVolume != nil && d.ReplacedAnonymousVolume.Service == a.Name
	}
	// A panel or file manager that mounts an enclosing directory does not count, and keeps running.
	if d.IsInsideSharedDirectory {
		return slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool {
			return state.MountSourceMatches(m.Directory(), d.Path) || state.IsPathWithin(m.Directory(), d.Path) ||
				m.HasSubpathIn(d.Path)
		})
	}
	return d.Dump == nil && d.Kind != state.DataImage && a.UsesPath(d.Path)
}

// servicesUsingDestination returns the services of the running swarm that may be using the destination of d: those that
// mount it and have a task on its node, or no task anywhere. Jobs and completed services are left out, because stopping
// and starting them would run them again.
func (p *DestinationResolver) servicesUsingDestination(d RestoredSource) (names []string) {
	if !p.Cluster.Quorum.IsSwarmUsable() {
		return nil
	}
	device := ""
	// Without the host's storage, only the specs are checked. The restore step refuses a target that is still in use.
	storage := d.Node.Host.Storage
	if storage != nil {
		if v := storage.Volume(d.Destination.Volume); v != nil {
			device = v.Device
		}
	}
	isShared := d.BackupRecord.Shared || state.ObservedShareServer(storage, d.Destination.Path) != ""
	// The spec may only name a volume that binds a directory, so the containers' mounts are checked too.
	hasBoundVolume := map[string]bool{}
	for _, c := range state.ObservedContainers(storage) {
		if c.Running && anyMountUses(lists.Filter(c.Mounts, func(m state.DataMount) bool { return m.Device != "" }), &d.Destination) {
			hasBoundVolume[c.Service] = true
		}
	}
	for i := range p.Cluster.Observed.Swarm.Applications {
		a := &p.Cluster.Observed.Swarm.Applications[i]
		if isUser := ServiceMountsSource(a, &d.Destination) || device != "" && a.UsesPath(device) || hasBoundVolume[a.Name]; !isUser {
			continue
		}
		isHere := func(t state.PlannedTask) bool { return t.NodeID == "" || d.Node.Host.IsNode(t.NodeID) }
		mayBeHere := isShared || len(a.Tasks) == 0 || slices.ContainsFunc(a.Tasks, isHere) || p.HasNoRunningTask(a)
		if mayBeHere && !a.IsJob() && !a.HasEnded() {
			names = append(names, a.Name)
		}
	}
	return names
}

// HasNoRunningTask reports whether a is a replicated service without a running task on a live node, so that its next task may
// start on any node.
func (p *DestinationResolver) HasNoRunningTask(a *state.Application) bool {
	return a.Mode == state.ModeReplicated && !slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool {
		n := p.Cluster.Membership.SwarmEntryByID(t.NodeID)
		return t.Running && n != nil && !n.Down()
	})
}

// ServiceUsedCopyAtBackup reports whether service a was using the copy held at the time of the backup. The service must
// mount d, and have had a task on the copy's node, unless the copy is on a network share or the service was misplaced
// on another node.
func ServiceUsedCopyAtBackup(a *state.Application, d *cluster.Source, held state.BackupData) bool {
	if !ServiceMountsSource(a, d) || held.IsLeftBehind {
		return false
	}
	return slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool {
		return held.Shared || held.AwayOn != "" || t.NodeID == held.NodeID
	})
}

// AddAdaptServicesStep adds the step that adapts service specs to the target swarm, if any needs it. The step points constraints
// to the successors of lost nodes, switches to the loaded images, replaces anonymous volumes with named ones, and
// removes constraints that no node satisfies. only lists the services that may be changed, or is nil for all.
func (p *Planner) AddAdaptServicesStep(r Restore, only []string) {
	work := document.Adaptation{Successors: r.Target.successors}
	for _, load := range r.Images {
		if reference := load.Source.Image.Reference; state.IsImmutableImageReference(reference) &&
			!slices.Contains(work.Images, reference) {
			work.Images = append(work.Images, reference)
		}
	}
	var hazards []document.Hazard
	for _, d := range r.Sources {
		v := d.Destination.ReplacedAnonymousVolume
		if v == nil || slices.Contains(work.Volumes, *v) {
			continue
		}
		service := state.FindApplication(r.Target.Services, v.Service)
		if !r.Target.ServicesKnown || service != nil && !service.MountsVolume(v.Named()) {
			h := AnonymousVolumeReplacedHazard(*v)
			if d.BackupRecord.Lasting != nil && d.BackupRecord.Lasting.Files == 0 && len(d.BackupRecord.Databases) == 0 {
				h.Remedy, h.Task = "No action is needed: the volume holds only logs and caches.", document.Task{}
			}
			work.Volumes = append(work.Volumes, *v)
			hazards = append(hazards, h)
		}
	}
	for i := range r.Target.Services {
		a := &r.Target.Services[i]
		if r.wouldRerunCompletedService(a) {
			continue
		}
		if dropped := p.dropUnsatisfiableConstraintsOf(r, a); len(dropped) > 0 {
			work.Dropped = append(work.Dropped, document.DroppedConstraints{Service: a.Name, Constraints: dropped})
			hazards = append(hazards, document.Hazard{
				Code:   diag.ConstraintDropped,
				Remedy: diag.Remedy(diag.ConstraintDropped),
				Text: fmt.Sprintf("Service %s loses %s %s, which no node satisfies.", a.Name,
					words.Plural(len(dropped), "the constraint", "the constraints"), words.List(dropped)),
				Task: document.Task{
					Kind:        document.TaskRequired,
					Instruction: "Remove the constraint from the file or tool that deploys the service.",
				},
			})
		}
		if image := p.Plan.ImageOf(a.Name); image.Pin != "" {
			hazards = append(hazards, pinnedImageHazard(image))
		}
		if text := DescribeAdaptation(a, r.Target, work.Images); text != "" {
			h := document.Hazard{
				Code:   diag.ServiceAdapted,
				Text:   words.Sentence(text),
				Remedy: diag.Remedy(diag.ServiceAdapted),
			}
			if changesConstraints := DescribeAdaptation(a, r.Target, nil) != ""; changesConstraints {
				if slices.Contains(work.Images, a.Image) {
					h.Remedy = "Change the constraints, but not the image, in the stack file or panel that deploys the " +
						"service. Otherwise the next deployment undoes them."
				}
				h = h.AsTask(document.TaskRequired)
			} else {
				h.Remedy = "Leave the stack file as it is. That tag exists only on the nodes, and the next deployment " +
					"replaces it."
			}
			hazards = append(hazards, h)
		}
	}
	reason := strings.Join(lists.Map(hazards, func(h document.Hazard) string { return h.Text }), " ")
	switch {
	case !r.Target.ServicesKnown && len(work.Successors)+len(work.Images) > 0:
		reason = strings.TrimSpace("Points placement constraints that name a replaced host to its successor, " +
			"and services whose image digest is lost to the loaded image. " + reason)
	case len(hazards) == 0:
		return
	default:
		reason = "Changes the services that can't run unchanged. " + reason
	}
	id := p.AddRestoreStep(r.Manager, document.Adapt, document.Safe, ResumeTimeout,
		document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID, Services: only}, "%s", reason)
	p.Plan.Steps[id-1].Adapt = &work
	for _, h := range hazards {
		h.Step = id
		p.Plan.Hazards = append(p.Plan.Hazards, h)
	}
}

// AddAdaptSelectedServicesStep is like AddAdaptServicesStep, but changes only the services that mayChange accepts, and those
// whose anonymous volume is replaced with a named one.
func (p *Planner) AddAdaptSelectedServicesStep(r Restore, mayChange func(state.Application) bool) {
	images := lists.Map(r.Images, func(load ImageLoad) string { return load.Source.Image.Reference })
	changes := func(a state.Application) bool {
		getsVolume := func(d RestoredSource) bool {
			return d.Destination.ReplacedAnonymousVolume != nil && d.Destination.ReplacedAnonymousVolume.Service == a.Name
		}
		getsOtherSpec := DescribeAdaptation(&a, r.Target, lists.Filter(images, state.IsImmutableImageReference)) != "" ||
			p.Plan.ImageOf(a.Name).Pin != ""
		return slices.ContainsFunc(r.Sources, getsVolume) || getsOtherSpec && mayChange(a)
	}
	if r = r.withServices(changes); len(r.Target.Services) > 0 {
		p.AddAdaptServicesStep(r, lists.Map(r.Target.Services, func(a state.Application) string { return a.Name }))
	}
}

// AnonymousVolumeReplacedHazard returns the hazard that a service gets a named volume in place of the anonymous volume v.
func AnonymousVolumeReplacedHazard(v state.ServiceVolume) document.Hazard {
	return document.Hazard{
		Code: diag.ServiceAdapted,
		Text: fmt.Sprintf("Service %s gets the volume %s at %s, because its next task would start with an empty "+
			"anonymous one.", v.Service, v.Named(), v.Target),
		Remedy: fmt.Sprintf("The next deployment starts %s without this data unless its stack file has the volume. "+
			"Add to the service: volumes: [%q], and at the top level: volumes: {%s: {name: %[3]s}}",
			v.Service, v.Named()+":"+v.Target, v.Named()),
	}.AsTask(document.TaskRequired)
}

// wouldRerunCompletedService reports whether changing the spec of service a would rerun a service whose tasks have
// completed.
func (r Restore) wouldRerunCompletedService(a *state.Application) bool {
	isScaledToZero := r.Purpose == PurposeRecovery && !a.IsJob()
	return a.HasEnded() && !isScaledToZero
}

// DropUnfulfilledConstraints decides which unsatisfiable placement constraints the restore removes, and records them in
// r.Target. It must be called before the nodes that load the services' images are chosen.
func (p *Planner) DropUnfulfilledConstraints(r Restore) {
	for i := range r.Target.Services {
		if a := &r.Target.Services[i]; !r.wouldRerunCompletedService(a) {
			p.dropUnsatisfiableConstraintsOf(r, a)
		}
	}
}

// dropUnsatisfiableConstraintsOf records which placement constraints service a loses if it was running and a recovery
// leaves no node that satisfies them. It drops the constraints that exclude the node with the service's data, or else
// as few as possible. It returns all constraints that the service loses.
func (p *Planner) dropUnsatisfiableConstraintsOf(r Restore, a *state.Application) []string {
	ran := false
	switch r.Purpose {
	case PurposeRecovery:
		ran = r.wasRunningOrWaitingAtBackup(a)
	case PurposeContinuation:
		ran = p.Cluster.Observed.Swarm.Epoch == r.ID && (a.IsToRun() || slices.Contains(r.ServicesKeptStopped, a.Name))
	}
	if !ran || len(r.Target.EligibleNodes(a))+len(r.Target.eligibleInactiveNodes(a)) > 0 {
		return r.Target.droppedConstraintsByService[a.Name]
	}
	if slices.ContainsFunc(p.Cluster.Membership.Nodes, r.Target.isDeclaredActiveButAbsent) {
		return r.Target.droppedConstraintsByService[a.Name]
	}
	nodes := lists.Filter(r.Target.ActiveNodes, func(n TargetNode) bool { return n.Declared != nil })
	withData := lists.Filter(nodes, func(n TargetNode) bool {
		return slices.ContainsFunc(r.Sources, func(d RestoredSource) bool {
			return d.Node == n.Declared && !d.BackupRecord.Shared && ServiceMountsSource(a, &d.Destination)
		})
	})
	if len(withData) > 0 {
		nodes = withData
	}
	if len(nodes) == 0 {
		return nil
	}
	nearest := slices.MinFunc(nodes, func(x, y TargetNode) int {
		return len(r.Target.unsatisfiedConstraints(a, x)) - len(r.Target.unsatisfiedConstraints(a, y))
	})
	if r.Target.droppedConstraintsByService == nil {
		r.Target.droppedConstraintsByService = map[string][]string{}
	}
	r.Target.droppedConstraintsByService[a.Name] = r.Target.unsatisfiedConstraints(a, nearest)
	return r.Target.droppedConstraintsByService[a.Name]
}

// isDeclaredActiveButAbsent reports whether n is declared to accept tasks, but is not among the target's active nodes. Such a
// node may still join.
func (d *TargetSwarm) isDeclaredActiveButAbsent(n *cluster.Node) bool {
	takesTasks := n.Declared.Availability == "" || n.Declared.Availability == schema.AvailabilityActive
	return takesTasks && !slices.ContainsFunc(d.ActiveNodes, func(o TargetNode) bool { return o.Declared == n })
}

// DescribeAdaptation returns a sentence on how the restore changes the constraints and the image of service a, or "" if it
// changes neither. images lists the references with a digest that are loaded from the backup.
func DescribeAdaptation(a *state.Application, to *TargetSwarm, images []string) string {
	var changes []string
	own := to.keptConstraints(a)
	for i, c := range to.adaptedConstraints(a) {
		if c != own[i] {
			changes = append(changes, fmt.Sprintf("the constraint %s in place of %s", c, own[i]))
		}
	}
	if slices.Contains(images, a.Image) {
		changes = append(changes,
			fmt.Sprintf("the local tag %s for its image, because an image loses its digest when it is loaded",
				state.TagForRestoredImage(a.Image)))
	}
	if len(changes) == 0 {
		return ""
	}
	return "Service " + a.Name + " gets " + words.List(changes)
}
