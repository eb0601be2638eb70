package simrestic

import (
	"archive/tar"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"
)

// File is a regular file or a directory that restic reads.
type File struct {
	Entries  map[string]File // nil for a regular file
	Content  string
	Modified time.Time
}

type snapshot struct {
	Time  time.Time `json:"time"`
	Tree  string    `json:"tree"`
	Paths []string  `json:"paths"`
}

type tree struct {
	Nodes []node `json:"nodes"`
}

type node struct {
	Name     string      `json:"name"`
	Type     string      `json:"type"`
	Mode     fs.FileMode `json:"mode"`
	Modified time.Time   `json:"mtime"`
	Size     int         `json:"size,omitempty"`
	Content  []string    `json:"content"`
	Subtree  string      `json:"subtree,omitempty"`
}

// Backup is restic backup. The new contents of each top-level entry get a pack of their own, whose ID it returns by the
// entry's name.
func (r *Repository) Backup(entries map[string]File) (packs map[string]string, err error) {
	packs = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		r.addContents(entries[name])
		if packs[name], err = r.savePack(); err != nil {
			return nil, err
		}
	}
	root := r.addNode("", File{Entries: entries})
	return packs, r.saveSnapshot(snapshot{Time: time.Now(), Tree: root.Subtree, Paths: []string{"/"}})
}

func (r *Repository) addContents(f File) {
	if f.Content != "" {
		r.addBlob(dataBlob, []byte(f.Content))
	}
	for _, name := range slices.Sorted(maps.Keys(f.Entries)) {
		r.addContents(f.Entries[name])
	}
}

func (r *Repository) addNode(name string, f File) node {
	if f.Entries == nil {
		n := node{Name: name, Type: "file", Mode: 0o600, Modified: f.Modified, Size: len(f.Content), Content: []string{}}
		if f.Content != "" {
			n.Content = []string{idOf([]byte(f.Content))}
		}
		return n
	}
	listing := tree{Nodes: []node{}}
	for _, entry := range slices.Sorted(maps.Keys(f.Entries)) {
		listing.Nodes = append(listing.Nodes, r.addNode(entry, f.Entries[entry]))
	}
	text, _ := json.Marshal(listing) // strings, numbers and the fake clock's times always encode
	return node{Name: name, Type: "dir", Mode: fs.ModeDir | 0o700, Modified: f.Modified, Subtree: r.addBlob(treeBlob, text)}
}

func (r *Repository) children(n node) ([]node, error) {
	if n.Subtree == "" {
		return nil, nil
	}
	text, err := r.readBlob(n.Subtree)
	if err != nil {
		return nil, err
	}
	var listing tree
	err = json.Unmarshal(text, &listing)
	return listing.Nodes, err
}

func (r *Repository) find(snapshotID, name string) (node, error) {
	s, err := readJSON[snapshot](r, "snapshots/"+snapshotID)
	found := node{Subtree: s.Tree}
	for part := range strings.FieldsFuncSeq(name, func(c rune) bool { return c == '/' }) {
		if err != nil {
			break
		}
		var nodes []node
		nodes, err = r.children(found)
		if at := slices.IndexFunc(nodes, func(n node) bool { return n.Name == part }); at >= 0 {
			found = nodes[at]
		} else if err == nil {
			err = fmt.Errorf("path %q not found in snapshot", name)
		}
	}
	return found, err
}

// walk visits a node and all below it.
func (r *Repository) walk(name string, n node, visit func(string, node) error) error {
	if err := visit(name, n); err != nil {
		return err
	}
	nodes, err := r.children(n)
	for i := 0; err == nil && i < len(nodes); i++ {
		err = r.walk(path.Join(name, nodes[i].Name), nodes[i], visit)
	}
	return err
}

func (r *Repository) writeContent(to io.Writer, n node) error {
	for _, id := range n.Content {
		content, err := r.readBlob(id)
		if err == nil {
			_, err = to.Write(content)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Dump is restic dump. It writes a file's content, or a tar archive of a directory with paths from the snapshot's root.
func (r *Repository) Dump(to io.Writer, snapshotID, name string) error {
	top, err := r.find(snapshotID, name)
	if err != nil {
		return err
	}
	if top.Subtree == "" {
		return r.writeContent(to, top)
	}
	out := tar.NewWriter(to)
	err = r.walk(strings.TrimPrefix(name, "/"), top, func(name string, n node) error {
		header := &tar.Header{Name: name, Mode: int64(n.Mode.Perm()), Size: int64(n.Size), ModTime: n.Modified}
		if n.Subtree == top.Subtree && n.Name == top.Name {
			return nil
		} else if n.Subtree != "" {
			header.Typeflag, header.Name = tar.TypeDir, name+"/"
		}
		if err := out.WriteHeader(header); err != nil {
			return err
		}
		return r.writeContent(out, n)
	})
	if err != nil {
		return err
	}
	return out.Close()
}
