package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/binding"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// bindingAndObservation returns the recorded binding of a service's volume or directory, and the observed facts from
// which package binding derives its events.
func (f *homeFinder) bindingAndObservation(d serviceData) (binding.Binding, binding.Observation) {
	swarm := f.Observed.Swarm
	place := SourceFromID(d.sourceID)
	hosts := &hostList{homeFinder: f, sourceID: d.sourceID}
	var record state.DataHome // Its ID stays empty if no home is recorded yet.
	if home := f.recordedOrInheritedHome(d); home != nil {
		record = home.DataHome
	}
	b := binding.FromRecord(record).WithCurrentHosts(hosts.add)
	b.Service, b.SourceID = d.service.Name, d.sourceID
	d.assignedHosts, d.runningHosts = lists.Map(d.assignedHosts, hosts.add), lists.Map(d.runningHosts, hosts.add)

	o := binding.Observation{
		At:                 f.Observed.ObservedAt,
		IsVolume:           place.Volume != "",
		Service:            f.serviceFacts(d.service),
		Restores:           f.finishedRestoresOf(d, hosts),
		IsUsedCopyApproved: state.AnyPatternMatchesID(state.PendingWorkInSwarm(swarm).GivenUp, d.sourceID),
		IsMoving:           swarm.Move.IsOpen(),
		IsMoveRollingBack:  swarm.Move != nil && swarm.Move.Phase == state.MoveReturning,
	}
	homes := b.HomeHosts()
	if record.ID == "" {
		o.Origin = f.originOfUnrecordedData(d, o.Restores)
		for i, c := range o.Origin.Copies {
			o.Origin.Copies[i].Host = hosts.add(c.Host)
			homes = append(homes, o.Origin.Copies[i].Host)
		}
	}
	if d.service.CreatedAt.After(b.ServiceCreatedAt) {
		o.HasReportedLoss = f.history.isNewestCopySuspect(d.sourceID) || awaitsUncheckedData(f.Observed, d.service)
		if newest := f.history.NewestCopy(d.sourceID, isGoodCopy); newest != nil {
			o.LastGoodBackupAt = newest.Data.TakenAt
		}
	}
	sentBackFrom := d.service.SentBack.Nodes(record)
	for _, n := range f.membership.Nodes {
		isSentBackFrom := len(sentBackFrom) > 0 && n.Entry != nil &&
			slices.Contains(sentBackFrom, f.Observed.NodeArgument(n.Entry))
		if isSentBackFrom || n.Host.Storage.Directory(d.sourceID) != nil || n.Host.Storage.Copy(d.sourceID) != nil {
			hosts.addNode(n)
		}
	}
	for _, h := range hosts.list {
		n := f.nodeFacts(d, h, sentBackFrom)
		isRestored := slices.ContainsFunc(o.Restores, func(r binding.Restore) bool {
			return r.Host == n.Host && r.ID > b.LastRestoreID
		})
		recorded := b.CopyOn(n.Host).Directory
		isRecorded := n.Directory != nil && !recorded.IsZero() && n.Directory.Identity.Equal(recorded)
		isHome := slices.Contains(homes, n.Host)
		needsComparison := isRestored || !isRecorded && (n.HasAssignedTask || isHome)
		if h.node != nil && needsComparison {
			n.Comparison = f.compareWithBackups(d, h.node, isRestored)
		}
		if isHome && n.Directory != nil && n.Directory.Files != nil {
			n.Database = f.compareDatabase(d, h.node, n.Directory.Files)
		}
		isOfInterest := n.LastWriteAt.After(b.WritesReviewedAt) || n.HasLocalFiles && b.Writers == "" && !o.IsVolume
		if isOfInterest && !n.HasAssignedTask && !isHome {
			n.IsUsedByOthers, n.MayBeUsedByOthers = f.isUsedByOthers(d, h.node)
		}
		if n.HasAssignedTask && len(homes) > 0 && !isHome {
			n.MayBeCopiedFromHome = f.history.mayBeCopiedByHand(d.sourceID, f.membership.NodeOfHost(homes[0]), h.node)
			n.HaveHomesNeverHadFiles = f.haveNeverHadFiles(d, homes)
		}
		o.Nodes = append(o.Nodes, n)
	}
	return b, o
}

