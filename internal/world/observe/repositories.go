package observe

import (
	"context"
	"errors"
	"net/url"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/repourl"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// repository lists one repository and reads its lock, within its time-out.
func (l *look) repository(parent context.Context, d schema.Repository) state.Repository {
	r := state.Repository{Name: d.Name, URL: bare(d.URL), Backups: []state.Backup{}, IsReadOnly: d.IsReadOnly}
	ctx, cancel := bounded(parent, l.o.RepositoryTimeout)
	defer cancel()
	got, err := within(ctx, func(ctx context.Context) (state.Repository, error) { return l.list(ctx, d) })
	if got.URL != "" {
		r.URL = got.URL
	}
	if got.Looked == state.Present {
		r.Absences, r.Restores, r.WAL, r.WALProblem = got.Absences, got.Restores, got.WAL, got.WALProblem
		r.Looked, r.Backups, r.Lock, r.Proofs = got.Looked, got.Backups, got.Lock, got.Proofs
		r.FirstUse, r.NoConditionalWrites, r.Room = got.FirstUse, got.NoConditionalWrites, got.Room
		r.KeyHolders = got.KeyHolders
	}
	switch {
	case err == nil:
	case parent.Err() != nil && r.Looked != state.Present:
		r.Looked = state.Unknown
	default:
		if r.Looked != state.Present {
			r.Looked = state.Absent
		}
		r.Problem = repositoryProblem(err)
	}
	if err == nil && l.o.Usage {
		r.Usage = l.usage(parent, d)
	}
	return r
}

// usageTime is how long it may take to measure a repository.
const usageTime = 10 * time.Second

// usage measures a repository, and returns nil where that fails. It opens the repository
// on its own, so that a long or failed listing costs nothing but the size.
func (l *look) usage(parent context.Context, d schema.Repository) *state.Usage {
	ctx, cancel := bounded(parent, min(usageTime, l.o.RepositoryTimeout))
	defer cancel()
	usage, _ := within(ctx, func(ctx context.Context) (*state.Usage, error) {
		repository, err := l.ports.repository(ctx, l.cfg.HistoryName(), d, l.o)
		if err != nil {
			return nil, err
		}
		defer repository.Close()
		return repository.Usage(ctx, l.o.Now())
	})
	return usage
}

// list gives what it got to know even where it fails: backups whose lock can't
// be read are listed all the same.
func (l *look) list(ctx context.Context, d schema.Repository) (r state.Repository, err error) {
	repository, err := l.ports.repository(ctx, l.cfg.HistoryName(), d, l.o)
	if err != nil {
		return r, err
	}
	defer func() { err = errors.Join(err, repository.Close()) }()
	r.URL = repository.URL()
	backups, notes, err := repository.ListWithNotes(ctx)
	if err != nil {
		return r, err
	}
	r.Backups, r.Absences, r.Restores, r.KeyHolders = backups, notes.Absences, notes.Restores, notes.KeyHolders
	r.Looked = state.Present
	l.locateSourcesOfRemovedBlocks(ctx, d, r.Backups)
	if l.o.Storage && l.cfg.StoresWALIn(d.Name) {
		if r.WAL, err = repository.WALStreams(ctx); err != nil { // the backups can be used all the same
			r.WALProblem = repositoryProblem(err)
		}
	}
	if r.Lock, err = repository.ReadLock(ctx); err != nil {
		return r, err
	}
	r.Room = repository.Room(ctx)
	if l.o.Storage { // only a verdict needs them
		r.Proofs, _ = repository.Proofs(ctx) // an error must stop no backup and no restore; the next drill reports it
	}
	if r.FirstUse, err = repository.FirstUse(); err != nil || !l.o.TryLocks || d.IsReadOnly {
		return r, err
	}
	r.NoConditionalWrites, err = repository.NoConditionalWrites(ctx)
	return r, err
}

func repositoryProblem(err error) *state.Problem {
	if own := (*repoerr.Error)(nil); errors.As(err, &own) {
		bare := *own
		bare.URL = "" // who tells of it names the repository
		err = &bare
	}
	text, remedy := words(err)
	if remedy == "" {
		row, _ := diag.Lookup(codeRepository)
		remedy = row.Remedy
	}
	code := codeRepository
	if told := (diag.Diagnostic{}); errors.As(err, &told) && told.Code == diag.RepositoryElsewhere {
		code = told.Code
	}
	return &state.Problem{Code: code, Text: text, Remedy: remedy}
}

// bare is a URL without what could be a credential: login, parameters, fragment.
func bare(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return "(a URL that can't be read)"
	}
	u.User, u.RawQuery, u.ForceQuery, u.Fragment = repourl.DisplayableUser(u), "", false, ""
	return u.String()
}

// Repositories looks at the declared repositories alone, sorted by name.
func Repositories(ctx context.Context, cfg *schema.Config, o Options) []state.Repository {
	l := &look{cfg: cfg, ports: ports{repository: openRepository}, o: o.withDefaults()}
	observeOne := func(r schema.Repository) state.Repository { return l.repository(ctx, r) }
	s := &state.State{Repositories: parallel.Map(cfg.Repositories, parallel.Unlimited, observeOne)}
	state.PropagateDrillResults(s.Repositories)
	settle(s)
	return s.Repositories
}
