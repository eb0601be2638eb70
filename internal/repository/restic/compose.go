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

// Folder is a directory at the top of a composed snapshot. Those of one name become one directory.
type Folder struct {
	Name string
	// Snapshot has its content: in the directory From at its top, or with "" at the top itself.
	Snapshot, From string
	// Holds is the name of the directory or file that it must have.
	Holds string
	// Pieces are files in From. If there are any, the folder has only the file Holds, of their contents in a row.
	Pieces []string
	// Changes replace what that snapshot has. Their paths are relative to the folder.
	Changes []changes.Entry

	// Lacks is set by Compose to a path that neither the snapshot nor the changes have.
	Lacks string
	// IsAbsent is set by Compose where the folder could not be made.
	IsAbsent bool
}

// Composition is a snapshot that is made of parts of others. No file's content is read or written for it.
type Composition struct {
	Host    string
	Time    time.Time
	Folders []Folder
	// Copies is the snapshot with the copies that the changes name, "" for none. A name without a directory is in CopiesDir.
	Copies string
}

// CopiesDir is the directory with the files that were set aside.
const CopiesDir = "changed"

// Compose adds the snapshot of a composition.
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

type composer struct {
	trees
	tops   map[string]directory // by snapshot
	copies map[string]directory // the directories of the snapshot of copies, by name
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
		if f.IsAbsent = content[f.Holds] == nil; f.IsAbsent {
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
	text, _ := json.Marshal(snapshotFile{Time: c.Time, Tree: id, Paths: []string{"/"}, Hostname: c.Host}) // of texts and a time
	return w.writeJSON(ctx, snapshotsDir, text)
}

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

// copyNamed returns the node of a copy, or nil.
func (w *composer) copyNamed(name string) node {
	if dir, file, hasDirectory := strings.Cut(name, "/"); hasDirectory {
		return w.copies[dir][file]
	}
	return w.copies[CopiesDir][name]
}

// joined returns a directory with one file that is made of pieces, or an empty one if a piece is missing.
func joined(from directory, name string, pieces []string) directory {
	var file nodeFields
	blobs := []string{}
	for _, piece := range pieces {
		if from[piece] == nil {
			return directory{}
		}
		file.Size, blobs = file.Size+from[piece].fields().Size, append(blobs, from[piece].blobs()...)
	}
	file.Content, _ = json.Marshal(blobs) // of texts
	return directory{name: newNode(&changes.Entry{Path: name, Mode: 0o600, Modified: madeUpTime, Links: 1}, file)}
}

type snapshotFile struct {
	Time     time.Time `json:"time"`
	Tree     string    `json:"tree"`
	Paths    []string  `json:"paths"`
	Hostname string    `json:"hostname,omitempty"`
}

// directoryOf returns a directory at the top of a snapshot, or with "" the top. One that is not there is empty.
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

// change is a changed entry, or a directory on the way to one.
type change struct {
	path  string
	entry *changes.Entry
	below map[string]*change
}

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

// merge applies the changes of one directory to its content.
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

// changed returns the node that takes the place of one that restic has made, nil for none. old may be nil.
func (w *composer) changed(ctx context.Context, f *Folder, old node, c *change) (node, error) {
	e, subtree := c.entry, old.fields().Subtree
	switch {
	case e != nil && e.IsStale: // with another ctime the next backup reads the file again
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
