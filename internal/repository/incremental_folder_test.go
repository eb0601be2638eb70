package repository

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

// backUpStream makes a backup whose one source is d, in its folder, and returns its object.
func backUpStream(t *testing.T, r *Repository, id, password string, d state.BackupData, content []byte) state.StoredObject {
	t.Helper()
	in, err := r.OpenOrCreateNodeRestic(ctx, d.Node, password)
	succeeds(t, err)
	alone, err := putStream(in, d, bytes.NewReader(content))
	succeeds(t, err)
	s, err := in.ComposeSnapshot(ctx, &restic.Composition{Time: time.Now(), Folders: []restic.ComposedFolder{{Name: SnapshotFolderName(d), SourceSnapshotID: alone.ID, RequiredEntryName: StreamFileName(d)}}})
	succeeds(t, err)
	s.Added += alone.Added
	o, err := in.PutUncommittedSnapshot(ctx, id, s)
	succeeds(t, err)
	d.Object, d.Folder, d.Stream, d.Bytes = o.Name, SnapshotFolderName(d), true, int64(len(content))
	commit(t, r, id, o, d)
	return o
}

func commit(t *testing.T, r *Repository, id string, o state.StoredObject, d state.BackupData) {
	t.Helper()
	w, err := r.Continue(ctx, id, []state.StoredObject{o})
	succeeds(t, err)
	m := manifest()
	m.Data = []state.BackupData{d}
	succeeds(t, w.Commit(ctx, m))
}

// readSource returns the archive of a backup's one source.
func readSource(t *testing.T, r *Repository, id string) []byte {
	t.Helper()
	b, err := r.GetBackup(ctx, id)
	succeeds(t, err)
	in, err := r.OpenSource(ctx, id, b.Data[0])
	succeeds(t, err)
	content, err := io.ReadAll(in)
	succeeds(t, errors.Join(err, in.Close()))
	return content
}

func TestAnUnchangedImageIsFoundUnderAnyTag(t *testing.T) {
	t.Parallel()
	image := func(reference string, id int) state.BackupData {
		return state.BackupData{Kind: state.DataImage, Name: state.DiscoveredSourceName(reference, ""), Node: "w1",
			Image: &state.BackupImage{Reference: reference, ID: fmt.Sprintf("sha256:%064d", id)}}
	}
	r, _ := newRepository(t)
	password := restic.NewPassword()
	first := backUpStream(t, r, testID, password, image("panel:5000/shop:v1", 1), []byte("layers"))

	retagged, rebuilt := image("panel:5000/shop:v2", 1), image("panel:5000/shop:v1", 2)
	in, err := r.OpenOrCreateNodeRestic(ctx, "w1", password)
	succeeds(t, err)
	earlier, err := in.LoadRecentBackups(ctx)
	succeeds(t, err)
	s, found := earlier.ReuseImageSnapshot(&retagged)
	if !found || s.ID != first.Snapshot.ID || s.Folder != SnapshotFolderName(rebuilt) || retagged.Bytes != 6 || retagged.Image.Reference != "panel:5000/shop:v2" {
		t.Errorf("%+v of %+v", s, retagged)
	}
	if _, found := earlier.ReuseImageSnapshot(&rebuilt); found {
		t.Error("another image under the old tag is found")
	}
}

func TestADumpInResticIsReadAsItsArchive(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	d := state.BackupData{Kind: state.DataDatabase, Name: "orders", Node: "w1", Dump: &state.Dump{Service: "shop_db"}}
	rows := bytes.Repeat([]byte("1\tone\n"), archive.DumpTarEntryBytes/5)
	backUpStream(t, r, testID, restic.NewPassword(), d, rows)
	at, _ := layout.ParseBackupIDTime(testID)
	var want bytes.Buffer
	succeeds(t, archive.WriteDumpAsTar(&want, bytes.NewReader(rows), at))
	if got := readSource(t, r, testID); !bytes.Equal(got, want.Bytes()) {
		t.Errorf("%d bytes in place of %d", len(got), want.Len())
	}
}

// A drill or a slow line may take the last bytes long after restic has ended.
func TestAReaderMayStallNearTheEnd(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	rows := storetest.Content(1, 40_000)
	backUpStream(t, r, testID, restic.NewPassword(), ordersDump, rows)
	b, err := r.GetBackup(ctx, testID)
	succeeds(t, err)
	in, err := r.OpenSource(ctx, testID, b.Data[0])
	succeeds(t, err)
	defer func() { _ = in.Close() }()
	_, err = in.Read(make([]byte, 1))
	succeeds(t, err)
	time.Sleep(2 * time.Second) // the stall itself
	if rest, err := io.ReadAll(in); err != nil || !bytes.Equal(rest, rows[1:]) {
		t.Errorf("%d bytes: %v", len(rest), err)
	}
}
