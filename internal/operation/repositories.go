package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// opened are the repositories of a configuration that a command works on, by
// their names.
type opened struct {
	cfg          *schema.Config
	repositories map[string]*repository.Repository
	now          func() time.Time
	notes        io.Writer             // for the backups that "latest" passes over
	onLoss       func(context.Context) // called if a repository looks emptied; may be nil

	readsOneSource bool // latest may then be a backup of some applications
}

// openRepositories reads the configuration and opens the repositories that it
// declares, or only the one of that name. into is the one in which a backup will be stored, if any.
func (s *Session) openRepositories(ctx context.Context, only, into string) (opened, error) {
	err := s.load()
	if err != nil {
		return opened{}, err
	}
	o := opened{cfg: s.cfg, repositories: map[string]*repository.Repository{}, now: s.Now, notes: s.Err, onLoss: s.suggestAsOfOnce}
	var names []string
	for _, r := range s.cfg.Repositories {
		names = append(names, r.Name)
		if only != "" && only != r.Name {
			continue
		}
		options := repositoryOptions(s.cfg, r, s.journal)
		options.NoNewBackups, options.HostPasswords = r.Name != into, s.hostPasswords
		if r.Name == into {
			options.AsOf = ""
		}
		if o.repositories[r.Name], err = repository.Open(ctx, options); err != nil {
			return opened{}, err
		}
	}
	if len(names) == 0 {
		return opened{}, diag.Diagnostic{Severity: diag.Error, Summary: "The configuration has no repository", Detail: "Backups are stored in repositories.",
			Remedy: "add a repository block to the configuration. For a backup that was not made by requeen: requeen backup import FILE"}
	}
	if len(o.repositories) == 0 {
		return opened{}, diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no repository %q", only),
			Detail: "The configuration has: " + strings.Join(names, ", "), Remedy: "use one of them in -repository"}
	}
	return o, nil
}

// openToRead is openRepositories for a command that gets past damage.
func (s *Session) openToRead(ctx context.Context, only string) (opened, error) {
	o, err := s.openRepositories(ctx, only, "")
	if err == nil {
		salvage := s.newSalvage(s.cfg)
		for name, repo := range o.repositories {
			o.repositories[name] = repo.WithSalvage(salvage)
		}
	}
	return o, err
}

// newSalvage lets readers take damaged parts from any repository of a configuration.
func (s *Session) newSalvage(cfg *schema.Config) *repository.Salvage {
	salvage := &repository.Salvage{Notify: func(line string) { _, _ = fmt.Fprintln(s.Err, line) }}
	for _, r := range cfg.Repositories {
		salvage.Copies = append(salvage.Copies, repositoryOptions(cfg, r, s.journal))
	}
	return salvage
}

// all returns the opened repositories, in the order of the configuration.
func (o opened) all() (list []*repository.Repository) {
	for _, r := range o.cfg.Repositories {
		if repo := o.repositories[r.Name]; repo != nil {
			list = append(list, repo)
		}
	}
	return list
}

// repositoryOptions say how a declared repository is opened; journal is where this machine
// keeps the journals of runs, and what it has seen of repositories.
func repositoryOptions(cfg *schema.Config, r schema.Repository, journal string) repository.Options {
	return repository.Options{Name: r.Name, URL: r.URL, AsOf: r.AsOf, Cluster: cfg.Cluster.Name,
		Recipients: r.Recipients, Plaintext: r.Plaintext, IdentityFile: r.Identity,
		VerifyKeys: r.VerifyKeys, SignKey: signKey(r), Seen: seenRepositories(journal)}
}

// seenRepositories is where this machine notes which file:// repositories it has seen. No
// cluster's label begins with a dot.
func seenRepositories(journal string) string {
	if journal == "" {
		return ""
	}
	return filepath.Join(journal, ".repositories")
}

