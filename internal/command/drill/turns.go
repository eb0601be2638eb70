package drill

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/process"
	"github.com/requeen/requeen/internal/command/operation/assessment"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/encryption"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// DrillingFile is there while a scheduled run drills. A run that is killed then has made and reported its backup.
func (s *Driller) DrillingFile(block string) string {
	return filepath.Join(s.JournalRoot(), "drilling:"+block)
}

// DrillInTurn drills applications from b until the budget is spent. It adds the results to the inventory in
// outcome.
func (s *Driller) DrillInTurn(
	ctx context.Context, outcome assessment.Outcome, block *schema.Backup, b state.Backup, end time.Time,
) (hasDrilled bool, _ error) {
	// Fingerprints cost downloads, so only the day's first run opens its backup for them alone.
	sizes, fingerprints, isFirst := map[string]int64{}, map[string]string{}, isFirstOfDay(outcome.Inventoried, b)
	hasChanged := func(last state.Proof) bool {
		mayCompare := isFirst || len(fingerprints) > 0
		return mayCompare && (last.Fingerprint == "" || last.Fingerprint != fingerprints[last.Application])
	}
	next := func() (verdict.Turn, bool) {
		outcome.At = s.Now()
		v := outcome.Verdict()
		for i, a := range v.Applications {
			v.Applications[i].Bytes = sizes[a.Name]
		}
		return v.NextTurn(v.Cluster.Declared, v.Cluster.Observed, block.Name, s.Now().Local(), end, hasChanged)
	}
	if _, found := next(); !found {
		return false, nil
	}
	defer process.SetOOMScore(os.Getpid(), process.OOMRun)()
	if err := atomicfile.Write(s.DrillingFile(block.Name), nil); err != nil {
		return false, err
	}
	defer func() { _ = os.Remove(s.DrillingFile(block.Name)) }()
	ctx, cancel := context.WithTimeout(ctx, end.Sub(s.Now())+10*time.Second) // with time to record the last result
	defer cancel()
	driller := s.withRunKey()
	repo, err := driller.openHolder(ctx, block, b.ID)
	if err != nil {
		return false, err
	}
	defer func() { _ = repo.Close() }()
	seen := outcome.Inventoried.Repository(repo.Name())
	if seen.Proofs, err = repo.Proofs(ctx); err != nil {
		return false, err
	}
	closed := whyClosed(ctx, repo, b)
	if contents, err := driller.drillContents(ctx, repo.Name(), b); err == nil { // each drill reports an error
		for _, name := range contents.Applications() {
			subject, page := contents.Subject(name), block.Expectation(name)
			sizes[name], fingerprints[name] = subject.Bytes, subject.Fingerprint(page.Path, page.Text)
		}
	}
	var good []string
	for turn, found := next(); found; turn, found = next() {
		p := state.Proof{Application: turn.Application, Backup: b.ID, At: s.Now(), Result: state.NotJudged, Reason: closed}
		if p.Reason == "" {
			if p, err = driller.drillTurn(ctx, repo, b, turn, p, end); err != nil {
				return true, err
			}
		}
		seen.Proofs = append(seen.Proofs, p)
		switch {
		case p.Checked != "":
			good = append(good, p.Application+" is proved ("+p.Checked+")")
		case p.Result == state.Proved:
			good = append(good, p.Application+" starts")
		default:
			s.Printf("Drill of %s: %s: %s\n", p.Application, strings.ReplaceAll(p.Result, "_", " "), p.Reason)
		}
		if err := repo.RecordProof(ctx, p); err != nil {
			return true, err
		}
	}
	if len(good) > 0 {
		s.Printf("Drills: %s.\n", strings.Join(good, ", "))
	}
	return true, nil
}

func isFirstOfDay(st *state.State, b state.Backup) bool {
	day := func(b state.Backup) string { return b.Backup + b.ScheduledOn + b.TakenAt.Local().Format(time.DateOnly) }
	return !slices.ContainsFunc(st.Repositories, func(r state.Repository) bool {
		return slices.ContainsFunc(r.Backups, func(o state.Backup) bool { return o.ID != b.ID && day(o) == day(b) })
	})
}

// drillTurn runs one drill. It first records begun with a day's time: a drill that kills its run has had its turn.
func (s *Driller) drillTurn(ctx context.Context, repo *repository.Repository, b state.Backup, turn verdict.Turn, begun state.Proof, end time.Time) (state.Proof, error) {
	block := s.Config().Backup(b.Backup)
	begun.Reason, begun.Spent, begun.Bytes = "its drill is still running, or was interrupted", block.DrillBudget.Time, min(turn.Bytes, turn.MostBytes)
	if err := repo.RecordProof(ctx, begun); err != nil {
		return begun, err
	}
	limited, cancel := context.WithTimeout(ctx, end.Sub(s.Now()))
	defer cancel()
	page, budget := block.Expectation(turn.Application), time.AfterFunc(turn.Limit, cancel)
	defer budget.Stop()
	p, err := s.drillApplication(limited, applicationDrill{Backup: b, Repository: repo.Name(), Application: turn.Application, Path: page.Path, Text: page.Text,
		budget: budget, mostBytes: turn.MostBytes, proved: turn.Proved})
	if err != nil && p.Result != state.Proved {
		p = begun
		p.Reason, p.Postponed = turn.Timeout, turn.Postpones
	}
	p.At, p.Spent = begun.At, s.Now().Sub(begun.At)
	return p, ctx.Err()
}

// withRunKey returns a Driller that opens backups with the run's key where this machine has no identity.
// It shares the connections, and needs no Close.
func (s *Driller) withRunKey() *Driller {
	cfg := *s.Config()
	cfg.Repositories = lists.Map(cfg.Repositories, func(r schema.Repository) schema.Repository {
		if r.Identity == "" || planning.IdentityProblem(r) != "" {
			r.Identity = encryption.RunIdentity
		}
		return r
	})
	return New(s.WithConfig(&cfg))
}

// openHolder opens the first of a block's repositories that has a backup.
func (s *Driller) openHolder(ctx context.Context, block *schema.Backup, id string) (repo *repository.Repository, err error) {
	for _, name := range block.Places() {
		if repo, err = repository.Open(ctx, s.RepositoryOptions(s.Config(), *s.Config().Repository(name), s.JournalRoot())); err != nil {
			continue
		}
		if _, err = repo.Get(ctx, id); err == nil {
			return repo, nil
		}
		_ = repo.Close()
	}
	return nil, fmt.Errorf("backup %s can't be read: %w", id, err)
}

// whyClosed returns why the run's key does not open all of a backup, or "". Other errors are for the drill to find.
func whyClosed(ctx context.Context, repo *repository.Repository, b state.Backup) string {
	for _, o := range b.Stored {
		switch in, err := repo.OpenOwn(ctx, b.ID, o.Name); {
		case err == nil:
			_ = in.Close()
		case errors.Is(err, repoerr.ErrWrongIdentity) && o.Shared:
			return "the schedule can't decrypt the images of earlier runs without incremental = true"
		case errors.Is(err, repoerr.ErrWrongIdentity):
			return "the schedule can't decrypt a backup that an earlier run started"
		}
	}
	return ""
}
