package workspace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/schema"
)

// BackupRef identifies a backup in one repository.
type BackupRef struct{ Repository, ID string }

// FindInObservation returns the backup in an observation, or nil if the observation does not list it.
func (ref BackupRef) FindInObservation(st *state.State) *state.Backup {
	r := st.Repository(ref.Repository)
	if r == nil {
		return nil
	}
	return lists.FindPointer(r.Backups, func(b *state.Backup) bool { return b.ID == ref.ID })
}

// DecryptedBackupCache caches the backups that were decrypted while the repositories are read at one value of -as-of.
type DecryptedBackupCache struct {
	// DecryptionResultByBackup holds the result of each attempt to decrypt a backup for a recovery.
	DecryptionResultByBackup map[BackupRef]*state.Opening

	cachingEffects *effects.World // holds the decrypted contents; nil until SharedCachingEffects is called
	hasAsOfChanged bool
}

func newDecryptedBackupCache() *DecryptedBackupCache {
	return &DecryptedBackupCache{DecryptionResultByBackup: map[BackupRef]*state.Opening{}}
}

// HasAsOfChanged reports whether the workspace has since switched to another value of -as-of.
func (v *DecryptedBackupCache) HasAsOfChanged() bool { return v.hasAsOfChanged }

// DecryptedBackupCache returns the cache for the current value of -as-of.
func (w *Workspace) DecryptedBackupCache() *DecryptedBackupCache { return w.decryptedBackupCache }

// RepositoryView returns the view that all of the command's repositories share.
func (w *Workspace) RepositoryView() *repository.View { return w.repositoryView }

// CopiesDir returns the directory in which commands keep copies of small objects for each other.
func (w *Workspace) CopiesDir() string { return filepath.Join(w.JournalRoot(), ".copies") }

// RepositoryOptions returns the options for opening a declared repository, which keeps the command's view up to date.
// journal is the directory for this machine's records, or "".
func (w *Workspace) RepositoryOptions(cfg *schema.Config, r schema.Repository, journal string) repository.Options {
	options := catalog.RepositoryOptions(cfg, r, journal)
	options.OpenStore, options.View, options.CopiesDir = w.OpenRepositoryStorage, w.repositoryView, w.CopiesDir()
	return options
}

// OpenRepository opens one declared repository.
func (w *Workspace) OpenRepository(ctx context.Context, r schema.Repository) (*repository.Repository, error) {
	return repository.Open(ctx, w.RepositoryOptions(w.config, r, w.JournalRoot()))
}

// OpenObservedRepository opens a declared repository for reading a backup that an observation has just listed.
func (w *Workspace) OpenObservedRepository(ctx context.Context, r schema.Repository) (*repository.Repository, error) {
	options := w.RepositoryOptions(w.config, r, w.JournalRoot())
	options.Reuse = repository.ReuseAnswers
	return repository.Open(ctx, options)
}

// OpenRepositories loads the configuration, and opens the repository that only names, or all of them for "". into names
// the repository in which a backup will be stored, and may be "".
func (w *Workspace) OpenRepositories(ctx context.Context, only, into string) (catalog.Catalog, error) {
	err := w.LoadConfigOnce()
	if err != nil {
		return catalog.Catalog{}, err
	}
	open := catalog.Catalog{Config: w.config, RepositoriesByName: map[string]*repository.Repository{}, Now: w.Now,
		SkippedBackupNotes: w.Err, OnSuspectedBackupLoss: w.SuggestAsOfOnce}
	var names []string
	for _, r := range w.config.Repositories {
		names = append(names, r.Name)
		if only != "" && only != r.Name {
			continue
		}
		options := w.RepositoryOptions(w.config, r, w.JournalRoot())
		options.NoNewBackups, options.HostPasswords = r.Name != into, w.fetchResticPasswordsFromHost
		if r.Name == into {
			options.AsOf = ""
		}
		if open.RepositoriesByName[r.Name], err = repository.Open(ctx, options); err != nil {
			return catalog.Catalog{}, err
		}
	}
	if len(names) == 0 {
		return catalog.Catalog{}, diag.Diagnostic{Severity: diag.Error, Summary: "The configuration has no repository",
			Detail: "Backups are stored in repositories.",
			Remedy: "add a repository block to the configuration. " +
				"For a backup that was not made by requeen: requeen backup import FILE"}
	}
	if len(open.RepositoriesByName) == 0 {
		return catalog.Catalog{}, diag.Diagnostic{Severity: diag.Error,
			Summary: fmt.Sprintf("There is no repository %q", only),
			Detail:  "The configuration has: " + strings.Join(names, ", "),
			Remedy:  words.DidYouMean(only, names, "use one of them in -repository")}
	}
	return open, nil
}

// OpenRepositoriesWithSalvage is like OpenRepositories, but readers take the damaged parts of a backup from another repository.
func (w *Workspace) OpenRepositoriesWithSalvage(ctx context.Context, only string) (catalog.Catalog, error) {
	open, err := w.OpenRepositories(ctx, only, "")
	if err != nil {
		return open, err
	}
	salvage := w.NewSalvage(w.config.Repositories)
	for name, repo := range open.RepositoriesByName {
		open.RepositoriesByName[name] = repo.WithSalvage(salvage)
	}
	return open, nil
}

// NewSalvage returns a Salvage that takes damaged parts from the given repositories, and prints a notice when it does.
func (w *Workspace) NewSalvage(copies []schema.Repository) *repository.SalvageContext {
	salvage := &repository.SalvageContext{Notify: func(line string) { w.Noticef("%s", line) }}
	for _, r := range copies {
		salvage.FallbackRepositories = append(salvage.FallbackRepositories, w.RepositoryOptions(w.config, r, w.JournalRoot()))
	}
	return salvage
}

// fetchResticPasswordsFromHost asks a host for restic passwords. A command that has the identity never calls it, and
// never connects.
func (w *Workspace) fetchResticPasswordsFromHost(ctx context.Context, node, prefix string) []string {
	if w.Open() != nil {
		return nil
	}
	return reach.New(w.EffectsOptions()).ResticPasswordsOnHost(ctx, node, prefix)
}

// CanDecrypt reports whether this machine has the keys of a backup: the repository's identity file, and for an
// auto-locked swarm the unlock key, unless that is stored with the backup.
func CanDecrypt(cfg *schema.Config, r schema.Repository, b *state.Backup) bool {
	if b.Autolocked && !cfg.Cluster.UnlockKey.Known() && !b.KeyEscrowed() {
		return false
	}
	if b.PlainStored || r.Identity == encryption.EphemeralIdentityPseudoPath {
		return true
	}
	if r.Identity == "" {
		return false
	}
	_, err := os.Stat(r.Identity)
	return !errors.Is(err, fs.ErrNotExist)
}

// UnlockKey returns the configured unlock key, or nil if its value is not known on this machine.
func UnlockKey(cfg *schema.Config) []byte {
	if !cfg.Cluster.UnlockKey.Known() {
		return nil
	}
	return []byte(cfg.Cluster.UnlockKey.Reveal())
}
