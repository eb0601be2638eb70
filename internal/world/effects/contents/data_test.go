package contents

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// shelf is a repository with one backup.
type shelf struct {
	backup  state.Backup
	objects map[string][]byte
}

func (s shelf) GetBackup(context.Context, string) (state.Backup, error) { return s.backup, nil }

func (s shelf) OpenObject(_ context.Context, _, name string) (io.ReadCloser, error) {
	b, ok := s.objects[name]
	if !ok {
		return nil, errors.New("no object " + name)
	}
	return io.NopCloser(bytes.NewReader(b)), nil
}

// newShelf holds a volume, told in the manifest without what is encrypted beside it.
func newShelf(t *testing.T) shelf {
	t.Helper()
	whole := []state.BackupData{{Kind: "volume", Name: "pgdata", Node: "w1", Object: "volume-pgdata.tar.zst.age", Files: 3, Bytes: 10,
		Volume: "db_pgdata", Driver: "local", Labels: map[string]string{"team": "a"}}}
	text, err := json.Marshal(whole)
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	if err := w.WriteHeader(&tar.Header{Name: state.DataFile, Size: int64(len(text)), Mode: 0o600}); err != nil {
		t.Fatal(err)
	}
	_, _ = w.Write(text)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return shelf{state.Backup{ID: "b1", Stored: []state.StoredObject{{Name: "swarm.tar.zst.age"}, {Name: "volume-pgdata.tar.zst.age", SHA256: "aa"}},
		Data: []state.BackupData{whole[0].Public()}}, map[string][]byte{state.DataObject: b.Bytes()}}
}

func TestAnotherVolumeGetsNoDriverOrLabels(t *testing.T) {
	d := ports.DataRestore{Kind: "volume", Name: "pgdata=stage", Volume: "stage", Backup: "b1"}
	held, _, err := findBackedUpSource(t.Context(), newShelf(t), d)
	if diff := cmp.Diff(state.Volume{Name: "stage", Driver: "local"}, VolumeToCreateForRestore(d, held)); err != nil || held.Name != "pgdata" || diff != "" {
		t.Errorf("%+v, %v: %s", held, err, diff)
	}
}

func TestHeldData(t *testing.T) {
	want := ports.DataRestore{Kind: "volume", Name: "pgdata", Backup: "b1", ObjectSHA256: "aa"}
	s := newShelf(t)
	held, stored, err := findBackedUpSource(t.Context(), s, want)
	if err != nil || stored.Name != "volume-pgdata.tar.zst.age" || held.Bytes != 10 {
		t.Fatalf("got %+v, %+v, %v", held, stored, err)
	}
	if diff := cmp.Diff(map[string]string{"team": "a"}, held.Labels); diff != "" || held.Driver != "local" {
		t.Errorf("labels (-want +got):\n%s", diff)
	}
	for name, c := range map[string]struct {
		spoil func(*shelf, *ports.DataRestore)
		says  string
	}{
		"another archive": {func(_ *shelf, d *ports.DataRestore) { d.ObjectSHA256 = "bb" }, "not the one that the plan was made for"},
		"not held":        {func(_ *shelf, d *ports.DataRestore) { d.Name = "other" }, "does not hold volume.other"},
		"missing":         {func(s *shelf, _ *ports.DataRestore) { s.backup.Data[0].Missing = true }, "does not hold"},
		"damaged":         {func(s *shelf, _ *ports.DataRestore) { s.backup.Problem = &state.Problem{Text: "an object is gone"} }, "an object is gone"},
		"no list":         {func(s *shelf, _ *ports.DataRestore) { s.objects[state.DataObject] = []byte(strings.Repeat("x", 1024)) }, "can't be read"},
	} {
		s, d := newShelf(t), want
		c.spoil(&s, &d)
		if _, _, err := findBackedUpSource(t.Context(), s, d); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
