package restic

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Directory returns the entries of a directory in a folder of a snapshot, by name. The directory "" is the source's top.
func (s *Search) Directory(ctx context.Context, snapshot, folder, name string) ([]Match, error) {
	dir, err := s.directoryOf(ctx, snapshot, folder)
	for _, source := range dir { // its one directory, or its single file
		if tree := source.fields().Subtree; tree != "" {
			dir, err = s.directory(ctx, tree)
		}
	}
	for part := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == '/' }) {
		if err != nil {
			break
		}
		tree := dir[part].fields().Subtree
		if tree == "" {
			return nil, fmt.Errorf("the backup has no directory %q", name)
		}
		dir, err = s.directory(ctx, tree)
	}
	var list []Match
	for _, name := range slices.Sorted(maps.Keys(dir)) {
		f := dir[name].fields()
		list = append(list, Match{Path: name, IsDirectory: f.Type == "dir", IsSpecial: f.Type != "dir" && f.Type != "file", Size: int64(f.Size), Modified: f.Modified})
	}
	return list, err
}
