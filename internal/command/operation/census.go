package operation

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/rules/census"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/keeping"
)

// censuses holds what a command has seen in its repositories, until RecordCensus saves it.
type censuses struct {
	mu       sync.Mutex
	pending  map[string]pendingCensus // by the repository's name
	isMarked map[string]bool          // the repositories that markNewLoss has marked
	damaged  sync.Map                 // the repositories whose census was reported as unreadable
}

type pendingCensus struct {
	history census.History
	seen    state.Repository
}

const censusTime = 2 * time.Minute

func (s *Session) censusFile(name string) string {
	sum := sha256.Sum256([]byte(s.cfg.Repository(name).URL))
	return filepath.Join(s.journal, fmt.Sprintf("census:%s:%x.json", s.cfg.Cluster.Name, sum[:8]))
}

func (s *Session) keepRules() census.Rules {
	rules := census.Rules{}
	for _, b := range s.cfg.Backups {
		if b.Keep != nil {
			rules[b.Name] = keeping.Rules(b.Keep)
		}
	}
	return rules
}

// readCensus returns what this machine saw earlier, by repository. Call it before the listing: a concurrent run
// may record a backup that the listing lacks.
func (s *Session) readCensus() map[string]census.History {
	earlier := map[string]census.History{}
	for _, r := range s.cfg.Repositories {
		if r.AsOf == "" && s.drilled == nil && s.journal != "" {
			earlier[r.Name] = s.loadCensus(r.Name)
		}
	}
	return earlier
}

// censusCopy ends the name of a census file's second copy.
const censusCopy = ".copy"

// loadCensus reads one repository's census, or its copy if the file is damaged. Without a file, only the repository's
// notes count. Nothing can rebuild two damaged files, so that is reported, and a new census begins.
func (s *Session) loadCensus(name string) census.History {
	h, err := readJSONFile[census.History](s.censusFile(name))
	if err == nil || errors.Is(err, os.ErrNotExist) {
		return h
	}
	if h, err := readJSONFile[census.History](s.censusFile(name) + censusCopy); err == nil {
		return h
	}
	if _, isReported := s.censuses.damaged.LoadOrStore(name, true); !isReported {
		s.Screen(s.Err).Diagnostics(diag.Diagnostics{{Severity: diag.Warning,
			Summary: "It is not known whether repository " + name + " has lost backups",
			Detail:  fmt.Sprintf("This machine's list of its backups, %s, can't be read: %s.", s.censusFile(name), err),
			Remedy:  "Check that no backup is missing: requeen backup list"}})
	}
	return nil
}

func readJSONFile[T any](name string) (value T, err error) {
	text, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(text, &value)
	}
	return value, err
}

// takeCensus enters the vanished backups into an observation. A repository that can't be listed keeps its earlier losses.
func (s *Session) takeCensus(earlier map[string]census.History, observed []state.Repository) {
	s.censuses.mu.Lock()
	defer s.censuses.mu.Unlock()
	if s.censuses.pending == nil {
		s.censuses.pending, s.censuses.isMarked = map[string]pendingCensus{}, map[string]bool{}
	}
	for i, r := range observed {
		h, isCounted := earlier[r.Name]
		if isCounted && r.Looked == state.Present {
			h = h.Next(&r, s.keepRules(), s.Now())
			s.censuses.pending[r.Name] = pendingCensus{h, r}
		}
		if len(h) > 0 {
			observed[i].Lost = h[0].Lost()
		}
	}
}

// countStored adds a backup that was made or copied since the last observation.
func (s *Session) countStored(name string, b *state.Backup) {
	s.censuses.mu.Lock()
	defer s.censuses.mu.Unlock()
	if p, isPending := s.censuses.pending[name]; isPending {
		p.history[0].Add(b, s.Now())
		for id, e := range p.history[0].Backups { // one time for -as-of, which includes the new backup
			if !e.IsLost {
				e.SeenAt = s.Now()
				p.history[0].Backups[id] = e
			}
		}
	}
}

