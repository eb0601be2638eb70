package backup

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/workspacetest"
)

// putInto stores a backup of nothing in the repository of a URL, signed where there is a
// key.
func putInto(t *testing.T, url, id, private string, verify ...string) (*repository.Repository, state.Backup) {
	t.Helper()
	repo, err := repository.Open(t.Context(), repository.Options{Name: "nas", URL: url, Cluster: "prod", Plaintext: true, VerifyKeys: verify,
		SignKey: encryption.SignKey{Text: func() string { return private }}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = repo.Close() })
	w, err := repo.Create(t.Context(), id)
	if err == nil {
		_, err = w.Put(t.Context(), "config.tar", bytes.NewReader(make([]byte, 1024)), nil)
	}
	if err == nil {
		taken, _ := layout.ParseBackupIDTime(id)
		err = w.Commit(t.Context(), state.Backup{Kind: state.KindRegular, TakenAt: taken, UploadedAt: time.Now()})
	}
	if err != nil {
		t.Fatal(err)
	}
	b, err := repo.GetBackup(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return repo, b
}

// Where nobody compares signatures, one that was left out is not passed over: that is how
// a backup of somebody else's would get in.
func TestASignatureThatIsLeftOut(t *testing.T) {
	private, public, err := encryption.NewSignKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	url := "file://" + t.TempDir()
	slipped, b := putInto(t, url, "20260302T031000Z-0a1b2c", "")
	said := new(bytes.Buffer)
	s := New(workspacetest.New(t, io.Discard, said))
	if err := s.unverified(t.Context(), slipped, b, "latest"); err != nil || said.Len() > 0 {
		t.Errorf("nothing there is signed: %v, %s", err, said)
	}
	_, signed := putInto(t, url, "20260301T031000Z-0a1b2c", private, public)
	var told diag.Diagnostic
	if err := s.unverified(t.Context(), slipped, b, "latest"); !errors.As(err, &told) || told.Code != diag.BackupNotSigned || !strings.Contains(told.Remedy, "-verify-key") {
		t.Errorf("the newest, which is not signed: %v", err)
	}
	if err := s.unverified(t.Context(), slipped, b, b.ID); err != nil || !strings.Contains(said.String(), "is not signed, but others are") {
		t.Errorf("the one that was named: %v, %s", err, said)
	}
	said.Reset()
	if err := s.unverified(t.Context(), slipped, signed, "latest"); err != nil || !strings.Contains(said.String(), "can't check the signature") {
		t.Errorf("one that is signed: %v, %s", err, said)
	}
}

func TestGetEndsWithTheCommandForThePast(t *testing.T) {
	for typed, want := range map[string]string{"-out prod/": "-out prod-before-loss", "--out=prod/": "-out=prod-before-loss"} {
		s, out := New(workspacetest.New(t, io.Discard, io.Discard)), &strings.Builder{}
		s.Out, s.Err, s.ArgsForAsOfSuggestion = out, io.Discard, withOtherOut(strings.Fields("backup get -cluster prod "+typed), "prod/")
		s.SuggestAsOfForLostBackups("far", "2026-03-10T03:00:41Z")
		s.showNextAfterGet(GetOptions{Out: "prod/"}, nil, "latest")
		if !strings.HasSuffix(out.String(), "\nNext: requeen backup get -cluster prod "+want+" -as-of=2026-03-10T03:00:41Z\n") {
			t.Error(out)
		}
	}
}
