package data

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
)

// restoreContainersStepTimeout limits the step that restores one node's containers, including the pulls of their images.
const restoreContainersStepTimeout = 2 * time.Hour

// Container is a standalone container that is restored from a backup.
type Container struct {
	BackupRecord state.BackupContainer // the backup's record of the container
	Node         *cluster.Node         // Node is the node on which the container belongs now.
}

// existingContainerOfSameName returns the container of the same name that exists on the node now. It returns nil if there is
// none, or if the node's containers were not observed.
func (c Container) existingContainerOfSameName() *state.LocalContainer {
	return c.Node.Host.Storage.Container(c.BackupRecord.Name)
}

// OriginalExistsOnNode reports whether the node still has the container that was backed up, and not merely one of the same name.
func (c Container) OriginalExistsOnNode() bool {
	return c.existingContainerOfSameName() != nil && c.existingContainerOfSameName().Origin == c.BackupRecord.Origin
}

func (c Container) isOnNewMachine() bool {
	return c.BackupRecord.Machine != state.MachineMark(c.Node.Host.MachineID)
}

// IsLostWithHostOrSwarm reports whether the container was lost together with its host or its swarm. It is false if the
// same machine has a newer container of that name, because that machine still has the data too.
func (c Container) IsLostWithHostOrSwarm() bool {
	if c.isOnNewMachine() {
		return true
	}
	return c.Node.Fresh() && (c.existingContainerOfSameName() == nil || c.OriginalExistsOnNode())
}

// usesSource reports whether the container needs held, a source of the same backup that is restored to place.
func (c Container) usesSource(held state.BackupData, place *cluster.Source) bool {
	isHere := held.Shared || place.Node == c.Node.Declared.Name
	if !isHere || held.Image != nil {
		return false
	}
	return slices.Contains(held.Containers, c.BackupRecord.Name) || anyMountUses(c.BackupRecord.Mounts, place)
}

// anyMountUses reports whether any of the mounts refers to the volume or directory place.
func anyMountUses(list []state.DataMount, place *cluster.Source) bool {
	return ServiceMountsSource(&state.Application{Mounts: list}, place)
}

