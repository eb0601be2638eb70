package formats

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestNoteOfAKeyHolderIsReadBesideNewOnes(t *testing.T) {
	repo := frozenRepository{"signed", true}.open(t)
	must(t, os.CopyFS("repository", os.DirFS(filepath.Join(testdata, "key-holders"))))
	b, err := repo.GetBackup(t.Context(), newerSignedBackup)
	must(t, err)
	for range 2 {
		must(t, repo.NoteKeyHolder(t.Context(), b))
	}
	_, notes, err := repo.ListWithNotes(t.Context())
	must(t, err)
	frozen := state.KeyHolder{Recipients: state.RecipientsMark(b.Recipients), Machine: state.MachineMark("laptop")}
	node := state.KeyHolder{Recipients: frozen.Recipients, Machine: state.MachineMark("m1"), WasNode: true}
	if len(notes.KeyHolders) != 3 || !slices.Contains(notes.KeyHolders, frozen) || !slices.Contains(notes.KeyHolders, node) {
		t.Errorf("the holders are %+v, want %+v, %+v and this machine", notes.KeyHolders, frozen, node)
	}
}
