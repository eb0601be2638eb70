package applications

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

var kindOrder = map[string]int{state.DataVolume: 0, state.DataDirectory: 1, state.DataImage: 2}

// named gives each source its name. Of the copies of one subject, the one at the home of its
// services has the plain name, or else the one in use. Any other has its node in its name.
func (f *finder) named(list []*Source) []Source {
	copies := map[sourceKey][]*Source{}
	for _, s := range list {
		key := sourceKey{kind: s.Kind, subject: s.plainName()}
		copies[key] = append(copies[key], s)
	}
	var named []Source
	for _, group := range copies {
		main := f.mainCopy(group)
		for _, s := range group {
			switch {
			case s == main && !f.labelTaken(s):
				s.Name = s.plainName()
			case s.Kind == state.DataImage:
				s.Name = s.plainName() + "@" + imageMark(s, group)
			default:
				s.Name = s.plainName() + "@" + s.Node
			}
			named = append(named, *s)
		}
	}
	slices.SortFunc(named, func(a, b Source) int { return cmp.Or(kindOrder[a.Kind]-kindOrder[b.Kind], cmp.Compare(a.Name, b.Name)) })
	return named
}

func (s *Source) plainName() string {
	if s.Kind == state.DataImage {
		tag, _ := state.SplitImage(s.Subject)
		return state.SourceName(tag, "")
	}
	return state.SourceName(cmp.Or(s.Owner, s.Subject), "")
}

// imageMark tells apart the images that have one tag: by their IDs, or by their digests where one image
// has several references.
func imageMark(s *Source, group []*Source) string {
	_, digest := state.SplitImage(s.Subject)
	if digest != "" && !slices.ContainsFunc(group, func(o *Source) bool { return o != s && o.Subject == s.Subject }) {
		return state.ShortDigest(digest)
	}
	sum := state.FileName(s.Subject + "@" + s.ImageID)
	return sum[len(sum)-12:]
}

// mainCopy returns the copy that gets the plain name, nil where several are in use.
func (f *finder) mainCopy(group []*Source) *Source {
	if slices.ContainsFunc(group, func(s *Source) bool { return s.isAtHome }) {
		group = slices.DeleteFunc(slices.Clone(group), func(s *Source) bool { return s.IsLeftBehind })
	}
	inUse := slices.DeleteFunc(slices.Clone(group), func(s *Source) bool { return !s.inUse && !s.isAtHome })
	switch {
	case len(group) == 1 && group[0].IsLeftBehind:
		return nil
	case len(group) == 1 || group[0].Kind == state.DataImage:
		return group[0]
	case len(inUse) == 1:
		return inUse[0]
	case len(inUse) > 1:
		return nil
	}
	for _, s := range group { // nothing runs, as while its service is scaled to 0
		if slices.ContainsFunc(f.Listed, func(d state.BackupData) bool { return d.Kind == s.Kind && d.Name == s.plainName() && d.Node == s.Node }) {
			return s
		}
	}
	return nil
}

// labelTaken reports whether a block has the source's plain name for a label, and names other data.
func (f *finder) labelTaken(s *Source) bool {
	return slices.ContainsFunc(f.Config.Backups, func(b schema.Backup) bool {
		return slices.ContainsFunc(b.Data, func(d schema.Data) bool { return d.Kind == s.Kind && d.Name == s.plainName() && !s.isDeclaredBy(d) })
	})
}
