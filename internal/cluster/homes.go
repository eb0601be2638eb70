package cluster

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// Home is the home of a service's volume or directory, as it stands in an observation.
type Home struct {
	state.DataHome
	// Away are the hosts that have a task of the service, and are no home.
	Away []state.HomeHost
}

// Homes are sorted by service and ID.
type Homes []Home

// Of returns the home of a service's data, nil for none.
func (all Homes) Of(service, id string) *Home {
	if at, found := slices.BinarySearchFunc(all, Home{DataHome: state.DataHome{Service: service, ID: id}}, byServiceAndID); found {
		return &all[at]
	}
	return nil
}

// OfService returns the homes of all data of a service.
func (all Homes) OfService(service string) (homes Homes) {
	for i := range all { // by index, because a Home is large
		if all[i].Service == service {
			homes = append(homes, all[i])
		}
	}
	return homes
}

// Record returns the homes as the swarm's label has them.
func (all Homes) Record() []state.DataHome {
	return lists.Map(all, func(h Home) state.DataHome { return h.DataHome })
}

func byServiceAndID(a, b Home) int {
	return cmp.Or(cmp.Compare(a.Service, b.Service), cmp.Compare(a.ID, b.ID))
}

// Homes returns where the data of the services are live: the swarm's record, with the restores and approvals since it was
// written, and a first record for data that have none. It is empty unless the swarm answers.
func (c *Cluster) Homes() Homes {
	if c.homes == nil {
		c.homes = new(c.findHomes())
	}
	return *c.homes
}

func (c *Cluster) findHomes() (all Homes) {
	if !c.Usable() {
		return nil
	}
	recorded := Homes(lists.Map(c.Observed.Swarm.Homes, func(d state.DataHome) Home { return Home{DataHome: d} }))
	slices.SortFunc(recorded, byServiceAndID)
	f := &homeFinder{Cluster: c, recorded: recorded}
	for i := range c.Observed.Swarm.Applications {
		a := &c.Observed.Swarm.Applications[i]
		for _, d := range f.dataOf(a) {
			if h, hasHome := f.home(d); hasHome {
				all = append(all, h)
			}
		}
	}
	for _, h := range recorded { // a stack that is removed and deployed again finds its home
		if h.Hosts = f.current(h.ID, h.Hosts); c.Application(h.Service) == nil && !c.IsDisposable(h.ID) && f.awaitsService(h, all) {
			all = append(all, h)
		}
	}
	slices.SortFunc(all, byServiceAndID)
	return all
}

// homeFinder resolves the homes of one observation.
type homeFinder struct {
	*Cluster
	recorded Homes
}

// awaitsService reports whether the home of a removed service still has data that no other service has taken over.
func (f *homeFinder) awaitsService(h Home, others Homes) bool {
	isKept := func(host state.HomeHost) bool {
		return f.NodeAt(host) != nil && !f.NodeAt(host).Content(PlaceNamed(h.ID)).IsVacant()
	}
	return slices.ContainsFunc(h.Hosts, isKept) && !slices.ContainsFunc(others, func(o Home) bool { return o.ID == h.ID })
}

