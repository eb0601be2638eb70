package drill

import (
	"context"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// measureOwned finds the mounted paths in the shared directories among data, which have the encrypted fields.
// A directory that can't be read is drilled whole, which shows why.
func (c *DrillContents) measureOwned(ctx context.Context, repo *repository.Repository, data []state.BackupData, objects *swarmobjects.Objects, definitions map[string]engine.Definition) {
	for _, outer := range lists.Filter(data, applications.MayBeDivided) {
		mounted := lists.Filter(contents.OwnedIn(&c.backup, outer, objects, definitions), func(o state.OwnedPath) bool { return !o.IsFolder && len(o.Users) > 0 })
		held := c.backup.Source(outer.ID())
		if len(mounted) == 0 || held == nil {
			continue
		}
		var err error
		if outer.Owned, err = repo.MeasureOwned(ctx, c.backup.ID, *held, mounted); err == nil {
			c.divided.Data = append(c.divided.Data, outer)
		}
	}
}

// backupFor returns the backup with the inner sources of some applications in place of the directories that they
// share with others.
func (c *DrillContents) backupFor(names []string) *state.Backup {
	b := c.backup
	b.Data = nil
	isDrilled := func(name string) bool { return slices.Contains(names, name) }
	for _, d := range c.backup.Data {
		outer := c.divided.Source(d.ID())
		isMountedWhole := slices.ContainsFunc(c.workloads, func(w DrillWorkload) bool { return isDrilled(w.Owner) && applications.MountsWhole(w.Mounts, d.Path) })
		if outer == nil || isMountedWhole {
			b.Data = append(b.Data, d)
			continue
		}
		for _, o := range state.Outermost(lists.Filter(outer.Owned, func(o state.OwnedPath) bool { return slices.ContainsFunc(o.Applications, isDrilled) })) {
			inner := d.Inner(o)
			inner.Contents = append(inner.Contents, sqliteContents(outer.Contents, o)...)
			b.Data = append(b.Data, inner)
		}
	}
	return &b
}

// sqliteContents returns the tables of the SQLite files in an owned path. Their names begin with their files.
func sqliteContents(all []state.Contents, o state.OwnedPath) []state.Contents {
	var tables []state.Table
	for _, t := range lists.Find(all, func(c state.Contents) bool { return c.Kind == state.SQLite }).Tables {
		if name, isInside := strings.CutPrefix(t.Name, o.Path+"/"); isInside {
			t.Name, t.Mark = name, state.NewTable(name, 0).Mark
			tables = append(tables, t)
		}
	}
	if len(tables) == 0 {
		return nil
	}
	return []state.Contents{state.NewContents(state.SQLite, o.Users[0], tables)}
}