// AddContainersToRestore adds to r the wanted containers, the containers of the interrupted restores that r takes over, and
// the missing data and images that all these containers need. It returns a fault for each container that can't be
// restored, and an unmet goal if the whole restore must be refused.
func (p *ContainerChooser) AddContainersToRestore(
	r *Restore, wanted func(Container) bool,
) (faults []state.Fault, u *cluster.Unmet) {
	b := r.From.Backup
	for _, held := range slices.Concat(b.Containers, p.waitingContainersNotIn(b)) {
		c := Container{BackupRecord: held, Node: p.Cluster.Membership.Successor(held.Node, held.NodeID)}
		isSettled := func() bool {
			return r.Purpose != PurposeRecovery && c.OriginalExistsOnNode() &&
				(c.existingContainerOfSameName().Running || !held.Running)
		}
		isTakenOver := slices.ContainsFunc(cluster.PendingRestores(p.Cluster.Observed),
			func(o *cluster.PendingRestore) bool {
				isTaken := slices.Contains(r.SupersededRestoreIDs, o.ID) ||
					slices.Contains(r.PartsTakenOverByRestoreID[o.ID], held.ID())
				return isTaken && slices.Contains(o.Sources, held.ID())
			})
		leaveOut := func(text string) { faults = append(faults, state.NewNotRestoredFault(text, held.ID())) }
		isContinued := r.Purpose == PurposeContinuation && cluster.IsRestorePending(p.Cluster.Observed, held.ID())
		isAskedFor := p.FlagsSelectPartExplicitly(held.ID()) || r.Purpose == PurposeRecovery && p.FlagsSelectPart(held.ID())
		hasSameName := func(o Container) bool { return o.Node == c.Node && o.BackupRecord.Name == held.Name }
		switch {
		case state.AnyPatternMatchesID(p.In.Exclude, held.ID()):
		case !isReachableAndIdentified(c.Node):
			if isAskedFor || isTakenOver || isContinued {
				leaveOut(fmt.Sprintf("Container %s is not restored: %s can't be reached, or no node replaces it. "+
					"Once that is fixed: %s.", held.Name, held.Node, cmdline.ApplyRestore(b.ID, held.ID())))
			}
		case !wanted(c) && !isTakenOver || isSettled():
		case p.applicationUsesAny(b, held.Application, r.Postponed.Sources):
			r.Postponed.Containers = append(r.Postponed.Containers, held.ID())
		case r.Purpose != PurposeContinuation && p.lacksExcludedData(b, c) != "":
			id := p.lacksExcludedData(b, c)
			leaveOut(fmt.Sprintf("Container %s is not restored: %s is excluded, and is missing. "+
				"To start the container without it, add: %s.", held.Name, id, selection.ApproveLossFlag([]string{id})))
		case r.Purpose != PurposeRecovery && p.waitsForInterruptedRestore(r, c):
			if wanted(c) {
				leaveOut(fmt.Sprintf("Container %s is not restored: its data is part of an interrupted restore. "+
					"To finish that restore: requeen apply.", held.Name))
			}
		case r.ImagesUnreadable:
			leaveOut(fmt.Sprintf("Container %s is not restored: the backup can't be read from this machine. "+
				"Once it can be read: %s.", held.Name, cmdline.ApplyRestore(b.ID, held.ID())))
		case held.Missing:
			leaveOut(fmt.Sprintf("Container %s is not restored: it could not be read when backup %s was made.",
				held.Name, b.ID))
		case slices.ContainsFunc(r.Containers, hasSameName):
			leaveOut(fmt.Sprintf("Container %s of %s is not restored: another container with that name is "+
				"restored on %s.", held.Name,
				held.Node, c.Node.Declared.Name))
		default:
			r.Containers = append(r.Containers, c)
		}
	}
	if r.Purpose == PurposeRecovery || len(r.Containers) == 0 { // A recovery already restores all missing data and images.
		return faults, nil
	}
	return faults, cmp.Or(p.addMissingDataAndImages(r), p.sharedNetworkNamespaceRefusal(r))
}

// sharedNetworkNamespaceRefusal returns a refusal if r replaces a container whose network namespace is used by another running
// container, unless r recreates that other container too. Otherwise it returns nil.
func (p *ContainerChooser) sharedNetworkNamespaceRefusal(r *Restore) *cluster.Unmet {
	replacesExisting := func(c Container) bool { return c.existingContainerOfSameName() != nil && !c.OriginalExistsOnNode() }
	for _, c := range lists.Filter(r.Containers, replacesExisting) {
		for _, o := range c.Node.Host.Storage.Containers {
			isMadeAgain := slices.ContainsFunc(r.Containers, func(g Container) bool {
				return g.Node == c.Node && g.BackupRecord.Name == o.Name && !g.OriginalExistsOnNode()
			})
			isGuest := o.GuestOf != "" && (o.GuestOf == c.existingContainerOfSameName().ID || o.GuestOf == c.BackupRecord.Name)
			isUp := o.Running || o.Restarting
			if isGuest && isUp && !isMadeAgain {
				return &cluster.Unmet{
					Code:  diag.SharedPart,
					About: cluster.Goal{Value: "bring container " + c.BackupRecord.Name + " back"},
					Reason: fmt.Sprintf("Container %s shares the network of container %s, "+
						"and could not start after %[2]s is replaced.", o.Name, c.BackupRecord.Name),
					Remedy: fmt.Sprintf("Stop that container, and recreate it afterwards. "+
						"Or, if it was recreated together with %s, add: %s", c.BackupRecord.Name,
						cmdline.Only("application."+o.Application())),
				}
			}
		}
	}
	return nil
}

