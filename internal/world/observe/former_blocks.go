package observe

import (
	"context"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// maxSourceListsTried limits how many backups are decrypted in vain for one source, as on a machine without the identity.
const maxSourceListsTried = 3

// locateSourcesOfRemovedBlocks sets the volume or path of the backed-up sources whose volume or directory block no
// longer exists. Only a backup's encrypted list of sources has them. A label means what it meant last, as it does while
// its block exists, so the newest readable list serves for all backups.
func (l *look) locateSourcesOfRemovedBlocks(ctx context.Context, r schema.Repository, backups []state.Backup) {
	if l.o.ReadSources == nil {
		return
	}
	located, tries := map[string]state.BackupData{}, map[string]int{}
	newestFirst := make([]*state.Backup, 0, len(backups))
	for i := range backups {
		if backups[i].Problem == nil && slices.ContainsFunc(backups[i].Data, l.hasUnknownLocation) {
			newestFirst = append(newestFirst, &backups[i])
		}
	}
	slices.SortFunc(newestFirst, func(a, b *state.Backup) int { return b.TakenAt.Compare(a.TakenAt) })
	for _, b := range newestFirst {
		wanted := lists.Filter(b.Data, func(d state.BackupData) bool {
			return l.hasUnknownLocation(d) && located[d.ID()].Location() == "" && tries[d.ID()] < maxSourceListsTried
		})
		if len(wanted) == 0 {
			continue
		}
		all, _ := l.o.ReadSources(ctx, r, b.ID) // a plan refuses to restore a source whose location stays unknown
		for _, d := range wanted {
			located[d.ID()] = lists.Find(all, func(o state.BackupData) bool { return o.ID() == d.ID() })
			tries[d.ID()]++
		}
	}
	for _, b := range newestFirst {
		b.Data = lists.Map(b.Data, func(d state.BackupData) state.BackupData { // the manifest cache shares b.Data
			if l.hasUnknownLocation(d) {
				d.Volume, d.Path = located[d.ID()].Volume, located[d.ID()].Path
			}
			return d
		})
	}
}

// hasUnknownLocation reports whether neither the manifest nor a block has the volume or path of a backed-up source.
func (l *look) hasUnknownLocation(d state.BackupData) bool {
	if d.Location() != "" || d.Kind != state.DataVolume && d.Kind != state.DataDirectory {
		return false
	}
	return !slices.ContainsFunc(l.cfg.Backups, func(b schema.Backup) bool {
		return slices.ContainsFunc(b.Data, func(block schema.Data) bool { return block.ID() == d.ID() })
	})
}
