package restic

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/world/helper/changes"
)

// Folder describes one top-level directory of a composed snapshot. Folders with the same Name are merged.
type Folder struct {
	Name string
	// Snapshot is the ID of the snapshot that supplies the folder's content. From is the top-level directory of that
	// snapshot to take, or "" for its root.
	Snapshot, From string
	// Holds is the name of the directory or file that the folder must contain. Without that entry the folder is left
	// out.
	Holds string
	// Pieces are names of files in From. If there are any, the folder contains only the file Holds, which is their
	// concatenation.
	Pieces []string
	// Changes are entries that override those of Snapshot. Their paths are relative to the folder.
	Changes []changes.Entry

	// Lacks is set by Compose to a required path that is in neither Snapshot nor Changes. It stays "" if none is
	// missing.
	Lacks string
	// IsAbsent is set by Compose if it has left the folder out because the entry Holds is missing.
	IsAbsent bool
}

// Composition describes a new snapshot that is assembled from parts of existing ones, without reading or writing any
// file contents.
type Composition struct {
	Host    string
	Time    time.Time
	Folders []Folder
	// Copies is the ID of the snapshot that holds the copies of changed files to which Folder.Changes refer, or "" if
	// there is none. A copy whose name has no directory is in CopiesDir.
	Copies string
}

// CopiesDir is the snapshot directory that holds the copies of files that changed while restic was reading them.
const CopiesDir = "changed"

// Compose stores the snapshot that c describes, and sets Lacks and IsAbsent in c's folders.
func (r Repository) Compose(ctx context.Context, c *Composition) (Added, error) {
	return r.serve(ctx, Access{MayAdd: true}, func(ctx context.Context, s *server) error {
		w := &composer{trees: trees{Repository: r, server: s}, tops: map[string]directory{}}
		if err := w.readKey(ctx); err != nil {
			return err
		}
		if err := w.readIndex(ctx); err != nil {
			return err
		}
		return w.compose(ctx, c)
	})
}

// composer reads the directories of existing snapshots, and builds new snapshots from them.
type composer struct {
	trees
	tops   map[string]directory // caches the root directory of each snapshot, by snapshot ID
	copies map[string]directory // the top-level directories of Composition.Copies, by name
}

func (w *composer) compose(ctx context.Context, c *Composition) (err error) {
	if c.Copies != "" {
		if err := w.readCopies(ctx, c.Copies); err != nil {
			return err
		}
	}
	top, contents := directory{}, map[string]directory{}
	for i := range c.Folders {
		f := &c.Folders[i]
		content, err := w.directoryOf(ctx, f.Snapshot, f.From)
		if len(f.Pieces) > 0 {
			content = joined(content, f.Holds, f.Pieces)
		}
		if err == nil {
			content, err = w.merge(ctx, f, content, changeTree(f.Changes))
		}
		if err != nil {
			return err
		}
		f.IsAbsent = content[f.Holds] == nil
		if f.IsAbsent {
			continue
		}
		maps.Copy(content, contents[f.Name])
		contents[f.Name] = content
	}
	for _, name := range slices.Sorted(maps.Keys(contents)) {
		id, err := w.addTree(ctx, contents[name].text())
		if err != nil {
			return err
		}
		top[name] = folderNode(name).with("subtree", quoted(id))
	}
	id, err := w.addTree(ctx, top.text())
	if err == nil {
		err = w.finish(ctx)
	}
	if err != nil {
		return err
	}
	// Strings and a time always encode.
	text, _ := json.Marshal(snapshotFile{Time: c.Time, Tree: id, Paths: []string{"/"}, Hostname: c.Host})
	return w.writeJSON(ctx, snapshotsDir, text)
}

// readCopies loads the top-level directories of the snapshot that holds the copies of changed files.
func (w *composer) readCopies(ctx context.Context, snapshot string) error {
	top, err := w.directoryOf(ctx, snapshot, "")
	if err != nil {
		return err
	}
	w.copies = map[string]directory{}
	for name := range top {
		if w.copies[name], err = w.directoryOf(ctx, snapshot, name); err != nil {
			return err
		}
	}
	return nil
}

// copyNamed returns the node of a changed file's copy, or nil if there is no copy of that name.
func (w *composer) copyNamed(name string) node {
	if dir, file, hasDirectory := strings.Cut(name, "/"); hasDirectory {
		return w.copies[dir][file]
	}
	return w.copies[CopiesDir][name]
}

