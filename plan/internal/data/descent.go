package data

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// descendsFromCopy reports whether the manifests show that the later copy of a source descends from the earlier copy.
// The later copy must have all database instances of the earlier one or, if there are none, four fifths of its sampled
// files.
func descendsFromCopy(later, earlier *state.BackupData) bool {
	if len(earlier.Instances) > 0 {
		isGone := func(i state.Instance) bool { return !slices.Contains(later.Instances, i) }
		return !slices.ContainsFunc(earlier.Instances, isGone)
	}
	if later.Lasting == nil || earlier.Lasting == nil {
		return false
	}
	compared := earlier.Lasting.Sample.TruncatedToRangeOf(later.Lasting.Sample)
	return compared.Len() > 0 && later.Lasting.Sample.Lacking(compared)*5 <= compared.Len()
}
