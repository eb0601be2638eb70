package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
)

// undoKept is how long no keep rule removes the backup that undoes a rollback.
const undoKept = 14 * 24 * time.Hour

// backUpBeforeRollback saves what a rollback is about to replace, once. The backup's pin leads later runs to it.
func (s *Session) backUpBeforeRollback(ctx context.Context, opts ApplyOptions, p *plan.Plan, digest string, typed bool) error {
	if p.Rollback == nil || p.Rollback.BackupBlock == "" {
		return nil
	}
	if err := apply.Check(p, digest, apply.Approval{Digest: opts.Digest, Codes: opts.Approve, Typed: typed}); err != nil {
		return err
	}
	defer s.readAsOf("")()
	runs, err := s.InterruptedRuns()
	hasBegun := slices.ContainsFunc(runs, func(c InterruptedRun) bool { return c.Digest == digest })
	if err != nil || hasBegun || s.Now().After(p.BegunUntil()) && !p.BegunUntil().IsZero() {
		return err
	}
	backup, err := s.PlanToRun(ctx, Request{first: true, Quick: p.Rollback.BackupOnly, Backup: true, Targets: []string{plan.TargetBackup + p.Rollback.BackupBlock}}, s.JSON)
	if err != nil || s.undoBackup(p.Rollback) != nil {
		return err
	}
	s.Sayf("\nFirst a backup of %s, so that the rollback can be undone.\n", words.Some(p.Rollback.Applications))
	if s.markNewLosses(ctx); p.AsOf != "" {
		_ = s.markRepositories(ctx, (*repository.Repository).Suspect) // it has warned
	}
	made, err := s.runUndoBackup(ctx, backup, p.Rollback.BackupBlock)
	switch {
	case errors.Is(err, apply.ErrInterrupted) || errors.Is(err, context.Canceled) || made == nil && IsWait(err):
		return err
	case made == nil:
		return noUndo(err)
	}
	if lacking := replacedAndLacking(p, made); len(lacking) > 0 {
		return noUndo(fmt.Errorf("backup %s lacks %s", made.ID, words.Few(lacking, 8)))
	}
	now := s.Now().UTC().Truncate(time.Second)
	made.Pinned = &state.Pin{At: now, Until: now.Add(undoKept), Undoes: p.Rollback.ID, Reason: "undoes the rollback " + p.Rollback.ID}
	if err := s.pinWherever(ctx, made); err != nil {
		return noUndo(err)
	}
	s.Sayf("\nBackup %s is kept for %s. The rollback follows.\n", made.ID, words.Span(undoKept))
	return s.MayBegin()
}

// runUndoBackup runs a plan of backups without hooks, messages and verdict: the application is known to be broken.
// It returns the backup also where the run has failed for something else.
func (s *Session) runUndoBackup(ctx context.Context, p *plan.Plan, block string) (*state.Backup, error) {
	raw, digest, err := planfile.Encode(p)
	if err = errors.Join(err, BackupOnly(p)); err != nil {
		return nil, err
	}
	if !Makes(p, block) {
		return nil, NotMade(p, block, true)
	}
	interrupt, stop := s.Interrupts(p)
	defer stop()
	result, err := apply.Start(ctx, s.ports(p), s.request(ApplyOptions{}, p, digest, raw, false, interrupt))
	made := lists.Pointer(result.Backups, func(b *state.Backup) bool { return b.Backup == block && b.Kind != state.KindSafety })
	if made == nil && err == nil {
		err = errors.New("another run has made a backup meanwhile")
	}
	return made, err
}

// pinWherever stores a backup's pin in each repository that has the backup. One is enough.
func (s *Session) pinWherever(ctx context.Context, b *state.Backup) (err error) {
	isPinned := false
	for _, name := range s.cfg.Backup(b.Backup).Places() {
		repo, failure := repository.Open(ctx, s.RepositoryOptions(s.cfg, *s.cfg.Repository(name), s.journal))
		if failure == nil {
			failure = repo.Pin(ctx, b.ID, *b.Pinned)
			_ = repo.Close()
		}
		isPinned, err = isPinned || failure == nil, errors.Join(err, failure)
	}
	if isPinned {
		return nil
	}
	return err
}

