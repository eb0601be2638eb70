package verdict

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// withNewlyNested returns a directory's new copy with the sizes of the nested sources that an earlier copy still
// included, so that both measure the same files. ok is false if one of those sources was not measured.
func (h history) withNewlyNested(d, earlier *state.BackupData) (_ *state.BackupData, ok bool) {
	moved := lists.Filter(d.NestedPaths(), func(dir string) bool { return !state.WithinAny(dir, earlier.NestedPaths()) })
	if len(moved) == 0 {
		return d, true
	}
	nested := lists.Filter(h.current, func(o state.BackupData) bool { return o.IsNestedIn(*d) && !earlier.Omits(o) })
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

// includedCopy returns what a backup knows of a nested source that it has stored inside the outer directory: its
// databases, but not its size. It returns nil if the backup has no such directory.
func includedCopy(b *state.Backup, d state.BackupData) *state.BackupData {
	outer := lists.Pointer(b.Data, func(o *state.BackupData) bool { return d.IsNestedIn(*o) && !o.Omits(d) })
	if outer == nil || b.Source(d.ID()) != nil {
		return nil
	}
	included := outer.Narrowed(d.Name, state.Inside{Source: outer.Name, Path: strings.TrimPrefix(d.RealPath(), outer.RealPath()+"/")})
	included.Lasting = nil
	return &included
}

// keepNestedFlag returns the flag that keeps a restore of a directory away from its nested sources, or "" without any.
func keepNestedFlag(c pastCopy) string {
	nested := lists.Filter(c.backup.Data, func(d state.BackupData) bool { return c.BackupData != nil && d.IsNestedIn(*c.BackupData) })
	if len(nested) == 0 {
		return ""
	}
	return " -exclude=" + words.Argument(strings.Join(lists.Map(nested, state.BackupData.ID), ","))
}
