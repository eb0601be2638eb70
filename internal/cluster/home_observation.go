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

// observe returns the recorded binding of some data, and the facts from which its events follow.
func (f *homeFinder) observe(d serviceData) (binding.Binding, binding.Observation) {
	swarm, place, hosts := f.Observed.Swarm, PlaceNamed(d.id), &hostList{homeFinder: f, id: d.id}
	record := cmp.Or(f.recordOf(d), &Home{}).DataHome
	b := binding.FromRecord(record).WithHosts(hosts.add)
	b.Service, b.ID = d.service.Name, d.id
	d.assigned, d.running = lists.Map(d.assigned, hosts.add), lists.Map(d.running, hosts.add)

	o := binding.Observation{At: f.Observed.ObservedAt, IsVolume: place.Volume != "", Service: f.describeService(d.service),
		Restores:   f.restoresOf(d, hosts),
		IsApproved: state.NamedBy(cmp.Or(swarm.Owed, &state.Owed{}).GivenUp, d.id),
		IsMoving:   swarm.Move.IsOpen(), IsMoveReturning: swarm.Move != nil && swarm.Move.Phase == state.MoveReturning}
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
		isSentBackFrom := len(sentBackFrom) > 0 && n.Entry != nil && slices.Contains(sentBackFrom, f.Observed.NodeArgument(n.Entry))
		if isSentBackFrom || n.Host.Storage.Directory(d.id) != nil || n.Host.Storage.Copy(d.id) != nil {
			hosts.addNode(n)
		}
	}
	for _, h := range hosts.list {
		n := f.describeNode(d, h, sentBackFrom)
		isRestored := slices.ContainsFunc(o.Restores, func(r binding.Restore) bool { return r.Host == n.Host && r.ID > b.Since })
		recorded := b.CopyOn(n.Host).Directory
		isRecorded := n.Directory != nil && !recorded.IsZero() && n.Directory.Identity.Equal(recorded)
		if h.node != nil && (isRestored || !isRecorded && (n.IsAssigned || slices.Contains(homes, n.Host))) {
			n.Comparison = f.compare(d, h.node, isRestored)
		}
		isOfInterest := n.ChangedAt.After(b.ReviewedAt) || n.HasOwnFiles && b.Writers == "" && !o.IsVolume
		if isOfInterest && !n.IsAssigned && !slices.Contains(homes, n.Host) {
			n.IsUsedByOthers, n.MayBeUsedByOthers = f.otherUsers(d, h.node)
		}
		if n.IsAssigned && len(homes) > 0 && !slices.Contains(homes, n.Host) {
			n.MayBeCurrent, n.IsHomeUnused = f.history.mayBeCopiedByHand(d.id, f.membership.NodeOfHost(homes[0]), h.node), f.haveNeverHeld(d, homes)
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
		s.IsResting, s.HasPlacedTask = s.IsResting || t.IsBetweenRuns, s.HasPlacedTask || t.NodeID != ""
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
// service has not run as planned since. It is then expected to find those data.
func awaitsUncheckedData(st *state.State, a *state.Application) bool {
	return slices.ContainsFunc(cmp.Or(st.Swarm.Owed, &state.Owed{}).Debts, func(d state.Debt) bool {
		return d.Name == a.Name && d.HasUncheckedData
	})
}

// describeNode returns the facts about a host that need no backup. sentBackFrom are the nodes in the service's label.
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
	facts.IsAbsent, facts.HasNoCopy = n.Content(place) == ContentMissing, n.HasNoCopy(d.id) || n.shareOf(d.id) != ""
	storage := n.Host.Storage
	if storage == nil {
		return facts
	}
	facts.Directory, facts.BornAt = storage.Directory(d.id), n.bornAt(d.id)
	facts.HasOwnFiles, facts.IsOnOwnDisk = n.hasOwnFiles(d.id), IsOnOwnDisk(storage, place)
	facts.IsUnanswered = storage.Path(place.Path) != nil && storage.Path(place.Path).Kind == ""
	if changedAt := cmp.Or(storage.Copy(d.id), &state.LocalCopy{}).ChangedAt; !changedAt.IsZero() {
		if at := changedAt.Add(-n.Host.ClockSkew); at.Before(f.Observed.ObservedAt.Add(MaxSkew)) { // a file that is dated ahead says nothing
			facts.ChangedAt = at
		}
	}
	describeContainers(&facts, d, n, f.Observed.ObservedAt)
	return facts
}

// describeContainers notes what the containers of an observed node show of the service's use of its copy.
func describeContainers(facts *binding.Node, d serviceData, n *Node, now time.Time) {
	storage, place := n.Host.Storage, PlaceNamed(d.id)
	isWriter := func(o state.LocalContainer) bool { return o.Service == d.service.Name && writesTo(o, place.isNamedBy) }
	facts.HasRunningContainer = slices.ContainsFunc(storage.Containers, func(o state.LocalContainer) bool { return o.Running && isWriter(o) })
	for _, o := range lists.Filter(slices.Concat(storage.Containers, storage.EarlierTasks), isWriter) {
		startedAt := o.CreatedAt.Add(-n.Host.ClockSkew)
		if o.CreatedAt.IsZero() {
			startedAt = now
		}
		facts.HasRun, facts.LastStartedAt = true, slices.MaxFunc([]time.Time{facts.LastStartedAt, startedAt}, time.Time.Compare)
	}
}

// otherUsers returns binding.Node.IsUsedByOthers and MayBeUsedByOthers for an observed node.
func (f *homeFinder) otherUsers(d serviceData, n *Node) (isUsed, mayBeUsed bool) {
	place := PlaceNamed(d.id)
	for _, o := range n.Host.Storage.Containers {
		isUsed = isUsed || o.Service != d.service.Name && o.Running && writesTo(o, place.isNamedBy)
		mayBeUsed = mayBeUsed || o.Service != d.service.Name && writesTo(o, place.encloses)
	}
	for _, h := range f.recorded {
		if other := PlaceNamed(h.ID); place.encloses(cmp.Or(other.Volume, other.Path)) && f.membership.isOneOfHosts(n, slices.Concat(h.Hosts, h.Spares)) {
			isUsed, mayBeUsed = isUsed || h.ID == d.id, true
		}
	}
	isOtherUser := func(a state.Application) bool { return a.Name != d.service.Name && place.isMountedBy(&a) }
	return isUsed, mayBeUsed || slices.ContainsFunc(f.Observed.Swarm.Applications, isOtherUser)
}

// writesTo reports whether a container has a writable mount of a volume or path that matches.
func writesTo(o state.LocalContainer, matches func(subject string) bool) bool {
	return slices.ContainsFunc(o.Mounts, func(m state.DataMount) bool { return !m.ReadOnly && matches(m.Source) })
}

// isNamedBy reports whether the place is the volume or the path.
func (s *Source) isNamedBy(subject string) bool { return subject == cmp.Or(s.Volume, s.Path) }

// encloses reports whether the place is a volume or a path, or lies around that path.
func (s *Source) encloses(subject string) bool {
	return s.isNamedBy(subject) || s.Path != "" && subject != "" && state.Within(subject, s.Path)
}
