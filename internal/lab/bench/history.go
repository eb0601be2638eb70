package main

import (
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
)

// backdate puts a backup into the repository in dir, as one that is some days
// older. Its objects are hard links.
func backdate(backup, dir string, days int) error {
	m, err := readManifest(filepath.Join(backup, layout.ManifestName))
	if err != nil {
		return err
	}
	times := []*time.Time{&m.TakenAt, &m.UploadedAt, &m.VerifiedAt}
	for i := range m.Data {
		times = append(times, &m.Data[i].TakenAt)
		m.Data[i].Run = nil // The host remembers no run with the new ID.
	}
	for _, at := range times {
		*at = at.AddDate(0, 0, -days)
	}
	m.ID = layout.NewBackupID(m.TakenAt, rand.Reader)
	place := filepath.Join(dir, m.Cluster, m.ID)
	if err := os.MkdirAll(place, 0o700); err != nil {
		return err
	}
	for _, o := range m.Stored {
		if err := os.Link(filepath.Join(backup, o.Name), filepath.Join(place, o.Name)); err != nil {
			return err
		}
	}
	data, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(place, layout.ManifestName), data, 0o600)
}

func readManifest(file string) (m state.Backup, err error) {
	data, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(data, &m)
	}
	return m, err
}