// home returns the home of some data, and reports whether they have one.
func (f *homeFinder) home(d serviceData) (h Home, hasHome bool) {
	recorded := f.recorded.Of(d.service.Name, d.id)
	if recorded != nil {
		h.DataHome = recorded.DataHome
	} else if h.DataHome = f.firstRecord(d); len(h.Directories) == 0 {
		h.Directories = f.backedUpShares(d.id)
	}
	h.Hosts, h.Spares, h.Others = f.current(d.id, h.Hosts), f.current(d.id, h.Spares), f.current(d.id, h.Others)
	before := h.DataHome
	check := directoryCheck{homeFinder: f, data: d, home: &h, restored: f.followRestores(&h, d),
		isGivenUp: state.NamedBy(cmp.Or(f.Observed.Swarm.Owed, &state.Owed{}).GivenUp, d.id)}
	if check.checkShare() {
		// The record may still be that of a local directory, if a share without its files was mounted over it.
		return h, len(h.Directories) > 0 && !f.areExcluded(d, d.assigned)
	}
	isShared := func(host state.HomeHost) bool { return f.isShared(d, f.NodeAt(host)) }
	isUnplaced := recorded == nil && len(before.Hosts) == 0
	isOnSharedStorage := slices.ContainsFunc(slices.Concat(before.Hosts, d.assigned), isShared) && !check.isOnOtherShare()
	if isUnplaced || d.isPerNode || isOnSharedStorage || f.areExcluded(d, before.Hosts) {
		return h, false
	}
	check.followRedeployment()
	f.followTasks(&h, d, check.isGivenUp)
	check.checkHosts()
	isHomeRestored := slices.ContainsFunc(check.restored, func(n *Node) bool { return f.isAmong(n, h.Hosts) })
	runsAtHome := len(without(d.running, h.Hosts)) == 0
	f.followOtherCopies(&h, d, before, check.isGivenUp || isHomeRestored && runsAtHome)
	return h, true
}

// areExcluded reports whether there are hosts, and all their copies of some data are left out of the backups on purpose.
func (f *homeFinder) areExcluded(d serviceData, hosts []state.HomeHost) bool {
	return len(hosts) > 0 && !slices.ContainsFunc(hosts, func(host state.HomeHost) bool { return !f.isExcluded(d, host) })
}

// followOtherCopies records where else the service runs or has written. isDecided reports that a person has chosen a
// copy since the record before, by an approval or by a restore.
func (f *homeFinder) followOtherCopies(h *Home, d serviceData, before state.DataHome, isDecided bool) {
	if len(h.Hosts) > 0 {
		h.Away = without(d.assigned, h.Hosts)
	}
	strays, written := without(d.running, h.Hosts), without(f.writtenElsewhere(d, before), h.Hosts)
	left := f.sentBackFrom(d, before)
	latestFirst := lists.AppendNew(slices.Concat(strays, written), slices.Concat(left, h.Others)...)
	h.Others = lists.Filter(without(latestFirst, h.Hosts), func(host state.HomeHost) bool {
		return slices.Contains(h.Away, host) || f.NodeAt(host) != nil && !f.NodeAt(host).HasNoCopy(d.id)
	})
	h.Spares = lists.Filter(without(h.Spares, slices.Concat(h.Hosts, h.Others)), func(host state.HomeHost) bool { return f.NodeAt(host) != nil })
	stillFits := func(host state.HomeHost) bool {
		entry := f.EntryOf(host.NodeID)
		return entry != nil && len(placement.Unfulfilled(entry, state.OwnConstraints(d.service.Constraints))) == 0
	}
	isOpen := len(h.Others) > 0 && !isDecided
	isSentBack := len(h.Away) == 0 && (len(h.Hosts) != 1 || !slices.ContainsFunc(h.Others, stillFits))
	// The constraints with which a removed service comes back, perhaps from a backup, are nobody's choice of a copy.
	isRecreated := !before.ServiceCreatedAt.IsZero() && d.service.CreatedAt.After(before.ServiceCreatedAt)
	isBackOnOlderData := before.IsMovedByHand && len(d.assigned) > 0 && len(left) == 0
	hasReturnedByChance := (isRecreated || isBackOnOlderData) && before.IsUndecided && len(h.Away) == 0
	// The command that sends the service back names only the node on which it is now.
	lastOn := slices.Concat(h.Away, left)
	hasMovedOn := before.IsUndecided && len(lastOn) > 0 && len(before.Others) > 0 &&
		slices.Contains(without(h.Others, lastOn), before.Others[0])
	leavesWrites := len(written) > 0 || hasReturnedByChance || hasMovedOn
	h.HasUnseenWrites = isOpen && (h.HasUnseenWrites || leavesWrites)
	h.IsUndecided = h.HasUnseenWrites || isOpen && (h.IsUndecided || len(strays) > 0) && !isSentBack
	hasCurrentCopy := len(h.Away) == 1 && f.mayBeCopiedByHand(d.id, f.NodeAt(h.Hosts[0]), f.NodeAt(h.Away[0]))
	h.IsMovedByHand = h.IsUndecided && (h.IsMovedByHand || hasCurrentCopy)
	wasAway := before.IsUndecided || len(left) > 0
	hasChanged := isDecided || wasAway || !slices.Equal(h.Hosts, before.Hosts) || f.Observed.Swarm.Move.IsOpen()
	if h.ReviewedAt.IsZero() || hasChanged && !h.IsUndecided {
		h.ReviewedAt = f.reviewTime(d, h.Hosts)
	}
}

