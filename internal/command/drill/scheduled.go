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

// DrillInProgressMarkerPath returns the path of a file that exists while a scheduled run of the backup block is drilling. If a
// killed run leaves the file behind, that run had already made and reported its backup.
func (s *Driller) DrillInProgressMarkerPath(block string) string {
	return filepath.Join(s.JournalRoot(), "drilling:"+block)
}

// DrillDueApplications drills the due applications from backup b, one after the other, until the block's budget is
// spent or the time end is reached. It adds the results to the inventory in outcome.
func (s *Driller) DrillDueApplications(
	ctx context.Context, outcome assessment.VerdictInput, block *schema.Backup, b state.Backup, end time.Time,
) (hasDrilled bool, _ error) {
	sizes := map[string]int64{}
	fingerprints := map[string]string{}
	// Computing fingerprints requires downloads, so only the day's first run opens its backup just for them.
	isFirst := isBlocksOnlyBackupOfDay(outcome.LatestObservationWithData, b)
	hasChanged := func(last state.Proof) bool {
		mayCompare := isFirst || len(fingerprints) > 0
		return mayCompare && (last.Fingerprint == "" || last.Fingerprint != fingerprints[last.Application])
	}
	next := func() (verdict.ScheduledDrill, bool) {
		outcome.At = s.Now()
		v := outcome.Verdict()
		for i, a := range v.Applications {
			v.Applications[i].Bytes = sizes[a.Name]
		}
		return v.NextDrill(v.Cluster.Declared, v.Cluster.Observed, block.Name, s.Now().Local(), end, hasChanged)
	}
	if _, found := next(); !found {
		return false, nil
	}
	defer process.SetOOMScore(os.Getpid(), process.OOMScoreScheduledRun)()
	if err := atomicfile.Write(s.DrillInProgressMarkerPath(block.Name), nil); err != nil {
		return false, err
	}
	defer func() { _ = os.Remove(s.DrillInProgressMarkerPath(block.Name)) }()
	// The extra time is for recording the last result.
	ctx, cancel := context.WithTimeout(ctx, end.Sub(s.Now())+10*time.Second)
	defer cancel()
	driller := s.withTemporaryKeyFallback()
	repo, err := driller.openRepositoryWithBackup(ctx, block, b.ID)
	if err != nil {
		return false, err
	}
	defer func() { _ = repo.Close() }()
	seen := outcome.LatestObservationWithData.Repository(repo.Name())
	if seen.Proofs, err = repo.Proofs(ctx); err != nil {
		return false, err
	}
	undecryptableReason := explainUndecryptable(ctx, repo, b)
	// If the backup can't be read, each drill reports the error.
	if contents, err := driller.readBackupContents(ctx, repo.Name(), b); err == nil {
		for _, name := range contents.ApplicationNames() {
			subject, page := contents.SelectForDrill(name), block.Expectation(name)
			sizes[name] = subject.Bytes
			fingerprints[name] = subject.Fingerprint(page.Path, page.Text)
		}
	}
	var passed []string
	for turn, found := next(); found; turn, found = next() {
		p := state.Proof{Application: turn.Application, Backup: b.ID, At: s.Now(), Result: state.ProofInconclusive,
			Reason: undecryptableReason}
		if p.Reason == "" {
			if p, err = driller.runScheduledDrill(ctx, repo, b, turn, p, end); err != nil {
				return true, err
			}
		}
		seen.Proofs = append(seen.Proofs, p)
		switch {
		case p.Checked != "":
			passed = append(passed, p.Application+" is proved ("+p.Checked+")")
		case p.Result == state.ProofPassed:
			passed = append(passed, p.Application+" starts")
		default:
			s.PrintfUnlessJSON("Drill of %s: %s: %s\n", p.Application, strings.ReplaceAll(p.Result, "_", " "), p.Reason)
		}
		if err := repo.RecordDrillResult(ctx, p); err != nil {
			return true, err
		}
	}
	if len(passed) > 0 {
		s.PrintfUnlessJSON("Drills: %s.\n", strings.Join(passed, ", "))
	}
	return true, nil
}

