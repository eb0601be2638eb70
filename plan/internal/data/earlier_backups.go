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
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// backupActuallyStoringSource returns the backup that actually stores the source held. That is b, unless b has borrowed
// the source from another backup, of which only the ID and the time are set in the result.
func backupActuallyStoringSource(b *state.Backup, held state.BackupData) *state.Backup {
	if held.Earlier == "" {
		return b
	}
	return &state.Backup{ID: held.Earlier, TakenAt: held.TakenAt}
}

// LendingBackupByID returns the backup with the given ID, from which c has borrowed a part. It prefers a usable copy, and the
// repository of c. It returns c if id is "" or is not found.
func (p *DestinationResolver) LendingBackupByID(c *lineage.Candidate, id string) *lineage.Candidate {
	if id == "" {
		return c
	}
	var suspect *lineage.Candidate
	own := p.Cluster.Observed.Repository(c.Repository)
	for _, r := range append([]*state.Repository{own}, p.Cluster.History.ObservedRepositories()...) {
		switch b := lists.FindPointer(r.Backups, func(b *state.Backup) bool { return b.ID == id && b.Problem == nil }); {
		case b == nil:
		case lineage.ReasonUnusableAsLatest(b, p.In.Now) == "":
			return &lineage.Candidate{Backup: b, Repository: r.Name}
		case suspect == nil || suspect.Backup.StoredDamaged():
			suspect = &lineage.Candidate{Backup: b, Repository: r.Name}
		}
	}
	return cmp.Or(suspect, c)
}

// IsFromOlderBackup reports whether the source held is borrowed from an older backup than r.From.
func (r Restore) IsFromOlderBackup(held state.BackupData) bool {
	return held.Earlier != "" && held.TakenAt.Before(r.From.Backup.TakenAt)
}

// warnOfSourcesFromOlderBackups adds hazards for the sources that r takes from an older backup because its own backup lacks them.
func (p *Planner) warnOfSourcesFromOlderBackups(r Restore) {
	earlier := slices.DeleteFunc(slices.Clone(r.Sources), func(d RestoredSource) bool {
		return !r.IsFromOlderBackup(d.BackupRecord) || d.BackupRecord.PassedOver != ""
	})
	for _, group := range words.GroupBy(earlier, func(d RestoredSource) string { return d.BackupRecord.Earlier }) {
		var ids []string
		for _, d := range group {
			ids = append(ids, d.BackupRecord.ID())
		}
		held := group[0].BackupRecord
		p.AddHazard(diag.OlderHoldsData, 0, "", "Backup %s was made without %s. Uses backup %s (%s old) for %s",
			r.From.Backup.ID, words.Few(ids, 8),
			held.Earlier, words.Span(p.In.Now.Sub(held.TakenAt)), words.Plural(len(ids), "it", "them"))
	}
}

// wasWaitingForUnavailableNode reports whether the replicated service a had no running task at the time of the backup
// only because its node was unavailable. That is so if r takes the service's data or image from an older backup. It is
// also so if r restores the data of a service that was waiting to start, not crashing, and that a node can run.
func (r Restore) wasWaitingForUnavailableNode(a *state.Application) bool {
	if a.Mode != state.ModeReplicated || a.Replicas == 0 {
		return false
	}
	sources := lists.Filter(r.Sources, func(d RestoredSource) bool { return ServiceMountsSource(a, &d.Destination) })
	hasOlderData := slices.ContainsFunc(sources, func(d RestoredSource) bool { return r.IsFromOlderBackup(d.BackupRecord) })
	hasOlderImage := slices.ContainsFunc(r.Images, func(l ImageLoad) bool {
		return r.IsFromOlderBackup(l.Source) && l.Source.Image.Reference == a.Image
	})
	if hasOlderData || hasOlderImage {
		return true
	}
	// A task that ends with its node's Docker daemon may count as one crash.
	wasWaitingToStart := slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.Crashes <= 1 })
	return len(sources) > 0 && wasWaitingToStart && len(r.Target.EligibleNodes(a)) > 0
}

