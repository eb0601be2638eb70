// Package effectstest has the fixtures that the tests of several rooms share.
package effectstest

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
)

// SavedImage is an archive with a configuration, one layer and the manifest.
func SavedImage(t *testing.T, manifest string) []byte {
	t.Helper()
	var packed bytes.Buffer
	if err := archive.WriteTar(&packed, []archive.File{{Name: "config", Data: []byte("{}"), Mode: 0o600},
		{Name: "layer", Data: make([]byte, 100_000), Mode: 0o600}, {Name: "manifest.json", Data: []byte(manifest), Mode: 0o600}}); err != nil {
		t.Fatal(err)
	}
	return packed.Bytes()
}

const WholeImage = `[{"Config":"config","Layers":["layer"]}]`

// Kept returns the options for a repository that holds so many backups, its directory, and their IDs,
// oldest first.
func Kept(t *testing.T, n int) (reach.Options, string, []string) {
	t.Helper()
	root := t.TempDir()
	o := repository.Options{Name: "local", URL: "file://" + root, Cluster: "prod", Plaintext: true}
	repo, err := repository.Open(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	defer repo.Close()
	var ids []string
	for i := range n {
		at := time.Date(2026, 3, 1+i, 4, 0, 0, 0, time.UTC)
		b := state.Backup{ID: fmt.Sprintf("%s-%06x", at.Format("20060102T150405Z"), i), FormatVersion: 1, Kind: state.KindRegular, Cluster: "prod",
			Backup: "state", SwarmID: "swarm1", TakenAt: at, UploadedAt: at, Verified: "raft"}
		w, err := repo.Create(t.Context(), b.ID)
		if err != nil {
			t.Fatal(err)
		}
		object, err := w.Put(t.Context(), "swarm.tar", strings.NewReader(b.ID), nil)
		if err != nil {
			t.Fatal(err)
		}
		b.Stored = []state.StoredObject{object}
		if err := w.Commit(t.Context(), b); err != nil {
			t.Fatal(err)
		}
		ids = append(ids, b.ID)
	}
	return reach.Options{Repositories: map[string]repository.Options{"local": o}, Now: time.Now}, filepath.Join(root, "prod"), ids
}

// Configured returns the options with an unlock key, or with none for "".
func Configured(key string) reach.Options {
	return reach.Options{Now: time.Now, ConfiguredKey: func() (string, bool) { return key, key != "" }}
}
