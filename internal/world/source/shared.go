package source

import (
	"path"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// writersOfChangedFiles returns the writers that may have changed the item's files, or none if nothing has changed. In
// a directory that several applications share, these are only the owners of the changed paths.
func (it *batchItem) writersOfChangedFiles(writers []engine.Writer) []engine.Writer {
	if it.hasChangedSinceFirstWalk && len(it.changedPathsInSharedDir) == 0 {
		return writers
	}
	return containersOwningFiles(writers, it.location.path, it.changedPathsInSharedDir)
}

// containersOwningFiles returns the containers that own the given files in dir. A file's owners are the writers whose
// mount is the innermost one that contains the file.
func containersOwningFiles(writers []engine.Writer, dir string, files []string) (owners []engine.Writer) {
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
			isListed[p] = true
			owners = append(owners, byMount[p]...)
		}
	}
	return owners
}

// containersWritingFilesOrAll returns the containers among users that can write to any of the given files in dir, with the
// files' owners first. If none can, it returns all users.
func containersWritingFilesOrAll(
	users []engine.User, writers []engine.Writer, dir string, files []string,
) (own []engine.User) {
	reaches := func(mount string) bool {
		return slices.ContainsFunc(files, func(file string) bool { return state.IsPathWithin(path.Join(dir, file), mount) })
	}
	for _, w := range slices.Concat(containersOwningFiles(writers, dir, files), writers) {
		isWriterOfFiles := func(u engine.User) bool { return u.Name == w.Name && slices.ContainsFunc(w.Paths, reaches) }
		own = lists.AppendIfAbsent(own, lists.Filter(users, isWriterOfFiles)...)
	}
	if len(own) == 0 {
		return users
	}
	return own
}
