package repository

import (
	"archive/tar"
	"bytes"
	"errors"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestDirectoryOfAnArchive(t *testing.T) {
	t.Parallel()
	var content bytes.Buffer
	w := tar.NewWriter(&content)
	succeeds(t, errors.Join(w.WriteHeader(&tar.Header{Name: "./empty/", Typeflag: tar.TypeDir}),
		w.WriteHeader(&tar.Header{Name: "./app/current", Typeflag: tar.TypeSymlink, Linkname: "releases/7"}), w.Close()))
	r, _ := newRepository(t)
	o, err := r.PutAhead(ctx, testID, "volume-a.tar", &content, nil)
	succeeds(t, err)
	b, d := &state.Backup{ID: testID}, state.BackupData{Kind: state.DataVolume, Name: "a", Node: "m1", Object: o.Name}
	commit(t, r, testID, o, d)
	if list, err := r.NewSearch(nil).ListDirectory(ctx, b, d, "app"); err != nil || len(list) != 1 || list[0].Target != "releases/7" {
		t.Errorf("app has %+v: %v", list, err)
	}
	for dir, want := range map[string]error{"empty": nil, "gone": ErrNoDirectory} {
		if _, err := r.NewSearch(nil).ListDirectory(ctx, b, d, dir); !errors.Is(err, want) {
			t.Errorf("%s: %v", dir, err)
		}
	}
}
