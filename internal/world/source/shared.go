package source

import (
	"path"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// busyAmong returns the writers of an item that has changed. Of a shared directory it returns the owners of the changed paths.
func (it *item) busyAmong(writers []engine.Writer) []engine.Writer {
	if it.hasChanged && len(it.changed) == 0 {
		return writers
	}
	return ownersOf(writers, it.place.path, it.changed)
}

// ownersOf returns the writers that have the innermost mount around one of some files in a directory.
func ownersOf(writers []engine.Writer, dir string, files []string) (owners []engine.Writer) {
	byMount := map[string][]engine.Writer{}
	for _, w := range writers {
		for _, p := range w.Paths {
			byMount[p] = append(byMount[p], w)
		}
	}
	isListed := map[string]bool{}
	for _, file := range files {
		p := path.Join(dir, file)
		for byMount[p] == nil && p != path.Dir(p) {
			p = path.Dir(p)
		}
		if !isListed[p] {
			isListed[p], owners = true, append(owners, byMount[p]...)
		}
	}
	return owners
}

// usersOfFiles returns the users of a directory that can write to some of its files, the owners first. If none can,
// it returns all.
func usersOfFiles(users []engine.User, writers []engine.Writer, dir string, files []string) (own []engine.User) {
	reaches := func(mount string) bool {
		return slices.ContainsFunc(files, func(file string) bool { return state.Within(path.Join(dir, file), mount) })
	}
	for _, w := range slices.Concat(ownersOf(writers, dir, files), writers) {
		own = lists.AppendNew(own, lists.Filter(users, func(u engine.User) bool { return u.Name == w.Name && slices.ContainsFunc(w.Paths, reaches) })...)
	}
	if len(own) == 0 {
		return users
	}
	return own
}
