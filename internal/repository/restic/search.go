package restic

import (
	"bytes"
	"context"
	"maps"
	"path"
	"slices"
	"time"
)

// Match is a file or a directory that a search or a directory listing has found in a backup.
type Match struct {
	Path        string // relative to the backed-up volume or directory
	IsDirectory bool
	IsSpecial   bool   // neither a regular file nor a directory; not set by FindInFolder
	Target      string // the target of a symbolic link; not set by FindInFolder
	Size        int64
	Modified    time.Time
}

// Search finds files by name in the snapshots of a restic repository. It reads no file contents, and reads each tree
// only once, because most directories are the same in consecutive backups.
type Search struct {
	snapshotComposer
	matchesName     func(name string) bool
	matchesByTreeID map[string][]Match // caches the matches below each tree, by tree ID
}

// NewSearch reads the repository's key and index, and returns a search for the base names that accepts approves.
func (r Repository) NewSearch(ctx context.Context, accepts func(name string) bool) (*Search, error) {
	s := &Search{
		snapshotComposer: snapshotComposer{treeStore: treeStore{Repository: r}, rootsBySnapshotID: map[string]directory{}},
		matchesName:      accepts, matchesByTreeID: map[string][]Match{},
	}
	if err := s.loadMasterKey(ctx); err != nil {
		return nil, err
	}
	return s, s.loadTreeLocations(ctx)
}

// FindInFolder returns the matching entries in a snapshot's folder, or in the whole snapshot if folder is "". Their
// paths are the same as in the tar archive of the folder.
func (s *Search) FindInFolder(ctx context.Context, snapshot, folder string) (list []Match, err error) {
	dir, err := s.readTopLevelDirectory(ctx, snapshot, folder)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(dir)) { // the entry is the source's directory, or its only file
		top := dir[name].fields()
		if top.Subtree == "" && s.matchesName(name) {
			list = append(list, Match{Path: name, Size: int64(top.Size), Modified: top.Modified})
		}
		below, err := s.matchesInTree(ctx, top.Subtree)
		if err != nil {
			return nil, err
		}
		list = append(list, below...)
	}
	return list, nil
}

// matchesInTree returns the matching entries at any depth below the tree with an ID. It returns none for the ID "".
func (s *Search) matchesInTree(ctx context.Context, id string) (list []Match, err error) {
	if list, isKnown := s.matchesByTreeID[id]; isKnown || id == "" {
		return list, nil
	}
	text, err := s.readTree(ctx, id)
	if err != nil {
		return nil, err
	}
	if !s.mayContainMatch(text) {
		s.matchesByTreeID[id] = nil
		return nil, ctx.Err()
	}
	nodes, err := parseListing(text)
	if err != nil {
		return nil, err
	}
	for _, n := range nodes {
		if s.matchesName(n.Name) {
			list = append(list, Match{Path: n.Name, IsDirectory: n.Subtree != "", Size: n.Size, Modified: n.Modified})
		}
		inner, err := s.matchesInTree(ctx, n.Subtree)
		if err != nil {
			return nil, err
		}
		for _, m := range inner {
			m.Path = path.Join(n.Name, m.Path)
			list = append(list, m)
		}
	}
	s.matchesByTreeID[id] = list
	return list, ctx.Err()
}

// mayContainMatch quickly scans a tree's JSON, and reports whether it may contain a subdirectory or a matching name. An
// escaped name counts as a possible match. Most trees contain neither, and decoding one takes ten times as long as this
// scan.
func (s *Search) mayContainMatch(tree []byte) bool {
	const field = `"name":"`
	if bytes.Contains(tree, []byte(`"subtree"`)) || !bytes.Contains(tree, []byte(field)) {
		return true
	}
	for {
		_, rest, found := bytes.Cut(tree, []byte(field))
		if !found {
			return false
		}
		name, after, _ := bytes.Cut(rest, []byte(`"`))
		tree = after
		if bytes.ContainsRune(name, '\\') || s.matchesName(string(name)) {
			return true
		}
	}
}
