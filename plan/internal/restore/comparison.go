package restore

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
)

// findOrAddComparison returns the plan's comparison with a backup, which it adds if the plan has none yet. A comparison
// lists what apply checks against the backup after the restore.
func (p *comparisonPlanner) findOrAddComparison(c *lineage.Candidate) *document.Comparison {
	found := lists.FindPointer(p.Plan.Comparisons, func(o *document.Comparison) bool { return o.Backup == c.Backup.ID })
	if found != nil {
		return found
	}
	p.Plan.Comparisons = append(p.Plan.Comparisons,
		document.Comparison{Repository: c.Repository, Backup: c.Backup.ID, Excluded: p.In.Exclude})
	return &p.Plan.Comparisons[len(p.Plan.Comparisons)-1]
}

// addServicesToComparison adds services to those that apply compares with a backup after the restore.
func (p *comparisonPlanner) addServicesToComparison(from *lineage.Candidate, names ...string) {
	if len(names) > 0 {
		c := p.findOrAddComparison(from)
		c.Services = append(c.Services, names...)
	}
}

// addRunningContainersToComparison adds containers to those that apply compares with their backups after the restore. It skips
// containers that were not running when they were backed up.
func (p *comparisonPlanner) addRunningContainersToComparison(from *lineage.Candidate, list ...data.Container) {
	for _, one := range list {
		if one.BackupRecord.Running && !one.BackupRecord.Restarting && !one.BackupRecord.Missing {
			c := p.findOrAddComparison(p.places.LendingBackupByID(from, one.BackupRecord.Earlier))
			c.Containers = append(c.Containers,
				document.ComparedContainer{Source: one.BackupRecord.ID(), Node: one.Node.Declared.Name})
		}
	}
}

// planComparisonAfterRecovery plans the comparison of the containers and services with their backups after a recovery.
// Services are compared only if the swarm was restored from a backup, because those of a surviving manager are newer
// than any backup.
func (p *Planner) planComparisonAfterRecovery(r data.Restore) {
	p.comparisons.addRunningContainersToComparison(r.From, r.Containers...)
	// A continued run may have only the new unlock key, which does not open the backup.
	if p.Plan.Recovery.Rung != document.RungRestore || r.From.Backup.Autolocked {
		return
	}
	for _, a := range lists.Filter(r.Target.Services, func(a state.Application) bool { return a.Ran() }) {
		p.comparisons.addServicesToComparison(p.specBackupOf(r, a), a.Name)
	}
}

// planComparisonOfRequested plans the comparison of the requested services and containers with the backup, whether or
// not a step changes them. It includes their mounts whose data is not restored, and warns about databases that the
// backup lacks.
func (p *comparisonPlanner) planComparisonOfRequested(r data.Restore, objects []state.Spec) {
	services := lists.Map(lists.Filter(objects, selection.IsService), serviceFromSpec)
	p.addServicesToComparison(r.From, lists.Map(services, func(a *state.Application) string { return a.Name })...)
	containers := slices.Clone(r.Containers)
	for _, held := range r.From.Backup.Containers {
		isListed := slices.ContainsFunc(containers, func(c data.Container) bool { return c.BackupRecord.ID() == held.ID() })
		n := p.Cluster.Membership.Successor(held.Node, held.NodeID)
		if n != nil && !isListed && p.FlagsSelectPartExplicitly(held.ID()) {
			containers = append(containers, data.Container{BackupRecord: held, Node: n})
		}
	}
	p.addRunningContainersToComparison(r.From, containers...)
	p.Data.WarnOfDatabasesNotInBackup(r.From.Backup, func(name string) bool {
		isMade := selection.FindObjectByPartName(objects, "service."+name) != nil &&
			p.Cluster.Workloads.ServiceByName(name) == nil ||
			slices.ContainsFunc(r.Containers, func(c data.Container) bool {
				return c.BackupRecord.Name == name && !c.OriginalExistsOnNode()
			})
		return isMade || p.FlagsSelectApplication(p.Cluster.Workloads.ApplicationOf(name))
	})
	isRestored := lists.Set(lists.Map(r.Sources, func(d data.RestoredSource) string { return d.BackupRecord.ID() }))
	for _, held := range r.From.Backup.Data {
		if isRestored[held.ID()] {
			continue
		}
		place, _ := p.Cluster.Locator.CurrentLocationOf(r.From.Backup, held)
		if homes := nodesSourceMovedTo(p.Cluster, r.From.Backup, held); len(homes) == 1 {
			place.Node = homes[0].Declared.Name
		}
		var mounts []state.DataMount
		getsNewUser := false
		for _, a := range lists.Filter(services,
			func(a *state.Application) bool { return data.ServiceUsedCopyAtBackup(a, place, held) }) {
			mounts = append(mounts, a.Mounts...)
			live := p.Cluster.Workloads.ServiceByName(a.Name)
			getsNewUser = getsNewUser || data.ServiceMountsSource(a, place) && (live == nil || !data.ServiceMountsSource(live, place))
		}
		for _, c := range lists.Filter(containers,
			func(c data.Container) bool { return c.Node.Declared.Name == place.Node }) {
			mounts = append(mounts, c.BackupRecord.Mounts...)
			getsNewUser = getsNewUser || data.ServiceMountsSource(&state.Application{Mounts: c.BackupRecord.Mounts}, place)
		}
		for _, m := range p.unrestoredMounts(r, held, place, mounts) {
			// A service that keeps the volume which it uses now loses nothing, however new that volume is.
			if !m.Optional && !getsNewUser {
				m.Volume, m.ReadAt = "", time.Time{}
			}
			c := p.findOrAddComparison(p.places.LendingBackupByID(r.From, held.Earlier))
			c.Mounts = lists.AppendIfAbsent(c.Mounts, m)
		}
	}
}

