package backup

import (
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
)

// DeferSafeBackupsPastRecovery adds to Plan.FirstBackups the due backups that only wait for the plan's recovery, so
// that the same apply makes them afterwards. It skips backups that would interrupt a service or could miss data.
func (p *Planner) DeferSafeBackupsPastRecovery() {
	staysWithoutLeader := slices.ContainsFunc(p.Plan.Unmet, func(u cluster.Unmet) bool { return u.About == p.LeaderGoal() })
	if p.Plan.Recovery == nil || p.In.NoLock || staysWithoutLeader {
		return
	}
	for _, n := range p.TargetedBackupNeeds() {
		isWaiting := n.Due && !n.Met && !n.Unmet
		interrupts := slices.ContainsFunc(n.Sources, func(s *cluster.Source) bool {
			return len(s.Quiesce) > 0 || s.BeforeCommand != nil
		})
		if isWaiting && !interrupts && !p.mayHaveUnrestoredData(n) {
			n.Due, p.Plan.FirstBackups = false, append(p.Plan.FirstBackups, n.Block.Name)
		}
	}
}

// mayHaveUnrestoredData reports whether some data of the block may still have to be restored after the recovery. A
// backup would then make the empty volumes the latest copies.
func (p *Planner) mayHaveUnrestoredData(n *cluster.Need) bool {
	if n.Block.Applications == nil && len(n.Sources) == 0 {
		return false
	}
	// PlanBackupEndingRecovery has already handled the blocks whose applications are restored.
	if p.Plan.Recovery.MakesCluster() {
		return n.Block.Applications != nil ||
			slices.ContainsFunc(n.Sources, func(s *cluster.Source) bool { return !p.FlagsSelectPart(s.ID()) })
	}
	hasOnlyEarlierEpochs := n.Newest == nil && len(n.Repo.Backups) > 0
	return hasOnlyEarlierEpochs || len(cluster.PendingRestores(p.Cluster.Observed)) > 0
}

// AnnounceBackupsAfterRestores adds to the plan the backups that follow its restores, so that a later recovery does not undo
// them. It also lists in Plan.BackupStops the services that any backup after the steps will stop.
func (p *Planner) AnnounceBackupsAfterRestores() {
	var reverted []state.RevertedPart
	if p.Plan.Recovery == nil { // In a recovery, DeferSafeBackupsPastRecovery has already chosen the backups.
		reverted = document.RevertedBy(p.Plan, p.Cluster, p.In.Now)
	}
	for _, n := range p.BackupNeeds {
		parts := lists.Filter(reverted, func(part state.RevertedPart) bool {
			return p.Cluster.History.BackupThatRecoveryWouldUse(part.ID, p.In.Now).Backup == n.Block.Name &&
				p.laterBackupDiscoversPart(part.ID)
		})
		switch isInSteps := n.Met && n.Adopted == ""; {
		case slices.Contains(p.Plan.FirstBackups, n.Block.Name):
			p.Plan.BackupStops = lists.AppendIfAbsent(p.Plan.BackupStops, servicesStoppedByBackup(*n, nil)...)
		case len(parts) > 0 && !isInSteps:
			p.announceBackupAfterRestore(n, parts)
		}
	}
	p.Plan.BackupRequested = p.In.Backup && len(p.Plan.FollowingBackups()) > 0
}

// laterBackupDiscoversPart reports whether a backup after the plan's steps will discover the restored part. A backup does not
// discover data that no application uses.
func (p *Planner) laterBackupDiscoversPart(part string) bool {
	createsUsers := func(s document.Step) bool { return s.BringsObjects() || s.Kind == document.RestoreContainers }
	return p.Cluster.Sources.HasSourceOrApplication(part) || slices.ContainsFunc(p.Plan.Steps, createsUsers)
}

