package latest

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// selectNestedSources makes the name of a directory in -only or -exclude mean the whole directory, with its nested
// sources. only and exclude are the parts as they were typed: a database or an application means only its own sources.
func (p *Finder) selectNestedSources(only, exclude []string) {
	if len(p.In.Files) > 0 {
		return
	}
	for _, id := range p.nestedIn(exclude) {
		if !slices.Contains(p.In.Only, id) {
			p.In.Exclude = append(slices.Clip(p.In.Exclude), id)
		}
	}
	for _, id := range p.nestedIn(only) {
		if !state.NamedBy(p.In.Exclude, id) {
			p.In.Only = append(slices.Clip(p.In.Only), id)
		}
	}
}

// nestedIn returns the further sources that lie in the directories among some parts, in the backup that is asked for.
// For latest, that is the newest complete backup with such a directory.
func (p *Finder) nestedIn(parts []string) (ids []string) {
	if !slices.ContainsFunc(parts, func(part string) bool { return strings.HasPrefix(part, state.DataDirectory+".") }) {
		return nil
	}
	isNamed := func(d state.BackupData) bool {
		return d.Kind == state.DataDirectory && d.Shared && state.NamedBy(parts, d.ID())
	}
	c := p.NewestUsable(func(b *state.Backup) bool { return !b.IsPartial() && slices.ContainsFunc(b.Data, isNamed) })
	if p.In.Restore != "latest" && p.In.Restore != "" {
		c, _ = p.BackupByID(p.In.Restore)
	}
	if c == nil {
		return nil
	}
	named := lists.Filter(c.Backup.Data, isNamed)
	for _, d := range c.Backup.Data {
		if slices.ContainsFunc(named, d.IsNestedIn) && !state.NamedBy(parts, d.ID()) {
			ids = append(ids, d.ID())
		}
	}
	return ids
}
