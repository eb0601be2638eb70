// Package catalog finds the backup, and the source in it, that a command names: by an ID, a time or "latest".
// It has only the opened repositories, and contacts no host.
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

// Catalog are the repositories of a configuration that a command works on, by
// their names.
type Catalog struct {
	Config       *schema.Config
	Repositories map[string]*repository.Repository
	Now          func() time.Time
	Notes        io.Writer             // for the backups that "latest" passes over
	OnLoss       func(context.Context) // called if a repository looks emptied; may be nil

	readsOneSource bool // latest may then be a backup of some applications
}

// All returns the opened repositories, in the order of the configuration.
func (o Catalog) All() (list []*repository.Repository) {
	for _, r := range o.Config.Repositories {
		if repo := o.Repositories[r.Name]; repo != nil {
			list = append(list, repo)
		}
	}
	return list
}

// RepositoryOptions say how a declared repository is opened; journal is where this machine
// keeps the journals of runs, and what it has seen of repositories.
func RepositoryOptions(cfg *schema.Config, r schema.Repository, journal string) repository.Options {
	return repository.Options{Name: r.Name, URL: r.URL, AsOf: r.AsOf, Cluster: cfg.Cluster.Name,
		Recipients: r.Recipients, Plaintext: r.Plaintext, IdentityFile: r.Identity,
		VerifyKeys: r.VerifyKeys, SignKey: signKey(r), Seen: SeenRepositories(journal)}
}

// SeenRepositories is where this machine notes which file:// repositories it has seen. No
// cluster's label begins with a dot.
func SeenRepositories(journal string) string {
	if journal == "" {
		return ""
	}
	return filepath.Join(journal, ".repositories")
}

// StoreTime bounds the try to store something.
const StoreTime = 30 * time.Second

// signKey is where a repository's private key is.
func signKey(r schema.Repository) encryption.SignKey {
	k := encryption.SignKey{File: r.SignKeyFile}
	if r.SignKey.Known() {
		k.Text = r.SignKey.Reveal
	}
	return k
}

// LooksEmptied reports whether a repository that could be listed has no backup, or a damaged one.
func LooksEmptied(r state.Repository) bool {
	return r.Problem == nil && (len(r.Backups) == 0 || slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.Problem != nil }))
}

// RecordDrill notes a drill in the repository that was read, and with each copy of the backup: that one may be all
// that is left one day. It gives why it could not, "" where it could.
func (o Catalog) RecordDrill(ctx context.Context, read *repository.Repository, b state.Backup, d state.Drill) string {
	failures := []error{read.RecordDrill(ctx, b.ID, d)}
	for _, name := range slices.Sorted(maps.Keys(o.Repositories)) {
		repo := o.Repositories[name]
		if repo == read || d.Damaged {
			continue
		}
		there, err := repo.Get(ctx, b.ID)
		if err == nil && there.Problem == nil && !there.StoredDamaged() && there.SameAs(&b) {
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