// RecordCensus saves the censuses on this machine, and notes the losses in the repositories for other machines.
func (s *Session) RecordCensus(ctx context.Context, acceptsLoss bool) {
	s.censuses.mu.Lock()
	defer s.censuses.mu.Unlock()
	for name, p := range s.censuses.pending {
		if r := s.cfg.Repository(name); r == nil || r.AsOf != "" {
			continue
		}
		if err := errors.Join(s.noteLosses(ctx, p, acceptsLoss), s.writeCensus(name, p.history)); err != nil {
			s.Warn("The list of the backups in repository "+name+" could not be recorded", err)
		}
	}
	s.censuses.pending = nil
}

// BeginCensus records the backups that a schedule's first run should find. If that fails, the run begins the census.
func (s *Session) BeginCensus(ctx context.Context, repo *repository.Repository) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	earlier := s.readCensus()[repo.Name()]
	if backups, absences, err := repo.ListWithAbsences(ctx); err == nil {
		_ = s.writeCensus(repo.Name(), earlier.Next(&state.Repository{Backups: backups, Absences: absences}, s.keepRules(), s.Now()))
	}
}

func (s *Session) writeCensus(name string, h census.History) error {
	text, err := json.Marshal(h)
	if err := errors.Join(err, os.MkdirAll(s.journal, 0o700)); err != nil {
		return err
	}
	return errors.Join(atomicfile.Write(s.censusFile(name), text), atomicfile.Write(s.censusFile(name)+censusCopy, text))
}

// markNewLosses precedes a run that writes: whatever destroyed backups may also have overwritten the data that new ones build on.
func (s *Session) markNewLosses(ctx context.Context) {
	s.censuses.mu.Lock()
	defer s.censuses.mu.Unlock()
	for name, p := range s.censuses.pending {
		if err := s.markNewLoss(ctx, p); err != nil {
			s.Warn("New backups in repository "+name+" may build on overwritten files", err)
		}
	}
}

// markNewLoss marks a repository's data as suspect, once, if it has a loss without a note. The caller has censuses.mu.
func (s *Session) markNewLoss(ctx context.Context, p pendingCensus) error {
	isNew := slices.ContainsFunc(p.history[0].Lost(), func(lost state.Absence) bool {
		return !slices.ContainsFunc(p.seen.Absences, func(note state.Absence) bool { return note.ID == lost.ID })
	})
	declared := s.cfg.Repository(p.seen.Name)
	if !isNew || declared == nil || s.censuses.isMarked[declared.Name] {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, censusTime)
	defer cancel()
	options := s.RepositoryOptions(s.cfg, *declared, s.journal)
	options.Upkeep = s.upkeep
	repo, err := repository.Open(ctx, options)
	if err != nil {
		return err
	}
	err = errors.Join(repo.Suspect(ctx), repo.Close())
	s.censuses.isMarked[declared.Name] = err == nil
	return err
}

func (s *Session) noteLosses(ctx context.Context, p pendingCensus, isAccepted bool) error {
	name, lost := p.seen.Name, p.history[0].Lost()
	if len(lost)+len(p.seen.Absences) == 0 || s.interrupted {
		return nil
	}
	if err := s.markNewLoss(ctx, p); err != nil { // without the notes the next run tries again
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, censusTime)
	defer cancel()
	repo, err := repository.Open(ctx, s.RepositoryOptions(s.cfg, *s.cfg.Repository(name), s.journal))
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	if !isAccepted || len(lost) == 0 {
		return repo.UpdateAbsences(ctx, &p.seen, lost)
	}
	for i := range lost {
		lost[i].Cause = state.AbsenceRemoved
	}
	if err := repo.UpdateAbsences(ctx, &p.seen, lost); err != nil {
		return err
	}
	s.Sayf("Accepted (%s): repository %q has lost at least %s.\n", diag.BackupsVanished, name, words.Count(len(lost), "backup", "backups"))
	s.inventoried = nil // the verdict needs a new observation
	return nil
}
