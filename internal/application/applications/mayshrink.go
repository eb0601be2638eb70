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
	// MayEntireSourceShrink reports that the entire source may shrink.
	MayEntireSourceShrink bool
	// FilePatterns are patterns of the files that may shrink.
	FilePatterns []string
}

// mayShrinkLabelValues holds the values of state.MayShrinkLabel on a volume itself, and on the services and containers that use
// the source.
type mayShrinkLabelValues struct {
	onVolume string
	// distinctValuesOnWorkloads holds each distinct value once. "" stands for users without the label.
	distinctValuesOnWorkloads []string
}

// allowance returns the parts of the source that the labels allow to shrink. The labels of its users allow the whole
// source to shrink only if all of them say so.
func (l mayShrinkLabelValues) allowance() (s ShrinkAllowance) {
	s.MayEntireSourceShrink, s.FilePatterns = state.ParseMayShrinkLabel(l.onVolume)
	areAllWhole := len(l.distinctValuesOnWorkloads) > 0
	for _, value := range l.distinctValuesOnWorkloads {
		isWhole, patterns := state.ParseMayShrinkLabel(value)
		areAllWhole = areAllWhole && isWhole
		s.FilePatterns = append(s.FilePatterns, patterns...)
	}
	s.MayEntireSourceShrink = s.MayEntireSourceShrink || areAllWhole
	return s
}

// ShrinkAllowanceOf returns the parts of a volume or directory that may shrink without a warning, according to the
// applications block a and to labels. d may be discovered or declared.
func (inv *Inventory) ShrinkAllowanceOf(d schema.Data, a *schema.Applications) ShrinkAllowance {
	s := ShrinkAllowance{
		FilePatterns:          slices.Clone(a.MayShrinkFiles),
		MayEntireSourceShrink: state.AnyPatternMatchesID(a.MayShrink, d.ID()),
	}
	dir := d.Path
	for i := range inv.Sources {
		o := &inv.Sources[i]
		if o.ReadFromNodeName != d.Node && !o.IsOnNetworkShare {
			continue
		}
		isVolume := d.Kind == state.DataVolume && o.Kind == d.Kind && o.VolumePathOrImageReference == d.Volume
		if isVolume {
			dir = o.bindDevicePath
		}
		isSameDirectory := d.Path != "" && o.hostPath() == d.Path
		if isVolume || isSameDirectory {
			own := o.shrinkAllowance(a)
			s.MayEntireSourceShrink = s.MayEntireSourceShrink || own.MayEntireSourceShrink
			s.FilePatterns = append(s.FilePatterns, own.FilePatterns...)
		} else if inner := o.hostPath(); d.Path != "" && state.IsPathWithin(inner, d.Path) {
			prefix := strings.TrimPrefix(inner, d.Path)
			s.FilePatterns = append(s.FilePatterns, o.shrinkAllowance(a).patternsPrefixedWith(prefix)...)
		}
	}
	for _, named := range literalDirectoryPaths(a.MayShrink, d.Node) {
		if state.IsPathWithin(dir, named) {
			s.MayEntireSourceShrink = true
		} else if dir != "" && state.IsPathWithin(named, dir) {
			s.FilePatterns = append(s.FilePatterns, globEscaper.Replace(strings.TrimPrefix(named, dir)))
		}
	}
	s.FilePatterns = lists.SortedUnique(s.FilePatterns)
	return s
}

func (s *Source) shrinkAllowance(a *schema.Applications) ShrinkAllowance {
	own := s.shrinkLabels.allowance()
	if state.AnyPatternMatchesID(a.MayShrink, s.ID()) || state.AnyPatternMatchesID(a.MayShrink, s.idWithNode()) {
		own.MayEntireSourceShrink = true
	}
	return own
}

// patternsPrefixedWith returns the patterns of the files that may shrink, rewritten for an enclosing directory that
// contains the source at the path inner. Every pattern starts with that path.
func (s ShrinkAllowance) patternsPrefixedWith(inner string) []string {
	inner = globEscaper.Replace(inner)
	if s.MayEntireSourceShrink {
		return []string{inner}
	}
	return lists.Map(s.FilePatterns, func(pattern string) string { return path.Join(inner, pattern) })
}
