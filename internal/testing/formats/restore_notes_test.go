package formats

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

const olderSignedBackup, newerSignedBackup = "20270106T060535Z-4a49fe", "20270106T060541Z-0fc3d9"

var frozenRestore = state.RestoreNote{At: walTime(10, 0), RevertedPart: state.RevertedPart{
	ID: "volume.shop_data", From: olderSignedBackup, IsComplete: true, OutdatedAt: walTime(5, 42).Add(800121747)}}

func openWithRestoreNote(t *testing.T) (_ *repository.Repository, file string) {
	repo := frozenRepository{"signed", true}.open(t)
	must(t, os.CopyFS("repository", os.DirFS(filepath.Join(testdata, "restore-notes"))))
	files, err := filepath.Glob("repository/prod/restored/*")
	must(t, err)
	return repo, files[0]
}

func restoresIn(t *testing.T, repo *repository.Repository) []state.RestoreNote {
	_, notes, err := repo.ListWithNotes(t.Context())
	must(t, err)
	return notes.Restores
}

func TestNoteOfARestoreIsReadAndCopied(t *testing.T) {
	repo, _ := openWithRestoreNote(t)
	expectEqual(t, "the notes", restoresIn(t, repo), []state.RestoreNote{frozenRestore})
	target, err := repository.Open(t.Context(),
		repository.Options{URL: "file://" + filepath.Join(t.TempDir(), "stick"), Cluster: "prod", VerifyKeys: []string{verifyKey}})
	must(t, err)
	defer func() { must(t, target.Close()) }()
	undone, err := repo.GetBackup(t.Context(), newerSignedBackup)
	must(t, err)
	for range 2 {
		must(t, target.CopyRestoreNotes(t.Context(), repo, undone))
	}
	expectEqual(t, "the copied notes", restoresIn(t, target), []state.RestoreNote{frozenRestore})
}

func TestChangedNoteOfARestoreIsDoubted(t *testing.T) {
	for old, doubt := range map[string]string{"4a49fe": "no verify_key has signed", "{": "can't be read"} {
		repo, file := openWithRestoreNote(t)
		must(t, os.WriteFile(file, []byte(strings.Replace(readFile(t, file), old, "000000", 1)), 0o600))
		notes := restoresIn(t, repo)
		if len(notes) != 1 || !notes[0].IsAbout(frozenRestore.ID) || !strings.Contains(notes[0].Doubt, doubt) {
			t.Errorf("without %q the notes are %+v", old, notes)
		}
	}
}

func TestNoteOfARestoreStaysUntilItIsReplacedOrExpires(t *testing.T) {
	repo, _ := openWithRestoreNote(t)
	note := func(part string, oldestBackup time.Time) int {
		later := frozenRestore
		later.ID, later.At, later.OutdatedAt = part, dayAfter, dayAfter
		must(t, repo.NoteRestores(t.Context(), []state.RestoreNote{later}, oldestBackup))
		return len(restoresIn(t, repo))
	}
	expectEqual(t, "with another source's", note("directory./srv/shop", time.Time{}), 2)
	expectEqual(t, "once that is replaced", note("directory./srv/shop", time.Time{}), 2)
	expectEqual(t, "without the undone backup", note("directory./srv/shop", dayAfter), 1)
}

func TestNoteOfAReadBackIsRead(t *testing.T) {
	repo := frozenWAL.open(t)
	must(t, os.CopyFS("repository", os.DirFS(filepath.Join(testdata, "wal-checked"))))
	streams, err := repo.WAL().Streams(t.Context(), "shop_db")
	must(t, err)
	expectEqual(t, "the last batch that was read back", streams[0].LastChecked.Until, walTime(6, 28))
	expectEqual(t, "the windows", windowsOf(readWALArchive(t, repo)), frozenWindows)
}
