package backup

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repourl"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

// CopyOptions are the options of CopyBackup. Exactly one of ToRepositoryName and ToURL must be set.
type CopyOptions struct {
	FromRepositoryName, ToRepositoryName string // the names of declared repositories
	ToURL                                string
}

// copiedBackup is the result of backup copy.
type copiedBackup struct {
	ID          string `json:"id"`
	From        string `json:"from"`
	To          string `json:"to"`
	URL         string `json:"url"`
	Objects     int    `json:"objects"`
	StoredBytes int64  `json:"bytes"`
	// IsReencrypted reports that the backup was encrypted again for the target. Otherwise the stored objects are
	// identical.
	IsReencrypted bool `json:"encrypted_anew"`
	// AlreadyExisted reports that the target already had the backup, so at most its WAL was written.
	AlreadyExisted bool `json:"was_there"`
	// WAL is the stored WAL that follows the backup's databases.
	WAL []wal.Copied `json:"wal,omitempty"`
}

// CopyBackup copies a backup into another repository, with the stored WAL that follows it.
func (s *Commands) CopyBackup(ctx context.Context, opts CopyOptions, id string) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	if err := opts.validate(); err != nil {
		return err
	}
	open, err := s.OpenRepositories(ctx, "", opts.ToRepositoryName)
	if err != nil {
		return err
	}
	to, err := opts.openTargetRepository(ctx, open, s.JournalRoot())
	if err != nil {
		return err
	}
	from, b, err := opts.findSourceBackup(ctx, open, id)
	if err != nil {
		return err
	}
	if first, err := to.FirstUse(); err != nil {
		return err
	} else if first != nil && first.Root {
		s.ScreenOf(s.Err).Diagnostics(diag.Diagnostics{beginsOnRoot(to.Name(), first)})
	}
	result, err := s.copyWithLock(ctx, to, from, b)
	if err != nil {
		return err
	}
	if err := to.CopyRestoreNotes(ctx, from, b); err != nil {
		return err
	}
	if result.WAL, err = s.copyWAL(ctx, opts, open, to, from, b); err != nil {
		return err
	}
	if s.JSON {
		return terminal.WriteJSONLines(s.Out, result)
	}
	_, _ = fmt.Fprintln(s.Out, result.describeBackup())
	s.showCopiedWAL(result.WAL)
	return nil
}

func (c copiedBackup) describeBackup() string {
	encryption := "unchanged"
	switch {
	case c.AlreadyExisted && len(c.WAL) > 0:
		return fmt.Sprintf("Backup %s is already in repository %q.", c.ID, c.To)
	case c.AlreadyExisted:
		return fmt.Sprintf("Backup %s is already in repository %q, so nothing was copied.", c.ID, c.To)
	case c.IsReencrypted:
		encryption = "re-encrypted"
	}
	return fmt.Sprintf("Copied backup %s from repository %q to %q: %d files, %s, %s.", c.ID, c.From, c.To,
		c.Objects, words.Size(c.StoredBytes), encryption)
}

func (opts CopyOptions) validate() error {
	refuse := func(summary, detail, remedy string) error {
		return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
	}
	switch {
	case opts.ToRepositoryName == "" && opts.ToURL == "":
		return refuse("-to is missing", "It names the repository for the copy.", "add -to NAME, or -to-url URL")
	case opts.ToRepositoryName != "" && opts.ToURL != "":
		return refuse("-to and -to-url can't be used together", "Both name the repository for the copy.",
			"remove one of them")
	case opts.ToRepositoryName != "" && opts.ToRepositoryName == opts.FromRepositoryName:
		return refuse("-from and -to name the same repository", "A copy needs a second repository.",
			"use two different repositories")
	}
	u, problems := repourl.Parse(opts.ToURL)
	for _, p := range problems {
		if !p.Odd {
			continue
		}
		// The first release created such directories, so an existing one is still accepted.
		if _, err := os.Stat(u.Path); err != nil {
			return refuse("-to-url may not name the directory that you mean", words.Capital(p.Text)+". Nothing was done.",
				"if you mean that directory, create it first. Otherwise write the path as it is on this machine")
		}
	}
	return nil
}

// openTargetRepository returns the repository that receives the copy.
func (opts CopyOptions) openTargetRepository(
	ctx context.Context, open catalog.Catalog, journal string,
) (*repository.Repository, error) {
	if opts.ToURL != "" {
		return repository.Open(ctx, repository.Options{Name: opts.ToURL, URL: opts.ToURL,
			Cluster: open.Config.Cluster.Name, Seen: catalog.SeenRepositoriesDir(journal)})
	}
	if r := open.RepositoriesByName[opts.ToRepositoryName]; r != nil {
		return r, nil
	}
	return nil, noRepository(open, opts.ToRepositoryName, "-to")
}

// findSourceBackup finds the backup to copy in the repository of -from. Without -from, it uses the first repository
// that holds the backup, other than the target.
func (opts CopyOptions) findSourceBackup(
	ctx context.Context, open catalog.Catalog, id string,
) (*repository.Repository, state.Backup, error) {
	if opts.FromRepositoryName != "" && open.RepositoriesByName[opts.FromRepositoryName] == nil {
		return nil, state.Backup{}, noRepository(open, opts.FromRepositoryName, "-from")
	}
	candidates := map[string]*repository.Repository{}
	for _, r := range open.Config.Repositories {
		if r.Name != opts.ToRepositoryName && (opts.FromRepositoryName == "" || r.Name == opts.FromRepositoryName) {
			candidates[r.Name] = open.RepositoriesByName[r.Name]
		}
	}
	if len(candidates) == 0 {
		return nil, state.Backup{}, diag.Diagnostic{Severity: diag.Error, Summary: "There is no repository to copy from",
			Detail: fmt.Sprintf("The configuration has only repository %q, and -to names it.", opts.ToRepositoryName),
			Remedy: fmt.Sprintf("add a block for the repository to copy from. "+
				"To copy out of repository %q, use -to-url URL instead of -to", opts.ToRepositoryName)}
	}
	open.RepositoriesByName = candidates
	return open.FindWhole(ctx, id, func(b *state.Backup) bool { return b.Problem == nil })
}

// copyWithLock copies a backup between two repositories while it holds the lock for the target.
func (s *Commands) copyWithLock(
	ctx context.Context, to, from *repository.Repository, b state.Backup,
) (result copiedBackup, err error) {
	result = copiedBackup{ID: b.ID, From: from.Name(), To: to.Name(), URL: to.URL()}
	if there, err := to.GetBackup(ctx, b.ID); err == nil {
		result.AlreadyExisted = there.Problem == nil
	}
	err = s.withRepositoryLock(ctx, to, "backup copy "+b.ID, func(ctx context.Context) error {
		lastShown := ""
		copied, err := to.Copy(ctx, from, b.ID, func(p repository.CopyProgress) {
			if p.Object != lastShown && !s.JSON {
				lastShown = p.Object
				fmt.Fprintf(s.Err, "Copying %s, %s …\n", p.Object, words.Size(p.Total))
			}
		})
		for _, o := range copied.Stored {
			result.Objects++
			result.StoredBytes += o.Size
			result.IsReencrypted = result.IsReencrypted || !slices.Contains(b.Stored, o)
		}
		return err
	})
	return result, err
}
