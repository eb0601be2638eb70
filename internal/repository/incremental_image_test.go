package repository

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

// backUpStream makes a backup whose one source is d, and returns it as the manifest has it.
func backUpStream(t *testing.T, r *Repository, id, password string, d state.BackupData, content []byte) state.StoredObject {
	t.Helper()
	in, err := r.OpenIncremental(ctx, d, password)
	succeeds(t, err)
	s, err := in.PutStream(ctx, bytes.NewReader(content), nil)
	succeeds(t, err)
	o, err := in.PutAhead(ctx, id, s)
	succeeds(t, err)
	w, err := r.Continue(ctx, id, []state.StoredObject{o})
	succeeds(t, err)
	m := manifest()
	d.Object, d.Bytes = o.Name, int64(len(content))
	m.Data = []state.BackupData{d}
	succeeds(t, w.Commit(ctx, m))
	return o
}

func TestTheTagsOfAnImageShareItsSnapshots(t *testing.T) {
	t.Parallel()
	image := func(reference string, id int) state.BackupData {
		return state.BackupData{Kind: state.DataImage, Name: state.SourceName(reference, ""), Node: "w1",
			Image: &state.BackupImage{Reference: reference, ID: fmt.Sprintf("sha256:%064d", id)}}
	}
	r, _ := newRepository(t)
	password := restic.NewPassword()
	first := backUpStream(t, r, testID, password, image("panel:5000/shop:v1", 1), []byte("layers"))

	retagged, rebuilt := image("panel:5000/shop:v2", 1), image("panel:5000/shop:v1", 2)
	if r.Password(ctx, retagged) != password || r.PasswordName(retagged) != r.PasswordName(rebuilt) || r.Password(ctx, image("panel:5000/blog:v1", 1)) == password {
		t.Error("the password does not go by the image's name")
	}
	in, err := r.OpenIncremental(ctx, retagged, password)
	succeeds(t, err)
	s, found, err := in.FindImage(ctx, &retagged)
	if !found || s.ID != first.Snapshot.ID || s.Added != 0 || retagged.Bytes != 6 || retagged.Image.Reference != "panel:5000/shop:v2" {
		t.Errorf("%+v of %+v: %v", s, retagged, err)
	}
	if _, found, err := in.FindImage(ctx, &rebuilt); found || err != nil {
		t.Errorf("another image under the old tag is found: %v", err)
	}
}

func TestADumpInResticIsReadAsItsArchive(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	d := state.BackupData{Kind: state.DataDatabase, Name: "orders", Node: "w1", Dump: &state.Dump{Service: "shop_db"}}
	rows := bytes.Repeat([]byte("1\tone\n"), archive.PieceSize/5)
	o := backUpStream(t, r, testID, restic.NewPassword(), d, rows)
	at, _ := layout.ParseID(testID)
	var want bytes.Buffer
	succeeds(t, archive.WritePieces(&want, bytes.NewReader(rows), at))
	if got := readObject(t, r, testID, o.Name); !bytes.Equal(got, want.Bytes()) {
		t.Errorf("%d bytes in place of %d", len(got), want.Len())
	}
}

func TestPagesThatMoveAreNotStoredAgain(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	table := storetest.Content(1, 40<<20)
	for page := 0; page < len(table); page += 8192 {
		clear(table[page+200 : page+300]) // its free space
	}
	password, d := restic.NewPassword(), state.BackupData{Kind: state.DataVolume, Name: "pgdata", Node: "w1"}
	first := backUpStream(t, r, testID, password, d, table)
	const secondID = "20260302T040506Z-0a1b2d"
	second := backUpStream(t, r, secondID, password, d, table[8192:])
	if second.Snapshot.Added > first.Snapshot.Added/2 || !bytes.Equal(readObject(t, r, secondID, second.Name), table[8192:]) {
		t.Errorf("the first night: %+v; the second: %+v", first.Snapshot, second.Snapshot)
	}
}
