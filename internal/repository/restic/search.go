package restic

import (
	"bytes"
	"context"
	"maps"
	"path"
	"slices"
	"time"
)

// Match is a file or a directory whose name a search accepts.
type Match struct {
	Path        string // relative to its source
	IsDirectory bool
	IsSpecial   bool   // a link or a device; only a directory's entries report that
	Target      string // of such a link
	Size        int64
	Modified    time.Time
}

// Search finds names in the snapshots of a repository. It reads no file's content, and each tree only once: most
// directories are the same from night to night.
type Search struct {
	composer
	accepts func(name string) bool
	matches map[string][]Match // below a tree, by its ID
}

// NewSearch reads the repository's key and index.
func (r Repository) NewSearch(ctx context.Context, accepts func(name string) bool) (*Search, error) {
	s := &Search{composer: composer{trees: trees{Repository: r}, tops: map[string]directory{}}, accepts: accepts, matches: map[string][]Match{}}
	if err := s.readKey(ctx); err != nil {
		return nil, err
	}
	return s, s.readIndex(ctx)
}

// In returns the matches in a folder of a snapshot, by the names that Archive gives them. The folder "" is its top.
func (s *Search) In(ctx context.Context, snapshot, folder string) (list []Match, err error) {
	dir, err := s.directoryOf(ctx, snapshot, folder)
	if err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(dir)) { // the source's directory, or its single file
		top := dir[name].fields()
		if top.Subtree == "" && s.accepts(name) {
			list = append(list, Match{Path: name, Size: int64(top.Size), Modified: top.Modified})
		}
		below, err := s.below(ctx, top.Subtree)
		if err != nil {
			return nil, err
		}
		list = append(list, below...)
	}
	return list, nil
}

// below returns the matches in a tree, at any depth. The ID "" has none.
func (s *Search) below(ctx context.Context, id string) (list []Match, err error) {
	if list, isKnown := s.matches[id]; isKnown || id == "" {
		return list, nil
	}
	text, err := s.readTree(ctx, id)
	if err != nil {
		return nil, err
	}
	if !s.mayLeadToMatch(text) {
		s.matches[id] = nil
		return nil, ctx.Err()
	}
	nodes, err := parseListing(text)
	if err != nil {
		return nil, err
	}
	for _, n := range nodes {
		if s.accepts(n.Name) {
			list = append(list, Match{Path: n.Name, IsDirectory: n.Subtree != "", Size: n.Size, Modified: n.Modified})
		}
		inner, err := s.below(ctx, n.Subtree)
		if err != nil {
			return nil, err
		}
		for _, m := range inner {
			m.Path = path.Join(n.Name, m.Path)
			list = append(list, m)
		}
	}
	s.matches[id] = list
	return list, ctx.Err()
}

// mayLeadToMatch reports whether a tree has a directory, or a name that is accepted or escaped. Most trees have none,
// and to decode one takes ten times as long as this.
func (s *Search) mayLeadToMatch(tree []byte) bool {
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
		if tree = after; bytes.ContainsRune(name, '\\') || s.accepts(string(name)) {
			return true
		}
	}
}