// announceBackupAfterRestore adds a backup of the restored parts to Plan.RestoreBackups. If that backup can't run
// automatically, it adds a hazard that asks the operator to make it.
func (p *Planner) announceBackupAfterRestore(n *cluster.Need, parts []state.RevertedPart) {
	only := p.quickBackupApplicationsForParts(n, parts)
	stops := servicesStoppedByBackup(*n, only)
	runsOtherCommand := slices.ContainsFunc(sourcesOfApplications(*n, only), func(s *cluster.Source) bool {
		return s.BeforeCommand != nil &&
			!slices.ContainsFunc(parts, func(part state.RevertedPart) bool { return part.ID == s.ID() })
	})
	var obstacle string
	switch others := lists.Filter(stops, func(service string) bool { return !p.isStoppedForRestore(service) }); {
	case p.In.NoLock:
		obstacle = "-lock=false writes to no repository"
	case n.Repo == nil || p.unmetIfCannotSign(n) != nil:
		obstacle = "it can't be stored in repository " + strconv.Quote(n.Block.Repository)
	case len(others) > 0:
		obstacle = "it would stop " + words.Some(others)
	case runsOtherCommand:
		obstacle = "it would run the before command of data that is not restored"
	default:
		p.Plan.RestoreBackups = append(p.Plan.RestoreBackups, document.FollowingBackup{Block: n.Block.Name, Only: only})
		p.Plan.BackupStops = lists.AppendIfAbsent(p.Plan.BackupStops, stops...)
		return
	}
	p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
		Code: diag.LeftAsItIs,
		Text: "No backup follows this restore, because " + obstacle +
			". Until the next backup, a recovery would undo the restore.",
		Remedy: "Back up the restored state",
	}.AsTask(document.TaskRequired, "requeen backup run "+n.Block.Name))
}

func (p *Planner) isStoppedForRestore(service string) bool {
	return slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
		isStopOrStart := s.Kind == document.Quiesce || s.Kind == document.Resume && p.Plan.Finishes != nil
		return isStopOrStart && s.RestoresData() && slices.Contains(s.DataRestore.Services, service)
	})
}

// quickBackupApplicationsForParts returns the applications that a quick backup must include to hold all parts, or nil if the
// whole block must be backed up. Other applications are left out, because their latest backup may be the next one that
// the operator restores.
func (p *Planner) quickBackupApplicationsForParts(n *cluster.Need, parts []state.RevertedPart) (only []string) {
	if n.Block.Applications == nil {
		return nil
	}
	for _, part := range parts {
		owners := p.applicationsOwningPart(n, part.ID)
		if len(owners) == 0 {
			return nil
		}
		if isCovered := len(only) > 0 && state.IncludesApplication(only, owners...); !isCovered {
			only = append(only, selection.ApplicationPrefix+owners[0])
		}
	}
	return lists.SortedUnique(only)
}

// applicationsOwningPart returns the applications of block n whose quick backups include the given part.
func (p *Planner) applicationsOwningPart(n *cluster.Need, part string) []string {
	if name, isApplication := strings.CutPrefix(part, selection.ApplicationPrefix); isApplication {
		return []string{name}
	}
	held := p.Cluster.History.BackupThatRecoveryWouldUse(part, p.In.Now).Source(part)
	live := lists.Find(n.Sources, func(s *cluster.Source) bool { return s.ID() == part })
	if live != nil && live.Layout != nil && held != nil && !slices.Equal(live.Layout.Nested, held.NestedPaths()) {
		return nil // A recovery can't combine copies that divide the directory differently.
	}
	var owners []string
	if live == nil { // The source does not exist yet, so only the backup names its owner.
		owners = []string{held.Application}
	} else {
		owners = slices.Clone(live.Applications)
		for _, path := range live.OwnedPaths {
			owners = append(owners, path.Applications...)
		}
	}
	return lists.Filter(owners, func(name string) bool {
		return name != "" && state.IncludesApplication(n.Block.Included(), name)
	})
}

// servicesStoppedByBackup returns the services that backup n scales to 0 if it is limited to the applications in only.
// If only is nil, the whole block counts.
func servicesStoppedByBackup(n cluster.Need, only []string) (services []string) {
	for _, s := range sourcesOfApplications(n, only) {
		services = lists.AppendIfAbsent(services, s.Quiesce...)
	}
	return services
}

func sourcesOfApplications(n cluster.Need, only []string) []*cluster.Source {
	n.ConvertToQuickBackup(only)
	return n.Sources
}
