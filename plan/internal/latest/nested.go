package latest

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// selectNestedSources extends -only and -exclude so that the name of a directory also selects the sources that are
// nested in it. only and exclude must be the parts as the user typed them, because a database or an application selects
// only its own sources.
func (p *Finder) selectNestedSources(only, exclude []string) {
	if len(p.In.Files) > 0 {
		return
	}
	for _, id := range p.nestedSourceIDs(exclude) {
		if !slices.Contains(p.In.Only, id) {
			p.In.Exclude = append(slices.Clip(p.In.Exclude), id)
		}
	}
	for _, id := range p.nestedSourceIDs(only) {
		if !state.AnyPatternMatchesID(p.In.Exclude, id) {
			p.In.Only = append(slices.Clip(p.In.Only), id)
		}
	}
}

// nestedSourceIDs returns the IDs of the other sources that are nested in the shared directories that parts name. It
// looks them up in the requested backup. For "latest", that is the newest complete backup with such a directory.
func (p *Finder) nestedSourceIDs(parts []string) (ids []string) {
	if !slices.ContainsFunc(parts, func(part string) bool { return strings.HasPrefix(part, state.DataDirectory+".") }) {
		return nil
	}
	isNamed := func(d state.BackupData) bool {
		return d.Kind == state.DataDirectory && d.Shared && state.AnyPatternMatchesID(parts, d.ID())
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
		if slices.ContainsFunc(named, d.IsNestedIn) && !state.AnyPatternMatchesID(parts, d.ID()) {
			ids = append(ids, d.ID())
		}
	}
	return ids
}
