package restore

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// This file makes a recovery fail if a service or container would start without data that any backup of the cluster
// holds.

// faultsForDataOnlyInOtherBackups returns a fault for each source that a recovered service or container needs, that the
// recovery's backup lacks, and that another backup has. Each fault names the newest backup with the source. A source
// that -exclude names is postponed instead.
func (p *Planner) faultsForDataOnlyInOtherBackups(r *data.Restore) (faults []state.Fault) {
	if p.Plan.Move != nil {
		return nil
	}
	own, users := r.From.Backup, p.recoveredServicesAndContainers(*r)
	named, lacks := map[string]bool{}, map[[4]string]bool{}
	isLacking := func(b *state.Backup, held state.BackupData) bool {
		if held.Image != nil || named[held.ID()] {
			return false
		}
		if held.Missing || held.Empty() || held.IsLeftBehind {
			return false
		}
		key := [4]string{b.Backup, held.ID(), held.Node, held.Machine} // Most backups list the same sources.
		if _, isKnown := lacks[key]; !isKnown {
			s := sourceInOtherBackup{sharedPlannerState: p.sharedPlannerState, recoveryBackup: own, sourceBackup: b, source: held}
			lacks[key] = s.shouldBeRecovered() && !p.Cluster.Durability.IsDisposableInBackup(held) &&
				slices.ContainsFunc(users, s.isMissingForService)
		}
		return lacks[key]
	}
	holds := func(b *state.Backup) bool {
		return slices.ContainsFunc(b.Data, func(held state.BackupData) bool { return isLacking(b, held) })
	}
	heldThen := func(b *state.Backup) bool {
		return (p.finder.ChoosesBackupAutomatically() && p.finder.IsBeforeTimeLimit(b) ||
			!b.TakenAt.After(own.TakenAt)) && holds(b)
	}
	for {
		c := cmp.Or(p.finder.NewestUsable(heldThen), p.finder.NewestUsable(holds))
		if c == nil {
			return faults
		}
		b := c.Backup
		for _, held := range lists.Filter(b.Data, func(held state.BackupData) bool { return isLacking(b, held) }) {
			named[held.ID()] = true
			if state.AnyPatternMatchesID(p.In.Exclude, held.ID()) {
				if r.Purpose == data.PurposeRecovery { // A continuation goes by the swarm's record.
					p.Data.PostponeIfMissing(r, b, held)
				}
				continue
			}
			share := ""
			if held.Shared {
				share = ", and the network share may no longer have the data"
			}
			text := fmt.Sprintf("%s is not restored: backup %s does not include it%s. "+
				"Backup %s of block %q (%s old) has it: ",
				held.ID(), own.ID, share, b.ID, b.Backup, words.Span(p.In.Now.Sub(b.TakenAt)))
			restore := p.Cluster.History.WithStoredCommits(cmdline.ApplyRestore(b.ID, held.ID()))
			faults = append(faults, state.NewNotRestoredFault(text, held.ID()).Recommending(p.In.Advisor, restore))
		}
	}
}

// recoveredServicesAndContainers returns the services and containers that a recovery restores. Each container is
// represented as a service with one task.
func (p *Planner) recoveredServicesAndContainers(r data.Restore) []state.Application {
	users := slices.Clone(r.Target.Services)
	for _, c := range r.From.Backup.Containers {
		if p.FlagsSelectPart(c.ID()) {
			users = append(users, state.Application{
				Name:   c.Name,
				Stack:  c.Application,
				Mounts: c.Mounts,
				Tasks:  []state.PlannedTask{{NodeID: c.NodeID}},
			})
		}
	}
	return users
}

// sourceInOtherBackup is a source in any of the cluster's backups, which a recovery may be missing.
type sourceInOtherBackup struct {
	*sharedPlannerState
	recoveryBackup *state.Backup    // recoveryBackup is the backup that the recovery restores.
	sourceBackup   *state.Backup    // sourceBackup is the backup that has the source.
	source         state.BackupData // source is the source's entry in sourceBackup.
}

// shouldBeRecovered reports whether the recovery should have the source: -only selects it, the configuration neither excludes nor
// forgets it, and it is neither unnecessary nor covered by another source.
func (s sourceInOtherBackup) shouldBeRecovered() bool {
	id := s.source.ID()
	isForgotten := slices.ContainsFunc(s.Cluster.Declared.Backups, func(b schema.Backup) bool {
		isExcluded := s.source.Found && b.Applications != nil && state.AnyPatternMatchesID(b.Applications.Exclude, id)
		return b.Name == s.sourceBackup.Backup && (isExcluded || b.Keep != nil && state.AnyPatternMatchesID(b.Keep.Forget, id))
	})
	isSelected := len(s.In.Only) == 0 || state.AnyPatternMatchesID(s.In.Only, id)
	return isSelected && !isForgotten && !s.places.IsEmptyAnonymousVolume(s.source) &&
		!s.places.SkipsSourceAlthoughWanted(s.recoveryBackup, s.source, s.FlagsSelectPart)
}