// followTasks makes the hosts of running tasks the home where that loses nothing, or where a person has given the data up.
func (f *homeFinder) followTasks(h *Home, d serviceData, isGivenUp bool) {
	away, unused := without(d.running, h.Hosts), without(h.Hosts, d.assigned)
	hasCopyEach := len(h.Hosts) > 1 || d.service.Mode == state.ModeGlobal
	allRun := len(d.running) > 0 && !slices.ContainsFunc(d.service.Tasks, func(t state.PlannedTask) bool { return !t.Running })
	isScaledDown := len(away) == 0 && allRun && d.service.Replicas == uint64(len(d.service.Tasks)) && len(d.service.Tasks) < len(h.Hosts)
	hasHeld := func(host state.HomeHost) bool { // the data of one service stay together
		return slices.ContainsFunc(f.dataOf(d.service), func(o serviceData) bool { return slices.Equal(o.assigned, d.assigned) && !f.hasNeverHeld(o, host) })
	}
	switch {
	case len(h.Hosts) == 0, len(unused) == 0 && (hasCopyEach || len(away) > 0 && len(without(away, h.Spares)) == 0):
		h.Hosts = append(h.Hosts, away...)
	case isScaledDown:
		h.Hosts, h.Spares = without(h.Hosts, unused), lists.AppendNew(h.Spares, unused...)
	case isGivenUp:
		if len(d.running) == 0 { // a task that keeps crashing has a copy, too
			hasCopy := func(host state.HomeHost) bool { return f.NodeAt(host) != nil && f.NodeAt(host).hasOwnFiles(d.id) }
			away = lists.Filter(without(d.assigned, h.Hosts), hasCopy)
		}
		losers := lists.Filter(unused, func(host state.HomeHost) bool { return f.isGone(host) || len(away) > 0 && (allRun || !hasCopyEach) })
		h.IsAccepted = h.IsAccepted || len(away)+len(losers) > 0
		h.replace(losers, away...)
	case len(away) > 0 && len(unused) == len(h.Hosts) && !slices.ContainsFunc(h.Hosts, hasHeld):
		h.Hosts = away
	}
}

// hasNeverHeld reports whether a host's copy is empty, and no backup shows that it had files.
func (f *homeFinder) hasNeverHeld(d serviceData, host state.HomeHost) bool {
	n := f.NodeAt(host)
	isEmpty := n != nil && cmp.Or(n.Host.Storage.Copy(d.id), &state.LocalCopy{}).IsEmpty
	return isEmpty && f.NewestCopy(d.id, func(held *state.BackupData) bool { return !held.Empty() && !held.IsLeftBehind }) == nil
}

// replace makes some hosts a home in place of others.
func (h *Home) replace(losers []state.HomeHost, winners ...state.HomeHost) {
	h.Hosts, h.Others = lists.AppendNew(without(h.Hosts, losers), winners...), lists.AppendNew(h.Others, losers...)
}

func without(hosts, others []state.HomeHost) []state.HomeHost {
	return lists.Filter(hosts, func(h state.HomeHost) bool { return !slices.Contains(others, h) })
}

// hostsOf returns the homes and the other hosts of all services that use some data. Removed services don't count.
func (c *Cluster) hostsOf(id string) (homes, away []state.HomeHost) {
	for _, h := range c.Homes() {
		if h.ID == id && c.Application(h.Service) != nil {
			homes, away = lists.AppendNew(homes, h.Hosts...), lists.AppendNew(away, h.Away...)
		}
	}
	return homes, away
}