// BackupCoversContainer reports whether backup b lists container c, or would have listed c if it had existed at the time.
func (p *ContainerChooser) BackupCoversContainer(b *state.Backup, c state.BackupContainer) bool {
	for _, block := range p.Cluster.Declared.Backups {
		if block.Name == b.Backup && block.Applications != nil &&
			applications.IncludesContainer(block.Applications, c.Name, c.Node) {
			return true
		}
	}
	return b.Container(c.ID()) != nil
}

// UnreachableNodes returns the names of the unreachable declared nodes on which the containers of b with the given IDs belong.
func (p *ContainerChooser) UnreachableNodes(b *state.Backup, ids []string) (names []string) {
	for _, held := range b.Containers {
		n := p.Cluster.Membership.Successor(held.Node, held.NodeID)
		if n != nil && !isReachableAndIdentified(n) && slices.Contains(ids, held.ID()) {
			names = lists.AppendIfAbsent(names, n.Declared.Name)
		}
	}
	return names
}

// waitsForInterruptedRestore reports whether container c uses data that an interrupted restore has yet to restore, and
// that r does not include.
func (p *ContainerChooser) waitsForInterruptedRestore(r *Restore, c Container) bool {
	return slices.ContainsFunc(r.From.Backup.Data, func(held state.BackupData) bool {
		if !cluster.IsRestorePending(p.Cluster.Observed, held.ID()) {
			return false
		}
		isStillAwaited := func(o *cluster.PendingRestore) bool {
			return slices.Contains(o.Sources, held.ID()) && !p.places.EndsWaitFor(o, held.ID())
		}
		if includesSource(r.Sources, held.ID()) || !slices.ContainsFunc(cluster.PendingRestores(p.Cluster.Observed), isStillAwaited) {
			return false
		}
		place, _ := p.Cluster.Locator.CurrentLocationOf(r.From.Backup, held)
		isBack := slices.ContainsFunc(cluster.PendingRestores(p.Cluster.Observed),
			func(o *cluster.PendingRestore) bool { return p.places.HostRecordedSourceAsRestored(o.ID, held.ID()) })
		return !isBack && c.usesSource(held, place)
	})
}

// HostRecordedSourceAsRestored reports whether a host has recorded that the restore with the given ID has finished
// restoring the source.
func (p *DestinationResolver) HostRecordedSourceAsRestored(restore, source string) bool {
	was := cluster.HostRestoreOf(p.Cluster.Membership.Nodes, restore, source)
	return was != nil && was.Phase == state.RestoreDone
}

// addMissingDataAndImages adds to r the missing data and images that its containers use, so that they do not start
// without them. It returns a refusal if that data can't be restored.
func (p *ContainerChooser) addMissingDataAndImages(r *Restore) *cluster.Unmet {
	b := r.From.Backup
	gone, u := p.places.ResolveAllSourcesOrRefuse(r.From, func(id string) bool {
		held := *b.Source(id)
		place, _ := p.Cluster.Locator.CurrentLocationOf(b, held)
		// A path that was not observed on its host counts as missing. That is safe, because existing data is not
		// replaced.
		isNeeded := slices.ContainsFunc(r.Containers, func(c Container) bool {
			return c.usesSource(held, place) && c.Node.PresenceOf(place, held) != state.Present
		})
		isOnOtherNodes := held.Shared && p.Cluster.Locator.PresenceOnHosts(b, held) == state.Present
		if !isNeeded || isOnOtherNodes {
			return false
		}
		return !includesSource(r.Sources, id) && !state.AnyPatternMatchesID(p.In.Exclude, id) && !p.AcceptsLossOf(id)
	})
	for i := range gone {
		gone[i].OnlyIfMissing = true
	}
	r.Sources = append(gone, r.Sources...)
	isIncluded := func(id string) bool { return !state.AnyPatternMatchesID(p.In.Exclude, id) }
	for _, load := range p.images.LoadsForMissingImages(b, r.Target, isIncluded, false) {
		isLoaded := slices.ContainsFunc(r.Images, func(o ImageLoad) bool {
			return o.Source.ID() == load.Source.ID() && o.ReplacementLocalTag == load.ReplacementLocalTag
		})
		load.OnlyIfMissing = true
		usesImage := func(c Container) bool { return c.BackupRecord.Image == load.Source.Image.Reference }
		if !isLoaded && slices.ContainsFunc(r.Containers, usesImage) {
			r.Images = append(r.Images, load)
		}
	}
	return u
}

