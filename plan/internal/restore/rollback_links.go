package restore

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// excludeRelinkedReadOnlyFiles excludes a file from a rollback if the applications only read it, and its symbolic link now
// points to another file. Some other program maintains such a file, as certbot does with certificates. A file that
// -only names is still restored.
func (b *rollback) excludeRelinkedReadOnlyFiles() {
	backup, users := b.from.Backup, b.workloadsToRollBack()
	for _, held := range backup.Data {
		isUnnamed := !b.FlagsSelectPart(held.ID()) && !state.AnyPatternMatchesID(b.In.Exclude, held.ID())
		if !held.File || !isUnnamed || !b.belongsToRolledBackApplications(held, users) {
			continue
		}
		place, isPlaced := b.Cluster.Locator.CurrentLocationOf(backup, held)
		n := b.Cluster.Membership.Node(place.Node)
		if !isPlaced || n == nil || !isMountedOnlyReadOnly(users, place.Path) {
			continue
		}
		moved := data.FindRetargetedSymlinks(backup, held, place, n, true)
		if moved.TargetNeedingApproval == nil || moved.TargetNeedingApproval.Kind != state.PathFile {
			continue
		}
		b.In.Exclude = append(slices.Clone(b.In.Exclude), held.ID())
		b.fileIDsWithChangedSymlinks = append(b.fileIDsWithChangedSymlinks, held.ID())
		b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{Code: diag.LeftAsItIs, Node: place.Node,
			Text:   fmt.Sprintf("%s is not rolled back. %s", place.Path, moved.DescribeChanges(held)),
			Remedy: "To overwrite the current file too, add: " + cmdline.Only(held.ID())})
	}
}

// isMountedOnlyReadOnly reports whether at least one of users mounts a path, and all such mounts are read-only.
func isMountedOnlyReadOnly(users []*state.Application, path string) bool {
	isMounted := false
	for _, a := range users {
		for _, m := range a.Mounts {
			if dir := m.Directory(); dir == "" || !state.IsPathWithin(path, dir) {
				continue
			}
			if !m.ReadOnly {
				return false
			}
			isMounted = true
		}
	}
	return isMounted
}
