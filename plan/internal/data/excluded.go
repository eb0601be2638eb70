package data

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
)

// -exclude gives nothing up. Excluded data that is missing stays in the swarm's record of the restore, so that its
// workloads wait, no backup reads its empty place, and no backup is deleted. A restore of the data ends that, and so
// does -approve=RQ188:SOURCE.

// PostponesData reports whether some workloads go on waiting after r.
func (r Restore) PostponesData() bool { return len(r.Postponed.Sources) > 0 }

// PostponedPayload returns r.Postponed for a step, or nil if nothing is postponed.
func (r Restore) PostponedPayload() *document.Postponed {
	if !r.PostponesData() {
		return nil
	}
	return &r.Postponed
}

// RestoreLocationOf returns the location to which a backed-up source would be restored. Unlike
// Locator.CurrentLocationOf, it takes the label for the volume's name if the location is unknown.
func (p *DestinationResolver) RestoreLocationOf(b *state.Backup, held state.BackupData) *cluster.Source {
	place, _ := p.Cluster.Locator.CurrentLocationOf(b, held)
	if place.Kind == "" {
		place = &cluster.Source{Kind: held.Kind}
		if held.Kind == state.DataVolume {
			place.Volume = held.Name
		}
	}
	return place
}

// MissingExcludedSources returns the sources of the backup that -exclude names, that are worth restoring, and that are
// not in place. It omits a database's files if -only asks for its dump instead.
func (p *DestinationResolver) MissingExcludedSources(r Restore) []state.BackupData {
	b := r.From.Backup
	return lists.Filter(b.Data, func(held state.BackupData) bool {
		return p.isExcludedAndMissing(b, held) && !p.isReplacedByDump(b, held)
	})
}

func (p *DestinationResolver) isExcludedAndMissing(b *state.Backup, held state.BackupData) bool {
	if !state.AnyPatternMatchesID(p.In.Exclude, held.ID()) || held.Kind == state.DataImage || held.IsLeftBehind {
		return false
	}
	isAny := func(string) bool { return true }
	isWorthRestoring := p.IsSourceWorthRestoring(b, held, isAny) && !p.Cluster.Durability.IsDisposableInBackup(held)
	return isWorthRestoring && !p.isInPlace(b, held)
}

// isReplacedByDump reports whether held has the files of a database whose dump -only names.
func (p *DestinationResolver) isReplacedByDump(b *state.Backup, held state.BackupData) bool {
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		return !d.Missing && p.FlagsSelectPartExplicitly(d.ID()) && p.isDumpOf(b, d, held)
	})
}

// isDumpOf reports whether dump was taken from a server that keeps its data in files, a source of backup b.
func (p *DestinationResolver) isDumpOf(b *state.Backup, dump, files state.BackupData) bool {
	if dump.Dump == nil || files.Dump != nil || files.Kind == state.DataImage {
		return false
	}
	return slices.ContainsFunc(files.Databases, func(db state.Database) bool { return db.Name == dump.Dump.Service }) ||
		ServiceMountsAsData(&state.Application{Mounts: dump.Dump.Mounts}, p.RestoreLocationOf(b, files))
}

// waitsWithExcludedFiles reports whether a dump is not loaded because its server waits for excluded files. Those and
// their WAL may have later commits, and the server would replace them in the next backup.
func (p *DestinationResolver) waitsWithExcludedFiles(b *state.Backup, dump state.BackupData) bool {
	isNamedByFlag := state.AnyPatternMatchesID(slices.Concat(p.In.Only, p.In.Exclude), dump.ID())
	if dump.Dump == nil || isNamedByFlag {
		return false
	}
	return slices.ContainsFunc(b.Data, func(files state.BackupData) bool {
		return p.isDumpOf(b, dump, files) && p.isExcludedAndMissing(b, files) && !p.AcceptsLossOf(files.ID())
	})
}

// isInPlace reports whether the workloads of a source would find data. What can't be inspected counts only on the
// machine from which it was backed up, or on a share. The last check compares it with the backup.
func (p *DestinationResolver) isInPlace(b *state.Backup, held state.BackupData) bool {
	place := p.RestoreLocationOf(b, held)
	switch {
	case held.Dump != nil:
		return p.isStillOnOriginalHost(b, held)
	case place.ReplacedAnonymousVolume != nil && p.isStillOnOriginalHost(b, held):
		return true
	case held.Shared:
		return held.Kind == state.DataVolume || p.Cluster.Locator.PresenceOnHosts(b, held) != state.Absent
	}
	return slices.ContainsFunc(p.Cluster.Homes.NodeNamesWithCurrentData(b, held, place), func(name string) bool {
		n := cmp.Or(p.Cluster.Membership.Node(name), p.Cluster.Membership.Successor(held.Node, held.NodeID))
		if !isReachableAndIdentified(n) {
			return false
		}
		isSameMachine := held.Machine == state.MachineMark(n.Host.MachineID)
		mayOutlastVolume := held.Mounted && !RestoredSource{BackupRecord: held, Destination: *place, Node: n}.IsDestinationEmpty()
		presence := n.PresenceOf(place, held)
		return presence == state.Present || isSameMachine && (presence == state.Unknown || mayOutlastVolume)
	})
}