// unrestoredMounts returns the mounts of a backed-up source that the restore leaves unchanged, so that apply can check
// that they still have files.
func (p *comparisonPlanner) unrestoredMounts(
	r data.Restore, held state.BackupData, place *cluster.Source, mounts []state.DataMount,
) (kept []document.KeptMount) {
	n := p.Cluster.Membership.Node(place.Node)
	mayHaveFiles := !held.Empty() && (held.Lasting == nil || held.Lasting.Files > 0)
	hasData := !held.Missing && mayHaveFiles && !held.MayShrink
	isInUse := !held.Unused && !held.IsLeftBehind
	switch {
	case n == nil || n.Host.Storage == nil:
		return nil
	case !hasData || !isInUse:
		return nil
	case held.Inside != nil, state.AnyPatternMatchesID(p.In.Exclude, held.ID()):
		return nil
	}
	isMounted := data.ServiceMountsSource(&state.Application{Mounts: mounts}, place)
	isWanted := isMounted || slices.Contains(p.In.Only, selection.SelectAllMissingParts)
	if v := n.Host.Storage.Volume(place.Volume); isWanted && isPlainLocalVolume(v) {
		m := document.KeptMount{Source: held.ID(), Node: place.Node, Path: v.Mountpoint, Optional: !isMounted}
		if n.CanDetectRecreatedVolume(held) {
			m.Volume, m.ReadAt = v.Name, held.TakenAt
		}
		kept = append(kept, m)
	}
	for _, m := range mounts {
		inner, isInside := strings.CutPrefix(m.Directory(), place.Path+"/")
		isCovered := slices.ContainsFunc(r.Sources, func(d data.RestoredSource) bool {
			return d.Node == n && d.Destination.Path != "" && state.IsPathWithin(m.Directory(), d.Destination.Path)
		})
		if place.Path == "" || !isInside {
			continue
		}
		if !isCovered && !p.excludesPath(m.Directory(), held.Node) {
			kept = append(kept,
				document.KeptMount{Source: held.ID(), Node: place.Node, Path: m.Directory(), Inner: inner})
		}
	}
	return kept
}

// isPlainLocalVolume reports whether a volume uses the local driver, and mounts no device or share. v may be nil.
func isPlainLocalVolume(v *state.LocalVolume) bool {
	return v != nil && v.Driver == "local" && v.Type+v.Device == ""
}

// excludesPath reports whether -exclude names a path on a node, or one of the path's parent directories.
func (p *comparisonPlanner) excludesPath(name, node string) bool {
	if name == path.Dir(name) {
		return false
	}
	id := state.DataDirectory + "." + state.DiscoveredSourceName(name, node)
	return state.AnyPatternMatchesID(p.In.Exclude, id) || p.excludesPath(path.Dir(name), node)
}