// isMissingForService reports whether a service uses the source, and would find the source's data neither on its host nor among
// the restored data.
func (s sourceInOtherBackup) isMissingForService(a state.Application) bool {
	part := selection.ApplicationPrefix + cmp.Or(a.Stack, a.Name)
	if a.Excluded && s.source.Found || state.AnyPatternMatchesID(s.In.Exclude, part) {
		return false
	}
	place := s.places.RestoreLocationOf(s.sourceBackup, s.source)
	isThere := slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.NodeID == s.source.NodeID })
	isMissed := func(mounts ...state.DataMount) bool {
		user := &state.Application{Name: a.Name, Mounts: mounts}
		return usesSource(user, s.source, place) &&
			!slices.ContainsFunc(s.recoveryBackup.Data, func(d state.BackupData) bool {
				isPerNode := !d.Shared && !s.source.Shared && d.Dump == nil && s.source.Dump == nil
				isOfOtherNode := isThere && isPerNode && d.NodeID != s.source.NodeID && d.Node != s.source.Node
				isAccounted := d.Found || !d.Missing // faultsForUnreadSources reports a found source that is missing.
				hasMoved := d.ID() == s.source.ID() && d.Earlier > s.sourceBackup.ID && !s.recoveryBackup.HoldsPerNode(d)
				return isAccounted && (!isOfOtherNode || hasMoved) && s.isSubstitutedBy(d, user, place)
			})
	}
	switch {
	case s.source.Dump != nil:
		return isMissed() && s.Cluster.Locator.DumpedFilesPresence(s.source) != state.Present &&
			!s.stillExistsOnHost(a, place)
	case place.ReplacedAnonymousVolume != nil && !a.MountsVolume(place.Volume):
		return s.mayBeUsedAsAnonymousVolume(&a) && isMissed() && !s.stillExistsOnHost(a, place)
	}
	return slices.ContainsFunc(s.expandedMountsOf(a), func(m state.DataMount) bool { return isMissed(m) }) &&
		!s.stillExistsOnHost(a, place)
}

// expandedMountsOf returns the mounts of a service, with the templates in their sources expanded for each of its tasks.
func (s sourceInOtherBackup) expandedMountsOf(a state.Application) (mounts []state.DataMount) {
	if len(a.Tasks) == 0 {
		return a.Mounts
	}
	for _, t := range a.Tasks {
		hostname := lists.Find(s.recoveryBackup.Nodes,
			func(n state.BackupNode) bool { return n.NodeID == t.NodeID }).Hostname
		for _, m := range a.Mounts {
			m.Source = state.ExpandTaskTemplate(m.Source, t, hostname)
			mounts = lists.AppendIfAbsent(mounts, m)
		}
	}
	return mounts
}

// mayBeUsedAsAnonymousVolume reports whether a service may still use the source as an anonymous volume, which its spec does
// not show. That is ruled out if the source's own backup block no longer finds the volume, or if the service has been
// given another mount since.
func (s sourceInOtherBackup) mayBeUsedAsAnonymousVolume(a *state.Application) bool {
	return s.sourceBackup.Backup != s.recoveryBackup.Backup &&
		!slices.ContainsFunc(s.recoveryBackup.Data, func(d state.BackupData) bool {
			return d.Image == nil && s.sourceBackup.CopyOf(d) == nil &&
				usesSource(a, d, s.places.RestoreLocationOf(s.recoveryBackup, d))
		})
}

// isSubstitutedBy reports whether d, a source of the recovery's backup, provides the data that user expects at place.
// user must have at most one mount.
func (s sourceInOtherBackup) isSubstitutedBy(d state.BackupData, user *state.Application, place *cluster.Source) bool {
	at, dir := s.places.RestoreLocationOf(s.recoveryBackup, d), place.Path
	if len(user.Mounts) > 0 && (dir == "" || state.IsPathWithin(user.Mounts[0].Directory(), dir)) {
		dir = user.Mounts[0].Directory()
	}
	switch {
	case d.ID() == s.source.ID(), d.Replaces == s.source.ID():
		return true
	case d.Dump != nil:
		isItsDatabase := slices.ContainsFunc(s.source.Databases, func(db state.Database) bool {
			return db.Name == d.Dump.Service
		})
		return isItsDatabase || s.source.Dump != nil && s.source.Dump.Service == d.Dump.Service
	case at.Volume != "":
		return at.Volume == place.Volume || user.MountsVolume(at.Volume)
	}
	isExcluded := slices.ContainsFunc(s.recoveryBackup.Excluded, func(e state.ExcludedPath) bool {
		return e.Node == d.Node && state.IsPathWithin(dir, e.Path)
	})
	return at.Path != "" && dir != "" && state.IsPathWithin(dir, at.Path) && !isExcluded
}

// stillExistsOnHost reports whether the source's data is known to still exist on the node on which service a ran.
func (s sourceInOtherBackup) stillExistsOnHost(a state.Application, place *cluster.Source) bool {
	former := state.BackupNode{Name: s.source.Node, NodeID: s.source.NodeID}
	ranOn := func(n state.BackupNode) bool {
		return n.NodeID != "" && slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool {
			return t.NodeID == n.NodeID
		})
	}
	if !ranOn(former) {
		former = cmp.Or(lists.Find(s.recoveryBackup.Nodes, ranOn), former)
	}
	n := s.Cluster.Membership.Successor(former.Name, former.NodeID)
	switch {
	case n == nil:
		return false
	case n.Host.Looked != state.Present: // A worker remains in a cluster that is forced on a surviving manager.
		isForced := s.Plan.Recovery != nil && s.Plan.Recovery.Rung == document.RungForce
		return !n.IsManager() && (isForced || n.Entry != nil && n.Entry.Ready())
	case s.source.Found && place.ReplacedAnonymousVolume == nil && n.Host.Storage != nil && n.ContentAt(place).IsMissingOrEmpty():
		return false
	}
	machine := state.MachineMark(n.Host.MachineID)
	isSameMachine := s.source.Machine == machine ||
		slices.ContainsFunc(s.recoveryBackup.Data, func(d state.BackupData) bool { return d.Machine == machine })
	isOnShare := s.source.Shared && place.Path != "" && n.ContentAt(place) == cluster.ContentData
	return isSameMachine || isOnShare || slices.ContainsFunc(n.RestoresOf(s.source.ID()),
		func(r state.HostRestore) bool { return r.Phase == state.RestoreDone })
}
