package backup

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/schema"
)

// TestLookAtRepositories: one that can be read and not written to is told before a run needs
// it, and so is one that is not mounted; nothing stays behind in any.
func TestLookAtRepositories(t *testing.T) {
	dir, journal := t.TempDir(), t.TempDir()
	used := filepath.Join(dir, "used")
	text := "cluster \"prod\" {}\nnode \"m1\" {\n  address = \"10.0.0.11\"\n  role = \"manager\"\n}\n"
	for name, path := range map[string]string{"used": used, "readonly": "/proc/self", "away": "/mnt/requeen-test/none"} {
		text += "repository \"" + name + "\" {\n  url = \"file://" + path + "\"\n  plaintext = true\n}\n"
	}
	fixture.Put(t, filepath.Join(dir, "c.rq.hcl"), text)
	if err := os.MkdirAll(filepath.Join(used, "prod", "lock"), 0o700); err != nil {
		t.Fatal(err)
	}
	cfg, ds := schema.Load(dir, schema.Options{})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	found := map[string]RepositoryCheck{}
	s := New(workspacetest.New(t, io.Discard, io.Discard))
	s.JournalDir = journal
	for _, r := range s.CheckRepositories(t.Context(), cfg) {
		found[r.Name] = r
	}
	if r := found["used"]; !r.Usable || r.FirstUse != nil || len(r.Diagnostics()) > 0 {
		t.Errorf("%+v", r)
	}
	if r := found["readonly"]; r.Usable || r.Problem == nil || !strings.Contains(r.Problem.Text, "can't be written to") {
		t.Errorf("%+v", r)
	}
	if r := found["away"]; r.Usable || r.Problem == nil || r.Problem.Code != diag.RepositoryElsewhere {
		t.Errorf("%+v", r)
	}
	if left, _ := os.ReadDir(used); len(left) != 1 {
		t.Errorf("left behind: %v", left)
	}
}

// TestACopyTellsWhereItBegins: a stick that is not mounted leaves its mount point, and the
// copy would be on the machine's own disk.
func TestACopyTellsWhereItBegins(t *testing.T) {
	dir := t.TempDir()
	backup := state.Backup{Kind: state.KindRegular, Backup: "state", SwarmID: "swarm", Verified: "raft", TakenAt: time.Now()}
	text := "cluster \"prod\" {}\nnode \"m1\" {\n  address = \"10.0.0.11\"\n  role = \"manager\"\n}\nrepository \"nas\" {\n  url = \"file://" + filepath.Join(dir, "nas") + "\"\n  plaintext = true\n}\n"
	fixture.Put(t, filepath.Join(dir, "c.rq.hcl"), text)
	stick := filepath.Join(dir, "stick")
	open := func(path string) *repository.Repository {
		r, err := repository.Open(t.Context(), repository.Options{URL: "file://" + path, Cluster: "prod", Plaintext: true})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	w, err := open(filepath.Join(dir, "nas")).Create(t.Context(), "20260301T031000Z-0a1b2c")
	if err == nil {
		_, err = w.Put(t.Context(), "swarm.tar", strings.NewReader("x"), nil)
	}
	if err == nil {
		err = w.Commit(t.Context(), backup)
	}
	if err != nil {
		t.Fatal(err)
	}
	first, err := open(stick).FirstUse()
	if err != nil || first == nil {
		t.Fatal(first, err)
	}
	t.Chdir(dir)
	t.Setenv("XDG_STATE_HOME", filepath.Join(dir, "journals"))
	var out, said bytes.Buffer
	s := New(workspacetest.New(t, &out, &said))
	for _, begins := range []bool{true, false} {
		said.Reset()
		if err := s.CopyBackup(t.Context(), CopyOptions{ToURL: "file://" + stick}, "latest"); err != nil {
			t.Fatal(err)
		}
		if told := strings.Contains(said.String(), diag.FirstUseOnRoot); told != (begins && first.Root) {
			t.Errorf("begins %v, on the root file system %v: %s", begins, first.Root, said.String())
		}
	}
}
