package verdict

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// withNewlyNestedSizes makes a directory's new copy d comparable with an earlier copy that still included some nested
// sources, which are now backed up separately. It returns d with the sizes of those sources added. ok is false if one
// of them was not measured.
func (h copyHistory) withNewlyNestedSizes(d, earlier *state.BackupData) (_ *state.BackupData, ok bool) {
	moved := lists.Filter(d.NestedPaths(), func(dir string) bool { return !state.IsPathWithinAny(dir, earlier.NestedPaths()) })
	if len(moved) == 0 {
		return d, true
	}
	nested := lists.Filter(h.newCopies, func(o state.BackupData) bool { return o.IsNestedIn(*d) && !earlier.Omits(o) })
	isUnmeasured := func(o state.BackupData) bool { return o.Missing || o.Lasting == nil }
	hasSameRule := d.Lasting != nil && earlier.Lasting != nil && d.Lasting.Rule == earlier.Lasting.Rule
	if !hasSameRule || len(nested) < len(moved) || slices.ContainsFunc(nested, isUnmeasured) {
		return d, false
	}
	whole, size := *d, *d.Lasting
	for _, o := range nested {
		size.Files, size.Bytes, size.Old = size.Files+o.Lasting.Files, size.Bytes+o.Lasting.Bytes, size.Old+o.Lasting.Old
		whole.Instances = slices.Concat(whole.Instances, o.Instances)
	}
	whole.Lasting = &size
	return &whole, true
}

// copyWithinOuterDirectory returns what backup b knows about the nested source d if b stored d as part of an outer
// directory: its databases, but not its size. The result is nil if b has no such directory, or has a separate copy of
// d.
func copyWithinOuterDirectory(b *state.Backup, d state.BackupData) *state.BackupData {
	outer := lists.FindPointer(b.Data, func(o *state.BackupData) bool { return d.IsNestedIn(*o) && !o.Omits(d) })
	if outer == nil || b.Source(d.ID()) != nil {
		return nil
	}
	inside := state.Inside{Source: outer.Name, Path: strings.TrimPrefix(d.RealPath(), outer.RealPath()+"/")}
	included := outer.Narrowed(d.Name, inside)
	included.Lasting = nil
	return &included
}

// nestedSourceIDs returns the sources that are nested in a directory, and that its restore must not overwrite.
func nestedSourceIDs(c pastCopy) []string {
	nested := lists.Filter(c.backup.Data, func(d state.BackupData) bool {
		return c.BackupData != nil && d.IsNestedIn(*c.BackupData)
	})
	return lists.Map(nested, state.BackupData.ID)
}
