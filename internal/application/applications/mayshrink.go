package applications

import (
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// ShrinkAllowance lists the parts of a source that may shrink without a data-loss warning, because the configuration or a
// label declares them as logs or caches.
type ShrinkAllowance struct {
	// CoversWholeSource reports that the entire source may shrink.
	CoversWholeSource bool
	// FilePatterns are patterns of the files that may shrink.
	FilePatterns []string
}

// shrinkLabels holds the values of state.MayShrinkLabel on a volume itself, and on the services and containers that use
// the source.
type shrinkLabels struct {
	onVolume string
	onUsers  []string // onUsers holds each distinct value once. "" stands for users without the label.
}

// allowance returns the parts of the source that the labels allow to shrink. The labels of its users allow the whole
// source to shrink only if all of them say so.
func (l shrinkLabels) allowance() (s ShrinkAllowance) {
	s.CoversWholeSource, s.FilePatterns = state.ParseMayShrink(l.onVolume)
	areAllWhole := len(l.onUsers) > 0
	for _, value := range l.onUsers {
		isWhole, patterns := state.ParseMayShrink(value)
		areAllWhole = areAllWhole && isWhole
		s.FilePatterns = append(s.FilePatterns, patterns...)
	}
	s.CoversWholeSource = s.CoversWholeSource || areAllWhole
	return s
}

// ShrinkAllowanceOf returns the parts of a volume or directory that may shrink without a warning, according to the
// applications block a and to labels. d may be discovered or declared.
func (inv *Inventory) ShrinkAllowanceOf(d schema.Data, a *schema.Applications) ShrinkAllowance {
	s := ShrinkAllowance{
		FilePatterns:      slices.Clone(a.MayShrinkFiles),
		CoversWholeSource: state.AnyPatternMatches(a.MayShrink, d.ID()),
	}
	dir := d.Path
	for i := range inv.Sources {
		o := &inv.Sources[i]
		if o.Node != d.Node && !o.IsOnNetworkShare {
			continue
		}
		isVolume := d.Kind == state.DataVolume && o.Kind == d.Kind && o.Subject == d.Volume
		if isVolume {
			dir = o.bindDevicePath
		}
		isSameDirectory := d.Path != "" && o.hostPath() == d.Path
		if isVolume || isSameDirectory {
			own := o.shrinkAllowance(a)
			s.CoversWholeSource = s.CoversWholeSource || own.CoversWholeSource
			s.FilePatterns = append(s.FilePatterns, own.FilePatterns...)
		} else if inner := o.hostPath(); d.Path != "" && state.IsPathWithin(inner, d.Path) {
			prefix := strings.TrimPrefix(inner, d.Path)
			s.FilePatterns = append(s.FilePatterns, o.shrinkAllowance(a).patternsPrefixedWith(prefix)...)
		}
	}
	for _, named := range literalDirectoryPaths(a.MayShrink, d.Node) {
		if state.IsPathWithin(dir, named) {
			s.CoversWholeSource = true
		} else if dir != "" && state.IsPathWithin(named, dir) {
			s.FilePatterns = append(s.FilePatterns, globEscaper.Replace(strings.TrimPrefix(named, dir)))
		}
	}
	s.FilePatterns = lists.Set(s.FilePatterns)
	return s
}

func (s *Source) shrinkAllowance(a *schema.Applications) ShrinkAllowance {
	own := s.shrinkLabels.allowance()
	if state.AnyPatternMatches(a.MayShrink, s.ID()) || state.AnyPatternMatches(a.MayShrink, s.idWithNode()) {
		own.CoversWholeSource = true
	}
	return own
}

// patternsPrefixedWith returns the patterns of the files that may shrink, rewritten for an enclosing directory that
// contains the source at the path inner. Every pattern starts with that path.
func (s ShrinkAllowance) patternsPrefixedWith(inner string) []string {
	inner = globEscaper.Replace(inner)
	if s.CoversWholeSource {
		return []string{inner}
	}
	return lists.Map(s.FilePatterns, func(pattern string) string { return path.Join(inner, pattern) })
}