// PostponeExcludedData calls PostponeIfMissing for the sources of the backup that r is responsible for. It must be
// called before the containers are added to r.
func (p *Planner) PostponeExcludedData(r *Restore, isResponsible func(state.BackupData) bool) {
	for _, held := range r.From.Backup.Data {
		if state.AnyPatternMatchesID(p.In.Exclude, held.ID()) && isResponsible(held) {
			p.PostponeIfMissing(r, r.From.Backup, held)
		}
	}
}

// PostponeIfMissing keeps the workloads of an excluded source of backup b stopped if the source is missing, unless its
// loss is approved or -only names a dump in its place.
func (p *Planner) PostponeIfMissing(r *Restore, b *state.Backup, held state.BackupData) {
	if !p.Places.isExcludedAndMissing(b, held) {
		return
	}
	if p.AcceptsLossOf(held.ID()) || p.Places.isReplacedByDump(b, held) {
		p.Plan.GivenUp = append(p.Plan.GivenUp, held.ID())
		return
	}
	services := p.servicesNeeding(b, held, r.Target.Services)
	hasContainer := slices.ContainsFunc(r.From.Backup.Containers, func(c state.BackupContainer) bool {
		return p.Containers.containerUses(b, c, held) && !state.AnyPatternMatchesID(p.In.Exclude, c.ID())
	})
	if len(services) > 0 || hasContainer {
		r.Postponed.Repository = r.From.Repository
		r.Postponed.Sources = lists.AppendIfAbsent(r.Postponed.Sources, held.ID())
		r.Postponed.Services = lists.SortedUnique(append(r.Postponed.Services, services...))
	}
}

// servicesNeeding returns the names of the services that must not start without a source. A job can't be stopped.
func (p *Planner) servicesNeeding(b *state.Backup, held state.BackupData, services []state.Application) (names []string) {
	place := p.Places.RestoreLocationOf(b, held)
	for _, a := range services {
		isServer := held.Dump != nil && held.Dump.Service == a.Name
		if !a.IsJob() && (isServer || ServiceMountsAsData(&a, place)) {
			names = append(names, a.Name)
		}
	}
	return names
}

func (p *ContainerChooser) containerUses(b *state.Backup, c state.BackupContainer, held state.BackupData) bool {
	isSameNode := held.Shared || held.Node == c.Node
	user := &state.Application{Mounts: c.Mounts}
	return isSameNode && (slices.Contains(held.Containers, c.Name) || ServiceMountsAsData(user, p.places.RestoreLocationOf(b, held)))
}

// applicationUsesAny reports whether any container that an application has in backup b uses one of the sources. The
// containers of a Compose project are restored together.
func (p *ContainerChooser) applicationUsesAny(b *state.Backup, application string, sources []string) bool {
	return slices.ContainsFunc(sources, func(id string) bool {
		holder := p.places.findBackupWithPart(id, b.ID)
		return holder != nil && slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool {
			return c.Application == application && p.containerUses(holder, c, *holder.Source(id))
		})
	})
}

// waitingContainersNotIn returns the containers that wait for excluded data, and that backup b does not list because it
// was made in the meantime. They come from the backup of the restore that left them out.
func (p *ContainerChooser) waitingContainersNotIn(b *state.Backup) (list []state.BackupContainer) {
	for _, r := range cluster.PendingRestores(p.Cluster.Observed) {
		for _, id := range r.Excluded {
			if holder := p.places.findBackupWithPart(id, r.Backup); holder != nil && holder.Container(id) != nil && b.Container(id) == nil {
				c := *holder.Container(id)
				c.Earlier = holder.ID
				list = append(list, c)
			}
		}
	}
	return list
}

// lacksExcludedData returns the ID of a missing source of a container that -exclude names, and whose loss is not
// approved. It returns "" if there is none.
func (p *ContainerChooser) lacksExcludedData(b *state.Backup, c Container) string {
	for _, held := range b.Data {
		if p.places.isExcludedAndMissing(b, held) && p.containerUses(b, c.BackupRecord, held) && !p.AcceptsLossOf(held.ID()) {
			return held.ID()
		}
	}
	return ""
}

