package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// MoveResolver works out which nodes, services, containers and data a declared move affects.
type MoveResolver struct {
	Declared *schema.Config
	Observed *state.State

	membership *Membership
	history    *BackupHistory
	quorum     *Quorum
	workloads  *Workloads
	homes      *DataHomes
	sources    *Sources
	locator    *BackupDataLocator
}

// Move is a declared move of applications to other nodes, resolved against the current observation.
type Move struct {
	state.Move
	// NotTransferred names the data and containers that are not transferred to the target nodes.
	NotTransferred []string
	// LostAnonymousVolumes are the IDs of the anonymous volumes of services with several tasks, which no backup holds.
	LostAnonymousVolumes []string
	// AffectedApplications are the applications that the move stops, or whose data it transfers.
	AffectedApplications []string
}

// BackupBlockForMove returns the backup block that transfers the data of a move, or nil. It is a block that backs up all
// applications, preferably an incremental one.
func BackupBlockForMove(cfg *schema.Config) *schema.Backup {
	return cmp.Or(
		lists.FindPointer(cfg.Backups, func(b *schema.Backup) bool { return b.TakesAllApplications() && b.Incremental }),
		lists.FindPointer(cfg.Backups, func(b *schema.Backup) bool { return b.TakesAllApplications() }))
}

// UnmetForBlockingMove returns why nothing can be planned for a swarm whose cut-over is unfinished, or whose
// applications have moved to another swarm. It returns nil otherwise.
func UnmetForBlockingMove(st *state.State) *Unmet {
	if st.Swarm == nil {
		return nil
	}
	m := st.Swarm.Move
	goal := Goal{Value: "run the applications on one side of the move"}
	switch {
	case m.IsOpen():
		return &Unmet{Code: diag.MoveUnfinished, About: goal, Remedy: diag.Remedy(diag.MoveUnfinished),
			Reason: fmt.Sprintf("The cut-over from %s to %s is in progress, or was interrupted (%s). "+
				"The applications may be stopped, and no backups are made.",
				words.Some(m.Origins()), words.Some(m.Targets()), m.Phase)}
	case m.HasLeft():
		return &Unmet{Code: diag.MoveUnfinished, About: goal,
			Reason: fmt.Sprintf("This swarm has moved to %s. Its applications stay stopped on the old nodes.",
				words.Some(m.Targets())),
			Remedy: "Use the configuration that declares the new nodes. " +
				"To return to the old nodes, declare both the old and the new nodes, and run: requeen abandon -move"}
	}
	return nil
}

// wasJoinedByUnfinishedCutOver reports whether an entry in the swarm's node list belongs to a target node that an unfinished
// cut-over has joined to the swarm.
func (ms *Membership) wasJoinedByUnfinishedCutOver(m *state.SwarmNode) bool {
	isIt := func(n schema.Node) bool { return Canonical(n.Address) == Canonical(placeOf(m)) }
	return ms.Observed.Swarm != nil && ms.Observed.Swarm.Move.IsOpen() && slices.ContainsFunc(ms.Declared.Incoming, isIt)
}

// NextDeclaredMove returns the next move that the configuration declares, or nil. Replacements of nodes come first. After
// them, each node with a takes attribute gets a move of its own.
func (mr *MoveResolver) NextDeclaredMove() *Move {
	if !mr.quorum.IsSwarmUsable() || !mr.Declared.DeclaresMove() {
		return nil
	}
	m := &Move{Move: state.Move{Epoch: mr.Observed.Swarm.Epoch, Whole: mr.Declared.MovesWholeSwarm()}}
	successors := mr.Declared.Successors()
	for _, n := range mr.membership.Nodes {
		// The takes attribute of a node that is down may be left over from a finished move.
		if isDown := n.Entry != nil && n.Entry.Down(); len(successors) == 0 && !isDown {
			m.Applications, successors = mr.applicationsToMoveTo(n)
		}
	}
	if len(successors) == 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(successors)) {
		moved := state.MovedNode{Name: name, To: successors[name]}
		if e := mr.membership.Node(name).Entry; e != nil {
			moved.ID, moved.Hostname, moved.Availability = e.ID, e.Hostname, e.Availability
		}
		m.Nodes = append(m.Nodes, moved)
	}
	if block := BackupBlockForMove(mr.Declared); block != nil {
		m.Block = block.Name
		mr.addMovedServices(m)
		mr.addMovedSources(m)
		mr.addMovedContainers(m, *block)
	}
	m.AffectedApplications, m.NotTransferred = lists.SortedUnique(m.AffectedApplications), lists.SortedUnique(m.NotTransferred)
	return m
}