func (f *homeFinder) serviceFacts(a *state.Application) binding.ServiceFacts {
	deployedAt := a.CreatedAt
	if manager := f.Observed.Host(f.Observed.Swarm.SeenFrom); manager != nil {
		deployedAt = deployedAt.Add(-manager.ClockSkew)
	}
	s := binding.ServiceFacts{CreatedAtBySwarmClock: a.CreatedAt.UTC(), CreatedAtByLocalClock: deployedAt,
		CreatedOrRecoveredAt: slices.MaxFunc([]time.Time{a.CreatedAt.UTC(), f.lastRecoveryAt()}, time.Time.Compare),
		IsGlobal:             a.Mode == state.ModeGlobal,
		ExpectsNoTask:        a.Mode == state.ModeReplicated && a.Replicas == 0,
		HasAllReplicas:       a.Replicas == uint64(len(a.Tasks)), TaskCountIfAllRunning: len(a.Tasks)}
	for _, t := range a.Tasks {
		s.ExpectsNoTask = s.ExpectsNoTask || t.IsBetweenRuns
		s.HasPlacedTask = s.HasPlacedTask || t.NodeID != ""
		if !t.Running {
			s.TaskCountIfAllRunning = 0
		}
	}
	return s
}

// lastRecoveryAt returns when the swarm was last recovered, or the zero time.
func (dh *DataHomes) lastRecoveryAt() time.Time {
	return cmp.Or(dh.forecastRecoveryAt, lineage.EpochStart(dh.Observed.Swarm.Epoch))
}

// awaitsUncheckedData reports whether a restore has created a service while its data could not be checked, and the
// service has not run as planned since. The service is then still expected to find that data.
func awaitsUncheckedData(st *state.State, a *state.Application) bool {
	return slices.ContainsFunc(state.PendingWorkInSwarm(st.Swarm).Debts, func(d state.Debt) bool {
		return d.Name == a.Name && d.HasUncheckedData
	})
}

// nodeFacts returns the facts about a host's copy that can be observed without a backup. sentBackFrom are the nodes
// that the service's state.ReturnedToDataNodeLabel names.
func (f *homeFinder) nodeFacts(d serviceData, h listedHost, sentBackFrom []string) binding.Node {
	facts := binding.Node{Host: h.HomeHost, IsDeclared: h.node != nil,
		IsUndeclaredAndDown: f.membership.isHostUndeclaredAndDown(h.HomeHost),
		HasAssignedTask:     slices.Contains(d.assignedHosts, h.HomeHost),
		HasRunningTask:      slices.Contains(d.runningHosts, h.HomeHost)}
	if entry := f.membership.SwarmEntryByID(h.NodeID); entry != nil {
		facts.IsSwarmMember = true
		facts.MeetsConstraints = len(placement.UnsatisfiedConstraints(entry, state.OwnConstraints(d.service.Constraints))) == 0
		tiedTo := string(state.HomeIn(d.service.Constraints))
		facts.MayGetNextTask = facts.MeetsConstraints && (tiedTo == "" || tiedTo == entry.ID)
		facts.IsNamedBySentBackLabel = len(sentBackFrom) > 0 && slices.Contains(sentBackFrom, f.Observed.NodeArgument(entry))
	}
	n, place := h.node, SourceFromID(d.sourceID)
	if n == nil {
		return facts
	}
	facts.IsDirectoryAbsent = n.ContentAt(place) == ContentMissing
	facts.IsAbsentEmptyOrShared = n.IsSeenWithoutFiles(d.sourceID) || n.networkShareOf(d.sourceID) != ""
	storage := n.Host.Storage
	if storage == nil {
		return facts
	}
	facts.Directory = storage.Directory(d.sourceID)
	facts.DirectoryCreatedAt = n.directoryCreatedAt(d.sourceID)
	facts.HasLocalFiles = n.hasLocalFiles(d.sourceID)
	facts.WouldCreateOnLocalDisk = MayBeOnLocalDisk(storage, place)
	facts.IsDirectoryUnanswered = storage.Path(place.Path) != nil && storage.Path(place.Path).Kind == ""
	if c := storage.Copy(d.sourceID); c != nil && !c.ChangedAt.IsZero() {
		// A file that is dated in the future is no evidence of a recent write.
		if at := c.ChangedAt.Add(-n.Host.ClockSkew); at.Before(f.Observed.ObservedAt.Add(MaxSkew)) {
			facts.LastWriteAt = at
		}
	}
	addContainerFacts(&facts, d, n, f.Observed.ObservedAt)
	return facts
}