// EndsWaitFor reports whether the flags let the workloads of a pending restore start without one of its sources.
// -exclude is enough for data that is in place. The loss of any other needs an approval.
func (p *DestinationResolver) EndsWaitFor(r *cluster.PendingRestore, source string) bool {
	if p.isStillMissing(r, source) {
		return p.AcceptsLossOf(source)
	}
	return state.AnyPatternMatchesID(p.In.Exclude, source)
}

// isStillMissing reports whether a pending restore has yet to bring a source that has no data of its own. What a
// service has written to an empty target in the meantime does not count.
func (p *DestinationResolver) isStillMissing(r *cluster.PendingRestore, source string) bool {
	if !r.WasMissing(source) || p.HostRecordedSourceAsRestored(r.ID, source) {
		return false
	}
	b := p.findBackupWithPart(source, r.Backup)
	return b == nil || !p.Cluster.Durability.IsDisposableInBackup(*b.Source(source))
}

// SplitPendingRestore divides what is left of a pending restore into the parts to restore now, and those that go on
// waiting because this or an earlier command has excluded missing data.
func (p *Planner) SplitPendingRestore(r *cluster.PendingRestore) (wanted []string, postponed document.Postponed) {
	postponed.Repository = r.Repository
	for _, source := range r.Sources {
		isLeftOut := !p.FlagsSelectPart(source) || slices.Contains(r.Excluded, source)
		switch {
		case r.Ending || r.Declined || !p.Places.isStillMissing(r, source):
			if p.FlagsSelectPart(source) {
				wanted = append(wanted, source)
			}
		case p.AcceptsLossOf(source):
			p.Plan.GivenUp = append(p.Plan.GivenUp, source)
			wanted = lists.AppendIfAbsent(wanted, p.dumpsWaitingWith(r, source)...)
		case isLeftOut:
			postponed.Sources = append(postponed.Sources, source)
			postponed.Services = lists.SortedUnique(append(postponed.Services, p.servicesWaitingFor(r, source)...))
		default:
			wanted = append(wanted, source)
		}
	}
	waitingDumps := lists.Filter(wanted, func(id string) bool {
		b := p.Places.findBackupWithPart(id, r.Backup)
		return b != nil && b.Source(id) != nil && b.Source(id).Dump != nil &&
			slices.Contains(postponed.Services, b.Source(id).Dump.Service)
	})
	wanted = lists.Filter(wanted, func(id string) bool { return !slices.Contains(waitingDumps, id) })
	postponed.Sources = append(postponed.Sources, lists.Filter(waitingDumps, func(id string) bool {
		return slices.Contains(r.Sources, id)
	})...)
	postponed.Containers = lists.Filter(wanted, func(id string) bool {
		b := p.Places.findBackupWithPart(id, r.Backup)
		return b != nil && b.Container(id) != nil && p.Containers.applicationUsesAny(b, b.Container(id).Application, postponed.Sources)
	})
	return slices.DeleteFunc(wanted, func(id string) bool { return slices.Contains(postponed.Containers, id) }), postponed
}

// dumpsWaitingWith returns the IDs of the dumps that are loaded once the loss of an excluded source is approved. A server
// that somebody has started since keeps its current data.
func (p *Planner) dumpsWaitingWith(r *cluster.PendingRestore, source string) (ids []string) {
	b, holder := p.backupByID(r.Backup), p.Places.findBackupWithPart(source, r.Backup)
	if b == nil || holder == nil || !slices.Contains(r.Excluded, source) {
		return nil
	}
	for _, d := range b.Data {
		isAvailable := !d.Missing && p.FlagsSelectPart(d.ID()) && !p.AcceptsLossOf(d.ID()) && !slices.Contains(r.Sources, d.ID())
		if isAvailable && p.Places.isDumpOf(holder, d, *holder.Source(source)) && slices.Contains(r.Waiting, d.Dump.Service) {
			ids = append(ids, d.ID())
		}
	}
	return ids
}

// servicesWaitingFor returns the services of a pending restore that need a source. Any may need one that no backup lists.
func (p *Planner) servicesWaitingFor(r *cluster.PendingRestore, source string) []string {
	names := slices.Concat(r.Waiting, r.Again)
	b := p.Places.findBackupWithPart(source, r.Backup)
	if b == nil {
		return names
	}
	users := p.servicesNeeding(b, *b.Source(source), p.Cluster.Observed.Swarm.Applications)
	return lists.Filter(names, func(name string) bool { return slices.Contains(users, name) })
}