// applicationsToMoveTo returns the applications in the target's takes attribute that run on other nodes. successors maps
// the names of those nodes to the target's name.
func (mr *MoveResolver) applicationsToMoveTo(target *Node) (names []string, successors map[string]string) {
	successors = map[string]string{}
	add := func(application string, n *Node) {
		if n != nil && n != target && slices.Contains(target.Declared.Takes, application) {
			names = lists.AppendIfAbsent(names, application)
			successors[n.Declared.Name] = target.Declared.Name
		}
	}
	for _, a := range mr.Observed.Swarm.Applications {
		nodes := lists.Map(a.Tasks, func(t state.PlannedTask) *Node { return mr.membership.NodeByEntryID(t.LastNodeID()) })
		for _, h := range mr.homes.All().OfService(a.Name) {
			if !a.IsToRun() {
				nodes = append(nodes, lists.Map(h.Hosts, mr.membership.NodeOfHost)...)
			}
		}
		for _, n := range nodes {
			if a.Mode == state.ModeReplicated {
				add(a.Stack, n)
				add(a.Name, n)
			}
		}
	}
	for _, n := range mr.membership.Nodes {
		for _, o := range standaloneContainers(n) {
			if o.Running {
				add(o.Application(), n)
			}
		}
	}
	return names, successors
}

func standaloneContainers(n *Node) []state.LocalContainer {
	if n.Host.Storage == nil {
		return nil
	}
	return lists.Filter(n.Host.Storage.Containers, func(o state.LocalContainer) bool { return o.IsStandalone() })
}

// includesAnyApplication reports whether the move includes one of the applications or services.
func (m *Move) includesAnyApplication(applications ...string) bool {
	isNamed := func(name string) bool { return slices.Contains(m.Applications, name) }
	return len(m.Applications) == 0 || slices.ContainsFunc(applications, isNamed)
}

// StopsService reports whether the move scales a service to 0.
func (m *Move) StopsService(service string) bool {
	return slices.ContainsFunc(m.Services, func(s state.MovedService) bool { return s.Name == service && s.Scale != "" })
}

// addMovedServices adds the services that the move has to stop, because they have data or all their tasks on the old
// nodes, and those whose constraints name an old node.
func (mr *MoveResolver) addMovedServices(m *Move) {
	for _, a := range mr.Observed.Swarm.Applications {
		application := cmp.Or(a.Stack, a.Name)
		staysEverywhere := len(m.Applications) > 0 && a.Mode == state.ModeGlobal
		switch {
		case !m.includesAnyApplication(application, a.Name), a.IsJob(), a.HasEnded(), staysEverywhere:
			continue
		}
		awaitsNewNode := a.IsToRun() && len(m.Applications) > 0 && a.IsUnplaced()
		s := state.MovedService{
			Name: a.Name, Ran: a.Ran() || awaitsNewNode, Constraints: state.OwnConstraints(a.Constraints),
			Image: a.Image, Anonymous: map[string]string{},
		}
		nodes := lists.SortedUnique(lists.Map(a.Tasks, state.PlannedTask.LastNodeID))
		left := lists.Filter(m.Nodes, func(n state.MovedNode) bool { return slices.Contains(nodes, n.ID) })
		data := lists.Filter(mr.sources.OfBlock(m.Block), func(d *Source) bool {
			isLeft := slices.ContainsFunc(left, func(n state.MovedNode) bool { return n.Name == d.Node })
			isLocalData := !d.IsOldCopy() && d.Image == nil && !d.IsShared
			return isLeft && isLocalData && slices.Contains(d.Services, a.Name)
		})
		isAllThere := len(left) > 0 && len(left) == len(nodes) && a.Mode == state.ModeReplicated
		mustStop := m.Whole || isAllThere || len(data) > 0 || len(m.Applications) > 0
		if a.IsToRun() && mustStop {
			s.Scale = state.ScaleValue(a.Replicas)
			m.AffectedApplications = append(m.AffectedApplications, application)
			if a.Mode == state.ModeGlobal {
				s.Scale = state.ScaleGlobal
			}
		}
		if isAllThere && len(left) == 1 && len(data) > 0 {
			s.Home = left[0].Name
			for _, d := range data {
				if d.Volume != "" && !d.IsAnonymous {
					s.Volumes = append(s.Volumes, d.Volume)
				}
			}
		}
		for _, d := range data {
			target, isOwn := strings.CutPrefix(d.inventoryEntry.AnonymousVolumeOwner, a.Name+":")
			if last := mr.history.newestBackupEntry(d.ID(), d.Node); isOwn && (last.Kind == "" || !last.Empty()) {
				s.Anonymous[target] = d.Volume
			}
		}
		elsewhere := map[string]state.SwarmNode{}
		for _, name := range m.Targets() {
			elsewhere[name] = state.SwarmNode{ID: "another", Hostname: "another"}
		}
		constraintsAfter := placement.ConstraintsAfterMove(&m.Move, &state.State{}, s.Constraints, elsewhere)
		namesOldNode := !slices.Equal(constraintsAfter, s.Constraints)
		if s.Scale != "" || namesOldNode {
			m.Services = append(m.Services, s)
		}
	}
}

// CanReadAfterStop reports whether the move's final backup can read a source after the services are stopped.
func (m *Move) CanReadAfterStop(d *Source) bool {
	needsTask := d.Dump != nil || d.IsAnonymous && m.Successors()[d.Node] == ""
	return !needsTask || !slices.ContainsFunc(d.Services, m.StopsService)
}