// AwayOn returns the one node on which the services of some data run in place of their one home, nil for none.
func (c *Cluster) AwayOn(id string) *Node {
	homes, away := c.hostsOf(id)
	if len(homes) != 1 || len(away) != 1 {
		return nil
	}
	isAtHome := func(h Home) bool {
		isThere := func(t state.PlannedTask) bool { return t.NodeID != "" && t.NodeID == homes[0].NodeID && t.Running }
		return h.ID == id && c.Application(h.Service) != nil && slices.ContainsFunc(c.Application(h.Service).Tasks, isThere)
	}
	if slices.ContainsFunc(c.Homes(), isAtHome) {
		return nil
	}
	return c.NodeAt(away[0])
}

// awayFrom is AwayOn for the data of which a backup's source is the home's copy.
func (c *Cluster) awayFrom(held state.BackupData) *Node {
	id := homeID(held.ID())
	away := cmp.Or(c.AwayOn(id), c.restoringAwayOn(id, held))
	if away == nil || held.ID() == id {
		return away
	}
	if homes, _ := c.hostsOf(id); held.IsLeftBehind || held.Node != homes[0].Name {
		return nil
	}
	return away
}

// homeID returns the ID of the data of which a source is one node's copy.
func homeID(source string) string {
	kind, name, _ := strings.Cut(source, ".")
	return kind + "." + state.SourceName(state.SourceSubject(name), "")
}

// restoringAwayOn returns the node on which an unfinished restore of a source's service has begun, if the service ran
// there in place of its home, or nil. The service is on no node now, because the restore has scaled it to 0.
func (c *Cluster) restoringAwayOn(id string, held state.BackupData) *Node {
	users := lists.Filter(c.Homes(), func(h Home) bool { return h.ID == id && c.Application(h.Service) != nil })
	for _, r := range c.PendingRestores() {
		for _, own := range users {
			for _, source := range r.Sources {
				staysWithSource := len(users) == 1 && slices.Contains(r.Sources, held.ID()) // as the data of one service do
				if source != held.ID() && !staysWithSource {
					continue
				}
				n := c.nodeInPlaceOf(own, c.Homes().Of(own.Service, homeID(source)))
				if n != nil && n.Host.Restore(r.ID, source) != nil {
					return n
				}
			}
		}
	}
	return nil
}

// nodeInPlaceOf returns the node on which a service has used some data in place of the one host of a home, or nil.
func (c *Cluster) nodeInPlaceOf(home Home, used *Home) *Node {
	switch {
	case used == nil || len(home.Hosts) != 1 || len(used.Hosts) != 1 || len(used.Others) == 0:
		return nil
	case used.IsUndecided && used.Hosts[0] == home.Hosts[0]:
		return c.NodeAt(used.Others[0])
	case slices.Contains(used.Others, home.Hosts[0]): // a finished restore has made that node their home
		return c.NodeAt(used.Hosts[0])
	}
	return nil
}

// IsOldCopy reports whether a backup's source is a copy that its services had left behind. Older releases have not marked
// those: a further copy of data that have one home is one.
func (c *Cluster) IsOldCopy(b *state.Backup, held state.BackupData) bool {
	if held.IsLeftBehind || !b.IsLeftOver(held) || len(held.Containers) > 0 {
		return held.IsLeftBehind
	}
	id := held.Kind + "." + state.SourceName(held.Subject(), "")
	homes, _ := c.hostsOf(id)
	hasNoHome := func(a state.Application) bool {
		return !a.IsJob() && !a.Finished && PlaceNamed(id).isMountedBy(&a) && c.Homes().Of(a.Name, id) == nil
	}
	return len(homes) == 1 && cmp.Or(b.Source(id), &state.BackupData{}).Found && !slices.ContainsFunc(c.Observed.Swarm.Applications, hasNoHome)
}
