package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// A backup notes what the containers have behind their mounts. The end of a restore compares with that.

// mountsOf begins to observe the mounts of a node's sources, and returns the function that waits for them. A backup
// without these notes is as good as an older one, so an error is none of the backup's.
func (r *reading) mountsOf(ctx context.Context, sources []plan.DataSource) func() []state.LiveMount {
	inspector, canInspect := r.t.Applications.(ports.MountInspector)
	if !canInspect {
		return func() []state.LiveMount { return nil }
	}
	node := sources[0].Node
	machineID := r.request(sources[0]).Host.MachineID
	mounts := sync.OnceValue(func() []state.LiveMount {
		list, _ := inspector.LiveMounts(ctx, node, machineID, func(m state.LiveMount) bool { return innermostSource(sources, m) != "" })
		return list
	})
	go mounts()
	return mounts
}

// innermostSource returns the ID of the source that holds a mount's files, "" for none.
func innermostSource(sources []plan.DataSource, m state.LiveMount) (id string) {
	shortest := ""
	for _, s := range sources {
		place := m.PlaceIn(s.Volume, s.Path)
		if place != "" && s.Dump == nil && (id == "" || len(place) < len(shortest)) {
			id, shortest = s.ID(), place
		}
	}
	return id
}

// settledAfter is how long a directory's entries must have been the same for a backup to expect them in its copy.
const settledAfter = time.Minute

// mountedPlaces returns the notes for a source that has been read.
func mountedPlaces(d state.BackupData, sources []plan.DataSource, mounts []state.LiveMount) (places []state.MountedPlace) {
	for _, m := range mounts {
		if m.Seen == nil || m.IsOutdated || innermostSource(sources, m) != d.ID() {
			continue
		}
		source := lists.Find(sources, func(s plan.DataSource) bool { return s.ID() == d.ID() })
		p := *m.Seen
		p.Path = m.PlaceIn(source.Volume, source.Path)
		areInCopy := p.Path == "." && !d.Empty() || d.TakenAt.Sub(m.ChangedAt) > settledAfter
		p.HasFiles = p.HasFiles && areInCopy && len(source.Exclude) == 0
		if !slices.Contains(places, p) {
			places = append(places, p)
		}
	}
	return places
}

// missedWrites returns the mounts whose writes are not in a source, because its path was replaced under them.
func missedWrites(d state.BackupData, sources []plan.DataSource, mounts []state.LiveMount) (names []string) {
	for _, m := range mounts {
		if writesToFormer := m.IsOutdated && m.IsWritable && m.Seen.HasFiles; writesToFormer && !d.MayShrink && innermostSource(sources, m) == d.ID() {
			names = append(names, m.Container+":"+m.Target)
		}
	}
	return names
}

func missedWritesText(backup string, d state.BackupData, mount string) string {
	name, target, _ := strings.Cut(mount, ":")
	return fmt.Sprintf("Backup %s lacks what container %s on %s has written to %s: that path of %s was replaced since its start. "+
		"Save those files there (cp -a /proc/$(docker inspect -f '{{.State.Pid}}' %[2]s)/root%[6]s saved), then restart it.", backup, name, d.Node, target, d.ID(), words.Argument(target))
}
