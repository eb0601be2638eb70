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

// ComposedFolder describes one top-level directory of a composed snapshot. Folders with the same Name are merged.
type ComposedFolder struct {
	Name string
	// These are the ID of the snapshot that supplies the folder's content, and the top-level directory to take from it.
	// The directory "" is its root.
	SourceSnapshotID, SnapshotDir string
	// RequiredEntryName is the name of the directory or file that the folder must contain. Without that entry the folder is left
	// out.
	RequiredEntryName string
	// FileNamesToConcatenate are names of files in the snapshot's directory. If there are any, the folder contains only
	// its required entry, which is the concatenation of these files.
	FileNamesToConcatenate []string
	// OverridingEntries are entries that override those of Snapshot. Their paths are relative to the folder.
	OverridingEntries []changes.Entry

	// MissingPath is set by Compose to a required path that is in neither Snapshot nor Changes. It stays "" if none is
	// missing.
	MissingPath string
	// WasOmitted is set by Compose if it has left the folder out because its required entry is missing.
	WasOmitted bool
}

// Composition describes a new snapshot that is assembled from parts of existing ones, without reading or writing any
// file contents.
type Composition struct {
	Host    string
	Time    time.Time
	Folders []ComposedFolder
	// ChangedFilesSnapshotID is the ID of the snapshot that holds the copies of changed files to which Folder.OverridingEntries
	// refer, or "" if there is none. A copy whose name has no directory is in ChangedFilesDir.
	ChangedFilesSnapshotID string

	// RepeatedSnapshotIDs is set by Compose to the folders' snapshots that have the same trees as the new one.
	RepeatedSnapshotIDs []string
}

// ChangedFilesDir is the snapshot directory that holds the copies of files that changed while restic was reading them.
const ChangedFilesDir = "changed"

// ComposeSnapshot stores the snapshot that c describes, and records in c's folders what was missing.
func (r Repository) ComposeSnapshot(ctx context.Context, c *Composition) (AddedData, error) {
	return r.withServer(ctx, Access{MayAdd: true}, func(ctx context.Context, s *server) error {
		w := &snapshotComposer{treeStore: treeStore{Repository: r, server: s}, rootsBySnapshotID: map[string]directory{}}
		if err := w.loadMasterKey(ctx); err != nil {
			return err
		}
		if err := w.loadTreeLocations(ctx); err != nil {
			return err
		}
		return w.compose(ctx, c)
	})
}

// snapshotComposer reads the directories of existing snapshots, and builds new snapshots from them.
type snapshotComposer struct {
	treeStore
	rootsBySnapshotID     map[string]directory // caches the root directory of each snapshot, by snapshot ID
	changedFileDirsByName map[string]directory // the top-level directories of Composition.ChangedFilesSnapshotID, by name
}

func (w *snapshotComposer) compose(ctx context.Context, c *Composition) (err error) {
	if c.ChangedFilesSnapshotID != "" {
		if err := w.loadChangedFileCopies(ctx, c.ChangedFilesSnapshotID); err != nil {
			return err
		}
	}
	top, contents := directory{}, map[string]directory{}
	for i := range c.Folders {
		f := &c.Folders[i]
		content, err := w.readTopLevelDirectory(ctx, f.SourceSnapshotID, f.SnapshotDir)
		if len(f.FileNamesToConcatenate) > 0 {
			content = directoryWithConcatenatedFile(content, f.RequiredEntryName, f.FileNamesToConcatenate)
		}
		if err == nil {
			content, err = w.applyDirectoryChanges(ctx, f, content, buildChangeTree(f.OverridingEntries))
		}
		if err != nil {
			return err
		}
		f.WasOmitted = content[f.RequiredEntryName] == nil
		if f.WasOmitted {
			continue
		}
		maps.Copy(content, contents[f.Name])
		contents[f.Name] = content
	}
	for _, name := range slices.Sorted(maps.Keys(contents)) {
		id, err := w.addTree(ctx, contents[name].treeJSON())
		if err != nil {
			return err
		}
		top[name] = folderNode(name).withField("subtree", jsonString(id))
	}
	id, err := w.addTree(ctx, top.treeJSON())
	if err == nil {
		err = w.flushPackAndIndex(ctx)
	}
	if err != nil {
		return err
	}
	for snapshot, root := range w.rootsBySnapshotID {
		if contentID(root.treeJSON()) == id {
			c.RepeatedSnapshotIDs = append(c.RepeatedSnapshotIDs, snapshot)
		}
	}
	// Strings and a time always encode.
	text, _ := json.Marshal(snapshotFile{Time: c.Time, Tree: id, Paths: []string{"/"}, Hostname: c.Host})
	return w.writeEncryptedJSON(ctx, snapshotsDir, text)
}

// loadChangedFileCopies loads the top-level directories of the snapshot that holds the copies of changed files.
func (w *snapshotComposer) loadChangedFileCopies(ctx context.Context, snapshot string) error {
	top, err := w.readTopLevelDirectory(ctx, snapshot, "")
	if err != nil {
		return err
	}
	w.changedFileDirsByName = map[string]directory{}
	for name := range top {
		if w.changedFileDirsByName[name], err = w.readTopLevelDirectory(ctx, snapshot, name); err != nil {
			return err
		}
	}
	return nil
}