// nodesOfContainersUsingImage returns the reachable nodes that get a container of backup b which uses the image reference.
func (p *ImageChooser) nodesOfContainersUsingImage(b *state.Backup, reference string) (list []*cluster.Node) {
	for _, held := range b.Containers {
		if n := p.Cluster.Membership.Successor(held.Node, held.NodeID); held.Image == reference && isReachableAndIdentified(n) {
			list = lists.AppendIfAbsent(list, n)
		}
	}
	return list
}

// containersToStop returns, by node, the standalone containers that must be stopped during r and started afterwards,
// mainly because they mount data that r restores.
func (p *Planner) containersToStop(r Restore) map[*cluster.Node][]document.ContainerWork {
	byNode := map[*cluster.Node][]document.ContainerWork{}
	for _, n := range p.Cluster.Membership.Nodes {
		usesRestoredData := func(list []state.DataMount) bool {
			return slices.ContainsFunc(r.Sources, func(d RestoredSource) bool {
				if p.Places.HostRecordedSourceAsRestored(r.ID, d.BackupRecord.ID()) || d.IsDump() {
					return false
				}
				return (d.Node == n || d.BackupRecord.Shared) && anyMountUses(list, &d.Destination)
			})
		}
		if n.Host.Storage == nil { // The node's Docker daemon does not answer until the swarm is recovered.
			for _, c := range r.Containers {
				if c.Node == n && !c.isOnNewMachine() && usesRestoredData(c.BackupRecord.Mounts) {
					byNode[n] = append(byNode[n], document.ContainerWork{Name: c.BackupRecord.Name})
				}
			}
			continue
		}
		for _, o := range n.Host.Storage.Containers {
			losesNetwork := slices.ContainsFunc(n.Host.Storage.Containers, func(owner state.LocalContainer) bool {
				return o.GuestOf != "" && (o.GuestOf == owner.ID || o.GuestOf == owner.Name) &&
					usesRestoredData(owner.Mounts)
			})
			mustStop := usesRestoredData(o.Mounts) || losesNetwork ||
				slices.Contains(r.ContainerIDsToStop, state.ContainerID(o.Name, n.Declared.Name))
			isUp := o.IsStandalone() && (o.Running || o.Restarting)
			if isUp && mustStop || p.Places.takesOverStoppedContainer(r, state.ContainerID(o.Name, n.Declared.Name)) {
				byNode[n] = append(byNode[n], document.ContainerWork{Name: o.Name, Start: true})
			}
		}
	}
	return byNode
}

func (p *Planner) addStopContainersSteps(r Restore, byNode map[*cluster.Node][]document.ContainerWork) {
	which := "the containers outside the swarm that use the data"
	if r.Purpose == PurposeRollback {
		which = "the applications' containers outside the swarm"
	}
	for _, n := range p.Cluster.Membership.Nodes {
		if list := byNode[n]; len(list) > 0 {
			id := p.AddRestoreStep(n, document.StopContainers, document.Interrupts, stopWorkloadsTimeout,
				document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID},
				"Stops %s (%s). They start again once the data is restored", which, words.List(containerNames(list)))
			p.Plan.Steps[id-1].Containers = list
		}
	}
}

func containerNames(list []document.ContainerWork) []string {
	return lists.Map(list, func(c document.ContainerWork) string { return c.Name })
}

