package restic

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store/file"
	"github.com/requeen/requeen/internal/repository/store/storetest"
)

func TestAJoinedStreamIsReadByResticAndInParts(t *testing.T) {
	ctx, root := t.Context(), t.TempDir()
	repo := Repository{Store: file.Open(storetest.At(t, "file://"+root+"/repo")), Prefix: "node/", Password: NewPassword()}
	must(t, repo.Create(ctx))
	t.Chdir(root)
	must(t, os.Mkdir("pieces", 0o700))
	head, layer := make([]byte, 512), storetest.Content(1, 9<<20) // of several blobs
	for name, content := range map[string][]byte{"1": slices.Clone(head), "2": slices.Clone(layer)} {
		swapZeroBytes(content, content)
		must(t, os.WriteFile("pieces/"+name, content, 0o600))
	}
	pieces, err := repo.RunLocally(ctx, Access{MayAdd: true}, Command{Args: []string{"backup", "pieces"}})
	must(t, err)
	c := Composition{Time: time.Now(), Folders: []ComposedFolder{
		{Name: "image-a", SourceSnapshotID: pieces.SnapshotIDs[0], SnapshotDir: "pieces", RequiredEntryName: StreamFileName, FileNamesToConcatenate: []string{"1", "2", "1"}},
		{Name: "image-b", SourceSnapshotID: pieces.SnapshotIDs[0], SnapshotDir: "pieces", RequiredEntryName: StreamFileName, FileNamesToConcatenate: []string{"1", "3"}},
	}}
	added, err := repo.ComposeSnapshot(ctx, &c)
	must(t, err)
	if c.Folders[0].WasOmitted || !c.Folders[1].WasOmitted {
		t.Errorf("%+v", c.Folders)
	}
	want, snapshot := slices.Concat(head, layer, head), added.SnapshotIDs[0]
	byRestic := repo.OpenAsTar(ctx, snapshot, "image-a", true, nil)
	if got, err := io.ReadAll(byRestic); errors.Join(err, byRestic.Close()) != nil || !bytes.Equal(got, want) {
		t.Errorf("restic reads %d other bytes: %v", len(got), err)
	}

	streams, err := repo.LocateStreams(ctx, snapshot, []string{"image-a", "image-b"})
	must(t, err)
	if _, err := streams.OpenFolderTar(ctx, repo, "image-b"); !errors.Is(err, ErrDamaged) {
		t.Errorf("a folder that is not there: %v", err)
	}
	readBehind := func(skip int) ([]byte, error) {
		s, err := streams.OpenFolderTar(ctx, repo, "image-a")
		must(t, err)
		defer func() { _ = s.Close() }()
		_, err = io.CopyN(io.Discard, s, int64(len(head)))
		if err = errors.Join(err, s.Skip(int64(skip))); err != nil {
			return nil, err
		}
		return io.ReadAll(s)
	}
	for _, skip := range []int{0, 1, len(layer) - 1, len(layer), len(layer) + len(head)} {
		if got, err := readBehind(skip); err != nil || !bytes.Equal(got, want[len(head)+skip:]) {
			t.Errorf("behind %d bytes come %d other ones: %v", skip, len(got), err)
		}
	}
	if _, err := readBehind(len(want)); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a skip beyond the end: %v", err)
	}

	at := streams.blobsByFolder["image-a"][1]
	pack := filepath.Join(root, "repo", repo.fileKey(dataDir, at.packID))
	content, err := os.ReadFile(pack)
	must(t, err)
	content[at.Offset+at.Length/2]++
	must(t, errors.Join(os.Remove(pack), os.WriteFile(pack, content, 0o600)))
	if _, err := readBehind(0); !errors.Is(err, ErrDamaged) {
		t.Errorf("a damaged blob: %v", err)
	}
	if _, err := readBehind(len(layer)); err != nil {
		t.Errorf("a blob that was skipped is read: %v", err)
	}
}
