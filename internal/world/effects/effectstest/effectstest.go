// Package effectstest provides fixtures for the tests of the packages below effects.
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

// ImageArchive returns a tar archive in the format of "docker save", with a config file, one layer and the given
// manifest.
func ImageArchive(t *testing.T, manifest string) []byte {
	t.Helper()
	var packed bytes.Buffer
	files := []archive.File{
		{Name: "config", Data: []byte("{}"), Mode: 0o600},
		{Name: "layer", Data: make([]byte, 100_000), Mode: 0o600},
		{Name: "manifest.json", Data: []byte(manifest), Mode: 0o600},
	}
	if err := archive.WriteTar(&packed, files); err != nil {
		t.Fatal(err)
	}
	return packed.Bytes()
}

// CompleteImageManifest is an image manifest that refers to exactly the files that ImageArchive writes.
const CompleteImageManifest = `[{"Config":"config","Layers":["layer"]}]`

// NewRepositoryWithBackups creates a temporary repository with n backups. It returns options that declare the
// repository, the cluster's directory in the repository, and the backups' IDs, oldest first.
func NewRepositoryWithBackups(t *testing.T, n int) (reach.Options, string, []string) {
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
		b := state.Backup{
			ID: fmt.Sprintf("%s-%06x", at.Format("20060102T150405Z"), i), FormatVersion: 1, Kind: state.KindRegular,
			Cluster: "prod", Backup: "state", SwarmID: "swarm1", TakenAt: at, UploadedAt: at, Verified: "raft",
		}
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
	options := reach.Options{Repositories: map[string]repository.Options{"local": o}, Now: time.Now}
	return options, filepath.Join(root, "prod"), ids
}

// OptionsWithUnlockKey returns options whose configuration has the given unlock key, or no key if it is "".
func OptionsWithUnlockKey(key string) reach.Options {
	return reach.Options{Now: time.Now, ConfiguredUnlockKey: func() (string, bool) { return key, key != "" }}
}
