package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

func noRepository(open catalog.Catalog, name, flag string) error {
	names := lists.Map(open.Config.Repositories, func(r schema.Repository) string { return r.Name })
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no repository %q", name),
		Detail: "The configuration declares: " + words.Choices(names) + ".",
		Remedy: words.DidYouMean(name, names, "use one of them in "+flag)}
}

// RepositoryCheck is what was found of a declared repository before it is used.
type RepositoryCheck struct {
	Name                string          `json:"name"`
	URL                 string          `json:"url"` // without credentials
	Usable              bool            `json:"usable"`
	Backups             int             `json:"backup_count"` // of this cluster
	Problem             *state.Problem  `json:"problem,omitempty"`
	FirstUse            *state.FirstUse `json:"first_use,omitempty"`
	NoConditionalWrites bool            `json:"no_conditional_writes,omitempty"`
	// IsReadOnly is set for a copy. Backups then counts those of its original.
	IsReadOnly bool `json:"read_only,omitempty"`
	// Safety is what the credentials of this machine can destroy. A schedule may have others.
	Safety *state.Safety `json:"safety_from_here,omitempty"`
}

// CheckRepositories finds out whether the declared repositories can be used, and whether
// they can hold the lock: it is known then before a run needs it. No host is contacted.
func (s *Commands) CheckRepositories(ctx context.Context, cfg *schema.Config) []RepositoryCheck {
	journal := s.JournalRoot()
	var list []RepositoryCheck
	for _, r := range observe.Repositories(ctx, cfg, observe.Options{Now: s.Now, OpenStore: s.OpenRepositoryStorage, SeenRepositories: catalog.SeenRepositoriesDir(journal), TryLocks: true}) {
		if r.Looked == state.Present && r.Problem == nil && !r.IsReadOnly {
			r.Problem = s.tryStore(ctx, cfg, r.Name, journal)
		}
		list = append(list, RepositoryCheck{Name: r.Name, URL: r.URL, Usable: r.Looked == state.Present && r.Problem == nil, Backups: len(r.Backups),
			Problem: r.Problem, FirstUse: r.FirstUse, NoConditionalWrites: r.NoConditionalWrites, IsReadOnly: r.IsReadOnly})
	}
	return list
}

// MakeRepository makes the missing directory of a new repository, and reports whether it did. Where it can't,
// CheckRepositories says what is wrong.
func (s *Commands) MakeRepository(ctx context.Context, cfg *schema.Config, declared schema.Repository) bool {
	ctx, cancel := context.WithTimeout(ctx, catalog.WriteProbeTimeout)
	defer cancel()
	r, err := repository.Open(ctx, s.RepositoryOptions(cfg, declared, s.JournalRoot()))
	if err != nil {
		return false
	}
	defer r.Close()
	isMade, _ := r.MakeRoot(ctx)
	return isMade
}

// tryStore is what keeps backups from being stored in a repository that can be read.
func (s *Commands) tryStore(ctx context.Context, cfg *schema.Config, name, journal string) *state.Problem {
	ctx, cancel := context.WithTimeout(ctx, catalog.WriteProbeTimeout)
	defer cancel()
	r, err := repository.Open(ctx, s.RepositoryOptions(cfg, *cfg.Repository(name), journal))
	if err == nil {
		err = errors.Join(r.TryStore(ctx), r.Close())
	}
	if err == nil {
		return nil
	}
	p := &state.Problem{Code: diag.RepositoryUnusable, Text: err.Error()}
	if told := (diag.Diagnostic{}); errors.As(err, &told) {
		p.Code, p.Text, p.Remedy = cmp.Or(told.Code, p.Code), told.Summary+". "+told.Detail, told.Remedy
	}
	return p
}

// Diagnostics returns what is to be said of a repository: an error where it can't be used.
func (r RepositoryCheck) Diagnostics() diag.Diagnostics {
	var ds diag.Diagnostics
	if p := r.Problem; p != nil {
		return append(ds, diag.Diagnostic{Severity: diag.Error, Code: p.Code,
			Summary: fmt.Sprintf("Repository %q can't be used", r.Name), Detail: words.Capital(p.Text), Remedy: p.Remedy})
	}
	if r.FirstUse != nil && r.FirstUse.Root {
		ds = append(ds, beginsOnRoot(r.Name, r.FirstUse))
	}
	if r.NoConditionalWrites {
		row, _ := diag.Lookup(diag.NoConditionalWrites)
		ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Code: row.ID,
			Summary: fmt.Sprintf("Repository %q does not support locks", r.Name), Detail: row.Meaning,
			Remedy: row.Remedy})
	}
	return ds
}

func beginsOnRoot(repository string, first *state.FirstUse) diag.Diagnostic {
	row, _ := diag.Lookup(diag.FirstUseOnRoot)
	return diag.Diagnostic{Severity: diag.Warning, Code: row.ID,
		Summary: fmt.Sprintf("Repository %q is new and on the root file system, in %s", repository, first.Directory),
		Detail:  row.Meaning, Remedy: row.Remedy}
}

// Summary returns a line for a repository that can be used.
func (r RepositoryCheck) Summary() string {
	switch {
	case r.IsReadOnly:
		return fmt.Sprintf("Repository %q (%s) can be read; it has %s of the original.", r.Name, r.URL,
			words.Count(r.Backups, "backup", "backups"))
	case r.FirstUse != nil: // of a file:// repository alone
		return fmt.Sprintf("Repository %q (%s) works; nothing was ever stored there. "+
			"If you expect backups, check the URL, and check that the disk or share is mounted.", r.Name, r.URL)
	case r.Backups == 0:
		return fmt.Sprintf("Repository %q (%s) works; it has no backups of this cluster.", r.Name, r.URL)
	}
	return fmt.Sprintf("Repository %q (%s) works; it has %s of this cluster.", r.Name, r.URL,
		words.Count(r.Backups, "backup", "backups"))
}
