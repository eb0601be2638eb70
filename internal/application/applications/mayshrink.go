package applications

import (
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Shrinking is what a configuration or a label declares as logs and caches in a source.
type Shrinking struct {
	IsWhole bool
	Files   []string // patterns
}

// shrinkLabels are the values of state.MayShrinkLabel on a volume, and on the users of a source.
type shrinkLabels struct {
	own   string
	users []string // each once; "" stands for those without the label
}

// shrinking returns what the labels declare. A source of several users may shrink as a whole only if all say so.
func (l shrinkLabels) shrinking() (s Shrinking) {
	s.IsWhole, s.Files = state.ParseMayShrink(l.own)
	areAllWhole := len(l.users) > 0
	for _, value := range l.users {
		isWhole, patterns := state.ParseMayShrink(value)
		areAllWhole, s.Files = areAllWhole && isWhole, append(s.Files, patterns...)
	}
	s.IsWhole = s.IsWhole || areAllWhole
	return s
}

// ShrinkingOf returns what an applications block and labels declare of a volume or directory, found or declared.
func (inv *Inventory) ShrinkingOf(d schema.Data, a *schema.Applications) Shrinking {
	s := Shrinking{Files: slices.Clone(a.MayShrinkFiles), IsWhole: state.NamedBy(a.MayShrink, d.ID())}
	dir := d.Path
	for i := range inv.Sources {
		o := &inv.Sources[i]
		if o.Node != d.Node && !o.Shared {
			continue
		}
		isVolume := d.Kind == state.DataVolume && o.Kind == d.Kind && o.Subject == d.Volume
		if isVolume {
			dir = o.device
		}
		if isVolume || d.Path != "" && o.directory() == d.Path {
			own := o.shrinking(a)
			s.IsWhole, s.Files = s.IsWhole || own.IsWhole, append(s.Files, own.Files...)
		} else if inner := o.directory(); d.Path != "" && state.Within(inner, d.Path) {
			s.Files = append(s.Files, o.shrinking(a).patternsAt(strings.TrimPrefix(inner, d.Path))...)
		}
	}
	for _, named := range namedPaths(a.MayShrink, d.Node) {
		if state.Within(dir, named) {
			s.IsWhole = true
		} else if dir != "" && state.Within(named, dir) {
			s.Files = append(s.Files, wildcards.Replace(strings.TrimPrefix(named, dir)))
		}
	}
	s.Files = lists.Set(s.Files)
	return s
}

func (s *Source) shrinking(a *schema.Applications) Shrinking {
	own := s.shrinkLabels.shrinking()
	own.IsWhole = own.IsWhole || state.NamedBy(a.MayShrink, s.ID()) || state.NamedBy(a.MayShrink, s.onNode())
	return own
}

// patternsAt returns the patterns for a directory that holds the source at a path. All start at that path.
func (s Shrinking) patternsAt(inner string) []string {
	if inner = wildcards.Replace(inner); s.IsWhole {
		return []string{inner}
	}
	return lists.Map(s.Files, func(pattern string) string { return path.Join(inner, pattern) })
}
