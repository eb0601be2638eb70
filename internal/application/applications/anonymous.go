package applications

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// hasSeveralTasks reports whether no single named volume could stand for the anonymous volumes of a service.
func hasSeveralTasks(a *state.Application) bool {
	return a.Replicas > 1 || a.Mode == state.ModeGlobal && len(a.Tasks) > 1
}

// hasOwnAnonymous reports whether a mount of a task's container is the one anonymous volume that its service has
// at that path. A spec may also name a volume that looks like an anonymous one.
func (f *finder) hasOwnAnonymous(c *state.LocalContainer, m state.DataMount) bool {
	a := f.services[c.Service]
	if a == nil || a.IsJob() || hasSeveralTasks(a) || a.MountsVolume(m.Source) {
		return false
	}
	at := slices.IndexFunc(a.Tasks, func(t state.PlannedTask) bool { return t.Running || len(a.Tasks) == 1 })
	return at >= 0 && strings.HasSuffix(c.Name, "."+a.Tasks[at].ID)
}

// idleOwner returns the service whose anonymous volume a backup lists with data, while it is to run and does not.
// It returns nil otherwise.
func (f *finder) idleOwner(d state.BackupData) *state.Application {
	v, isOfService := d.ServiceVolume()
	a := f.services[v.Service]
	if !isOfService || d.Empty() || a == nil || a.Ran() || a.MountsVolume(v.Named()) {
		return nil
	}
	if !a.IsToRun() {
		return nil
	}
	for _, s := range f.sources {
		if s.Owner == v.String() { // a task that is starting has one
			return nil
		}
	}
	return a
}

// perTask returns the anonymous volumes of services with several tasks, which no backup takes.
func (f *finder) perTask() (list []state.ServiceVolume) {
	for i := range f.Nodes {
		storage := f.Nodes[i].storage()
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
					list = lists.AppendNew(list, state.ServiceVolume{Service: a.Name, Target: m.AnonymousAt})
				}
			}
		}
	}
	return list
}

// Uncovered returns the IDs of the anonymous volumes of services with several tasks, sorted, without those that a
// block excludes.
func (inv *Inventory) Uncovered() (ids []string) {
	for _, v := range inv.perTask {
		id := state.DataVolume + "." + state.SourceName(v.String(), "")
		isExcluded := func(b schema.Backup) bool { return b.Applications != nil && state.NamedBy(b.Applications.Exclude, id) }
		if !slices.ContainsFunc(inv.config.Backups, isExcluded) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// UncoveredWords returns a sentence and its remedy for the IDs that Uncovered returns.
func UncoveredWords(ids []string) (text, remedy string) {
	return "No backup holds " + words.Few(ids, 8) + ": the service has several tasks, and each has an anonymous volume of its own.",
		"If the files matter, mount a named volume at that path. " + state.DisposableAdvice(ids...)
}