func noRepository(open opened, name, flag string) error {
	var names []string
	for _, r := range open.cfg.Repositories {
		names = append(names, r.Name)
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no repository %q", name),
		Detail: "The configuration has: " + words.Choices(names) + ".", Remedy: "use one of them in " + flag}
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
	// Safety is what the credentials of this machine can destroy. A schedule may have others.
	Safety *state.Safety `json:"safety_from_here,omitempty"`
}

// CheckRepositories finds out whether the declared repositories can be used, and whether
// they can hold the lock: it is known then before a run needs it. No host is contacted.
func (s *Session) CheckRepositories(ctx context.Context, cfg *schema.Config) []RepositoryCheck {
	journal := s.journalRoot()
	var list []RepositoryCheck
	for _, r := range observe.Repositories(ctx, cfg, observe.Options{Now: s.Now, SeenRepositories: seenRepositories(journal), TryLocks: true}) {
		if r.Looked == state.Present && r.Problem == nil {
			r.Problem = tryStore(ctx, cfg, r.Name, journal)
		}
		list = append(list, RepositoryCheck{Name: r.Name, URL: r.URL, Usable: r.Looked == state.Present && r.Problem == nil, Backups: len(r.Backups),
			Problem: r.Problem, FirstUse: r.FirstUse, NoConditionalWrites: r.NoConditionalWrites})
	}
	return list
}

// MakeRepository makes the missing directory of a new repository, and reports whether it did. Where it can't,
// CheckRepositories says what is wrong.
func (s *Session) MakeRepository(ctx context.Context, cfg *schema.Config, declared schema.Repository) bool {
	ctx, cancel := context.WithTimeout(ctx, storeTime)
	defer cancel()
	r, err := repository.Open(ctx, repositoryOptions(cfg, declared, s.journalRoot()))
	if err != nil {
		return false
	}
	defer r.Close()
	isMade, _ := r.MakeRoot(ctx)
	return isMade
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

// Diagnostics returns what is to be said of a repository: an error where it can't be used.
func (r RepositoryCheck) Diagnostics() diag.Diagnostics {
	var ds diag.Diagnostics
	if p := r.Problem; p != nil {
		return append(ds, diag.Diagnostic{Severity: diag.Error, Code: p.Code, Summary: "Repository " + r.Name + " can't be used", Detail: words.Capital(p.Text), Remedy: p.Remedy})
	}
	if r.FirstUse != nil && r.FirstUse.Root {
		ds = append(ds, beginsOnRoot(r.Name, r.FirstUse))
	}
	if r.NoConditionalWrites {
		row, _ := diag.Lookup(diag.NoConditionalWrites)
		ds = append(ds, diag.Diagnostic{Severity: diag.Warning, Code: row.ID, Summary: "Repository " + r.Name + " does not support locks", Detail: row.Meaning, Remedy: row.Remedy})
	}
	return ds
}

func beginsOnRoot(repository string, first *state.FirstUse) diag.Diagnostic {
	row, _ := diag.Lookup(diag.FirstUseOnRoot)
	return diag.Diagnostic{Severity: diag.Warning, Code: row.ID, Summary: fmt.Sprintf("Repository %s is new and on the root file system, in %s", repository, first.Directory),
		Detail: row.Meaning, Remedy: row.Remedy}
}

// Summary returns a line for a repository that can be used.
func (r RepositoryCheck) Summary() string {
	switch {
	case r.FirstUse != nil: // of a file:// repository alone
		return fmt.Sprintf("Repository %s (%s) works; nothing was ever stored there. If you expect backups, check the URL, and check that the disk or share is mounted.", r.Name, r.URL)
	case r.Backups == 0:
		return fmt.Sprintf("Repository %s (%s) works; it has no backups of this cluster.", r.Name, r.URL)
	}
	return fmt.Sprintf("Repository %s (%s) works; it has %s of this cluster.", r.Name, r.URL, words.Count(r.Backups, "backup", "backups"))
}