// RestoredWithSwarmFilter returns a predicate that reports whether a source of backup c is restored together with the swarm. A
// source that could not be read during the backup is left out unless -only names it, because nobody can supply it now
// and it must not block the recovery.
func (p *DestinationResolver) RestoredWithSwarmFilter(c *lineage.Candidate) func(id string) bool {
	return func(id string) bool {
		staysAsItIs := p.In.Restore == "" && p.isStillOnOriginalHost(c.Backup, *c.Backup.Source(id))
		return p.FlagsSelectPart(id) && !staysAsItIs && (slices.Contains(p.In.Only, id) || !wasUnreadableInBackup(c.Backup, id))
	}
}

// wasUnreadableInBackup reports whether backup b lists the source id as one that could not be read.
func wasUnreadableInBackup(b *state.Backup, id string) bool {
	d := b.Source(id)
	return d != nil && d.Missing
}

// WarnOfDataNotInBackup adds a hazard for each declared source that the restored backup c does not hold, because services must
// not silently start without their data. That happens with the first backup after a recovery, and with a backup of
// another block. The hazard names another backup that holds the source, if there is one.
func (p *DestinationResolver) WarnOfDataNotInBackup(c *lineage.Candidate, target *cluster.Node) {
	var list []string
	for _, d := range p.Cluster.Sources.All {
		id := d.ID()
		isHeld := c.Backup.Holds(id) || slices.ContainsFunc(c.Backup.Data, func(held state.BackupData) bool {
			return !held.Missing && d.IsDeclaredFor(held)
		})
		if d.IsDiscovered || isHeld || !p.FlagsSelectPart(id) || slices.Contains(list, id) {
			continue
		}
		list = append(list, id)
		also := ""
		if other := p.NewestOtherBackupWithSource(id, c.Backup, d.Block); other != nil {
			also = ". Backup " + other.ID + " (" + words.Span(p.In.Now.Sub(other.TakenAt)) +
				" old) has it. To restore it once the swarm is back: " +
				p.Cluster.History.WithStoredCommits(cmdline.PlanRestore(other.ID, id)).String()
		}
		p.AddHazard(diag.DataNotHeld, 0, target.Declared.Name,
			"Backup %s does not hold %s. Services that use it start with their current data, or with none%s",
			c.Backup.ID, id, also)
	}
}

// NewestOtherBackupWithSource returns the backup of the given block, other than current, with the best copy of the source
// id, or nil. If current is a safety copy, which belongs to no block, backups of any block qualify.
func (p *DestinationResolver) NewestOtherBackupWithSource(id string, current *state.Backup, block string) *state.Backup {
	source := restorepoint.ByID(id)
	if listed := current.Source(id); listed != nil {
		source = restorepoint.Like(*listed)
	}
	return p.finder.Choose(restorepoint.Of(source, restorepoint.Recovery).WithFiles().In(func(b *state.Backup) bool {
		return b.ID != current.ID && (b.Backup == block || current.Kind == state.KindSafety)
	})).Backup
}

// remedyForSourceNotInBackup returns the remedy for a source that is missing from the backup current. It names another backup
// that holds the source, if there is one.
func (p *DestinationResolver) remedyForSourceNotInBackup(id string, current *state.Backup) string {
	if other := p.NewestOtherBackupWithSource(id, current, current.Backup); other != nil {
		if listed := current.Source(id); listed != nil {
			id = other.CopyOf(*listed).ID()
		}
		has := fmt.Sprintf("Backup %s (%s old) has it: ", other.ID, words.Span(p.In.Now.Sub(other.TakenAt)))
		restore := cmdline.PlanRestore(other.ID, id)
		// Data that still exists is to go back to an earlier state, which all stored commits would undo.
		if held := other.Source(id); held != nil && p.Cluster.Locator.PresenceOnHosts(other, *held) != state.Present {
			restore = p.Cluster.History.WithStoredCommits(restore)
		}
		return cmp.Or(p.In.Advisor.OfferIfAccepted(has, restore), "To see the other backups: requeen backup list") + "."
	}
	return "Use another backup."
}

