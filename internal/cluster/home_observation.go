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

// observe returns the recorded binding of a service's volume or directory, and the observed facts from which package
// binding derives its events.
func (f *homeFinder) observe(d serviceData) (binding.Binding, binding.Observation) {
	swarm := f.Observed.Swarm
	place := PlaceNamed(d.id)
	hosts := &hostList{homeFinder: f, id: d.id}
	record := cmp.Or(f.recordOf(d), &Home{}).DataHome
	b := binding.FromRecord(record).WithHosts(hosts.add)
	b.Service, b.ID = d.service.Name, d.id
	d.assigned, d.running = lists.Map(d.assigned, hosts.add), lists.Map(d.running, hosts.add)

	o := binding.Observation{
		At:              f.Observed.ObservedAt,
		IsVolume:        place.Volume != "",
		Service:         f.describeService(d.service),
		Restores:        f.restoresOf(d, hosts),
		IsApproved:      state.NamedBy(cmp.Or(swarm.Owed, &state.Owed{}).GivenUp, d.id),
		IsMoving:        swarm.Move.IsOpen(),
		IsMoveReturning: swarm.Move != nil && swarm.Move.Phase == state.MoveReturning,
	}
	homes := b.Homes()
	if record.ID == "" {
		o.Origin = f.origin(d, o.Restores)
		for i, c := range o.Origin.Copies {
			o.Origin.Copies[i].Host = hosts.add(c.Host)
			homes = append(homes, o.Origin.Copies[i].Host)
		}
	}
	if d.service.CreatedAt.After(b.ServiceCreatedAt) {
		o.HasReportedLoss = f.history.hasSuspectCopy(d.id) || awaitsUncheckedData(f.Observed, d.service)
		if newest := f.history.NewestCopy(d.id, isGoodCopy); newest != nil {
			o.BackedUpAt = newest.Held.TakenAt
		}
	}
	sentBackFrom := d.service.SentBack.Nodes(record)
	for _, n := range f.membership.Nodes {
		isSentBackFrom := len(sentBackFrom) > 0 && n.Entry != nil &&
			slices.Contains(sentBackFrom, f.Observed.NodeArgument(n.Entry))
		if isSentBackFrom || n.Host.Storage.Directory(d.id) != nil || n.Host.Storage.Copy(d.id) != nil {
			hosts.addNode(n)
		}
	}
	for _, h := range hosts.list {
		n := f.describeNode(d, h, sentBackFrom)
		isRestored := slices.ContainsFunc(o.Restores, func(r binding.Restore) bool {
			return r.Host == n.Host && r.ID > b.Since
		})
		recorded := b.CopyOn(n.Host).Directory
		isRecorded := n.Directory != nil && !recorded.IsZero() && n.Directory.Identity.Equal(recorded)
		isHome := slices.Contains(homes, n.Host)
		needsComparison := isRestored || !isRecorded && (n.IsAssigned || isHome)
		if h.node != nil && needsComparison {
			n.Comparison = f.compare(d, h.node, isRestored)
		}
		isOfInterest := n.ChangedAt.After(b.ReviewedAt) || n.HasOwnFiles && b.Writers == "" && !o.IsVolume
		if isOfInterest && !n.IsAssigned && !isHome {
			n.IsUsedByOthers, n.MayBeUsedByOthers = f.otherUsers(d, h.node)
		}
		if n.IsAssigned && len(homes) > 0 && !isHome {
			n.MayBeCurrent = f.history.mayBeCopiedByHand(d.id, f.membership.NodeOfHost(homes[0]), h.node)
			n.IsHomeUnused = f.haveNeverHeld(d, homes)
		}
		o.Nodes = append(o.Nodes, n)
	}
	return b, o
}

func (f *homeFinder) describeService(a *state.Application) binding.Service {
	manager := cmp.Or(f.Observed.Host(f.Observed.Swarm.SeenFrom), &state.Host{})
	s := binding.Service{CreatedAt: a.CreatedAt.UTC(), DeployedAt: a.CreatedAt.Add(-manager.ClockSkew),
		DefinedAt:      slices.MaxFunc([]time.Time{a.CreatedAt.UTC(), f.lastRecoveryAt()}, time.Time.Compare),
		IsGlobal:       a.Mode == state.ModeGlobal,
		IsResting:      a.Mode == state.ModeReplicated && a.Replicas == 0,
		HasAllReplicas: a.Replicas == uint64(len(a.Tasks)), RunningReplicas: len(a.Tasks)}
	for _, t := range a.Tasks {
		s.IsResting = s.IsResting || t.IsBetweenRuns
		s.HasPlacedTask = s.HasPlacedTask || t.NodeID != ""
		if !t.Running {
			s.RunningReplicas = 0
		}
	}
	return s
}

// lastRecoveryAt returns when the swarm was last recovered, or the zero time.
func (dh *DataHomes) lastRecoveryAt() time.Time {
	return cmp.Or(dh.expectedRecoveryAt, lineage.BegunAt(dh.Observed.Swarm.Epoch))
}

