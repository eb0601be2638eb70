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

// ErrNoDirectory reports that a backup, which can be read, lacks a directory.
var ErrNoDirectory = errors.New("the backup has no such directory")

// listedNode is the part of a node that a listing or a search needs.
type listedNode struct {
	Name, Type, Subtree string
	Size                int64
	Modified            time.Time `json:"mtime"`
	Target              string    `json:"linktarget"`
}

func (n listedNode) match() Match {
	return Match{Path: n.Name, IsDirectory: n.Type == "dir", IsSpecial: n.Type != "dir" && n.Type != "file", Target: n.Target, Size: n.Size, Modified: n.Modified}
}

// parseListing decodes a tree in one pass, which parseDirectory can't: it keeps each node's text.
func parseListing(text []byte) (_ []listedNode, err error) {
	var tree struct{ Nodes []listedNode }
	if err := json.Unmarshal(text, &tree); err != nil {
		return nil, fmt.Errorf("restic has stored a tree of an unknown form: %w", err)
	}
	for i, n := range tree.Nodes {
		if tree.Nodes[i].Name, err = strconv.Unquote(`"` + n.Name + `"`); err != nil {
			return nil, fmt.Errorf("restic has stored a file of an unknown form: %w", err)
		}
	}
	return tree.Nodes, nil
}

// Directory returns the entries of a directory in a folder of a snapshot. The directory "" is the source's top.
func (s *Search) Directory(ctx context.Context, snapshot, folder, name string) ([]Match, error) {
	sources, err := s.directoryOf(ctx, snapshot, folder)
	if err != nil {
		return nil, err
	}
	nodes, err := parseListing(sources.text())
	if len(nodes) == 1 && nodes[0].Subtree != "" { // the source's directory, not its single file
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
	return lists.Map(nodes, listedNode.match), err
}