// planContainersNotAwaitingData plans the restore of the containers whose applications need none of the pending data. It
// returns the other containers, which the caller must plan later.
func (p *Planner) planContainersNotAwaitingData(r Restore, containers []Container, pending []RestoredSource) (later []Container) {
	waits := func(c Container) bool {
		return slices.ContainsFunc(pending, func(d RestoredSource) bool {
			return c.BackupRecord.Guest || d.IsDump() || c.usesSource(d.BackupRecord, &d.Destination)
		})
	}
	var now []Container
	for _, application := range words.GroupBy(containers, func(c Container) string { return c.BackupRecord.Application }) {
		if slices.ContainsFunc(application, waits) {
			later = append(later, application...)
		} else {
			now = append(now, application...)
		}
	}
	for _, list := range words.GroupBy(now, func(c Container) string {
		return c.Node.Declared.Name + " " + p.Places.LendingBackupByID(r.From, c.BackupRecord.Earlier).Repository
	}) {
		p.addRestoreContainersStep(r, list)
	}
	return later
}

// addRestoreContainersStep adds one step that recreates or starts the containers in list. They must share a node and a
// repository.
func (p *Planner) addRestoreContainersStep(r Restore, list []Container) {
	var (
		work                    []document.ContainerWork
		made, replaced, stopped []string
	)
	for _, c := range list {
		work = append(work, document.ContainerWork{
			Name:       c.BackupRecord.Name,
			Start:      c.BackupRecord.Running,
			Source:     c.BackupRecord.ID(),
			Backup:     cmp.Or(c.BackupRecord.Earlier, r.From.Backup.ID),
			Volumes:    p.currentVolumeByAnonymousName(r, c),
			LoadsImage: r.loadsImageOf(c),
		})
		if !c.OriginalExistsOnNode() {
			made = append(made, c.BackupRecord.Name)
			p.Images.warnOfUnavailableContainerImage(r.From.Backup, c, work[len(work)-1])
		}
		if !c.OriginalExistsOnNode() && c.existingContainerOfSameName() != nil {
			replaced = append(replaced, c.BackupRecord.Name)
		}
		if !c.OriginalExistsOnNode() && !c.BackupRecord.Running {
			stopped = append(stopped, c.BackupRecord.Name)
		}
	}
	risk, sentences := document.Safe, []string{"Starts the containers outside the swarm that were running, " +
		"in Compose's order"}
	if len(made) > 0 {
		sentences = []string{fmt.Sprintf("Recreates the containers outside the swarm (%s) and their networks, "+
			"and starts them in Compose's order", words.List(made))}
	}
	if len(stopped) > 0 {
		sentences = append(sentences,
			"These were stopped at the time of the backup, and stay stopped: "+words.List(stopped))
	}
	if len(replaced) > 0 {
		risk = document.Interrupts
		asides := lists.Map(replaced, func(name string) string { return name + "-before-" + r.ID })
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
			Code:   diag.LeftAsItIs,
			Text:   "Replaced containers are kept, and Compose counts them as part of their project.",
			Remedy: "To remove them, on " + list[0].Node.Declared.Name,
		}.AsTask(document.TaskOptional, "docker rm "+strings.Join(asides, " ")))
		sentences = append(sentences, fmt.Sprintf("Other containers have these names now: %s. "+
			"They are stopped, and kept as NAME-before-%s",
			words.List(replaced), r.ID))
	}
	id := p.AddRestoreStep(list[0].Node, document.RestoreContainers, risk, restoreContainersStepTimeout,
		document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID}, "%s", strings.Join(sentences, ". "))
	p.Plan.Steps[id-1].Repository, p.Plan.Steps[id-1].Containers = p.Places.LendingBackupByID(r.From,
		list[0].BackupRecord.Earlier).Repository, work
}

func (r Restore) loadsImageOf(c Container) bool {
	return slices.ContainsFunc(r.Images, func(l ImageLoad) bool {
		return l.Source.Image.Reference == c.BackupRecord.Image && slices.Contains(l.Nodes, c.Node)
	})
}

