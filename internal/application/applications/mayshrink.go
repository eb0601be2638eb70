package applications

import (
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Shrinking lists the parts of a source that may shrink without a data-loss warning, because the configuration or a
// label declares them as logs or caches.
type Shrinking struct {
	// IsWhole reports that the entire source may shrink.
	IsWhole bool
	// Files are patterns of the files that may shrink.
	Files []string
}

// shrinkLabels holds the values of state.MayShrinkLabel on a volume itself, and on the services and containers that use
// the source.
type shrinkLabels struct {
	onVolume string
	onUsers  []string // onUsers holds each distinct value once. "" stands for users without the label.
}

// allowance returns the parts of the source that the labels allow to shrink. The labels of its users allow the whole
// source to shrink only if all of them say so.
func (l shrinkLabels) allowance() (s Shrinking) {
	s.IsWhole, s.Files = state.ParseMayShrink(l.onVolume)
	areAllWhole := len(l.onUsers) > 0
	for _, value := range l.onUsers {
		isWhole, patterns := state.ParseMayShrink(value)
		areAllWhole = areAllWhole && isWhole
		s.Files = append(s.Files, patterns...)
	}
	s.IsWhole = s.IsWhole || areAllWhole
	return s
}

// ShrinkingOf returns the parts of a volume or directory that may shrink without a warning, according to the
// applications block a and to labels. d may be discovered or declared.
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
			dir = o.bindDevicePath
		}
		isSameDirectory := d.Path != "" && o.hostPath() == d.Path
		if isVolume || isSameDirectory {
			own := o.shrinkAllowance(a)
			s.IsWhole = s.IsWhole || own.IsWhole
			s.Files = append(s.Files, own.Files...)
		} else if inner := o.hostPath(); d.Path != "" && state.Within(inner, d.Path) {
			s.Files = append(s.Files, o.shrinkAllowance(a).patternsPrefixedWith(strings.TrimPrefix(inner, d.Path))...)
		}
	}
	for _, named := range literalDirectoryPaths(a.MayShrink, d.Node) {
		if state.Within(dir, named) {
			s.IsWhole = true
		} else if dir != "" && state.Within(named, dir) {
			s.Files = append(s.Files, globEscaper.Replace(strings.TrimPrefix(named, dir)))
		}
	}
	s.Files = lists.Set(s.Files)
	return s
}

func (s *Source) shrinkAllowance(a *schema.Applications) Shrinking {
	own := s.shrinkLabels.allowance()
	own.IsWhole = own.IsWhole || state.NamedBy(a.MayShrink, s.ID()) || state.NamedBy(a.MayShrink, s.idWithNode())
	return own
}

// patternsPrefixedWith returns the patterns of the files that may shrink, rewritten for an enclosing directory that
// contains the source at the path inner. Every pattern starts with that path.
func (s Shrinking) patternsPrefixedWith(inner string) []string {
	inner = globEscaper.Replace(inner)
	if s.IsWhole {
		return []string{inner}
	}
	return lists.Map(s.Files, func(pattern string) string { return path.Join(inner, pattern) })
}
