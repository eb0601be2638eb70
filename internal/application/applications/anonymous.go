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

// PerTaskVolume stands for the anonymous volumes that the tasks of a service with several tasks have at one path. No
// backup includes them.
type PerTaskVolume struct {
	state.ServiceVolume
	// MayHaveFiles is false if the volumes of all observed tasks were seen to be empty.
	MayHaveFiles bool
}

// ID returns the name by which the configuration refers to the volumes.
func (v PerTaskVolume) ID() string {
	return state.DataVolume + "." + state.DiscoveredSourceName(v.String(), "")
}

// forEachPerTaskVolume calls visit for each writable anonymous volume that a service with several tasks has on an
// observed node. The volume is nil if the engine has not listed it.
func (f *sourceFinder) forEachPerTaskVolume(n *Node, visit func(state.ServiceVolume, *state.LocalVolume)) {
	for _, c := range n.observedStorage().Containers {
		a := f.services[c.Service]
		if a == nil || a.Excluded || !hasSeveralTasks(a) {
			continue
		}
		for _, m := range c.Mounts {
			if m.AnonymousAt != "" && !m.ReadOnly && !a.MountsVolume(m.Source) {
				visit(state.ServiceVolume{Service: a.Name, Target: m.AnonymousAt}, n.observedStorage().Volume(m.Source))
			}
		}
	}
}

// perTaskAnonymousVolumes returns the per-task volumes of all observed nodes, sorted by ID.
func (f *sourceFinder) perTaskAnonymousVolumes() (list []PerTaskVolume) {
	mayHaveFiles := map[state.ServiceVolume]bool{}
	for i := range f.Nodes {
		if n := &f.Nodes[i]; n.observedStorage() != nil {
			f.forEachPerTaskVolume(n, func(place state.ServiceVolume, v *state.LocalVolume) {
				mayHaveFiles[place] = mayHaveFiles[place] || v != nil && !v.IsEmpty && !v.Excluded && n.mayHoldData(v)
			})
		}
	}
	for place, mayHave := range mayHaveFiles {
		list = append(list, PerTaskVolume{ServiceVolume: place, MayHaveFiles: mayHave})
	}
	slices.SortFunc(list, func(a, b PerTaskVolume) int { return strings.Compare(a.ID(), b.ID()) })
	return list
}

// PerTaskAnonymousVolumes returns the anonymous volumes that can't be backed up because their service has several
// tasks, sorted by ID. It omits volumes that a backup block excludes.
func (inv *Inventory) PerTaskAnonymousVolumes() []PerTaskVolume {
	return lists.Filter(inv.perTaskVolumes, func(v PerTaskVolume) bool {
		return !slices.ContainsFunc(inv.config.Backups, func(b schema.Backup) bool {
			return b.Applications != nil && state.AnyPatternMatchesID(b.Applications.Exclude, v.ID())
		})
	})
}

// PerTaskVolumesWarning returns the warning and its remedy for anonymous volumes that can't be backed up because their service
// has several tasks.
func PerTaskVolumesWarning(ids []string) (text, remedy string) {
	text = "No backup holds " + words.Few(ids, 8) +
		": the service has several tasks, and each has an anonymous volume of its own."
	remedy = "If the files matter, mount a named volume at that path, such as NAME-{{.Task.Slot}} for one per task. " +
		"Copy the files into it first, because a deployment discards them. " + state.DeclareDisposableAdvice(ids...)
	return text, remedy
}