// currentVolumeByAnonymousName maps the former names of the anonymous volumes of c to the volumes that hold their data now. It
// returns nil if no name differs. The container's definition may come from another backup than its data, and then has
// other volume names at the same paths.
func (p *Planner) currentVolumeByAnonymousName(r Restore, c Container) map[string]string {
	b, storage, names := r.From.Backup, c.Node.Host.Storage, map[string]string{}
	for _, held := range lists.Filter(b.Data, func(d state.BackupData) bool { return d.Anonymous != "" }) {
		if place, _ := p.Cluster.Locator.CurrentLocationOf(b, held); c.usesSource(held, place) {
			names[held.Anonymous] = place.Volume
			owner, target, _ := strings.Cut(state.UnescapeSourceNameWithoutNode(held.Name), ":")
			mounts := lists.Find(b.Containers, func(o state.BackupContainer) bool {
				return o.Name == owner && o.Node == c.BackupRecord.Node
			}).Mounts
			former := lists.Find(mounts, func(m state.DataMount) bool { return m.AnonymousAt == target }).Source
			isSuperseded := storage != nil && storage.Volume(former) == nil && c.Node.PresenceOf(place, held) == state.Present
			if includesSource(r.Sources, held.ID()) || isSuperseded {
				names[former] = place.Volume
			}
		}
	}
	maps.DeleteFunc(names, func(former, now string) bool { return former == "" || former == now })
	if len(names) == 0 {
		return nil
	}
	return names
}

// awaitedContainers returns the containers that r starts and then waits for. Containers that were in a restart loop at
// the time of the backup are left out.
func (p *Planner) awaitedContainers(r Restore) (list []document.ContainerAt) {
	for _, c := range r.Containers {
		if c.BackupRecord.Running && !c.BackupRecord.Restarting {
			list = append(list, document.ContainerAt{
				Name:      c.BackupRecord.Name,
				Node:      c.Node.Declared.Name,
				Unhealthy: c.BackupRecord.Unhealthy,
			})
		}
	}
	stopped := p.containersToStop(r)
	for _, n := range p.Cluster.Membership.Nodes {
		var earlier []string // These were stopped by an interrupted run, so their earlier health is unknown.
		for _, id := range p.containersStoppedByInterruptedRun(r) {
			if name, node := state.SplitContainerID(id); node == n.Declared.Name {
				earlier = append(earlier, name)
			}
		}
		for _, name := range lists.AppendIfAbsent(containerNames(stopped[n]), earlier...) {
			isRestored := slices.ContainsFunc(r.Containers, func(c Container) bool {
				return c.Node == n && c.BackupRecord.Name == name
			})
			if o := n.Host.Storage.Container(name); !isRestored && o != nil {
				list = append(list, document.ContainerAt{
					Name:      name,
					Node:      n.Declared.Name,
					Unhealthy: o.Unhealthy || slices.Contains(earlier, name),
				})
			}
		}
	}
	return slices.DeleteFunc(list, func(c document.ContainerAt) bool {
		return r.Objects != nil && slices.Contains(r.Objects.ContainerIDsLeftStopped, state.ContainerID(c.Name, c.Node))
	})
}

// WarnOfContainersNotInBackup adds a hazard for the standalone containers whose data is restored, but whose definitions
// are not in the backup.
func (p *Planner) WarnOfContainersNotInBackup(r Restore) {
	var names []string
	for _, d := range r.Sources {
		for _, name := range d.BackupRecord.Containers {
			isHeld := slices.ContainsFunc(r.From.Backup.Containers, func(c state.BackupContainer) bool {
				return c.Name == name
			})
			if !isHeld && !state.IsRestoreLeftoverName(name) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	if names = slices.Compact(names); len(names) > 0 {
		p.AddHazard(diag.ContainersNotRestored, 0, "",
			"%s ran outside the swarm. %s data is restored, but the backup does not hold %s",
			words.Plural(len(names), "The container ", "The containers ")+words.Few(names, 8),
			words.Plural(len(names), "Its", "Their"), words.Plural(len(names), "the container", "the containers"))
	}
}