// addContainerFacts sets the fields of facts that describe whether and when the service's containers used the copy on
// an observed node.
func addContainerFacts(facts *binding.Node, d serviceData, n *Node, now time.Time) {
	storage, place := n.Host.Storage, SourceFromID(d.sourceID)
	isWriter := func(o state.LocalContainer) bool {
		return o.Service == d.service.Name && writesTo(o, place.hasVolumeOrPath)
	}
	facts.HasRunningContainer = slices.ContainsFunc(storage.Containers, func(o state.LocalContainer) bool {
		return o.Running && isWriter(o)
	})
	for _, o := range lists.Filter(slices.Concat(storage.Containers, storage.EarlierTasks), isWriter) {
		startedAt := o.CreatedAt.Add(-n.Host.ClockSkew)
		if o.CreatedAt.IsZero() {
			startedAt = now
		}
		facts.HasServiceUsedCopy = true
		facts.NewestContainerCreatedAt = slices.MaxFunc([]time.Time{facts.NewestContainerCreatedAt, startedAt}, time.Time.Compare)
	}
}

// isUsedByOthers reports whether anything but the service certainly uses its copy on an observed node, and whether
// anything may. See binding.Node.IsUsedByOthers and MayBeUsedByOthers.
func (f *homeFinder) isUsedByOthers(d serviceData, n *Node) (isUsed, mayBeUsed bool) {
	place := SourceFromID(d.sourceID)
	for _, o := range n.Host.Storage.Containers {
		if o.Service != d.service.Name {
			isUsed = isUsed || o.Running && writesTo(o, place.hasVolumeOrPath)
			mayBeUsed = mayBeUsed || writesTo(o, place.equalsOrContains)
		}
	}
	for _, h := range f.recordedHomes {
		other := SourceFromID(h.ID)
		isInside := place.equalsOrContains(cmp.Or(other.Volume, other.Path))
		if isInside && f.membership.isOneOfHosts(n, slices.Concat(h.Hosts, h.Spares)) {
			isUsed = isUsed || h.ID == d.sourceID
			mayBeUsed = true
		}
	}
	isOtherUser := func(a state.Application) bool { return a.Name != d.service.Name && place.isMountedBy(&a) }
	return isUsed, mayBeUsed || slices.ContainsFunc(f.Observed.Swarm.Applications, isOtherUser)
}

// writesTo reports whether a container has a writable mount of a volume or path that matches.
func writesTo(o state.LocalContainer, matches func(subject string) bool) bool {
	return slices.ContainsFunc(o.Mounts, func(m state.DataMount) bool { return !m.ReadOnly && matches(m.Source) })
}

// hasVolumeOrPath reports whether subject is the source's volume name or path.
func (s *Source) hasVolumeOrPath(subject string) bool { return subject == cmp.Or(s.Volume, s.Path) }

// equalsOrContains reports whether subject is the source's volume name or path, or a path below the source's directory.
func (s *Source) equalsOrContains(subject string) bool {
	return s.hasVolumeOrPath(subject) || s.Path != "" && subject != "" && state.IsPathWithin(subject, s.Path)
}