// TakeOverInterruptedRestores reconciles r with the interrupted restores that share its sources or services. An
// interrupted restore ends together with r if r covers all that is left of it. Otherwise r takes over the parts of its
// own applications, and the other applications stay stopped. TakeOverInterruptedRestores returns a refusal if r would
// start an application without data that the application is waiting for, unless EndsWaitFor allows that.
func (p *DestinationResolver) TakeOverInterruptedRestores(goal cluster.Goal, r *Restore) *cluster.Unmet {
	isBrought := func(source string) bool { return includesSource(r.Sources, source) }
	isAffected := func(service string) bool {
		return slices.ContainsFunc(r.Sources, func(d RestoredSource) bool {
			return slices.Contains(d.Destination.Quiesce, service) || d.IsDump() && d.Destination.Dump.Service == service
		})
	}
	var own []string
	for _, d := range r.Sources {
		own = append(own, p.applicationsUsingSource(r.From.Backup, d.BackupRecord)...)
		own = append(own, lists.Map(d.Destination.Quiesce, p.Cluster.Workloads.ApplicationOf)...)
	}
	for _, former := range cluster.PendingRestores(p.Cluster.Observed) {
		overlaps := slices.ContainsFunc(slices.Concat(former.Waiting, former.Again), isAffected) ||
			slices.ContainsFunc(former.Sources, isBrought)
		if !overlaps {
			continue
		}
		if former.Rollback != nil && !former.Ending && !p.IsRollback() {
			return p.UnfinishedRollbackRefusal(goal, former)
		}
		left := lists.Filter(former.Sources, func(source string) bool {
			held := r.From.Backup.Source(source)
			isUnderShare := held != nil && p.wouldRestoreLocalCopyOntoShare(r.From.Backup, *held)
			return isVolumeDirectoryOrDumpID(source) && !isBrought(source) && !p.EndsWaitFor(former, source) && !isUnderShare
		})
		if former.Ending || former.IsOfSwarm() || len(left) == 0 {
			r.SupersededRestoreIDs = append(r.SupersededRestoreIDs, former.ID)
			r.ServicesKeptStopped = append(r.ServicesKeptStopped, former.Waiting...)
			continue
		}
		parts := p.pendingPartIDsOfApplications(former, own)
		isOwnPart := func(source string) bool { return slices.Contains(parts, source) }
		if needed := lists.Filter(left, isOwnPart); len(needed) > 0 {
			without, finish := cmdline.Exclude(needed[0]), "Finish that restore first (requeen plan without -restore), or restore"
			if former.WasMissing(needed[0]) {
				without = selection.GiveUpFlags(needed[:1])
			}
			if slices.Contains(former.Excluded, needed[0]) {
				finish = "Restore"
			}
			return &cluster.Unmet{
				Code:  diag.DataUnfit,
				About: goal,
				Reason: fmt.Sprintf("An interrupted restore has not yet restored %s from backup %s. "+
					"This restore would start %s without that data.", needed[0], former.Backup,
					cmp.Or(DescribePendingRestoreServices(former), "its services")),
				Remedy: fmt.Sprintf("%s %s too (%s), or go on without it (%s).",
					finish, needed[0], cmdline.Only(needed[0]), without),
			}
		}
		if r.PartsTakenOverByRestoreID == nil {
			r.PartsTakenOverByRestoreID = map[string][]string{}
		}
		r.PartsTakenOverByRestoreID[former.ID] = lists.AppendIfAbsent([]string{},
			slices.Concat(parts, lists.Filter(former.Sources, isBrought))...)
		r.ServicesKeptStopped = append(r.ServicesKeptStopped, lists.Filter(former.Waiting, func(service string) bool {
			return slices.Contains(own, p.Cluster.Workloads.ApplicationOf(service))
		})...)
	}
	return nil
}