// joined returns a directory whose only file, name, is the concatenation of the files in from that pieces lists. The
// directory is empty if a piece is missing.
func joined(from directory, name string, pieces []string) directory {
	var file nodeFields
	blobs := []string{}
	for _, piece := range pieces {
		if from[piece] == nil {
			return directory{}
		}
		file.Size += from[piece].fields().Size
		blobs = append(blobs, from[piece].blobs()...)
	}
	file.Content, _ = json.Marshal(blobs) // strings always encode
	return directory{name: newNode(&changes.Entry{Path: name, Mode: 0o600, Modified: madeUpTime, Links: 1}, file)}
}

type snapshotFile struct {
	Time     time.Time `json:"time"`
	Tree     string    `json:"tree"`
	Paths    []string  `json:"paths"`
	Hostname string    `json:"hostname,omitempty"`
}

// directoryOf returns the top-level directory name of a snapshot, or the snapshot's root if name is "". A missing
// directory is returned as an empty one.
func (w *composer) directoryOf(ctx context.Context, snapshot, name string) (directory, error) {
	if w.tops[snapshot] == nil {
		var file snapshotFile
		text, err := w.readJSON(ctx, snapshotsDir, snapshot)
		if err == nil {
			err = json.Unmarshal(text, &file)
		}
		if err == nil {
			w.tops[snapshot], err = w.directory(ctx, file.Tree)
		}
		if err != nil {
			return nil, err
		}
	}
	if name == "" {
		return maps.Clone(w.tops[snapshot]), nil
	}
	return w.directory(ctx, w.tops[snapshot][name].fields().Subtree)
}

// directory returns the entries of the tree with an ID. For the ID "" it returns an empty directory.
func (w *composer) directory(ctx context.Context, id string) (directory, error) {
	if id == "" {
		return directory{}, nil
	}
	text, err := w.readTree(ctx, id)
	if err != nil {
		return nil, err
	}
	return parseDirectory(text)
}

// change is a node in the tree of changed paths. Its entry is nil for a directory that only leads to changed entries.
type change struct {
	path  string
	entry *changes.Entry
	below map[string]*change
}

// changeTree arranges a list of changed entries by their paths, and returns the root.
func changeTree(list []changes.Entry) *change {
	top := &change{below: map[string]*change{}}
	for i := range list {
		at := top
		for name := range strings.SplitSeq(list[i].Path, "/") {
			if at.below[name] == nil {
				at.below[name] = &change{path: path.Join(at.path, name), below: map[string]*change{}}
			}
			at = at.below[name]
		}
		at.entry = &list[i]
	}
	return top
}

// merge applies the changes below c to the directory content, and returns the result. If the directory itself has
// changed, only the names that its entry lists are kept.
func (w *composer) merge(ctx context.Context, f *Folder, content directory, c *change) (directory, error) {
	for _, name := range slices.Sorted(maps.Keys(c.below)) {
		n, err := w.changed(ctx, f, content[name], c.below[name])
		if err != nil {
			return nil, err
		}
		if n != nil {
			content[name] = n
		}
	}
	if c.entry == nil {
		return content, nil
	}
	listed := directory{}
	for _, name := range c.entry.Names {
		if content[name] == nil {
			f.Lacks = path.Join(c.path, name)
		} else {
			listed[name] = content[name]
		}
	}
	return listed, nil
}

// changed returns the node that results from applying c to restic's node old, or nil if there is none. old is nil if
// the snapshot lacks the entry.
func (w *composer) changed(ctx context.Context, f *Folder, old node, c *change) (node, error) {
	e, subtree := c.entry, old.fields().Subtree
	switch {
	case e != nil && e.IsStale: // a different ctime makes the next backup read the file again
		return old.with("ctime", quoted(time.Time{}.Format(time.RFC3339))), nil
	case e != nil && e.Mode.IsRegular():
		if w.copyNamed(e.Copy) == nil {
			return nil, fmt.Errorf("restic has not stored the copy of %s/%s", f.Name, e.Path)
		}
		return newNode(e, w.copyNamed(e.Copy).fields()), nil
	case e != nil && !e.Mode.IsDir():
		return newNode(e, nodeFields{}), nil
	case e != nil:
		old = newNode(e, nodeFields{})
	case subtree == "":
		f.Lacks = c.path
		return nil, nil
	}
	content, err := w.directory(ctx, subtree)
	if err == nil {
		content, err = w.merge(ctx, f, content, c)
	}
	if err == nil {
		subtree, err = w.addTree(ctx, content.text())
	}
	return old.with("subtree", quoted(subtree)), err
}
