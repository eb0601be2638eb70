package data

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// IsNeeded reports whether a source comes back with the wanted ones if nobody names it.
func (p *Planner) IsNeeded(b *state.Backup, held state.BackupData, wanted func(id string) bool) bool {
	return !p.IsRedundant(b, held, wanted) && !p.IsNeedless(held)
}

// UsesAsData is Uses without the mounts of the host's own directories above a place, such as / for an agent.
func UsesAsData(a *state.Application, place *cluster.Source) bool {
	own := *a
	own.Mounts = lists.Filter(a.Mounts, func(m state.DataMount) bool {
		dir := m.Directory()
		return dir == "" || !state.Within(place.Path, dir) || dir == place.Path || applications.IsData(dir, "")
	})
	return Uses(&own, place)
}

// IsOnlySeenBy reports whether a service reaches the data only through a directory of the host's own above them.
func (d Restored) IsOnlySeenBy(a *state.Application) bool {
	place := &d.Place
	if storage := d.Node.Host.Storage; storage != nil && !Uses(a, place) {
		if v := storage.Volume(place.Volume); v != nil && v.Device != "" {
			place = &cluster.Source{Kind: state.DataDirectory, Path: v.Device}
		}
	}
	return Uses(a, place) && !UsesAsData(a, place)
}

// MovesTag reports whether a node has another image under the tag, which the load replaces.
func (l ImageLoad) MovesTag() bool {
	image := l.Held.Image
	return !l.Fills && slices.ContainsFunc(l.Nodes, func(n *cluster.Node) bool { return hasImage(n, image, nil, false) && !hasImage(n, image, nil, true) })
}

// UnfinishedRollback refuses to end a rollback with a restore of data: the services would start with their new specs.
// flags are added to the command that finishes it.
func UnfinishedRollback(goal cluster.Goal, r *cluster.PendingRestore, flags ...string) *cluster.Unmet {
	flags = lists.Map(slices.Concat(r.Rollback.Parts, flags), words.Argument)
	return &cluster.Unmet{Code: diag.RollbackUnfinished, About: goal, Reason: "A rollback to backup " + r.Backup + " was interrupted, and its applications are stopped.",
		Remedy: "To finish it: requeen apply -restore=" + r.Backup + " " + strings.Join(flags, " ")}
}

const keptAnonymous = "The current anonymous volume is kept for at least a week"

// IsNeedless reports whether a service's anonymous volume had no files, and is not asked for by name. The next task
// gets an empty one without a change of the service.
func (p *Planner) IsNeedless(held state.BackupData) bool {
	_, isOfService := held.ServiceVolume()
	hasOnlyFolders := held.Lasting != nil && held.Lasting.Files == 0 && held.Bytes == held.Files*state.EntryBytes && held.Grade().IsTrusted()
	return isOfService && (held.Empty() || hasOnlyFolders) && !slices.Contains(p.in.Only, held.ID())
}

// ReplacedServices returns the services whose anonymous volumes come back with the swarm of a backup.
func (p *Planner) ReplacedServices(c *lineage.Candidate) (names []string) {
	for _, held := range c.Backup.Data {
		if v, isOfService := held.ServiceVolume(); isOfService && p.ComesAlong(c)(held.ID()) && !p.IsNeedless(held) {
			names = append(names, v.Service)
		}
	}
	return names
}

// EmptiedWords says that the restart of a surviving manager's engine takes a service's anonymous volume from it.
// It returns "" for any other source, and for a cache. The volume on the host is newer than any backup.
func (p *Planner) EmptiedWords(b *state.Backup, held state.BackupData, n *cluster.Node) string {
	v, isOfService := held.ServiceVolume()
	isCache := slices.ContainsFunc(held.Databases, func(db state.Database) bool { return database.Named(db.Kind).IsCache })
	if !isOfService || !n.IsManager() || held.Empty() || isCache {
		return ""
	}
	return fmt.Sprintf("Service %s starts with an empty anonymous volume at %s, because the engine of %s is restarted. Its files stay there in the volume %s. "+
		"Mount that volume, or restore them: requeen plan -restore=%s -only=%s", v.Service, v.Target, n.Declared.Name, cmp.Or(n.AnonymousVolume(v), held.Anonymous), b.ID, words.Argument(held.ID()))
}

// displacedWords says what becomes of the newer data that a service has at the path of a restored anonymous volume.
// It returns "" where there can be none.
func (p *Planner) displacedWords(r Restore, d Restored) string {
	v := d.Place.Replaces
	if v == nil {
		return ""
	}
	a := p.cluster.Application(v.Service)
	isOwnHost := !d.Node.Fresh() && d.Held.Machine == state.MachineMark(d.Node.Host.MachineID)
	switch {
	case r.Purpose != Recovery && p.hasAnonymousNow(d):
		return keptAnonymous
	case r.Purpose != Recovery && a != nil && !a.MountsVolume(v.Named()), r.Purpose == Recovery && isOwnHost && d.IsGone():
		return fmt.Sprintf("The volume or directory that %s has at %s now is not deleted, but the service no longer uses it", v.Service, v.Target)
	}
	return ""
}

// hasAnonymousNow reports whether a task works with the anonymous volume that a restore replaces by a named one.
func (p *Planner) hasAnonymousNow(d Restored) bool {
	v := d.Place.Replaces
	return v != nil && slices.ContainsFunc(p.cluster.Nodes, func(n *cluster.Node) bool { return n.AnonymousVolume(*v) != "" })
}

// hasFinished reports whether a service of the swarm that answers has finished.
func (p *Planner) hasFinished(service string) bool {
	a := p.cluster.Application(service)
	return a != nil && a.Finished
}

// finishedWords returns a sentence on the finished services that use the data, "" for none.
func (p *Planner) finishedWords(d Restored) string {
	if !p.cluster.Usable() {
		return ""
	}
	var names []string
	for _, a := range p.cluster.Observed.Swarm.Applications {
		if a.Finished && Uses(&a, &d.Place) && d.Place.Replaces == nil {
			names = append(names, a.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return ". " + words.Some(names) + words.Plural(len(names), " has finished, and does", " have finished, and do") + " not run again"
}
