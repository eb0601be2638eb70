package backup

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/schema"
)

func putUploads(t *testing.T, repo *repository.Repository, id string, files ...archive.File) state.StoredObject {
	t.Helper()
	var tar bytes.Buffer
	w, err := repo.Create(t.Context(), id)
	if err == nil {
		err = archive.WriteTar(&tar, files)
	}
	if err != nil {
		t.Fatal(err)
	}
	object, err := w.Put(t.Context(), "volume-uploads.tar", &tar, nil)
	if err == nil {
		taken, _ := layout.ParseBackupIDTime(id)
		err = w.Commit(t.Context(), state.Backup{Kind: state.KindRegular, Verified: "raft", TakenAt: taken, UploadedAt: time.Now(),
			Data: []state.BackupData{{Kind: state.DataVolume, Name: "uploads", Node: "m1", Object: object.Name}}})
	}
	if err != nil {
		t.Fatal(err)
	}
	return object
}

func TestFindListsEachVersionOnce(t *testing.T) {
	nas, dir := fixture.Holding(t, "nas")
	id := func(day int) string { return fmt.Sprintf("2026030%dT031000Z-0a1b2%d", day, day) }
	invoice := func(text string) archive.File {
		return archive.File{Name: "2026/Invoice-Mueller.pdf", Data: []byte(text), Mode: 0o600}
	}
	putUploads(t, nas.Repo, id(1), invoice("draft"))
	putUploads(t, nas.Repo, id(2), invoice("draft"))
	putUploads(t, nas.Repo, id(3), invoice("the last word"))
	last := putUploads(t, nas.Repo, id(4), archive.File{Name: "other", Mode: 0o600})
	out := new(bytes.Buffer)
	s := New(workspacetest.New(t, out, out))
	s = New(s.WithConfig(&schema.Config{Cluster: schema.Cluster{Name: "prod"}, Repositories: []schema.Repository{{Name: "nas", URL: "file://" + dir, Plaintext: true}}}))

	err := s.FindFiles(t.Context(), FindOptions{NamePattern: "mueller"})
	for _, want := range []string{"in 2 backups, " + id(1) + " to " + id(2) + "\n", "13 B", "\nrequeen apply -restore=" + id(3) + " -only=volume.uploads -files=2026/Invoice-Mueller.pdf\n"} {
		if err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("%v, and no %q in:\n%s", err, want, out)
		}
	}
	out.Reset()
	if err := s.GetFiles(t.Context(), "0a1b23", "volume.uploads", []string{"*Mueller*"}, "-"); err != nil || out.String() != "the last word" {
		t.Errorf("by its short ID: %q, %v", out, err)
	}
	for opts, want := range map[FindOptions]string{{NamePattern: "2026/*.PDF"}: "<nil>", {NamePattern: "2025/*.pdf"}: "No file name matches", {NamePattern: "mueller", Source: "typo"}: "No backup holds"} {
		if err := s.FindFiles(t.Context(), opts); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: %v", opts, err)
		}
	}

	if err := os.Remove(filepath.Join(dir, "prod", id(4), last.Name)); err != nil {
		t.Fatal(err)
	}
	if err := s.FindFiles(t.Context(), FindOptions{NamePattern: "other"}); !strings.Contains(fmt.Sprint(err), "1 backup could not be searched") {
		t.Errorf("a damaged backup gives: %v", err)
	}
}
