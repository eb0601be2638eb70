package simcluster

import (
	"bytes"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/testing/simulator/simcluster/internal/simrestic"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

type undoRequest struct {
	BackupID string
	Folders  []string
}

// undoOnHost is what the helper keeps for an undo, by source folder.
type undoOnHost struct {
	requests         map[string]observeRequest
	baseline, caught map[string]observation
	isUnchanged      bool
}

// callName returns the name by which scripts refer to a request.
func (q helperRequest) callName() string {
	switch {
	case q.Catch != nil:
		return "CatchChanges"
	case q.PrepareCaught != "":
		return "ReadChanges"
	case q.DropCaught != "":
		return "DropChanges"
	}
	return "ReadHelper request"
}

func (m *machine) saveBaseline(q observeRequest, o observation) {
	if q.UndoID == "" {
		return
	}
	if u := m.undos[q.UndoID]; u == nil || u.isUnchanged {
		m.undos[q.UndoID] = &undoOnHost{requests: map[string]observeRequest{}, baseline: map[string]observation{}}
	}
	m.undos[q.UndoID].requests[q.Folder], m.undos[q.UndoID].baseline[q.Folder] = q, o
}

func (m *machine) catchChanges(q undoRequest) (hasChanges bool, failure string) {
	u, caught := m.undos[q.BackupID], map[string]observation{}
	for _, folder := range q.Folders {
		if u == nil || u.baseline[folder].files == nil || m.find(u.baseline[folder].Path) == nil {
			return false, folder + " has no baseline"
		}
		if now := m.observe(u.requests[folder]); !bytes.Equal(now.archive, u.baseline[folder].archive) {
			caught[folder] = now
		}
	}
	if len(caught) == 0 {
		m.undos[q.BackupID] = &undoOnHost{isUnchanged: true}
		return false, ""
	}
	u.caught = caught
	return true, ""
}

// prepareCaughtChanges returns the directories and the changed files of the caught sources, and lays out those files.
func (l *login) prepareCaughtChanges(m *machine, backupID string) (caught map[string]observation, failure string) {
	u := m.undos[backupID]
	if u == nil || u.caught == nil {
		return nil, "the host has no changes for " + backupID
	}
	caught, copies := map[string]observation{}, map[string]simrestic.File{}
	for folder, o := range u.caught {
		var add func(name string, now, before *inode)
		add = func(name string, now, before *inode) {
			e := changes.Entry{Path: name, Mode: 0o644, Modified: now.modified, Links: 1}
			switch {
			case now.entries != nil:
				e.Mode, e.Names = fs.ModeDir|0o755, slices.Sorted(maps.Keys(now.entries))
			case before != nil && before.content == now.content && before.modified.Equal(now.modified):
				return
			default:
				e.Copy = strconv.Itoa(len(copies))
				copies[e.Copy] = now.asResticFile()
			}
			o.Changes = append(o.Changes, e)
			for _, child := range e.Names {
				add(path.Join(name, child), now.entries[child], u.baseline[folder].files.find(path.Join(name, child)))
			}
		}
		add(".", o.files, nil)
		o.RootName = path.Base(o.Path)
		caught[folder] = o
	}
	l.laidOut = map[string]simrestic.File{restic.ChangedFilesDir: {Entries: copies}}
	return caught, ""
}

func (m *machine) undosWithChanges() []string {
	return lists.Filter(slices.Sorted(maps.Keys(m.undos)), func(id string) bool { return m.undos[id].caught != nil })
}

func (m *machine) unchangedUndos() []string {
	return lists.Filter(slices.Sorted(maps.Keys(m.undos)), func(id string) bool { return m.undos[id].isUnchanged })
}
