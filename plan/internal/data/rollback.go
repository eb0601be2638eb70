package data

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/cluster"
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
