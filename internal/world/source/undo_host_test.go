package source

import (
	"errors"
	"os"
	"path"
	"testing"

	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/world/host"
)

// Each request goes to a helper of its own, as after a run that was killed.
func TestLastChangesOfAnUndoOutlastTheirHelper(t *testing.T) {
	const undoID, folder = "20260105T100302Z-b4b3c4", "volume-shop"
	stateDir, data := t.TempDir(), t.TempDir()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ask := func(q helperRequest) (helperResponse, error) {
		dir, _, err := newLockedWorkDirectory(stateDir)
		check(err)
		h := &helperServer{workDir: dir, trackedSourcesByFolder: map[string]*trackedSource{}}
		return h.handleRequest(t.Context(), q)
	}
	write := func(name, content string) { check(os.WriteFile(path.Join(data, name), []byte(content), 0o600)) }
	check(os.Mkdir(path.Join(data, "old"), 0o700))
	write("access.log", "1\n")
	write("old/page", "moved")
	_, err := ask(helperRequest{Observe: &observeRequest{Folder: folder, Source: host.DataSource{Path: data}, UndoID: undoID}})
	check(err)

	write("access.log", "1\n2\n")
	check(os.Rename(path.Join(data, "old"), path.Join(data, "new")))
	if _, err := ask(helperRequest{Catch: &undoRequest{undoID, []string{folder, "volume-unread"}}}); err == nil {
		t.Error("a source without a baseline passes as unchanged")
	}
	caught, err := ask(helperRequest{Catch: &undoRequest{undoID, []string{folder}}})
	if check(err); !caught.IsCaught || !caught.HasChanges {
		t.Fatalf("the changes are not reported: %+v", caught)
	}

	write("access.log", "restored")
	prepared, err := ask(helperRequest{PrepareCaught: undoID})
	check(err)
	copies := copiesOf(prepared.Dir, prepared.Caught[folder])
	if copies["access.log"] != "1\n2\n" || copies["new/page"] != "moved" {
		t.Errorf("the copies are %q", copies)
	}

	_, err = ask(helperRequest{DropCaught: undoID})
	check(err)
	if _, err := ask(helperRequest{PrepareCaught: undoID}); err == nil {
		t.Error("changes that are gone pass as none")
	}

	empty := host.DataSource{Path: t.TempDir()} // On tmpfs any file would count as changed.
	_, err = ask(helperRequest{Observe: &observeRequest{Folder: folder, Source: empty, UndoID: undoID}})
	check(err)
	_, err = ask(helperRequest{Catch: &undoRequest{undoID, []string{folder}}})
	check(err)
	if left, _ := os.ReadDir(path.Join(stateDir, undosDir, undoID)); len(left) != 1 || left[0].Name() != unchangedDir {
		t.Errorf("an unchanged source leaves %v", left)
	}
}

// The fixture is frozen. It has the format of commit 48d127926, with the changes of the test above.
func TestCaughtChangesOfAnEarlierReleaseAreRead(t *testing.T) {
	const undoID = "20260105T100302Z-b4b3c4"
	dir, _, err := newLockedWorkDirectory(t.TempDir())
	h := &helperServer{workDir: dir}
	if err := errors.Join(err, os.CopyFS(path.Join(h.undoDir(undoID), "changes"), os.DirFS("testdata/undo-changes"))); err != nil {
		t.Fatal(err)
	}
	caught, err := h.prepareCaughtChanges(undoID)
	if err != nil {
		t.Fatal(err)
	}
	if copies := copiesOf(dir, caught["volume-shop"]); copies["access.log"] != "1\n2\n" || copies["new/page"] != "moved" {
		t.Errorf("the copies are %q", copies)
	}
}

// copiesOf returns the content of each changed file, by path.
func copiesOf(workDir string, caught changeCheckResult) map[string]string {
	copies := map[string]string{}
	for _, e := range caught.Changes {
		content, _ := os.ReadFile(path.Join(workDir, restic.ChangedFilesDir, e.Copy)) // A directory has no copy.
		copies[e.Path] = string(content)
	}
	return copies
}
