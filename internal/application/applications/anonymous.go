package applications

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// hasSeveralTasks reports whether a service has more than one task, so that no single named volume could replace its
// anonymous volumes.
func hasSeveralTasks(a *state.Application) bool {
	return a.Replicas > 1 || (a.Mode == state.ModeGlobal && len(a.Tasks) > 1)
}

// isSoleAnonymousVolume reports whether a mount of a task's container is the only anonymous volume that the service has
// at that path. It is false for a volume that the service's spec names, even if the name looks anonymous.
func (f *sourceFinder) isSoleAnonymousVolume(c *state.LocalContainer, m state.DataMount) bool {
	a := f.services[c.Service]
	if a == nil || a.IsJob() {
		return false
	}
	if hasSeveralTasks(a) || a.MountsVolume(m.Source) {
		return false
	}
	at := slices.IndexFunc(a.Tasks, func(t state.PlannedTask) bool { return t.Running || len(a.Tasks) == 1 })
	return at >= 0 && strings.HasSuffix(c.Name, "."+a.Tasks[at].ID)
}

// downServiceOwningAnonymousVolume returns the service that owns a non-empty anonymous volume in a backup, if that service
// should be running but has no running task. Otherwise it returns nil.
func (f *sourceFinder) downServiceOwningAnonymousVolume(d state.BackupData) *state.Application {
	v, isOfService := d.ServiceVolume()
	a := f.services[v.Service]
	if !isOfService || d.Empty() || a == nil {
		return nil
	}
	if a.Ran() || a.MountsVolume(v.Named()) {
		return nil
	}
	if !a.IsToRun() {
		return nil
	}
	for _, s := range f.sources {
		if s.AnonymousVolumeOwner == v.String() { // A task that is still starting already has its anonymous volume.
			return nil
		}
	}
	return a
}

// perTaskAnonymousVolumes returns the writable anonymous volumes of services with several tasks. No backup includes
// such volumes.
func (f *sourceFinder) perTaskAnonymousVolumes() (list []state.ServiceVolume) {
	for i := range f.Nodes {
		storage := f.Nodes[i].observedStorage()
		if storage == nil {
			continue
		}
		for _, c := range storage.Containers {
			a := f.services[c.Service]
			if a == nil || a.Excluded || !hasSeveralTasks(a) {
				continue
			}
			for _, m := range c.Mounts {
				if m.AnonymousAt != "" && !m.ReadOnly && !a.MountsVolume(m.Source) {
					list = lists.AppendIfAbsent(list, state.ServiceVolume{Service: a.Name, Target: m.AnonymousAt})
				}
			}
		}
	}
	return list
}

// PerTaskAnonymousVolumeIDs returns the sorted IDs of the anonymous volumes that can't be backed up because their
// service has several tasks. It omits volumes that a backup block excludes.
func (inv *Inventory) PerTaskAnonymousVolumeIDs() (ids []string) {
	for _, v := range inv.perTaskVolumes {
		id := state.DataVolume + "." + state.DiscoveredSourceName(v.String(), "")
		isExcluded := func(b schema.Backup) bool {
			return b.Applications != nil && state.AnyPatternMatchesID(b.Applications.Exclude, id)
		}
		if !slices.ContainsFunc(inv.config.Backups, isExcluded) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// PerTaskVolumesWarning returns the warning and its remedy for anonymous volumes that can't be backed up because their service
// has several tasks.
func PerTaskVolumesWarning(ids []string) (text, remedy string) {
	text = "No backup holds " + words.Few(ids, 8) +
		": the service has several tasks, and each has an anonymous volume of its own."
	remedy = "If the files matter, mount a named volume at that path. " + state.DeclareDisposableAdvice(ids...)
	return text, remedy
}