// changedFileCopy returns the node of a changed file's copy, or nil if there is no copy of that name.
func (w *snapshotComposer) changedFileCopy(name string) rawNode {
	if dir, file, hasDirectory := strings.Cut(name, "/"); hasDirectory {
		return w.changedFileDirsByName[dir][file]
	}
	return w.changedFileDirsByName[ChangedFilesDir][name]
}

// directoryWithConcatenatedFile returns a directory whose only file, name, is the concatenation of the files in from
// that pieces lists. The directory is empty if a piece is missing.
func directoryWithConcatenatedFile(from directory, name string, pieces []string) directory {
	var file nodeFields
	blobs := []string{}
	for _, piece := range pieces {
		if from[piece] == nil {
			return directory{}
		}
		file.Size += from[piece].fields().Size
		blobs = append(blobs, from[piece].blobIDs()...)
	}
	file.Content, _ = json.Marshal(blobs) // strings always encode
	return directory{
		name: nodeForChangedEntry(&changes.Entry{Path: name, Mode: 0o600, Modified: placeholderTime, Links: 1}, file),
	}
}

type snapshotFile struct {
	Time     time.Time `json:"time"`
	Tree     string    `json:"tree"`
	Paths    []string  `json:"paths"`
	Hostname string    `json:"hostname,omitempty"`
}

// readRootTreeID returns the ID of a snapshot's root tree.
func (t *treeStore) readRootTreeID(ctx context.Context, snapshot string) (string, error) {
	var file snapshotFile
	text, err := t.readEncryptedJSON(ctx, snapshotsDir, snapshot)
	if err == nil {
		err = json.Unmarshal(text, &file)
	}
	return file.Tree, err
}

// readTopLevelDirectory returns the top-level directory name of a snapshot, or the snapshot's root if name is "". A
// missing directory is returned as an empty one.
func (w *snapshotComposer) readTopLevelDirectory(ctx context.Context, snapshot, name string) (directory, error) {
	if w.rootsBySnapshotID[snapshot] == nil {
		root, err := w.readRootTreeID(ctx, snapshot)
		if err == nil {
			w.rootsBySnapshotID[snapshot], err = w.readDirectory(ctx, root)
		}
		if err != nil {
			return nil, err
		}
	}
	if name == "" {
		return maps.Clone(w.rootsBySnapshotID[snapshot]), nil
	}
	return w.readDirectory(ctx, w.rootsBySnapshotID[snapshot][name].fields().Subtree)
}

// readDirectory returns the entries of the tree with an ID. For the ID "" it returns an empty directory.
func (w *snapshotComposer) readDirectory(ctx context.Context, id string) (directory, error) {
	if id == "" {
		return directory{}, nil
	}
	text, err := w.readTree(ctx, id)
	if err != nil {
		return nil, err
	}
	return parseDirectory(text)
}

// changeNode is a node in the tree of changed paths. Its entry is nil for a directory that only leads to changed
// entries.
type changeNode struct {
	path     string
	entry    *changes.Entry
	children map[string]*changeNode
}

// buildChangeTree arranges a list of changed entries by their paths, and returns the root.
func buildChangeTree(list []changes.Entry) *changeNode {
	top := &changeNode{children: map[string]*changeNode{}}
	for i := range list {
		at := top
		for name := range strings.SplitSeq(list[i].Path, "/") {
			if at.children[name] == nil {
				at.children[name] = &changeNode{path: path.Join(at.path, name), children: map[string]*changeNode{}}
			}
			at = at.children[name]
		}
		at.entry = &list[i]
	}
	return top
}

// applyDirectoryChanges applies the changes below c to the directory content, and returns the result. If the directory
// itself has changed, only the names that its entry lists are kept.
func (w *snapshotComposer) applyDirectoryChanges(
	ctx context.Context, f *ComposedFolder, content directory, c *changeNode,
) (directory, error) {
	for _, name := range slices.Sorted(maps.Keys(c.children)) {
		n, err := w.applyEntryChange(ctx, f, content[name], c.children[name])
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
			f.MissingPath = path.Join(c.path, name)
		} else {
			listed[name] = content[name]
		}
	}
	return listed, nil
}

// applyEntryChange returns the node that results from applying c to restic's node old, or nil if there is none. old is
// nil if the snapshot lacks the entry.
func (w *snapshotComposer) applyEntryChange(ctx context.Context, f *ComposedFolder, old rawNode, c *changeNode) (rawNode, error) {
	e, subtree := c.entry, old.fields().Subtree
	switch {
	case e != nil && e.IsStale: // a different ctime makes the next backup read the file again
		return old.withField("ctime", jsonString(time.Time{}.Format(time.RFC3339))), nil
	case e != nil && e.Mode.IsRegular():
		if w.changedFileCopy(e.Copy) == nil {
			return nil, fmt.Errorf("restic has not stored the copy of %s/%s", f.Name, e.Path)
		}
		return nodeForChangedEntry(e, w.changedFileCopy(e.Copy).fields()), nil
	case e != nil && !e.Mode.IsDir():
		return nodeForChangedEntry(e, nodeFields{}), nil
	case e != nil:
		old = nodeForChangedEntry(e, nodeFields{})
	case subtree == "":
		f.MissingPath = c.path
		return nil, nil
	}
	content, err := w.readDirectory(ctx, subtree)
	if err == nil {
		content, err = w.applyDirectoryChanges(ctx, f, content, c)
	}
	if err == nil {
		subtree, err = w.addTree(ctx, content.treeJSON())
	}
	return old.withField("subtree", jsonString(subtree)), err
}
