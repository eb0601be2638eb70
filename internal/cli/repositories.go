package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// repositoryLook is what was found of a declared repository before it is used.
type repositoryLook struct {
	Name                string          `json:"name"`
	URL                 string          `json:"url"` // without credentials
	Usable              bool            `json:"usable"`
	Backups             int             `json:"backup_count"` // of this cluster
	Problem             *state.Problem  `json:"problem,omitempty"`
	FirstUse            *state.FirstUse `json:"first_use,omitempty"`
	NoConditionalWrites bool            `json:"no_conditional_writes,omitempty"`
}

// lookAtRepositories finds out whether the declared repositories can be used, and whether
// they can hold the lock: it is known then before a run needs it. No host is contacted.
func (a *app) lookAtRepositories(ctx context.Context, cfg *schema.Config, journal string) []repositoryLook {
	var list []repositoryLook
	for _, r := range observe.Repositories(ctx, cfg, observe.Options{Now: a.now, SeenRepositories: seenRepositories(journal), TryLocks: true}) {
		if r.Looked == state.Present && r.Problem == nil {
			r.Problem = tryStore(ctx, cfg, r.Name, journal)
		}
		list = append(list, repositoryLook{Name: r.Name, URL: r.URL, Usable: r.Looked == state.Present && r.Problem == nil, Backups: len(r.Backups),
			Problem: r.Problem, FirstUse: r.FirstUse, NoConditionalWrites: r.NoConditionalWrites})
	}
	return list
}

// storeTime bounds the try to store something.
const storeTime = 30 * time.Second

// tryStore is what keeps backups from being stored in a repository that can be read.
func tryStore(ctx context.Context, cfg *schema.Config, name, journal string) *state.Problem {
	ctx, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	r, err := repository.Open(ctx, repositoryOptions(cfg, *cfg.Repository(name), journal))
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

// diagnostics are what is to be said of a repository: an error where it can't be used.
func (r repositoryLook) diagnostics() diag.Diagnostics {
	var ds diag.Diagnostics
	warn := func(code, summary string) {
		row, _ := diag.Lookup(code)
		ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Code: code, Summary: summary, Detail: row.Meaning, Remedy: row.Remedy})
	}
	if p := r.Problem; p != nil {
		return append(ds, diag.Diagnostic{Severity: diag.Error, Code: p.Code, Summary: "Repository " + r.Name + " can't be used", Detail: words.Capital(p.Text), Remedy: p.Remedy})
	}
	if r.FirstUse != nil && r.FirstUse.Root {
		ds = append(ds, beginsOnRoot(r.Name, r.FirstUse))
	}
	if r.NoConditionalWrites {
		warn(diag.NoConditionalWrites, "Repository "+r.Name+" does not support locks")
	}
	return ds
}

func beginsOnRoot(repository string, first *state.FirstUse) diag.Diagnostic {
	row, _ := diag.Lookup(diag.FirstUseOnRoot)
	return diag.Diagnostic{Severity: diag.Warning, Code: row.ID, Summary: fmt.Sprintf("Repository %s is new and on the root file system, in %s", repository, first.Directory),
		Detail: row.Meaning, Remedy: row.Remedy}
}

// words are a line for a repository that can be used.
func (r repositoryLook) words() string {
	switch {
	case r.FirstUse != nil: // of a file:// repository alone
		return fmt.Sprintf("Repository %s (%s) works; nothing was ever stored there. If you expect backups, check the URL, and check that the disk or share is mounted.", r.Name, r.URL)
	case r.Backups == 0:
		return fmt.Sprintf("Repository %s (%s) works; it has no backups of this cluster.", r.Name, r.URL)
	}
	return fmt.Sprintf("Repository %s (%s) works; it has %s of this cluster.", r.Name, r.URL, words.Count(r.Backups, "backup", "backups"))
}
