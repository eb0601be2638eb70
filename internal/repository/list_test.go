package repository

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// dayID is the ID of the backup of a day in March.
func dayID(day int) string { return fmt.Sprintf("202603%02dT000000Z-00000%d", day, day) }

func storeDay(t *testing.T, r *Repository, day int) {
	t.Helper()
	w, err := r.Create(ctx, dayID(day))
	if err == nil {
		_, err = w.Put(ctx, "swarm.tar", strings.NewReader("x"), nil)
	}
	m := manifest()
	m.TakenAt = time.Date(2026, 3, day, 0, 0, 0, 0, time.UTC)
	if err == nil {
		err = w.Commit(ctx, m)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// spoilManifest changes a field of a manifest at rest.
func spoilManifest(t *testing.T, path string, change func(map[string]any)) {
	t.Helper()
	spoil(t, path, func(data []byte) []byte {
		var m map[string]any
		if err := json.Unmarshal(data, &m); err != nil {
			t.Fatal(err)
		}
		change(m)
		data, _ = json.Marshal(m)
		return data
	})
}

func TestListOrderAndProblems(t *testing.T) {
	r, root := newRepository(t)
	if list, err := r.List(ctx); err != nil || len(list) != 0 || !absent(root) {
		t.Errorf("a repository that is not there yet: %v, %v", list, err)
	}
	for day := 1; day <= 7; day++ {
		storeDay(t, r, day)
	}
	path := func(day int, name string) string { return filepath.Join(root, "prod", dayID(day), name) }
	spoil(t, path(2, layout.ManifestName), func(b []byte) []byte { return b[:50] })
	spoil(t, path(3, "swarm.tar.zst.age"), func(b []byte) []byte { return b[:1] })
	spoilManifest(t, path(4, layout.ManifestName), func(m map[string]any) {
		m["stored"].([]any)[0].(map[string]any)["name"] = "../../../x.tar.zst.age"
	})
	spoilManifest(t, path(5, layout.ManifestName), func(m map[string]any) { m["format_version"], m["more"] = 99, true })
	spoilManifest(t, path(6, layout.ManifestName), func(m map[string]any) { m["id"] = dayID(7) })
	if err := os.Remove(path(7, layout.ManifestName)); err != nil { // no backup any more
		t.Fatal(err)
	}
	for _, other := range []string{"notes", "20260399T000000Z-000000", "lock"} {
		if err := store.WriteAll(ctx, r.store, "prod/"+other+"/manifest.json", []byte("{}")); err != nil {
			t.Fatal(err)
		}
	}

	list, err := r.List(ctx)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, b := range list {
		text := ""
		if b.Problem != nil {
			text = b.Problem.Text
			if b.Problem.Code != diag.BackupDamaged || b.Problem.Remedy == "" {
				t.Errorf("%+v", b.Problem)
			}
		}
		got = append(got, b.ID+" "+text)
	}
	want := []string{
		dayID(6) + ` its manifest can't be read: it is the manifest of backup "` + dayID(7) + `"`,
		dayID(5) + " its manifest can't be read: its format is 99 and this program reads up to 4: use a newer requeen",
		dayID(4) + ` its manifest can't be read: it lists an invalid object: "../../../x.tar.zst.age"`,
		fmt.Sprintf("%s swarm.tar.zst.age has 1 bytes, and was stored with %d", dayID(3), list[len(list)-1].Stored[0].Size),
		dayID(2) + " its manifest can't be read: unexpected end of JSON input",
		dayID(1) + " ",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if _, err := r.GetBackup(ctx, dayID(2)); !errors.Is(err, repoerr.ErrManifest) {
		t.Errorf("Get of what can't be read: %v", err)
	}
	if b, err := r.GetBackup(ctx, dayID(3)); err != nil || b.Problem == nil {
		t.Errorf("%+v, %v", b, err)
	}
	if err := errors.Join(os.Mkdir(filepath.Join(root, "photos"), 0o700), os.WriteFile(filepath.Join(root, "notes.txt"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if clusters, err := Clusters(ctx, "file://"+root, ""); err != nil || strings.Join(clusters, " ") != "prod" {
		t.Errorf("%v, %v", clusters, err)
	}
	for _, within := range []string{"/prod", "/prod/", "/prod/" + dayID(1)} {
		var e *repoerr.Error
		if _, err := Clusters(ctx, "file://"+root+within, ""); !errors.As(err, &e) || e.Remedy != "use file://"+root {
			t.Errorf("%s within a repository: %v", within, err)
		}
		inner, err := Open(ctx, Options{Name: "inner", URL: "file://" + root + within, Cluster: "prod", Plaintext: true})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := inner.Create(ctx, dayID(9)); !errors.As(err, &e) || e.Kind != repoerr.ErrURL {
			t.Errorf("a backup can be stored in %s, within a repository: %v", within, err)
		}
	}
}

func TestAManifestWithTooManyItemsStopsNoListing(t *testing.T) {
	r, root := newRepository(t)
	storeDay(t, r, 1)
	storeDay(t, r, 2)
	spoil(t, filepath.Join(root, "prod", dayID(2), layout.ManifestName), func([]byte) []byte {
		return []byte(`{"data":[` + strings.Repeat("{},", 2_700_000) + `{}]}`)
	})
	list, err := r.List(ctx)
	if err != nil || len(list) != 2 || list[1].Problem != nil || !strings.Contains(list[0].Problem.Text, "too many items") {
		t.Errorf("%v: %+v", err, list)
	}
}
