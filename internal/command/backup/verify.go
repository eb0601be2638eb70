package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
)

// VerifyBackup checks a backup up to a level, or as far as the keys allow, and records the result. on is the node
// for the level boot. readAll reads all data of incremental sources back, and not the day's share.
func (s *Commands) VerifyBackup(ctx context.Context, id, level, on string, readAll bool) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	if on != "" && level == "" {
		level = state.LevelBoot
	}
	if levels := []string{state.LevelObjects, state.LevelRaft, state.LevelPlan, state.LevelBoot}; level != "" && !slices.Contains(levels, level) {
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("There is no level %q", level), Remedy: words.SuggestAndListKnownNames(level, levels)}
	}
	open, err := s.OpenRepositories(ctx, s.OnlyRepositoryName, "")
	if err != nil {
		return err
	}
	if level == state.LevelBoot {
		if _, err := drill.Target(s.Config(), on); err != nil {
			return err
		}
	}
	repo, b, err := open.FindBackup(ctx, id)
	if err != nil {
		return err
	}
	done, err := s.verify(ctx, repo, b, level, on)
	opens := level != state.LevelObjects && (b.PlainStored || s.Config().Repository(repo.Name()).Identity != "")
	if err == nil {
		done.Snapshots, err = repo.VerifySnapshots(ctx, b.ID, opens, readAll)
	}
	if err != nil {
		if unnoted := noteDamage(ctx, repo, b, s.Now(), err); unnoted != nil && s.AsOf == "" && !errors.Is(unnoted, fs.ErrNotExist) { // else somebody has removed it meanwhile
			return append(diag.From(err), diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + b.ID + " still counts as good, because the damage could not be recorded",
				Detail: words.Sentence(unnoted.Error()) + " Retention may keep it and remove older backups.",
				Remedy: "make a new backup, or run this where requeen may write to the repository: requeen backup verify " + b.ID})
		}
		return err
	}
	unrecorded := ""
	opened := done.Level != state.LevelObjects && !b.PlainStored
	failure := repo.RecordChecked(ctx, b.ID, done.Level, opened, s.Now())
	if failure == nil && opened {
		failure = repo.NoteKeyHolder(ctx, b)
	}
	if failure != nil {
		unrecorded = failure.Error()
	} else if done.Drill != nil {
		unrecorded = open.RecordDrillWithBackupCopies(ctx, repo, b, *done.Drill)
	}
	if done.WAL, err = s.verifyWAL(ctx, repo, b, opens); err != nil {
		return err
	}
	if s.JSON {
		err = terminal.WriteJSONLines(s.Out, struct {
			ID string `json:"id"`
			verified
			Unrecorded string `json:"not_recorded,omitempty"`
		}{b.ID, done, unrecorded})
	} else {
		s.showVerified(b, done, unrecorded)
	}
	if err == nil && level != "" && level != done.Level {
		err = diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("Backup %s passed level %s, but not level %s",
			b.ID, done.Level, level),
			Detail: words.Sentence(done.Short)}
	}
	return err
}

// noteDamage notes with a backup what a check found damaged: else it counts on as one that can be restored, and others
// are removed for it.
func noteDamage(ctx context.Context, repo *repository.Repository, b state.Backup, now time.Time, found error) error {
	if !errors.Is(found, repoerr.ErrDigest) || repository.IsOnlyRecordedResticDamage(found) || b.Problem != nil { // which every listing tells
		return nil
	}
	here, err := os.Hostname()
	if err != nil {
		here = drill.HereName
	}
	return repo.RecordDrill(ctx, b.ID, state.Drill{At: now, Node: here, Problem: contents.Damage(found), Damaged: true})
}

// verified is what a check proved, and onto which node a restore could be planned.
type verified struct {
	contents.Checked
	Onto  string       `json:"onto,omitempty"`
	Drill *state.Drill `json:"drill,omitempty"`
	// Snapshots are the sources that restic holds.
	Snapshots []repository.SnapshotCheck `json:"snapshots,omitempty"`
	// WAL is that of the databases in a point_in_time block.
	WAL []verifiedWAL `json:"wal,omitempty"`
}

// verify proves the level that is asked for, or as much of it as can be.
func (s *Commands) verify(ctx context.Context, repo *repository.Repository, b state.Backup, level, on string) (verified, error) {
	if level == state.LevelObjects {
		err := repo.VerifyObjects(ctx, b.ID)
		return verified{Checked: contents.Checked{Level: state.LevelObjects}}, err
	}
	checked, err := contents.Check(ctx, repo, b, s.Config().Repository(repo.Name()).Identity != "", workspace.UnlockKey(s.Config()))
	done := verified{Checked: checked}
	if err != nil || checked.Level != state.LevelRaft {
		return done, err
	}
	switch level {
	case state.LevelBoot:
		d, err := s.driller.Boot(ctx, on, repo.Name(), b)
		if ctx.Err() != nil {
			return done, err
		}
		return done.booted(d, err), nil
	case state.LevelPlan:
	default:
		return done, nil
	}
	done.Onto, done.Short, err = s.planner.PlanTrialRestore(ctx, workspace.BackupRef{Repository: repo.Name(), ID: b.ID})
	if done.Onto != "" {
		done.Level = state.LevelPlan
	}
	return done, err
}

// booted adds what came of a drill. One that could not be tried, for err, leaves what was proved before it.
func (v verified) booted(d state.Drill, err error) verified {
	switch {
	case err != nil:
		v.Short = err.Error()
		return v
	case d.Whole():
		v.Level = state.LevelBoot
	}
	v.Drill, v.Short = &d, d.Problem
	return v
}

func (s *Commands) showVerified(b state.Backup, done verified, unrecorded string) {
	fmt.Fprintf(s.Out, "Backup %s verified: %s\n", b.ID, done.Level)
	fmt.Fprintf(s.Out, "  %d files are present and unchanged\n", len(b.Stored))
	for _, check := range done.Snapshots {
		fmt.Fprintf(s.Out, "  %s\n", layout.Plain(describeSnapshotCheck(check)))
	}
	for _, v := range done.WAL {
		_, _ = fmt.Fprintf(s.Out, "  %s\n", v)
	}
	if done.Level != state.LevelObjects {
		r := done.Report
		fmt.Fprintf(s.Out, "  decrypted; term %d, index %d; %s\n", r.Term, r.Index, r.Objects.Held())
	}
	if done.Onto != "" {
		fmt.Fprintf(s.Out, "  it can be restored on %s\n", done.Onto)
	}
	if done.Level == state.LevelBoot {
		fmt.Fprintf(s.Out, "  Docker %s on %s restored it completely in %s\n", done.Drill.EngineVersion, done.Drill.Node, done.Drill.Took.Round(time.Second))
	}
	if unrecorded != "" {
		fmt.Fprintf(s.Out, "  the result could not be recorded: %s\n", unrecorded)
	}
	if done.Short != "" {
		fmt.Fprintf(s.Out, "  the next level was not reached: %s\n", done.Short)
	}
}
