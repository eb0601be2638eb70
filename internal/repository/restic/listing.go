package restic

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
)

// ErrNoDirectory reports that a backup is readable, but does not contain the requested directory.
var ErrNoDirectory = errors.New("the backup has no such directory")

// listedNode holds only those fields of a tree entry that listings and searches need.
type listedNode struct {
	Name, Type, Subtree string
	Size                int64
	Modified            time.Time `json:"mtime"`
	Target              string    `json:"linktarget"`
}

func (n listedNode) toMatch() Match {
	return Match{
		Path: n.Name, IsDirectory: n.Type == "dir", IsSpecial: n.Type != "dir" && n.Type != "file",
		Target: n.Target, Size: n.Size, Modified: n.Modified,
	}
}

// parseListing decodes the entries of a tree in a single pass. parseDirectory needs two, because it keeps each entry's
// JSON.
func parseListing(text []byte) (_ []listedNode, err error) {
	var tree struct{ Nodes []listedNode }
	if err := json.Unmarshal(text, &tree); err != nil {
		return nil, fmt.Errorf("restic has stored a tree in an unknown format: %w", err)
	}
	for i, n := range tree.Nodes {
		if tree.Nodes[i].Name, err = strconv.Unquote(`"` + n.Name + `"`); err != nil {
			return nil, fmt.Errorf("restic has stored a file in an unknown format: %w", err)
		}
	}
	return tree.Nodes, nil
}

// ListDirectory returns the entries of the directory name in the source that a snapshot's folder holds. name is "" for
// the source's root. It returns ErrNoDirectory if there is no such directory.
func (s *Search) ListDirectory(ctx context.Context, snapshot, folder, name string) ([]Match, error) {
	sources, err := s.readTopLevelDirectory(ctx, snapshot, folder)
	if err != nil {
		return nil, err
	}
	nodes, err := parseListing(sources.treeJSON())
	if len(nodes) == 1 && nodes[0].Subtree != "" { // the source is a directory, not a single file
		name = nodes[0].Name + "/" + name
	}
	for part := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == '/' }) {
		at := slices.IndexFunc(nodes, func(n listedNode) bool { return n.Name == part && n.Subtree != "" })
		if at < 0 {
			return nil, ErrNoDirectory
		}
		text, err := s.readTree(ctx, nodes[at].Subtree)
		if err == nil {
			nodes, err = parseListing(text)
		}
		if err != nil {
			return nil, err
		}
	}
	return lists.Map(nodes, listedNode.toMatch), err
}