// ReportPostponedData adds the unmet goal for the workloads that wait for excluded data, with the commands that end the
// wait. backupID is the backup of the restore that left the data out.
func (p *Planner) ReportPostponedData(backupID string, postponed document.Postponed) {
	ids := postponed.Sources
	if len(ids) == 0 {
		return
	}
	when, it := "", words.Plural(len(ids), "it", "them")
	if len(p.Plan.Steps) > 0 {
		when = " afterwards"
	}
	started := p.workloadsStartedAnyway(postponed)
	names := lists.Filter(slices.Concat(postponed.Services, postponed.Containers), func(name string) bool {
		return !slices.Contains(started, name)
	})
	reason := fmt.Sprintf("%s %s excluded from a restore, and %s missing.", words.Some(ids),
		words.Plural(len(ids), "was", "were"), words.Plural(len(ids), "is", "are"))
	if len(names) > 0 {
		reason += fmt.Sprintf(" %s must stay stopped without %s.", words.Some(names), it)
	}
	without := "To start without " + it
	if len(started) > 0 {
		reason += fmt.Sprintf(" %s %s started anyway, perhaps by a deployment, and no backup gets what %s.",
			words.Some(started), words.Plural(len(started), "was", "were"), words.Plural(len(started), "it writes", "they write"))
		when, without = when+" and move those writes aside", "To give "+it+" up and keep the current data"
	}
	p.AddUnmetGoal(cluster.Unmet{
		Code:   diag.ExcludedDataMissing,
		About:  cluster.Goal{Value: "restore " + words.Some(ids)},
		Reason: reason,
		Remedy: fmt.Sprintf("To restore %s%s: %s. %s: requeen apply %s", it, when,
			p.Offer(cmdline.ApplyRestore(p.restoreArgumentFor(backupID, ids), ids...)),
			without, selection.ApproveLossFlag(ids)),
	})
}

// workloadsStartedAnyway returns the postponed services and containers that somebody has started without their data,
// and that the plan does not stop.
func (p *Planner) workloadsStartedAnyway(postponed document.Postponed) (names []string) {
	for _, r := range cluster.PendingRestores(p.Cluster.Observed) {
		names = append(names, lists.Filter(r.Again, func(name string) bool {
			stops := func(s document.Step) bool {
				return s.Kind == document.Quiesce && s.DataRestore != nil && slices.Contains(s.DataRestore.Services, name)
			}
			return slices.Contains(postponed.Services, name) && !slices.ContainsFunc(p.Plan.Steps, stops)
		})...)
	}
	return append(lists.SortedUnique(names), lists.Filter(postponed.Containers, func(id string) bool {
		b := p.Places.findBackupWithPart(id, "")
		return b != nil && p.Cluster.Locator.ContainerPresence(*b.Container(id)) == state.Present
	})...)
}

// describeWritesInNoBackup returns a sentence, after a full stop, on what services have written to a source while they
// were to wait for it. It returns "" if none was started.
func (p *Planner) describeWritesInNoBackup(source string) string {
	for _, r := range cluster.PendingRestores(p.Cluster.Observed) {
		if !slices.Contains(r.Excluded, source) {
			continue
		}
		started := lists.Filter(p.servicesWaitingFor(r, source), func(name string) bool { return slices.Contains(r.Again, name) })
		if len(started) > 0 {
			return fmt.Sprintf(". No backup has what %s %s written there since %s started without the excluded data",
				words.Some(started), words.Plural(len(started), "has", "have"), words.Plural(len(started), "it", "they"))
		}
	}
	return ""
}

// restoreArgumentFor returns the value of -restore for postponed sources: that of the given backup if it has good copies
// of them, and otherwise "latest". If no backup of all applications has newer ones, a later partial backup counts too.
func (p *Planner) restoreArgumentFor(backupID string, ids []string) string {
	b := p.backupByID(backupID)
	if b == nil || slices.ContainsFunc(ids, func(id string) bool { return !b.Holds(id) || !b.Grade(id).IsTrusted() }) {
		return "latest"
	}
	q := restorepoint.Query{Sources: lists.Map(ids, restorepoint.ByID), Purpose: restorepoint.UndoLoss}
	q = q.OnlyFit().In(p.finder.IsBeforeTimeLimit)
	isWhole := func(o *state.Backup) bool { return !o.IsPartial() }
	if whole := p.finder.Choose(q.In(isWhole)).Backup; whole != nil && whole.ID == backupID {
		backupID = cmp.Or(p.finder.Choose(q).Backup, whole).ID
	}
	return p.Cluster.History.RestoreArgumentForLostData(backupID, ids...)
}