// isVolumeDirectoryOrDumpID reports whether the ID of a backup's part names a volume, directory or dump, and not an image,
// container or service.
func isVolumeDirectoryOrDumpID(source string) bool {
	return !state.AnyPatternMatchesID([]string{state.DataImage + ".*", state.ContainerIDPrefix + ".*", "service.*"}, source)
}

// pendingPartIDsOfApplications returns the IDs of the sources and containers of an interrupted restore that belong to the given
// applications. If the restore can't be divided, it returns all its sources.
func (p *DestinationResolver) pendingPartIDsOfApplications(former *cluster.PendingRestore, applications []string) []string {
	hasRecord := slices.ContainsFunc(p.Cluster.Observed.Swarm.Restores, func(o state.RestoreRecord) bool {
		return o.ID == former.ID
	})
	if !hasRecord || former.Rollback != nil {
		return former.Sources
	}
	isOwn := func(application string) bool { return slices.Contains(applications, application) }
	parts := lists.Filter(former.Sources, func(source string) bool {
		switch b := p.findBackupWithPart(source, former.Backup); {
		case b == nil: // Any application may need data that no backup lists.
			return isVolumeDirectoryOrDumpID(source)
		case b.Container(source) != nil:
			return isOwn(b.Container(source).Application)
		default:
			return isVolumeDirectoryOrDumpID(source) &&
				slices.ContainsFunc(p.applicationsUsingSource(b, *b.Source(source)), isOwn)
		}
	})
	return append(parts, lists.Filter(former.Stopped, func(id string) bool {
		name, _ := state.SplitContainerID(id)
		return isOwn(p.Cluster.Workloads.ApplicationOf(name))
	})...)
}

// findBackupWithPart returns a backup that lists the source or container part, or nil if none does. It chooses the
// backup with the ID preferred if that qualifies.
func (p *DestinationResolver) findBackupWithPart(part, preferred string) (found *state.Backup) {
	for _, repository := range p.Cluster.Observed.Repositories {
		for i := range repository.Backups {
			b := &repository.Backups[i]
			isListed := b.Source(part) != nil || b.Container(part) != nil
			if isListed && (found == nil || b.ID == preferred) {
				found = b
			}
		}
	}
	return found
}

// applicationsUsingSource returns the names of the applications that use the source held now, or used it when backup b
// was made.
func (p *DestinationResolver) applicationsUsingSource(b *state.Backup, held state.BackupData) []string {
	place, _ := p.Cluster.Locator.CurrentLocationOf(b, held)
	services := p.Cluster.Observed.Swarm.Applications
	users := slices.Concat(place.Quiesce, held.Containers)
	if place.Dump != nil {
		users = slices.Concat(users, servicesStoppedForDumpLoad(place.Dump, services), []string{place.Dump.Service})
	}
	for _, a := range services {
		if ServiceMountsSource(&a, place) {
			users = append(users, a.Name)
		}
	}
	names := append(lists.Map(users, p.Cluster.Workloads.ApplicationOf), held.Application)
	for _, c := range b.Containers {
		if slices.Contains(held.Containers, c.Name) || anyMountUses(c.Mounts, place) {
			names = append(names, c.Application)
		}
	}
	return lists.Filter(names, func(name string) bool { return name != "" })
}

// takesOverStoppedContainer reports whether r has to start the container with the given ID, because r takes it over
// from an interrupted restore that stopped it.
func (p *DestinationResolver) takesOverStoppedContainer(r Restore, container string) bool {
	return len(r.PartsTakenOverByRestoreID) > 0 &&
		slices.ContainsFunc(cluster.PendingRestores(p.Cluster.Observed), func(former *cluster.PendingRestore) bool {
			return slices.Contains(r.PartsTakenOverByRestoreID[former.ID], container) &&
				slices.Contains(former.Stopped, container)
		})
}
