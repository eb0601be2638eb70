package operation

import (
	"context"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/schema"
)

// OpenRepositories reads the configuration and opens the repositories that it
// declares, or only the one of that name. into is the one in which a backup will be stored, if any.
func (s *Session) OpenRepositories(ctx context.Context, only, into string) (catalog.Catalog, error) {
	err := s.Load()
	if err != nil {
		return catalog.Catalog{}, err
	}
	o := catalog.Catalog{Config: s.cfg, Repositories: map[string]*repository.Repository{}, Now: s.Now, Notes: s.Err, OnLoss: s.SuggestAsOfOnce}
	var names []string
	for _, r := range s.cfg.Repositories {
		names = append(names, r.Name)
		if only != "" && only != r.Name {
			continue
		}
		options := s.RepositoryOptions(s.cfg, r, s.journal)
		options.NoNewBackups, options.HostPasswords = r.Name != into, s.hostPasswords
		if r.Name == into {
			options.AsOf = ""
		}
		if o.Repositories[r.Name], err = repository.Open(ctx, options); err != nil {
			return catalog.Catalog{}, err
		}
	}
	if len(names) == 0 {
		return catalog.Catalog{}, diag.Diagnostic{Severity: diag.Error, Summary: "The configuration has no repository", Detail: "Backups are stored in repositories.",
			Remedy: "add a repository block to the configuration. For a backup that was not made by requeen: requeen backup import FILE"}
	}
	if len(o.Repositories) == 0 {
		return catalog.Catalog{}, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no repository %q", only),
			Detail: "The configuration has: " + strings.Join(names, ", "), Remedy: words.DidYouMean(only, names, "use one of them in -repository")}
	}
	return o, nil
}

// OpenToRead is OpenRepositories for a command that gets past damage.
func (s *Session) OpenToRead(ctx context.Context, only string) (catalog.Catalog, error) {
	o, err := s.OpenRepositories(ctx, only, "")
	if err == nil {
		salvage := s.newSalvage(s.cfg)
		for name, repo := range o.Repositories {
			o.Repositories[name] = repo.WithSalvage(salvage)
		}
	}
	return o, err
}

// newSalvage lets readers take damaged parts from any repository of a configuration.
func (s *Session) newSalvage(cfg *schema.Config) *repository.Salvage {
	salvage := &repository.Salvage{Notify: func(line string) { s.Noticef("%s", line) }}
	for _, r := range cfg.Repositories {
		salvage.Copies = append(salvage.Copies, s.RepositoryOptions(cfg, r, s.journal))
	}
	return salvage
}

// hostPasswords asks a host for restic passwords. A command that has the identity never connects for them.
func (s *Session) hostPasswords(ctx context.Context, node, prefix string) []string {
	if s.Open() != nil {
		return nil
	}
	return reach.New(s.Effects()).HostPasswords(ctx, node, prefix)
}
