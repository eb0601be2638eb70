// Package catalog resolves a command's argument (an ID, a time or "latest") to a backup, and a name to a source in that
// backup. It reads only the opened repositories, and contacts no host.
package catalog

import (
	"context"
	"errors"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Catalog finds backups in the repositories that a command has opened.
type Catalog struct {
	Config                *schema.Config
	RepositoriesByName    map[string]*repository.Repository // the opened repositories by name
	Now                   func() time.Time
	SkippedBackupNotes    io.Writer             // receives notes about the backups that "latest" skips
	OnSuspectedBackupLoss func(context.Context) // called if a repository seems to have lost backups; may be nil
	ReplaysWAL            bool                  // makes a time mean the backup from which a database's WAL leads there

	latestMayBePartialBackup bool // allows "latest" to be a backup of only some applications
}

// RepositoriesInConfigOrder returns the opened repositories, in the order of the configuration.
func (o Catalog) RepositoriesInConfigOrder() (list []*repository.Repository) {
	for _, r := range o.Config.Repositories {
		if repo := o.RepositoriesByName[r.Name]; repo != nil {
			list = append(list, repo)
		}
	}
	return list
}

// RepositoryOptions returns the options for opening a declared repository. journal is the directory in which this
// machine keeps the journals of runs and its records of the repositories that it has seen.
func RepositoryOptions(cfg *schema.Config, r schema.Repository, journal string) repository.Options {
	return repository.Options{Name: r.Name, URL: r.URL, AsOf: r.AsOf, Cluster: cfg.HistoryName(), IsOfOriginal: r.IsReadOnly,
		Recipients: r.Recipients, Plaintext: r.Plaintext, IdentityFile: r.Identity,
		VerifyKeys: r.VerifyKeys, SignKey: signKey(r), Seen: SeenRepositoriesDir(journal)}
}

// SeenRepositoriesDir returns the directory in which this machine records the file:// repositories that it has seen, or ""
// without a journal directory. The name can't collide with a cluster's, because no cluster's label begins with a dot.
func SeenRepositoriesDir(journal string) string {
	if journal == "" {
		return ""
	}
	return filepath.Join(journal, ".repositories")
}

// WriteProbeTimeout limits how long a test of writing to a repository may take.
const WriteProbeTimeout = 30 * time.Second

// signKey returns the file or the value of the private key that signs a repository's backups.
func signKey(r schema.Repository) encryption.SignKey {
	k := encryption.SignKey{File: r.SignKeyFile}
	if r.SignKey.Known() {
		k.Text = r.SignKey.Reveal
	}
	return k
}

// IsEmptyOrHasDamagedBackup reports whether a repository could be listed, but has no backups or a damaged one.
func IsEmptyOrHasDamagedBackup(r state.Repository) bool {
	isDamaged := func(b state.Backup) bool { return b.Problem != nil }
	return r.Problem == nil && (len(r.Backups) == 0 || slices.ContainsFunc(r.Backups, isDamaged))
}

// RecordDrillWithBackupCopies stores a drill's result in the repository that the drill read. Unless the drill found
// damage, it also stores the result with every intact copy of the backup, since any copy may one day be the only one
// left. It returns the text of the errors, or "" on success.
func (o Catalog) RecordDrillWithBackupCopies(
	ctx context.Context, read *repository.Repository, b state.Backup, d state.Drill,
) string {
	failures := []error{read.RecordDrill(ctx, b.ID, d)}
	for _, name := range slices.Sorted(maps.Keys(o.RepositoriesByName)) {
		repo := o.RepositoriesByName[name]
		if repo == read || d.Damaged {
			continue
		}
		stored, err := repo.GetBackup(ctx, b.ID)
		if err == nil && IsWhole(stored) && stored.SameAs(&b) {
			err = repo.RecordDrill(ctx, b.ID, d)
		}
		if !errors.Is(err, repoerr.ErrNotFound) {
			failures = append(failures, err)
		}
	}
	if err := errors.Join(failures...); err != nil {
		return err.Error()
	}
	return ""
}
