// Package year makes a repository with many nights of incremental backups. restic reads the files once, and each
// later night is composed from the one before. It needs no host.
package year

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/archive"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

const (
	// Cluster is the name under which the backups are stored.
	Cluster = "year"
	// Needle is the one file that has "mueller" in its name. It changes every hundred nights.
	Needle = "000/00/Invoice-Mueller.pdf"

	folder = "volume-uploads"
	top    = "_data"
)

// Year is a repository in Dir/repository. Each night one file in a thousand changes, spread over all directories.
type Year struct {
	Dir           string
	Files, Nights int
	Env           []string // set by Make: the variables with which restic opens it
}

func name(file int) string {
	return fmt.Sprintf("%03d/%02d/upload-%06d.jpg", file/10_000, file/100%100, file)
}

// Make writes the repository.
func (y *Year) Make(ctx context.Context) error {
	dir, password := filepath.Join(y.Dir, "repository"), restic.NewPassword()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	repo, err := repository.Open(ctx, repository.Options{URL: "file://" + dir, Cluster: Cluster, Plaintext: true})
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	in, err := repo.OpenOrCreateNodeRestic(ctx, "m1", password)
	if err != nil {
		return err
	}
	made, _ := filepath.Glob(filepath.Join(dir, Cluster+layout.ResticDirSuffix, "node-*")) // the one that was just opened
	y.Env = []string{"RESTIC_REPOSITORY=" + made[0], "RESTIC_PASSWORD=" + password, "RESTIC_CACHE_DIR=" + filepath.Join(y.Dir, "restic-cache")}
	first, err := y.firstNight(ctx, made[0])
	snapshot := state.Snapshot{Repository: filepath.Base(made[0]), ID: first}
	for night := 0; night < y.Nights && err == nil; night++ {
		at := time.Now().AddDate(0, 0, night-y.Nights)
		if night > 0 {
			snapshot, err = in.ComposeSnapshot(ctx, &restic.Composition{Host: "m1", Time: at, ChangedFilesSnapshotID: first,
				Folders: []restic.ComposedFolder{{Name: folder, SourceSnapshotID: snapshot.ID, SnapshotDir: folder, RequiredEntryName: top, OverridingEntries: y.changes(night, at)}}})
		}
		if err == nil {
			err = commit(ctx, repo, password, snapshot, at)
		}
	}
	return err
}

// firstNight lets restic read real files, and returns the snapshot's ID.
func (y *Year) firstNight(ctx context.Context, resticDir string) (string, error) {
	dir := filepath.Join(y.Dir, "files")
	defer func() { _ = os.RemoveAll(dir) }()
	names := []string{path.Join(restic.ChangedFilesDir, "copy"), path.Join(folder, top, Needle)}
	for file := range y.Files {
		names = append(names, path.Join(folder, top, name(file)))
	}
	for _, n := range names {
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, path.Dir(n)), 0o700), os.WriteFile(filepath.Join(dir, n), []byte(n), 0o600)); err != nil {
			return "", err
		}
	}
	cmd := exec.CommandContext(ctx, "restic", "backup", "--quiet", folder, restic.ChangedFilesDir)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), y.Env...)
	if said, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("restic backup: %w: %s", err, said)
	}
	snapshots, err := os.ReadDir(filepath.Join(resticDir, "snapshots"))
	if err != nil {
		return "", err
	}
	return snapshots[0].Name(), nil
}

func (y *Year) changes(night int, at time.Time) (list []changes.Entry) {
	change := func(file string) {
		list = append(list, changes.Entry{Path: path.Join(top, file), Mode: 0o600, Modified: at, Links: 1, Copy: "copy"})
	}
	for file := night * 101 % 1000; file < y.Files; file += 1000 {
		change(name(file))
	}
	if night%100 == 0 {
		change(Needle)
	}
	return list
}

// commit stores a backup of a snapshot. Unlike Incremental.PutUncommittedSnapshot it does not check all trees again.
func commit(ctx context.Context, repo *repository.Repository, password string, s state.Snapshot, at time.Time) error {
	var small bytes.Buffer
	if err := archive.WriteTar(&small, []archive.File{{Name: "password", Data: []byte(password), Mode: 0o600}}); err != nil {
		return err
	}
	id := layout.NewBackupID(at, rand.Reader)
	object, err := repo.PutAhead(ctx, id, "password-node-m1.tar", &small, nil)
	if err != nil {
		return err
	}
	object.Snapshot = s
	w, err := repo.Continue(ctx, id, []state.StoredObject{object})
	if err != nil {
		return err
	}
	return w.Commit(ctx, state.Backup{Kind: state.KindRegular, Verified: "raft", TakenAt: at,
		Data: []state.BackupData{{Kind: state.DataVolume, Name: "uploads", Node: "m1", Object: object.Name, Folder: folder}}})
}