// awaitsUncheckedData reports whether a restore has created a service while its data could not be checked, and the
// service has not run as planned since. The service is then still expected to find that data.
func awaitsUncheckedData(st *state.State, a *state.Application) bool {
	return slices.ContainsFunc(cmp.Or(st.Swarm.Owed, &state.Owed{}).Debts, func(d state.Debt) bool {
		return d.Name == a.Name && d.HasUncheckedData
	})
}

// describeNode returns the facts about a host's copy that can be observed without a backup. sentBackFrom are the nodes
// that the service's state.SentBackLabel names.
func (f *homeFinder) describeNode(d serviceData, h listedHost, sentBackFrom []string) binding.Node {
	facts := binding.Node{Host: h.HomeHost, IsDeclared: h.node != nil, IsGone: f.membership.isHostGone(h.HomeHost),
		IsAssigned: slices.Contains(d.assigned, h.HomeHost), IsRunning: slices.Contains(d.running, h.HomeHost)}
	if entry := f.membership.EntryByID(h.NodeID); entry != nil {
		facts.IsMember = true
		facts.IsAllowed = len(placement.Unfulfilled(entry, state.OwnConstraints(d.service.Constraints))) == 0
		facts.IsSentBackFrom = len(sentBackFrom) > 0 && slices.Contains(sentBackFrom, f.Observed.NodeArgument(entry))
	}
	n, place := h.node, PlaceNamed(d.id)
	if n == nil {
		return facts
	}
	facts.IsAbsent = n.Content(place) == ContentMissing
	facts.HasNoCopy = n.HasNoCopy(d.id) || n.shareOf(d.id) != ""
	storage := n.Host.Storage
	if storage == nil {
		return facts
	}
	facts.Directory = storage.Directory(d.id)
	facts.BornAt = n.bornAt(d.id)
	facts.HasOwnFiles = n.hasOwnFiles(d.id)
	facts.IsOnOwnDisk = IsOnOwnDisk(storage, place)
	facts.IsUnanswered = storage.Path(place.Path) != nil && storage.Path(place.Path).Kind == ""
	if changedAt := cmp.Or(storage.Copy(d.id), &state.LocalCopy{}).ChangedAt; !changedAt.IsZero() {
		// A file that is dated in the future is no evidence of a recent write.
		if at := changedAt.Add(-n.Host.ClockSkew); at.Before(f.Observed.ObservedAt.Add(MaxSkew)) {
			facts.ChangedAt = at
		}
	}
	describeContainers(&facts, d, n, f.Observed.ObservedAt)
	return facts
}

// describeContainers sets the fields of facts that describe whether and when the service's containers used the copy on
// an observed node.
func describeContainers(facts *binding.Node, d serviceData, n *Node, now time.Time) {
	storage, place := n.Host.Storage, PlaceNamed(d.id)
	isWriter := func(o state.LocalContainer) bool { return o.Service == d.service.Name && writesTo(o, place.isNamedBy) }
	facts.HasRunningContainer = slices.ContainsFunc(storage.Containers, func(o state.LocalContainer) bool {
		return o.Running && isWriter(o)
	})
	for _, o := range lists.Filter(slices.Concat(storage.Containers, storage.EarlierTasks), isWriter) {
		startedAt := o.CreatedAt.Add(-n.Host.ClockSkew)
		if o.CreatedAt.IsZero() {
			startedAt = now
		}
		facts.HasRun = true
		facts.LastStartedAt = slices.MaxFunc([]time.Time{facts.LastStartedAt, startedAt}, time.Time.Compare)
	}
}

// otherUsers reports whether anything but the service certainly uses its copy on an observed node, and whether anything
// may. See binding.Node.IsUsedByOthers and MayBeUsedByOthers.
func (f *homeFinder) otherUsers(d serviceData, n *Node) (isUsed, mayBeUsed bool) {
	place := PlaceNamed(d.id)
	for _, o := range n.Host.Storage.Containers {
		if o.Service != d.service.Name {
			isUsed = isUsed || o.Running && writesTo(o, place.isNamedBy)
			mayBeUsed = mayBeUsed || writesTo(o, place.encloses)
		}
	}
	for _, h := range f.recorded {
		other := PlaceNamed(h.ID)
		isInside := place.encloses(cmp.Or(other.Volume, other.Path))
		if isInside && f.membership.isOneOfHosts(n, slices.Concat(h.Hosts, h.Spares)) {
			isUsed = isUsed || h.ID == d.id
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

// isNamedBy reports whether subject is the source's volume name or path.
func (s *Source) isNamedBy(subject string) bool { return subject == cmp.Or(s.Volume, s.Path) }

// encloses reports whether subject is the source's volume name or path, or a path below the source's directory.
func (s *Source) encloses(subject string) bool {
	return s.isNamedBy(subject) || s.Path != "" && subject != "" && state.Within(subject, s.Path)
}