// isBlocksOnlyBackupOfDay reports whether b is the only backup that its block has made from the same schedule host on that
// local day.
func isBlocksOnlyBackupOfDay(st *state.State, b state.Backup) bool {
	day := func(b state.Backup) string { return b.Backup + b.ScheduledOn + b.TakenAt.Local().Format(time.DateOnly) }
	return !slices.ContainsFunc(st.Repositories, func(r state.Repository) bool {
		return slices.ContainsFunc(r.Backups, func(o state.Backup) bool { return o.ID != b.ID && day(o) == day(b) })
	})
}

// runScheduledDrill runs one drill within its time limit. It first stores a placeholder result that uses up the day's
// time budget, so that a drill which kills its run is not repeated at once.
func (s *Driller) runScheduledDrill(
	ctx context.Context, repo *repository.Repository, b state.Backup, turn verdict.ScheduledDrill,
	placeholder state.Proof, end time.Time,
) (state.Proof, error) {
	block := s.Config().Backup(b.Backup)
	placeholder.Reason = "its drill is still running, or was interrupted"
	placeholder.Spent = block.DrillBudget.Time
	placeholder.Bytes = min(turn.Bytes, turn.MaxBytes)
	if err := repo.RecordDrillResult(ctx, placeholder); err != nil {
		return placeholder, err
	}
	limited, cancel := context.WithTimeout(ctx, end.Sub(s.Now()))
	defer cancel()
	page := block.Expectation(turn.Application)
	budget := time.AfterFunc(turn.Timeout, cancel)
	defer budget.Stop()
	p, err := s.drillApplication(limited, drillRequest{
		Backup: b, Repository: repo.Name(), Application: turn.Application,
		ExpectedURLPath: page.Path, ExpectedPageText: page.Text,
		budgetTimer: budget, maxApplicationBytes: turn.MaxBytes, fingerprintWithProvedImages: turn.PassedFingerprint,
	})
	if err != nil && p.Result != state.ProofPassed {
		p = placeholder
		p.Reason, p.Postponed = turn.TimeoutReason, turn.PostponesOnTimeout
	}
	p.At, p.Spent = placeholder.At, s.Now().Sub(placeholder.At)
	return p, ctx.Err()
}

// withTemporaryKeyFallback returns a Driller that decrypts backups with the run's temporary key if this machine has no usable
// identity for a repository. The new Driller shares the connections of s, and needs no Close.
func (s *Driller) withTemporaryKeyFallback() *Driller {
	cfg := *s.Config()
	cfg.Repositories = lists.Map(cfg.Repositories, func(r schema.Repository) schema.Repository {
		if r.Identity == "" || planning.IdentityProblem(r) != "" {
			r.Identity = encryption.EphemeralIdentityPseudoPath
		}
		return r
	})
	return New(s.WithConfig(&cfg))
}

// openRepositoryWithBackup opens the first of a backup block's repositories that contains the backup id.
func (s *Driller) openRepositoryWithBackup(
	ctx context.Context, block *schema.Backup, id string,
) (repo *repository.Repository, err error) {
	for _, name := range block.Places() {
		options := s.RepositoryOptions(s.Config(), *s.Config().Repository(name), s.JournalRoot())
		if repo, err = repository.Open(ctx, options); err != nil {
			continue
		}
		if _, err = repo.GetBackup(ctx, id); err == nil {
			return repo, nil
		}
		_ = repo.Close()
	}
	return nil, fmt.Errorf("backup %s can't be read: %w", id, err)
}

// explainUndecryptable returns the reason why the run's key can't decrypt all objects of a backup, or "" if it can. It
// ignores other errors, which the drill will report.
func explainUndecryptable(ctx context.Context, repo *repository.Repository, b state.Backup) string {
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