func (mr *MoveResolver) addMovedSources(m *Move) {
	successors := m.Successors()
	for _, d := range mr.MovableSources(m) {
		isOnShare := d.IsShared && !m.Whole // every node of the swarm can read it
		isLeaving := successors[d.Node] != "" && m.includesAnyApplication(slices.Concat(d.Applications, d.Services)...)
		switch {
		case !isLeaving, d.IsOldCopy(), d.Image != nil, d.Dump != nil, isOnShare:
		case mr.sources.ReadObstacle(d).Code != "":
			m.NotTransferred = append(m.NotTransferred, d.ID())
		default:
			m.Sources = append(m.Sources, d.ID())
			m.AffectedApplications = append(m.AffectedApplications, d.Applications...)
			if !m.Whole { // after a move of the whole swarm, the old one keeps its data for a rollback
				m.OldCopies = lists.AppendIfAbsent(m.OldCopies, mr.homes.currentCopiesIn(d)...)
			}
			if d.IsDiscovered && d.inventoryEntry.ID() != d.ID() {
				m.Divided = lists.AppendIfAbsent(m.Divided, d.inventoryEntry.ID())
				m.Inner = append(m.Inner, d.ID())
			}
			if !d.IsDiscovered && len(d.Exclude) > 0 {
				m.NotTransferred = append(m.NotTransferred, words.List(d.Exclude)+" in "+d.ID())
			}
		}
	}
	if patterns := mr.Declared.Backup(m.Block).Applications.ExcludeFiles; len(patterns) > 0 {
		m.NotTransferred = append(m.NotTransferred, "the files "+words.List(patterns))
	}
	for _, d := range mr.sources.All { // the sources that only other blocks declare
		isSame := func(o *Source) bool { return o.Node == d.Node && o.Volume == d.Volume && o.Path == d.Path }
		isLeaving := successors[d.Node] != "" && m.includesAnyApplication(slices.Concat(d.Applications, d.Services)...)
		isDeclaredPath := !d.IsDiscovered && d.Dump == nil
		if isLeaving && isDeclaredPath && !slices.ContainsFunc(mr.sources.OfBlock(m.Block), isSame) {
			m.NotTransferred = append(m.NotTransferred, d.ID())
		}
	}
	need := &Need{Block: *mr.Declared.Backup(m.Block), Sources: mr.sources.OfBlock(m.Block)}
	for _, s := range mr.sources.Inventory().Sources {
		isLocalData := !s.IsOutdatedCopyOnOtherNode && s.Kind != state.DataImage && !s.IsOnNetworkShare
		isMeant := successors[s.ReadFromNodeName] != "" && isLocalData &&
			m.includesAnyApplication(slices.Concat(mr.workloads.ApplicationsOf(s), s.Services)...)
		if isMeant && mr.sources.idInBlock(need, s) == "" {
			m.NotTransferred = append(m.NotTransferred, s.ID())
		}
	}
	for _, id := range mr.sources.UncoveredAnonymousVolumeIDs() {
		volume := state.BackupData{Kind: state.DataVolume, Name: id[len(state.DataVolume)+1:], Anonymous: id}
		if v, isOfService := volume.ServiceVolume(); !isOfService || m.StopsService(v.Service) {
			m.LostAnonymousVolumes = append(m.LostAnonymousVolumes, id)
		}
	}
}

// addMovedContainers adds the standalone containers that the move has to stop: those that are backed up, and those that
// write to moved data. The others keep running, because requeen may reach the host or the repository through one of
// them.
func (mr *MoveResolver) addMovedContainers(m *Move, block schema.Backup) {
	held := mr.sources.StandaloneContainersOf(block)
	for _, n := range m.Nodes {
		for _, o := range standaloneContainers(mr.membership.Node(n.Name)) {
			if !m.includesAnyApplication(o.Application()) {
				continue
			}
			id := state.ContainerID(o.Name, n.Name)
			isHeld := slices.ContainsFunc(held, func(h state.BackupContainer) bool { return h.ID() == id && !h.Missing })
			if !isHeld {
				m.NotTransferred = append(m.NotTransferred, id)
			}
			if isHeld || mr.WritesToMovedData(m, n.Name, o) {
				m.Containers = append(m.Containers, state.MovedContainer{
					Name: o.Name, Node: n.Name, Running: o.Running || o.Restarting,
					IsSteady: o.Running && !o.Restarting, Unhealthy: o.Unhealthy, IsHeld: isHeld,
				})
				m.AffectedApplications = append(m.AffectedApplications, o.Application())
			}
		}
	}
}

// WritesToMovedData reports whether a container on a node has a writable mount of data that the move transfers.
func (mr *MoveResolver) WritesToMovedData(m *Move, node string, o state.LocalContainer) bool {
	return slices.ContainsFunc(mr.MovableSources(m), func(d *Source) bool {
		writes := func(mount state.DataMount) bool {
			isSame := mount.Source == cmp.Or(d.Volume, d.Path) || d.Path != "" && state.IsPathWithin(mount.Directory(), d.Path)
			return isSame && !mount.ReadOnly
		}
		return d.Node == node && slices.Contains(m.Sources, d.ID()) && slices.ContainsFunc(o.Mounts, writes)
	})
}
