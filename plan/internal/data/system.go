package data

import (
	"slices"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/state"
)

// isOnlyTheHosts reports whether a source is a directory of the host itself, and is not known to hold a
// service's data. Such a source took along what was mounted from below it.
func isOnlyTheHosts(b *state.Backup, held state.BackupData) bool {
	if !applications.IsHostsOwn(held) {
		return false
	}
	isHeldData := func(m state.DataMount) bool {
		dir := m.Directory()
		return dir != "" && state.Within(dir, state.SourceSubject(held.Name)) && applications.IsData(dir, "") && !b.Holds(state.DataDirectory+"."+dir)
	}
	store := b.Opening.Content()
	return store == nil || !slices.ContainsFunc(store.Applications, func(a state.Application) bool { return slices.ContainsFunc(a.Mounts, isHeldData) })
}