// replacedAndLacking returns the sources that a plan replaces, and that could not be read whole for a backup.
func replacedAndLacking(p *plan.Plan, b *state.Backup) (ids []string) {
	for _, step := range p.Steps {
		if step.Kind != plan.RestoreVolume || step.DataRestore.Gone {
			continue
		}
		id := step.DataRestore.Kind + "." + step.DataRestore.Name
		if in := step.DataRestore.Inside; in != nil && b.Source(id) == nil {
			id = in.OuterID()
		}
		if d := cmp.Or(b.Source(id+"@"+step.Node), b.Source(id)); d != nil && (d.Missing || len(d.MissedWrites) > 0) {
			ids = lists.AppendNew(ids, id)
		}
	}
	return ids
}

func noUndo(cause error) error {
	detail := cause.Error()
	if d := (diag.Diagnostic{}); errors.As(cause, &d) {
		detail = words.Sentence(d.Summary) + " " + d.Detail
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: "The backup before the rollback failed",
		Detail: words.Sentence(words.Capital(strings.TrimSpace(detail))) + " Nothing was rolled back.",
		Remedy: "Fix that, and run the command again. To roll back without that backup, and so without a command that undoes it, plan again with -skip-backup"}
}

// undoBackup returns the backup that was made before a rollback, by the last observation. It is nil for none.
func (s *Session) undoBackup(r *plan.Rollback) *state.Backup {
	if s.seen == nil {
		return nil
	}
	for _, repo := range s.seen.Repositories {
		if b := lists.Pointer(repo.Backups, func(b *state.Backup) bool { return b.IsUndo() && b.Pinned.UndoneRollback() == r.ID }); b != nil {
			return b
		}
	}
	return nil
}

// showUndo ends the output of a command that has run a rollback, or a part of it.
func (s *Session) showUndo() {
	r := s.rollback
	if r == nil || len(r.UndoParts) == 0 {
		return
	}
	b := s.undoBackup(r)
	if b == nil {
		return
	}
	flags := undoFlags(r, b)
	command := view.Typed(s.Chdir, "apply -restore="+b.ID+" "+strings.Join(lists.Map(flags, words.Argument), " "))
	limit := "holds the state of " + words.Time(b.FirstRead()) + ". Later writes are only in the data that were moved aside"
	if s.JSON {
		_ = terminal.WriteReviewed(s.Out, EventLine{view.LinesVersion, apply.Event{Type: apply.Note, At: s.Now().UTC(), Backup: b.ID, Text: "this backup undoes the rollback. It " + limit, Remedy: command}})
		return
	}
	s.Sayf("\nBackup %s %s.\nTo undo the rollback:\n$ %s\n", b.ID, limit, command)
}

// undoFlags returns the flags that select what a rollback has replaced, in the backup that was made before it.
// For a service that was away from its home, that is the copy on the node where the service ran.
func undoFlags(r *plan.Rollback, b *state.Backup) []string {
	flags := slices.Clone(r.UndoParts)
	var excluded []string
	for _, flag := range flags {
		if pattern, isExclusion := strings.CutPrefix(flag, "-exclude="); isExclusion {
			excluded = append(excluded, pattern)
		}
	}
	isOther := func(application string) bool { return !slices.Contains(r.Applications, application) }
	for _, d := range b.Data {
		inUse := d.ID() + "@" + d.AwayOn
		isOwn := !isOther(d.Application) && !slices.ContainsFunc(d.OtherApplications, isOther)
		isNamed := slices.Contains(flags, "-only="+d.ID())
		switch {
		case b.Holds(inUse) && (isOwn || isNamed) && !state.NamedBy(excluded, inUse):
			flags = slices.DeleteFunc(flags, func(flag string) bool { return flag == "-only="+d.ID() })
			flags = lists.AppendNew(flags, "-only="+inUse)
		case d.Missing && !isOther(d.Application):
			flags = append(flags, "-exclude="+d.ID())
		}
	}
	return flags
}
